package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/proctest"
)

func TestATunnelRefusesConnectionsWhileItsNodeDoes(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	node, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	release, err := reserve(node)
	must(err)
	defer release()
	far := node.Addr().String()
	tunnel, err := Open(func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", far) })
	must(errors.Join(err, node.Close()))
	defer tunnel.Close()
	exchange := func() (string, error) {
		conn, err := net.Dial("tcp", tunnel.Near)
		if err != nil {
			return "", err
		}
		defer func() { _ = conn.Close() }()
		_, _ = io.WriteString(conn, "hello")
		_ = conn.(*net.TCPConn).CloseWrite()
		answer, err := io.ReadAll(conn)
		return string(answer), err
	}
	refuses := func() bool { _, err := exchange(); return errors.Is(err, syscall.ECONNREFUSED) }
	proctest.Eventually(t, "the tunnel refuses", refuses)

	node, err = net.Listen("tcp", far)
	must(err)
	defer func() { _ = node.Close() }()
	go func() {
		for conn, err := node.Accept(); err == nil; conn, err = node.Accept() {
			request, _ := io.ReadAll(conn)
			_, _ = conn.Write(request)
			_ = conn.Close()
		}
	}()
	proctest.Eventually(t, "the node answers", func() bool { answer, _ := exchange(); return answer == "hello" })
	tunnel.Close()
	if !refuses() {
		t.Error("a closed tunnel accepts connections")
	}
}
