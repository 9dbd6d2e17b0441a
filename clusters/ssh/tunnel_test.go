package ssh

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
)

func TestATunnelRefusesConnectionsWhileItsNodeDoes(t *testing.T) {
	_, o := newServer(t)
	c := connect(t, o)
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
	h := c.host("n1")
	h.tunnels["peer"], err = h.openTunnel(node.Addr().String())
	must(errors.Join(err, node.Close()))
	near := h.tunnels["peer"].near
	exchange := func() (string, error) {
		conn, err := net.Dial("tcp", near)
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
	if _, err := c.DialClient(t.Context(), near); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a probe of a node that is down: %v", err)
	}
	waitUntil(t, "the tunnel refuses", refuses)

	node, err = net.Listen("tcp", node.Addr().String())
	must(err)
	defer func() { _ = node.Close() }()
	go func() {
		for conn, err := node.Accept(); err == nil; conn, err = node.Accept() {
			request, _ := io.ReadAll(conn)
			_, _ = conn.Write(request)
			_ = conn.Close()
		}
	}()
	waitUntil(t, "the node answers", func() bool { answer, _ := exchange(); return answer == "hello" })
	must(c.Close(t.Context()))
	waitUntil(t, "the tunnel has ended", refuses)
}
