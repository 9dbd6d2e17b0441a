// Package tunnel forwards the connections of clients from a port on loopback to a port of a node: one that this machine
// cannot reach, or whose address may change.
package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	forwardLimit = 2 * time.Second       // for the node to accept a connection
	reserveLimit = 10 * time.Second      // for a connection on loopback
	reopenEvery  = 50 * time.Millisecond // between attempts to reach a node that is down
)

// Tunnel refuses connections while its node accepts none. A refused request was certainly not sent; otherwise each
// request to a killed node would be indeterminate, and a history with many such requests cannot be checked.
type Tunnel struct {
	Near string // the address for clients
	// Dial connects to the node. Its connections have the method CloseWrite.
	Dial func(context.Context) (net.Conn, error)

	doubt  chan struct{} // the node has ended or refused a connection
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// Open opens a tunnel with that value of Dial.
func Open(dial func(context.Context) (net.Conn, error)) (*Tunnel, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	release, err := reserve(listener)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &Tunnel{Near: listener.Addr().String(), Dial: dial, doubt: make(chan struct{}, 1), cancel: cancel}
	t.work.Go(func() { t.serve(ctx, listener); release() })
	return t, nil
}

// Close ends the tunnel and its connections. If they lead through another connection, that must be closed before.
func (t *Tunnel) Close() {
	t.cancel()
	t.work.Wait()
}

// reserve keeps a connection to a listener open, so that the kernel assigns the port to no other
// program while the listener is closed.
func reserve(listener net.Listener) (release func(), err error) {
	out, err := net.DialTimeout("tcp", listener.Addr().String(), reserveLimit)
	if err != nil {
		return nil, err
	}
	in, err := listener.Accept()
	if err != nil {
		return nil, errors.Join(err, out.Close())
	}
	return func() {
		_ = out.Close()
		_ = in.Close()
	}, nil
}

// serve listens whenever the node does, until ctx ends.
func (t *Tunnel) serve(ctx context.Context, listener net.Listener) {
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
func (t *Tunnel) reopen(ctx context.Context) net.Listener {
	for wait.Sleep(ctx, reopenEvery) {
		if t.answers(ctx) {
			if listener, err := net.Listen("tcp", t.Near); err == nil {
				return listener
			}
		}
	}
	return nil
}

func (t *Tunnel) answers(ctx context.Context) bool {
	conn, err := t.dial(ctx)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

func (t *Tunnel) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	return t.Dial(ctx)
}

func (t *Tunnel) accept(ctx context.Context, listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err == nil {
			t.work.Go(func() { t.carry(ctx, client.(*net.TCPConn)) })
		} else if errors.Is(err, net.ErrClosed) || !wait.Sleep(ctx, reopenEvery) { // out of file descriptors
			return
		}
	}
}

// carry forwards one connection.
func (t *Tunnel) carry(ctx context.Context, client *net.TCPConn) {
	hangUp := func() { _ = client.Close() }
	defer context.AfterFunc(ctx, hangUp)()
	node, err := t.dial(ctx)
	if err != nil {
		t.suspect()
		hangUp()
		return
	}
	defer context.AfterFunc(ctx, func() { _ = node.Close() })()
	// Errors of the copies reach both sides as the end of the connection.
	var requests sync.WaitGroup
	ended := make(chan struct{})
	requests.Go(func() {
		_, _ = io.Copy(node, client)
		close(ended)
		_ = node.(interface{ CloseWrite() error }).CloseWrite() // the client may still wait for an answer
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

func (t *Tunnel) suspect() { wait.Notify(t.doubt) }
