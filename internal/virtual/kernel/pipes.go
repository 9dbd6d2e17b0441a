//go:build linux

package kernel

import (
	"errors"
	"io"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The capacities that Linux has by default.
const (
	pipeSize       = 64 << 10
	maxPipeSize    = 1 << 20
	socketBuffer   = 208 << 10
	maxAtomicWrite = 4096 // PIPE_BUF
)

// buffer is a stream of bytes within a host: a pipe, or one direction of a Unix socket.
type buffer struct {
	data                   []byte
	capacity               int
	readerGone, writerGone bool
	readable, writable     func() // tell the reader and the writer of a change
}

func newBuffer(capacity int) *buffer {
	return &buffer{capacity: capacity, readable: func() {}, writable: func() {}}
}

func (f *buffer) read(b []byte, peek bool) (int, error) {
	switch {
	case len(f.data) > 0:
	case f.writerGone || f.readerGone:
		return 0, io.EOF
	default:
		return 0, syscall.EAGAIN
	}
	n := copy(b, f.data)
	if !peek {
		f.data = f.data[n:]
		f.writable()
	}
	return n, nil
}

func (f *buffer) write(b []byte) (int, error) {
	if f.readerGone || f.writerGone {
		return 0, syscall.EPIPE
	}
	room := f.capacity - len(f.data)
	if room < min(len(b), maxAtomicWrite) {
		return 0, syscall.EAGAIN
	}
	n := min(max(room, 0), len(b))
	f.data = append(f.data, b[:n]...)
	f.readable()
	return n, nil
}

func (f *buffer) readyAt(dir direction, now time.Time) time.Time {
	if dir == reading {
		return nowIf(len(f.data) > 0 || f.readerGone || f.writerGone, now)
	}
	return nowIf(f.capacity-len(f.data) >= maxAtomicWrite || f.readerGone || f.writerGone, now)
}

// shut ends the reading or the writing side.
func (f *buffer) shut(dir direction) {
	if dir == reading {
		f.readerGone = true
	} else {
		f.writerGone = true
	}
	f.readable()
	f.writable()
}

// pipeEnd is one end of a pipe.
type pipeEnd struct {
	*buffer
	dir direction
}

func (p *Process) pipe(c *call) error {
	b := newBuffer(pipeSize)
	flags := c.int(1) & unix.O_NONBLOCK
	reader := newDescription(pipeEnd{b, reading}, unix.O_RDONLY|flags)
	writer := newDescription(pipeEnd{b, writing}, unix.O_WRONLY|flags)
	b.readable = reader.readable.happen
	b.writable = writer.writable.happen
	return p.installPair(c, 0, reader, writer)
}

func (e pipeEnd) receive(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	return withoutEOF(e.read(b, false))
}

func (e pipeEnd) send(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	return e.write(b)
}

func (e pipeEnd) close() { e.shut(e.dir) }

// withoutEOF converts the result of a reader to that of a system call.
func withoutEOF(n int, err error) (int, error) {
	if errors.Is(err, io.EOF) {
		return n, nil
	}
	return n, err
}

// localConnection is one end of a Unix stream socket.
type localConnection struct {
	in, out *buffer
	peer    *localConnection
	reset   bool // the peer was closed with unread data, and no call has reported that yet
}

func newLocalConnections() (one, other *localConnection) {
	one = &localConnection{in: newBuffer(socketBuffer), out: newBuffer(socketBuffer)}
	other = &localConnection{in: one.out, out: one.in, peer: one}
	one.peer = other
	return one, other
}

func (c *localConnection) Watch(readable, writable func()) {
	c.in.readable = readable
	c.out.writable = writable
}

func (c *localConnection) Receive(_ time.Time, b []byte, peek bool) (int, error) {
	if c.reset && len(c.in.data) == 0 {
		c.reset = false
		return 0, syscall.ECONNRESET
	}
	return c.in.read(b, peek)
}

func (c *localConnection) Send(_ time.Time, b []byte) (int, error) { return c.out.write(b) }
func (c *localConnection) ReadableAt(now time.Time) time.Time      { return c.in.readyAt(reading, now) }
func (c *localConnection) WritableAt(now time.Time) time.Time      { return c.out.readyAt(writing, now) }

func (c *localConnection) CloseRead() error {
	c.in.shut(reading)
	return nil
}

func (c *localConnection) CloseWrite() error {
	c.out.shut(writing)
	return nil
}

func (c *localConnection) Close() error {
	c.peer.reset = len(c.in.data) > 0
	c.in.shut(reading)
	c.out.shut(writing)
	return nil
}
