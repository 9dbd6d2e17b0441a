package network

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/hooks"
)

// stream is one direction of a connection. The network's lock guards it.
type stream struct {
	network *Network
	link    *link
	to      string // host
	random  *rand.Rand
	reverse *stream

	queue []segment // sent and not read, in order
	size  int       // bytes in queue
	last  time.Time // when the newest segment arrives
	// The last segments of the queue that a cut link holds. They have no time of arrival.
	held      int
	heldSince time.Time

	shut       bool // the sender sends nothing more
	abandoned  bool // the receiver has closed the connection: its host answers data by a reset
	unanswered bool // data arrives at the host after the link is restored, or the power

	arrived waiter // the receiver's
	room    waiter // the sender's
}

// segment is data, or the end of the stream.
type segment struct {
	at   time.Time // of arrival
	data []byte
	end  error // io.EOF, or a reset
}

var errReset = os.NewSyscallError("read", syscall.ECONNRESET)

// stream adds a direction of a connection to its link.
func (n *Network) stream(l *link, to string, random *rand.Rand) *stream {
	s := &stream{network: n, link: l, to: to, random: random}
	s.arrived.L, s.room.L = &n.mu, &n.mu
	l.streams = append(l.streams, s)
	return s
}

// send puts a segment on its way.
func (s *stream) send(now time.Time, one segment) {
	if s.abandoned {
		if len(one.data) > 0 {
			s.unanswered = true
			s.answer(now)
		}
		return
	}
	if s.link.cut {
		if s.held == 0 {
			s.heldSince = now
		}
		s.held++
	} else {
		one.at = s.arrival(now, len(one.data))
	}
	s.queue = append(s.queue, one)
	s.size += len(one.data)
	s.changed()
}

// arrival returns when data arrives that is sent now: never before what was sent earlier.
func (s *stream) arrival(now time.Time, size int) time.Time {
	if at := now.Add(s.link.latency(now, size, s.random) + s.link.resending(size, s.random)); at.After(s.last) {
		s.last = at
	}
	return s.last
}

// hasten lets everything that is on its way arrive by a time.
func (s *stream) hasten(due time.Time) {
	if !s.last.After(due) {
		return
	}
	s.last = due
	for i := range s.queue {
		if s.queue[i].at.After(due) {
			s.queue[i].at = due
		}
	}
	s.changed()
}

// changed wakes the receiver, and a sender that a reset may concern.
func (s *stream) changed() {
	s.arrived.Broadcast()
	s.reverse.room.Broadcast()
}

// hold lets the link keep what has not arrived.
func (s *stream) hold(now time.Time) {
	s.heldSince = now
	for s.held = 0; s.held < len(s.queue) && s.queue[len(s.queue)-1-s.held].at.After(now); {
		s.held++
	}
}

// release sends again what the link has held, when TCP does: the times between two attempts double.
func (s *stream) release(now time.Time) {
	next := s.heldSince
	for again := resendTime; !next.After(now); again = min(2*again, maxResend) {
		next = next.Add(again)
	}
	for i := len(s.queue) - s.held; i < len(s.queue); i++ {
		s.queue[i].at = s.arrival(next, len(s.queue[i].data))
	}
	s.held = 0
	s.answer(next)
	s.changed()
}

// answer lets the host of a closed connection answer data by a reset.
func (s *stream) answer(now time.Time) {
	if s.unanswered && !s.link.cut && !s.network.off[s.to] {
		s.unanswered = false
		s.reverse.reset(now)
	}
}

// answer lets a host that has power again answer what was sent to it meanwhile.
func (n *Network) answer(host string) {
	for at, l := range n.links {
		for _, s := range l.streams {
			if at.To == host {
				s.answer(time.Now())
			}
		}
	}
}

// finish sends the end of the stream, once.
func (s *stream) finish(now time.Time) {
	if !s.shut {
		s.shut = true
		s.send(now, segment{end: io.EOF})
	}
}

// reset ends the connection for its other side.
func (s *stream) reset(now time.Time) {
	if last := len(s.queue) - 1; last < 0 || s.queue[last].end != errReset {
		s.shut = true
		s.send(now, segment{end: errReset})
	}
}

// wasReset returns when a reset has arrived or will arrive; the zero time: none is on its way.
func (s *stream) wasReset() time.Time {
	if last := len(s.queue) - 1; last >= 0 && s.held == 0 && s.queue[last].end == errReset {
		return s.queue[last].at
	}
	return time.Time{}
}

// waiter is a condition with a time limit.
type waiter struct {
	sync.Cond
	alarm *time.Timer
}

