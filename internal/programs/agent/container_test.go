package agent

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	hosts "github.com/capsize-raft/capsize/internal/clusters/ssh"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// machineAt returns a machine whose stream leads to Serve in this process.
func machineAt(t *testing.T, bound string) hosts.Machine {
	open := func(context.Context) (io.ReadWriteCloser, error) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		mustSucceed(t, err)
		go func() {
			defer func() { _ = listener.Close() }()
			if conn, err := listener.Accept(); err == nil {
				_ = serveSSH(conn, conn)
				_ = conn.Close()
			}
		}()
		return net.Dial("tcp", listener.Addr().String())
	}
	return hosts.Machine{Node: "n1", Address: "pod", Bound: netip.MustParseAddr(bound), Stream: &hosts.Stream{Open: open}}
}

func connect(t *testing.T, port int) *hosts.Cluster {
	c, err := hosts.Connect(t.Context(), hosts.ConnectOptions{
		Run: "test", Kind: "test", Dir: filepath.Join(t.TempDir(), "node"), Machines: []hosts.Machine{machineAt(t, "127.0.0.1")},
		Ports: []clusters.Port{{Name: "client", Number: port}},
	})
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, c.Close(context.Background())) })
	return c
}

func TestAStreamCopiesFilesAndRunsProgramsWithoutAShell(t *testing.T) {
	host, local := connect(t, 1).Host("n1"), filepath.Join(t.TempDir(), "file")
	const name = "a directory/$(b) 'c'"
	mustSucceed(t, os.WriteFile(local, []byte("first\n"), 0o644))
	mustSucceed(t, host.Put(t.Context(), local, name, 0o600))
	mustSucceed(t, host.Get(t.Context(), name, local+".copy"))
	if text, _ := os.ReadFile(local + ".copy"); string(text) != "first\n" {
		t.Errorf("the copy has %q", text)
	}
	if err := host.Get(t.Context(), "missing", local); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}

	program, err := host.Attach(t.Context(), []string{"cat", name, "-"})
	mustSucceed(t, err)
	_, err = io.WriteString(program, "second\n")
	mustSucceed(t, err)
	lines := bufio.NewScanner(program)
	for _, want := range []string{"first", "second"} {
		if !lines.Scan() || lines.Text() != want {
			t.Errorf("the program prints %q (%v), want %q", lines.Text(), lines.Err(), want)
		}
	}
	mustSucceed(t, program.Close())

	program, err = host.Attach(t.Context(), []string{"/no/such/program"})
	mustSucceed(t, err)
	if _, err := io.ReadAll(program); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("a missing program: %v", err)
	}
}

func TestATunnelFollowsItsNodeToAnotherAddress(t *testing.T) {
	greet := func(address string) net.Listener {
		listener, err := net.Listen("tcp", address)
		mustSucceed(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				_, _ = io.WriteString(conn, listener.Addr().String())
				_ = conn.Close()
			}
		}()
		return listener
	}
	first := greet("127.0.0.1:0")
	c := connect(t, first.Addr().(*net.TCPAddr).Port)
	near := c.Dial(clusters.Client, "n1", "client")
	reachesNode := func() bool {
		conn, err := net.Dial("tcp", near)
		if err != nil {
			return false
		}
		defer func() { _ = conn.Close() }()
		answer, _ := io.ReadAll(conn)
		return string(answer) == c.Listen("n1", "client")
	}
	proctest.Eventually(t, "the node answers", reachesNode)

	mustSucceed(t, c.Reconnect(t.Context(), machineAt(t, "127.0.0.2")))
	if _, err := c.DialClient(t.Context(), near); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a probe of a node that is down: %v", err)
	}
	greet(c.Listen("n1", "client"))
	proctest.Eventually(t, "the node answers at its new address", reachesNode)
}

func TestIdleEndsWithoutAChecker(t *testing.T) {
	if err := idle(1); err == nil {
		t.Error("no error")
	}
}

func FuzzDecodeCommand(f *testing.F) {
	f.Add(ssh.Marshal(struct{ Command string }{`["/","cat"]`}))
	f.Add(ssh.Marshal(struct{ Command string }{`["/"]`}))
	f.Fuzz(func(t *testing.T, payload []byte) {
		if _, argv, err := decodeCommand(payload); err == nil && len(argv) == 0 {
			t.Error("an empty command line is accepted")
		}
	})
}
