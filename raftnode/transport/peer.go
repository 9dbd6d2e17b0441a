package transport

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	// A queue has room for the messages of a busy leader in about a second; older ones are
	// outdated.
	maxQueuedFrames = 4096
	maxQueuedBytes  = 64 << 20
	maxWriteBytes   = 256 << 10
	// writeTimeout is the time without progress after which a connection is closed.
	writeTimeout = time.Second
	dialTimeout  = 300 * time.Millisecond
	minBackOff   = 10 * time.Millisecond
	maxBackOff   = 100 * time.Millisecond
	// steadyAfter is the time after which a connection counts as successful: a proxy in front of a
	// peer that is down accepts connections and closes them.
	steadyAfter = time.Second
)

// peer is the outgoing side of the link to a node.
type peer struct {
	transport *Transport
	id        uint64
	address   string
	ctx       context.Context // ends when the peer is removed or the transport is closed
	stop      context.CancelFunc
	streaming atomic.Bool   // a snapshot is in flight
	more      chan struct{} // has a token if the queue may not be empty

	// Owned by run.
	unreachable bool          // no connection was steady since the last failure
	backOff     time.Duration // before the next connection

	mu     sync.Mutex
	queue  [][]byte
	queued int // bytes in queue
}

func (p *peer) enqueue(payload []byte) {
	p.mu.Lock()
	dropped := 0
	for len(p.queue) > 0 && (len(p.queue) >= maxQueuedFrames || p.queued+len(payload) > maxQueuedBytes) {
		p.queued -= len(p.queue[0])
		p.queue[0] = nil
		p.queue = p.queue[1:]
		dropped++
	}
	p.queue = append(p.queue, payload)
	p.queued += len(payload)
	p.mu.Unlock()
	p.transport.count.dropped.Add(uint64(dropped))
	select {
	case p.more <- struct{}{}:
	default:
	}
}

// take moves frames from the queue to buf, up to about maxWriteBytes.
func (p *peer) take(buf []byte) (filled []byte, frames int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.queue) > 0 && (frames == 0 || len(buf)+len(p.queue[0]) <= maxWriteBytes) {
		buf = bulk.appendFrame(buf, p.queue[0])
		p.queued -= len(p.queue[0])
		p.queue[0] = nil
		p.queue = p.queue[1:]
		frames++
	}
	if len(p.queue) == 0 {
		p.queue = nil
	}
	return buf, frames
}

// discard empties the queue. Messages are dropped while there is no connection, so that the next
// connection only carries new ones.
func (p *peer) discard() {
	p.mu.Lock()
	dropped := len(p.queue)
	p.queue, p.queued = nil, 0
	p.mu.Unlock()
	p.transport.count.dropped.Add(uint64(dropped))
}

// run connects to the peer, again after each failure, and sends the queued messages.
func (p *peer) run() {
	p.backOff = minBackOff
	for {
		conn, err := p.dial(writeTimeout)
		if err == nil {
			err = p.sendQueued(conn)
		}
		if p.ctx.Err() != nil {
			return
		}
		if !p.unreachable {
			p.transport.config.Logf("node %d at %s cannot be reached: %v", p.id, p.address, err)
			p.unreachable = true
		}
		p.discard()
		if !wait.Sleep(p.ctx, p.backOff) {
			return
		}
		p.backOff = min(2*p.backOff, maxBackOff)
	}
}

// steady is called when a connection has lasted for [steadyAfter].
func (p *peer) steady() {
	if p.unreachable {
		p.transport.config.Logf("node %d at %s can be reached again", p.id, p.address)
	}
	p.backOff, p.unreachable = minBackOff, false
}

// dial connects to the peer. The connection is closed if sent data is not acknowledged within that
// time.
func (p *peer) dial(unacknowledged time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", p.address)
	if err != nil {
		return nil, err
	}
	if err := limitUnacknowledged(conn, unacknowledged); err != nil {
		_ = conn.Close() // the first error is returned
		return nil, fmt.Errorf("set a time limit on the connection: %w", err)
	}
	p.transport.count.dials.Add(1)
	return conn, nil
}

// sendQueued sends a hello and then the queued messages until the connection fails or the transport
// is closed. It closes the connection.
func (p *peer) sendQueued(conn net.Conn) error {
	dead := make(chan error, 1)
	var watcher sync.WaitGroup
	watcher.Go(func() { dead <- p.watch(conn) })
	defer watcher.Wait()
	defer func() { _ = conn.Close() }() // ends the watcher
	steady := time.NewTimer(steadyAfter)
	defer steady.Stop()

	buf := p.hello(forMessages)
	if err := p.write(conn, buf, 0); err != nil {
		return err
	}
	for {
		select {
		case err := <-dead:
			return err
		case <-steady.C:
			p.steady()
		case <-p.ctx.Done():
			return p.ctx.Err()
		case <-p.more:
		}
		for {
			var frames int
			if buf, frames = p.take(buf[:0]); frames == 0 {
				break
			}
			if err := p.write(conn, buf, frames); err != nil {
				return err
			}
		}
		if cap(buf) > 4*maxWriteBytes {
			buf = nil // a single huge frame must not keep its buffer
		}
	}
}

// watch reads until the connection ends. Otherwise the first message after a restart of the peer
// would be lost in the old connection. A peer only writes its greeting, or the reason for which it
// rejects this node.
func (p *peer) watch(conn net.Conn) error {
	in := bufio.NewReader(conn)
	first, err := in.Peek(len(greeting))
	switch {
	case string(first) == greeting:
		_, _ = in.Discard(len(greeting)) // these bytes are in the buffer
	case err == nil && binary.LittleEndian.Uint32(first) > maxReasonBytes:
		return fmt.Errorf("%w: the peer wrote %q, want a greeting", errDamaged, first)
	}
	reason, err := control.readFrame(in, maxReasonBytes)
	if err != nil {
		return errors.New("the peer closed the connection")
	}
	config := &p.transport.config // A copy would read Advertise without its lock.
	if string(reason) == (removedError{config.Self}).Error() && config.Removed != nil {
		config.Removed()
	}
	return fmt.Errorf("the peer rejected the connection: %s", reason)
}

func (p *peer) hello(kind kind) []byte {
	p.transport.mu.RLock() // The advertised address can change.
	defer p.transport.mu.RUnlock()
	config := p.transport.config
	h := hello{kind: kind, cluster: config.Cluster, from: config.Self, to: p.id, advertise: config.Advertise}
	return control.appendFrame(nil, h.encode())
}

func (p *peer) write(conn net.Conn, buf []byte, frames int) error {
	if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	if _, err := conn.Write(buf); err != nil {
		p.transport.count.lost.Add(uint64(frames))
		return err
	}
	p.transport.count.sent.Add(uint64(frames))
	return nil
}