// until waits for a broadcast, or at most until the first of the times that are not zero.
func (w *waiter) until(now time.Time, times ...time.Time) {
	var first time.Time
	for _, at := range times {
		if !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	switch {
	case first.IsZero():
	case w.alarm != nil:
		w.alarm.Reset(first.Sub(now))
	default:
		w.alarm = time.AfterFunc(first.Sub(now), func() {
			w.L.Lock()
			defer w.L.Unlock()
			w.Broadcast()
		})
	}
	w.Wait()
}

// endpoint is one end of a connection.
type endpoint struct {
	process       *Process
	local, remote hostPort
	in, out       *stream

	// The network's lock guards the rest.
	closed                bool
	readLimit, writeLimit time.Time // deadlines; zero: none
}

var _ net.Conn = (*endpoint)(nil)

// Read waits for data.
func (c *endpoint) Read(b []byte) (int, error) {
	defer hooks.Leave().Enter()
	n, err := c.read(b)
	c.process.Pass()
	if err != nil && !errors.Is(err, io.EOF) {
		return n, c.failed("read", err)
	}
	return n, err
}

func (c *endpoint) read(b []byte) (int, error) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	for {
		now := time.Now()
		if err := c.over(now, c.readLimit); err != nil {
			return 0, err
		}
		var next time.Time
		if len(c.in.queue) > c.in.held {
			first := &c.in.queue[0]
			if next = first.at; !next.After(now) {
				if first.end != nil {
					return 0, first.end
				}
				n := copy(b, first.data)
				if first.data = first.data[n:]; len(first.data) == 0 {
					c.in.queue = c.in.queue[1:]
				}
				c.in.size -= n
				c.in.room.Broadcast()
				return n, nil
			}
		}
		c.in.arrived.until(now, next, c.readLimit)
	}
}

// over returns why nothing more can be done with the connection.
func (c *endpoint) over(now, limit time.Time) error {
	if c.closed {
		return net.ErrClosed
	}
	if !limit.IsZero() && !limit.After(now) {
		return os.ErrDeadlineExceeded
	}
	return nil
}

// Write returns when the data is on its way. It waits while the receiver does not read, and at a cut link when as much
// is on its way as the window of TCP allows.
func (c *endpoint) Write(b []byte) (int, error) {
	defer hooks.Leave().Enter()
	c.process.Pass()
	n, err := c.write(b)
	if err != nil {
		return n, c.failed("write", err)
	}
	return n, nil
}

func (c *endpoint) write(b []byte) (sent int, err error) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	for sent < len(b) {
		now := time.Now()
		if err := c.over(now, c.writeLimit); err != nil {
			return sent, err
		}
		reset := c.in.wasReset()
		if c.out.shut || !reset.IsZero() && !reset.After(now) {
			return sent, os.NewSyscallError("write", syscall.EPIPE)
		}
		room := min(windowSize-c.out.size, len(b)-sent)
		if room == 0 {
			c.out.room.until(now, reset, c.writeLimit)
			continue
		}
		c.out.send(now, segment{data: slices.Clone(b[sent : sent+room])})
		sent += room
	}
	return sent, nil
}

// CloseWrite ends what this side sends; it can still read.
func (c *endpoint) CloseWrite() error {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.out.finish(time.Now())
	return nil
}

// Close closes the connection. Data that was written still arrives, unless there is data that this side has not read:
// then the other side gets a reset.
func (c *endpoint) Close() error {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.close()
	return nil
}

func (c *endpoint) close() {
	if c.closed {
		return
	}
	c.closed = true
	now := time.Now()
	unread := c.in.size > 0
	c.in.queue, c.in.held, c.in.size, c.in.abandoned = nil, 0, 0, true
	switch {
	case c.process.network.off[c.process.host]:
		c.in.unanswered = c.in.unanswered || unread
	case unread:
		c.out.reset(now)
	default:
		c.out.finish(now)
	}
	c.in.arrived.Broadcast()
	c.out.room.Broadcast()
	c.process.conns = slices.DeleteFunc(c.process.conns, func(other *endpoint) bool { return other == c })
	if c.out.abandoned { // the other side has closed, too
		for _, s := range []*stream{c.in, c.out} {
			s.link.streams = slices.DeleteFunc(s.link.streams, func(other *stream) bool { return other == s })
		}
	}
}

// LocalAddr returns the address of this side.
func (c *endpoint) LocalAddr() net.Addr { return c.local }

// RemoteAddr returns the address of the other side.
func (c *endpoint) RemoteAddr() net.Addr { return c.remote }

// SetDeadline sets the times after which Read and Write fail; zero: never.
func (c *endpoint) SetDeadline(t time.Time) error { return c.setLimits(t, &c.readLimit, &c.writeLimit) }

// SetReadDeadline sets the time after which Read fails.
func (c *endpoint) SetReadDeadline(t time.Time) error { return c.setLimits(t, &c.readLimit) }

// SetWriteDeadline sets the time after which Write fails.
func (c *endpoint) SetWriteDeadline(t time.Time) error { return c.setLimits(t, &c.writeLimit) }

func (c *endpoint) setLimits(t time.Time, limits ...*time.Time) error {
	t = hooks.TrueTime(t)
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	if c.closed {
		return c.failed("set", net.ErrClosed)
	}
	for _, limit := range limits {
		*limit = t
	}
	c.in.arrived.Broadcast()
	c.out.room.Broadcast()
	return nil
}

func (c *endpoint) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}
