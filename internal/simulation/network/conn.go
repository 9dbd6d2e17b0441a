package network

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// endpoint is one end of a connection. Read and Write wait, and socket.go has the methods that do not.
type endpoint struct {
	process       *Process
	local, remote hostPort
	in, out       *stream

	// The network's lock guards the rest.
	closed                bool
	readClosed            bool
	writing               bool      // a Write has begun and not ended
	readLimit, writeLimit time.Time // deadlines; zero: none
	keepAlive             net.KeepAliveConfig
	probe                 *time.Timer   // until the next keepalive probe; nil while the other side answers
	userTimeout           time.Duration // for which sent data may stay unacknowledged; 0: no limit
	giveUp                *time.Timer   // until that time is over; nil while no data waits at a cut link
	timedOut              bool          // the probes or the data were not answered
	reported              bool          // a call has returned the reset or the timeout, which Linux does only once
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
	if len(b) == 0 && !c.closed {
		return 0, nil
	}
	for {
		now := time.Now()
		if err := c.over(now, c.readLimit); err != nil {
			return 0, err
		}
		n, err := c.peek(now, b)
		if n > 0 {
			c.in.consume(n)
		}
		if !errors.Is(err, syscall.EAGAIN) {
			return n, err
		}
		c.in.arrived.until(now, c.in.nextArrival(), c.readLimit)
	}
}

// peek copies what has arrived. Without data it returns why there is none.
func (c *endpoint) peek(now time.Time, b []byte) (int, error) {
	if n := c.in.peek(now, b); n > 0 {
		return n, nil
	}
	if err := c.takeError(now); err != nil {
		return 0, err
	}
	if c.readClosed || c.timedOut || hasPassed(c.in.nextArrival(), now) {
		return 0, io.EOF
	}
	return 0, syscall.EAGAIN
}

// takeError returns the error that has ended the connection, unless a call has already returned it. A reset that
// follows the end of the stream is none.
func (c *endpoint) takeError(now time.Time) error {
	isEnd := func(s segment) bool { return errors.Is(s.end, io.EOF) }
	switch {
	case c.reported:
		return nil
	case c.timedOut:
		c.reported = true
		return syscall.ETIMEDOUT
	case hasPassed(c.in.wasReset(), now) && !slices.ContainsFunc(c.in.queue, isEnd):
		c.reported = true
		return errReset
	}
	return nil
}

// over returns why nothing more can be done with the connection.
func (c *endpoint) over(now, limit time.Time) error {
	if c.closed {
		return net.ErrClosed
	}
	if hasPassed(limit, now) {
		return os.ErrDeadlineExceeded
	}
	return nil
}

// Write returns when the data is on its way. It waits while the receiver does not read, and at a cut link when as much
// is on its way as the window of TCP allows. As in package net, the data of concurrent calls is not mixed.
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
	for c.writing {
		c.out.room.Wait() // the deadline ends the other Write too
	}
	c.writing = true
	defer func() {
		c.writing = false
		c.out.room.Broadcast()
	}()
	for sent < len(b) {
		now := time.Now()
		if err := c.over(now, c.writeLimit); err != nil {
			return sent, err
		}
		n, err := c.send(now, b[sent:])
		sent += n
		if errors.Is(err, syscall.EAGAIN) {
			c.out.room.until(now, c.in.wasReset(), c.writeLimit)
		} else if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// send sends as much as the window allows.
func (c *endpoint) send(now time.Time, b []byte) (int, error) {
	if err := c.takeError(now); err != nil {
		return 0, err
	}
	if c.out.shut || hasPassed(c.in.wasReset(), now) {
		return 0, syscall.EPIPE
	}
	n := min(windowSize-c.out.size, len(b))
	if n > 0 {
		c.out.sendData(now, b[:n])
	} else if len(b) > 0 {
		return 0, syscall.EAGAIN
	}
	return n, nil
}

// CloseRead lets Read return io.EOF instead of waiting. The other side does not notice it.
func (c *endpoint) CloseRead() error {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.readClosed = true
	c.in.arrived.wake()
	return nil
}

// CloseWrite ends what this side sends; it can still read.
func (c *endpoint) CloseWrite() error {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.out.finish(time.Now())
	c.out.room.wake()
	return nil
}

// Close closes the connection. Data that was written still arrives. If there is data that this side has not read, the
// other side then gets a reset.
func (c *endpoint) Close() error {
	defer hooks.Leave().Enter()
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.close()
	return nil
}

// abort closes the connection with a reset.
func (c *endpoint) abort() {
	if !c.closed && !c.isSilent() {
		c.out.reset(time.Now())
	}
	c.close()
}

// isSilent reports whether this side sends nothing, not even the end of the connection.
func (c *endpoint) isSilent() bool { return c.timedOut || c.process.network.off[c.process.host] }

func (c *endpoint) close() {
	if c.closed {
		return
	}
	c.closed = true
	now := time.Now()
	unread := c.in.size > 0
	switch {
	case c.isSilent():
	case unread && hasPassed(c.in.nextArrival(), now):
		c.out.reset(now)
	default:
		c.out.finish(now)
	}
	c.in.unanswered = c.in.unanswered || unread
	c.in.abandon()
	c.in.answer(now)
	c.in.arrived.wake()
	c.in.room.wake()
	c.out.room.wake()
	c.process.conns = slices.DeleteFunc(c.process.conns, func(other *endpoint) bool { return other == c })
	if c.in.sender.closed {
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
	c.in.arrived.wake()
	c.out.room.wake()
	return nil
}

func (c *endpoint) failed(op string, err error) error {
	if errno, ofSystem := errors.AsType[syscall.Errno](err); ofSystem {
		err = os.NewSyscallError(op, errno)
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}
