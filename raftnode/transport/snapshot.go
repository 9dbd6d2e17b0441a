package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// A snapshot has its own connection: the hello, a frame with the message, the content in frames of
// up to chunkBytes, each after its offset, and a frame with only the offset at the end. The
// receiver responds with one frame: empty if it accepted the snapshot, otherwise with the reason.
const (
	chunkBytes = 64 << 10
	// stallTimeout is the time that each side waits for progress of the other. The receiver may be
	// busy writing to its disk.
	stallTimeout = 10 * time.Second
	// resultTimeout is the time from the end of the stream to the receiver's response.
	resultTimeout        = time.Minute
	maxIncomingSnapshots = 2
	maxReasonBytes       = 1 << 10
)

// Errors of SendSnapshot.
var (
	ErrNoPeer  = errors.New("no such peer")
	ErrBusy    = errors.New("another snapshot to that peer is in flight")
	ErrRefused = errors.New("the receiver rejected the snapshot")
)

// SendSnapshot streams a snapshot to a peer: a message, and the content, which it closes. It does
// not block. It calls done once, from another goroutine, with nil if the receiver accepted the
// snapshot.
func (t *Transport) SendSnapshot(to uint64, message []byte, content io.ReadCloser, done func(error)) {
	p := t.peer(to)
	send := func() error {
		if p == nil {
			return fmt.Errorf("%w: node %d", ErrNoPeer, to)
		}
		if p.streaming.Swap(true) {
			return ErrBusy
		}
		defer p.streaming.Store(false)
		return p.stream(message, content)
	}
	t.done.Go(func() { done(errors.Join(send(), content.Close())) })
}

func (p *peer) stream(message []byte, content io.Reader) (err error) {
	conn, err := p.dial(p.transport.stall)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // errors of the transfer were returned before
	ended := make(chan struct{})
	defer close(ended)
	p.transport.done.Go(func() {
		select {
		case <-p.ctx.Done():
			_ = conn.Close() // ends all reads and writes
		case <-ended:
		}
	})
	sent, err := p.writeSnapshot(conn, message, content)
	// A receiver that rejects the snapshot sends the reason and closes the connection: the reason
	// explains the error here.
	timeout := resultTimeout
	if err != nil {
		timeout = time.Second
	}
	if result := readResult(conn, timeout); err == nil || errors.Is(result, ErrRefused) {
		err = errors.Join(result, err)
	}
	if err != nil {
		return err
	}
	p.transport.count.snapshotsSent.Add(1)
	p.transport.count.snapshotBytesSent.Add(sent)
	return nil
}

// writeSnapshot writes the whole stream.
func (p *peer) writeSnapshot(conn net.Conn, message []byte, content io.Reader) (offset uint64, err error) {
	write := func(frames []byte) error {
		if err := conn.SetWriteDeadline(time.Now().Add(p.transport.stall)); err != nil {
			return err
		}
		_, err := conn.Write(frames)
		return err
	}
	if err := write(bulk.appendFrame(p.hello(forSnapshot), message)); err != nil {
		return 0, err
	}
	began := time.Now()
	chunk := make([]byte, 8+chunkBytes)
	var frame []byte
	for {
		n, readErr := io.ReadFull(content, chunk[8:])
		if readErr != nil && readErr != io.EOF && readErr != io.ErrUnexpectedEOF {
			return offset, readErr
		}
		binary.LittleEndian.PutUint64(chunk, offset)
		if frame = bulk.appendFrame(frame[:0], chunk[:8+n]); n > 0 {
			if err := write(frame); err != nil {
				return offset, err
			}
		}
		offset += uint64(n)
		if readErr != nil {
			binary.LittleEndian.PutUint64(chunk, offset)
			return offset, write(bulk.appendFrame(frame[:0], chunk[:8]))
		}
		if rate := p.transport.config.SnapshotBytesPerSecond; rate > 0 {
			due := time.Duration(float64(offset) / float64(rate) * float64(time.Second))
			if !wait.Sleep(p.ctx, due-time.Since(began)) {
				return offset, p.ctx.Err()
			}
		}
	}
}

// readResult reads the receiver's response.
func readResult(conn net.Conn, timeout time.Duration) error {
	if err := conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	reason, err := control.readFrame(conn, maxReasonBytes)
	switch {
	case err != nil:
		return fmt.Errorf("wait for the receiver's response: %w", err)
	case len(reason) > 0:
		return fmt.Errorf("%w: %s", ErrRefused, reason)
	}
	return nil
}

// serveSnapshot receives a snapshot.
func (t *Transport) serveSnapshot(h hello, conn net.Conn, in *bufio.Reader) {
	c := &chunks{conn: conn, in: in, stall: t.stall}
	err := func() error {
		message, err := c.frame()
		if err != nil {
			return err
		}
		return t.config.ReceiveSnapshot(h.from, message, c)
	}()
	var reason []byte
	switch {
	case err != nil:
		t.config.Logf("receiving a snapshot from node %d failed: %v", h.from, err)
		reason = []byte(err.Error())
		reason = reason[:min(len(reason), maxReasonBytes)]
	default:
		t.count.snapshotsReceived.Add(1)
		t.count.snapshotBytesReceived.Add(c.offset)
	}
	if conn.SetWriteDeadline(time.Now().Add(t.stall)) == nil {
		_, _ = conn.Write(control.appendFrame(nil, reason)) // the sender may be gone
	}
	if err != nil {
		// Unread data would make the kernel reset the connection, and the reason would be lost.
		_ = conn.SetReadDeadline(time.Now().Add(helloTimeout)) // fails only if the connection is closed
		_, _ = io.Copy(io.Discard, in)
	}
}

// chunks is the content of a snapshot that is being received.
type chunks struct {
	conn   net.Conn
	in     *bufio.Reader
	stall  time.Duration
	offset uint64
	rest   []byte
	ended  error
}

func (c *chunks) frame() ([]byte, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(c.stall)); err != nil {
		return nil, err
	}
	frame, err := bulk.readFrame(c.in, MaxPayloadBytes)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return frame, err
}

// Read implements io.Reader.
func (c *chunks) Read(p []byte) (int, error) {
	for len(c.rest) == 0 {
		if c.ended == nil {
			c.ended = c.next()
		}
		if c.ended != nil {
			return 0, c.ended
		}
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

func (c *chunks) next() error {
	frame, err := c.frame()
	if err != nil {
		return err
	}
	if len(frame) < 8 || binary.LittleEndian.Uint64(frame) != c.offset {
		return fmt.Errorf("%w: a chunk of the snapshot is missing at offset %d", errDamaged, c.offset)
	}
	c.rest = frame[8:]
	c.offset += uint64(len(c.rest))
	if len(c.rest) == 0 {
		return io.EOF
	}
	return nil
}
