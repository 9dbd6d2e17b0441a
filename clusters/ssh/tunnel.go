package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/internal/wait"
)

const (
	forwardLimit = 2 * time.Second       // for the node to accept a connection
	reopenEvery  = 50 * time.Millisecond // between attempts to reach a node that is down
)

// tunnel forwards the connections of clients from a port on loopback through sshd to a port of a
// node. It uses the agent's connection, so a lost tunnel is a lost host, and no evidence against
// the system.
//
// The tunnel refuses connections while the node accepts none. A refused request was certainly not
// sent; otherwise each request to a killed node would be indeterminate, and a history with many
// such requests cannot be checked.
type tunnel struct {
	host      *host
	near, far string
	doubt     chan struct{} // the node has ended or refused a connection
}

// openTunnel opens a tunnel that ends with the host's connection.
func (h *host) openTunnel(far string) (*tunnel, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	release, err := reserve(listener)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	t := &tunnel{host: h, near: listener.Addr().String(), far: far, doubt: make(chan struct{}, 1)}
	ctx, cancel := context.WithCancel(context.Background())
	h.work.Go(func() { <-h.lost; cancel() })
	h.work.Go(func() { t.serve(ctx, listener); <-h.quit; release() })
	return t, nil
}

// reserve keeps a connection to a listener open, so that the kernel assigns the port to no other
// program while the listener is closed.
func reserve(listener net.Listener) (release func(), err error) {
	out, err := net.DialTimeout("tcp", listener.Addr().String(), callLimit)
	if err != nil {
		return nil, err
	}
	in, err := listener.Accept()
	if err != nil {
		return nil, errors.Join(err, out.Close())
	}
	return func() { _, _ = out.Close(), in.Close() }, nil
}

// serve listens whenever the node does, until ctx ends.
func (t *tunnel) serve(ctx context.Context, listener net.Listener) {
	for ; listener != nil; listener = t.reopen(ctx) {
		var accepting sync.WaitGroup
		accepting.Go(func() { t.accept(ctx, listener) })
		for up := true; up; {
			select {
			case <-t.doubt:
				up = t.answers(ctx)
			case <-ctx.Done():
				up = false
			}
		}
		_ = listener.Close() // resets the connections that were not accepted
		accepting.Wait()
	}
}

// reopen waits until the node accepts connections. It returns nil if ctx ends first.
func (t *tunnel) reopen(ctx context.Context) net.Listener {
	for wait.Sleep(ctx, reopenEvery) {
		if t.answers(ctx) {
			if listener, err := net.Listen("tcp", t.near); err == nil {
				return listener
			}
		}
	}
	return nil
}

func (t *tunnel) answers(ctx context.Context) bool {
	conn, err := t.dial(ctx)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

func (t *tunnel) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	return t.host.forward(ctx, t.far)
}

func (t *tunnel) accept(ctx context.Context, listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err == nil {
			t.host.work.Go(func() { t.carry(ctx, client.(*net.TCPConn)) })
		} else if errors.Is(err, net.ErrClosed) || !wait.Sleep(ctx, reopenEvery) { // out of file descriptors
			return
		}
	}
}

// carry forwards one connection.
func (t *tunnel) carry(ctx context.Context, client *net.TCPConn) {
	hangUp := func() { _ = client.Close() }
	defer context.AfterFunc(ctx, hangUp)()
	node, err := t.dial(ctx)
	if err != nil {
		t.suspect()
		hangUp()
		return
	}
	// Errors of the copies reach both sides as the end of the connection.
	var requests sync.WaitGroup
	ended := make(chan struct{})
	requests.Go(func() {
		_, _ = io.Copy(node, client)
		close(ended)
		_ = node.(ssh.Channel).CloseWrite() // the client may still wait for an answer
	})
	_, _ = io.Copy(client, node)
	select {
	case <-ended:
	default:
		t.suspect()
	}
	hangUp()
	_ = node.Close()
	requests.Wait()
}

func (t *tunnel) suspect() { wait.Notify(t.doubt) }

// forward connects from the host's sshd to an address.
func (h *host) forward(ctx context.Context, address string) (net.Conn, error) {
	conn, err := h.client.DialContext(ctx, "tcp", address)
	var failed *ssh.OpenChannelError
	if errors.As(err, &failed) && strings.Contains(failed.Message, "refused") { // the protocol has only a text
		return nil, fmt.Errorf("connect to %s through SSH: %w", address, syscall.ECONNREFUSED)
	}
	return conn, err
}
