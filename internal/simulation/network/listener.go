package network

import (
	"net"
	"os"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// maxBacklog is the number of connections that wait for Accept (SOMAXCONN was 128 for long). More are not answered.
const maxBacklog = 128

// Listener accepts the connections to an address.
type Listener struct {
	process *Process
	address hostPort
	moved   waiter    // on the network's lock, which guards the rest
	limit   time.Time // the deadline; zero: none
	waiting []*endpoint
	closed  bool
}

var _ net.Listener = (*Listener)(nil)

// Accept returns the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	defer hooks.Leave().Enter()
	conn, killed, err := l.next()
	l.process.Pass()
	if killed {
		time.Sleep(redialTime)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (l *Listener) next() (conn *endpoint, killed bool, err error) {
	l.process.network.mu.Lock()
	defer l.process.network.mu.Unlock()
	for len(l.waiting) == 0 && !l.closed {
		now := time.Now()
		if hasPassed(l.limit, now) {
			return nil, false, l.failed("accept", os.ErrDeadlineExceeded)
		}
		l.moved.until(now, l.limit)
	}
	if l.closed {
		return nil, l.process.killed, l.failed("accept", net.ErrClosed)
	}
	conn = l.waiting[0]
	l.waiting = l.waiting[1:]
	return conn, false, nil
}

// Ready reports whether Accept would return without waiting for a connection.
func (l *Listener) Ready() bool {
	defer hooks.Leave().Enter()
	l.process.network.mu.Lock()
	defer l.process.network.mu.Unlock()
	return len(l.waiting) > 0
}

// Watch sets a function that is called when [Listener.Ready] may have changed. It must not use the network.
func (l *Listener) Watch(changed func()) {
	defer hooks.Leave().Enter()
	l.process.network.mu.Lock()
	defer l.process.network.mu.Unlock()
	l.moved.watcher = changed
}

// SetDeadline sets the time after which Accept fails; zero: never.
func (l *Listener) SetDeadline(t time.Time) error {
	t = hooks.TrueTime(t)
	defer hooks.Leave().Enter()
	l.process.network.mu.Lock()
	defer l.process.network.mu.Unlock()
	l.limit = t
	l.moved.wake()
	return nil
}

// Close stops listening, and resets the connections that were not accepted.
func (l *Listener) Close() error {
	defer hooks.Leave().Enter()
	l.process.network.mu.Lock()
	defer l.process.network.mu.Unlock()
	l.close()
	return nil
}

func (l *Listener) close() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.process.network.listeners, string(l.address))
	for _, conn := range l.waiting {
		conn.abort()
	}
	l.moved.wake()
}

// Addr returns the address at which the listener can be dialled.
func (l *Listener) Addr() net.Addr { return l.address }

func (l *Listener) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: l.address, Err: err}
}
