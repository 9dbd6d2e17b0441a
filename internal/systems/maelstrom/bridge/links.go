package bridge

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	maxQueued      = 4096     // messages in a queue
	maxQueuedBytes = 64 << 20 // size of these messages

	// The reader of a connection sends heartbeats. Without them the connection counts as broken.
	heartbeatEvery = 200 * time.Millisecond
	silenceLimit   = time.Second
	dialLimit      = 300 * time.Millisecond
	dialPause      = 50 * time.Millisecond
)

// queue holds messages to one destination, oldest first. When it is full, new messages are lost.
type queue struct {
	messages chan []byte
	bytes    atomic.Int64
}

func newQueue() *queue { return &queue{messages: make(chan []byte, maxQueued)} }

// put reports whether the queue had room.
func (q *queue) put(line []byte) bool {
	if q.bytes.Add(int64(len(line))) <= maxQueuedBytes {
		select {
		case q.messages <- line:
			return true
		default:
		}
	}
	q.bytes.Add(-int64(len(line)))
	return false
}

// discard empties the queue.
func (q *queue) discard() {
	for {
		select {
		case line := <-q.messages:
			q.bytes.Add(-int64(len(line)))
		default:
			return
		}
	}
}

// writeTo writes each message as a line, until a write fails or ctx ends.
func (q *queue) writeTo(ctx context.Context, w io.Writer) {
	for {
		select {
		case line := <-q.messages:
			q.bytes.Add(-int64(len(line)))
			if _, err := w.Write(append(line, '\n')); err != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// hello is the first line of a connection between bridges.
type hello struct {
	From       string `json:"from"`
	Life       string `json:"life"`       // unique for each start of the node
	Connection int    `json:"connection"` // increases within a life
}

// newLife returns a text that no other start of the node has.
func newLife() string { return fmt.Sprintf("%d-%d", os.Getpid(), time.Now().UnixNano()) }

// link sends messages to one peer.
type link struct {
	from, to, address string
	queue             *queue
}

// run maintains a connection until ctx ends. Messages are lost while there is none, so that a new connection
// carries only new messages.
func (l *link) run(ctx context.Context) {
	life := newLife()
	reached := true
	for number := 1; ctx.Err() == nil; number++ {
		conn, err := (&net.Dialer{Timeout: dialLimit}).DialContext(ctx, "tcp", l.address)
		if err == nil {
			err = l.feed(ctx, conn, hello{l.from, life, number}, &reached)
		}
		if reached && ctx.Err() == nil {
			log.Printf("cannot reach %s: %v", l.to, err)
			reached = false
		}
		l.queue.discard()
		time.Sleep(dialPause)
	}
}

// feed sends queued messages until the connection fails, and closes it.
func (l *link) feed(ctx context.Context, conn net.Conn, first hello, reached *bool) error {
	var listening sync.WaitGroup
	defer listening.Wait()
	defer func() { _ = conn.Close() }() // the first error is returned
	line, err := json.Marshal(first)
	if err != nil {
		return err
	}
	if _, err := conn.Write(append(line, '\n')); err != nil {
		return err
	}
	heartbeats, silent := make(chan struct{}, 1), make(chan error, 1)
	listening.Go(func() { silent <- awaitSilence(conn, heartbeats) })
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-heartbeats:
			*reached = true
		case err := <-silent:
			return err
		case line := <-l.queue.messages:
			l.queue.bytes.Add(-int64(len(line)))
			if err := conn.SetWriteDeadline(time.Now().Add(silenceLimit)); err != nil {
				return err
			}
			if _, err := conn.Write(append(line, '\n')); err != nil {
				return err
			}
		}
	}
}

// awaitSilence returns an error if no heartbeat has arrived within silenceLimit. It signals heartbeats on a
// channel.
func awaitSilence(conn net.Conn, heartbeats chan<- struct{}) error {
	for buffer := make([]byte, 64); ; {
		if err := conn.SetReadDeadline(time.Now().Add(silenceLimit)); err != nil {
			return err
		}
		if _, err := conn.Read(buffer); err != nil {
			return err
		}
		wait.Notify(heartbeats)
	}
}

// inbound is a connection from a peer.
type inbound struct {
	hello
	conn net.Conn
	done chan struct{} // closed when no more messages are read from it
}

// accept accepts connections from peers until the listener is closed, and waits until ctx has ended them.
func (b *Bridge) accept(ctx context.Context, listener net.Listener) {
	var connections sync.WaitGroup
	defer connections.Wait()
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			log.Printf("accept a connection from a peer: %v", err)
			time.Sleep(dialPause) // most likely out of file descriptors
			continue
		}
		connections.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // unblocks receive
			b.receive(conn)
		})
	}
}

// receive passes a peer's messages to the node, until the connection ends or a newer one replaces it.
func (b *Bridge) receive(conn net.Conn) {
	h := &inbound{conn: conn, done: make(chan struct{})}
	var beating sync.WaitGroup
	defer beating.Wait()
	defer close(h.done)
	defer func() { _ = conn.Close() }() // only heartbeats were written
	lines := bufio.NewScanner(conn)
	lines.Buffer(make([]byte, 64<<10), maxMessageBytes+1)
	if !lines.Scan() || json.Unmarshal(lines.Bytes(), &h.hello) != nil || !b.makeCurrent(h) {
		return
	}
	beating.Go(h.sendHeartbeats)
	for lines.Scan() {
		line := slices.Clone(lines.Bytes())
		var m struct {
			message
			Number int64 `json:"id"`
		}
		if err := json.Unmarshal(line, &m); err != nil {
			log.Printf("invalid message from %s: %v", h.From, err)
			return
		}
		if m.Dest == b.options.Node {
			b.pass(m.message, line, m.Number)
		} else {
			b.answer(m.message, line)
		}
	}
}

// makeCurrent makes a connection the current one of its peer, unless the current one is newer. No more
// messages are read from the older one, so that its messages are lost rather than delivered after newer ones.
func (b *Bridge) makeCurrent(h *inbound) bool {
	b.mu.Lock()
	before := b.inbound[h.From]
	if before != nil && before.Life == h.Life && before.Connection > h.Connection {
		b.mu.Unlock()
		return false
	}
	b.inbound[h.From] = h
	b.mu.Unlock()
	if before != nil {
		_ = before.conn.Close() // the connection may have ended already
		<-before.done
	}
	return true
}

// sendHeartbeats confirms to the peer that its messages are read.
func (h *inbound) sendHeartbeats() {
	for {
		if _, err := h.conn.Write([]byte{'\n'}); err != nil {
			return
		}
		select {
		case <-h.done:
			return
		case <-time.After(heartbeatEvery):
		}
	}
}
