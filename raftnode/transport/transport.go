// Package transport sends messages between the nodes of a cluster over TCP. Each connection has one
// direction: each node connects to each peer, at a separate address, so that a proxy can control
// every directed link. Peers can be added and removed while the transport runs. Snapshots have
// connections of their own.
//
// [Transport.Send] never blocks. Messages that cannot be sent soon are dropped and counted, as in a
// network: Raft retransmits what is important. A frame is delivered completely or not at all, at
// most once, and in order within a connection. A peer that is paused, partitioned or down costs a
// bounded queue and one goroutine. When it is reachable again, traffic resumes within the dial
// timeout and [maxBackOff].
package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// Config configures a transport.
type Config struct {
	Cluster  string // peers of other clusters are rejected
	Self     uint64
	Listener net.Listener      // for connections from peers; Close closes it
	Peers    map[uint64]string // the initial peers, with the address at which this node connects to each
	// Advertise is the address that this node sends to peers that do not know it. If it is not known at the start,
	// call [Transport.Advertise] later.
	Advertise string
	// Receive is called with each payload, which it may keep. One goroutine per connection calls
	// it. If it blocks, the sender notices a slow peer.
	Receive func(from uint64, payload []byte)
	// ReceiveSnapshot is called with each snapshot's message and content. Reading the content
	// returns io.EOF only if all of it was received intact. The sender receives the error that
	// ReceiveSnapshot returns.
	ReceiveSnapshot func(from uint64, message []byte, content io.Reader) error
	// Removed, if not nil, is called when a peer rejects this node because it was removed from the
	// cluster. It must not block.
	Removed func()
	// SnapshotBytesPerSecond limits the stream of a snapshot; 0: no limit.
	SnapshotBytesPerSecond int64
	// Logf logs rejected connections and unreachable peers, but not each message.
	Logf func(format string, args ...any)
}

const (
	helloTimeout = 2 * time.Second
	// maxUnidentified limits the connections that have not sent a hello.
	maxUnidentified = 64
	// maxAnnounced limits the peers that are only known from their own hello.
	maxAnnounced = 64
	// rejectionPause is the time for which the same rejection is not logged again.
	rejectionPause = 10 * time.Second
	// maxRejections limits the rejections that are remembered for that.
	maxRejections = 64
)

// removedError is the response to a node that was removed from the cluster. Peers compare its text,
// so the text is part of the protocol.
type removedError struct{ node uint64 }

func (e removedError) Error() string {
	return fmt.Sprintf("node %d was removed from the cluster", e.node)
}

// Stats are counters since the start.
type Stats struct {
	Sent     uint64 // frames passed to the kernel
	Received uint64
	Dropped  uint64 // frames that were not sent because of a missing connection or a full queue
	Lost     uint64 // frames in failed writes, some of which may have arrived
	Dials    uint64 // connections established
	// Delivered snapshots and their bytes.
	SnapshotsSent, SnapshotsReceived, SnapshotBytesSent, SnapshotBytesReceived uint64
}

type counters struct {
	sent, received, dropped, lost, dials                                       atomic.Uint64
	snapshotsSent, snapshotsReceived, snapshotBytesSent, snapshotBytesReceived atomic.Uint64
}

// Transport is a running transport. It is safe for concurrent use.
type Transport struct {
	config Config
	stall  time.Duration // timeout for either side of a snapshot's stream
	ctx    context.Context
	stop   context.CancelFunc
	done   sync.WaitGroup
	count  counters

	mu           sync.RWMutex
	peers        map[uint64]*peer
	removed      map[uint64]bool
	announced    int                 // number of peers that are only known from their own hello
	incoming     map[uint64]net.Conn // the latest connection from each peer
	streams      map[net.Conn]uint64 // incoming snapshots, with their senders
	unidentified map[net.Conn]struct{}
	rejections   map[string]time.Time // when each was last logged
}

// Start starts a transport, which runs until Close.
func Start(config Config) *Transport {
	t := &Transport{
		config:       config,
		stall:        stallTimeout,
		peers:        make(map[uint64]*peer, len(config.Peers)),
		removed:      make(map[uint64]bool),
		incoming:     make(map[uint64]net.Conn),
		streams:      make(map[net.Conn]uint64),
		unidentified: make(map[net.Conn]struct{}),
		rejections:   make(map[string]time.Time),
	}
	t.ctx, t.stop = context.WithCancel(context.Background())
	for id, address := range config.Peers {
		t.AddPeer(id, address)
	}
	t.done.Go(t.accept)
	return t
}

// AddPeer adds a peer, or changes its address.
func (t *Transport) AddPeer(id uint64, address string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.removed, id)
	t.addPeer(id, address)
}

func (t *Transport) addPeer(id uint64, address string) {
	older := t.peers[id]
	if id == t.config.Self || t.ctx.Err() != nil || older != nil && older.address == address {
		return
	}
	if older != nil {
		older.stop()
	}
	p := &peer{transport: t, id: id, address: address, more: make(chan struct{}, 1)}
	p.ctx, p.stop = context.WithCancel(t.ctx)
	t.peers[id] = p
	t.done.Go(p.run)
}

// RemovePeer closes all connections with a node, and rejects it until it is added again.
func (t *Transport) RemovePeer(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removed[id] = true
	if p := t.peers[id]; p != nil {
		p.stop()
		delete(t.peers, id)
	}
	if conn := t.incoming[id]; conn != nil {
		_ = conn.Close() // ends its reader
	}
	for conn, from := range t.streams {
		if from == id {
			_ = conn.Close() // ends its reader
		}
	}
}

// Advertise sets the address that this node sends to peers that do not know it. Only the hello of a connection carries
// that address, so after a change the transport connects to all peers again.
func (t *Transport) Advertise(address string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if address == t.config.Advertise {
		return
	}
	t.config.Advertise = address
	older := t.peers
	t.peers = make(map[uint64]*peer, len(older))
	for id, p := range older {
		p.stop()
		t.addPeer(id, p.address)
	}
}

// Send queues a payload for a peer. If the queue is full, it drops the oldest payloads; if the peer
// is unknown, it drops this one. The payload must not be modified afterwards.
func (t *Transport) Send(to uint64, payload []byte) {
	if p := t.peer(to); p != nil {
		p.enqueue(payload)
		return
	}
	t.count.dropped.Add(1)
}

func (t *Transport) peer(id uint64) *peer {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.peers[id]
}

// Stats returns the current counters.
func (t *Transport) Stats() Stats {
	return Stats{
		Sent: t.count.sent.Load(), Received: t.count.received.Load(), Dropped: t.count.dropped.Load(),
		Lost: t.count.lost.Load(), Dials: t.count.dials.Load(),
		SnapshotsSent: t.count.snapshotsSent.Load(), SnapshotBytesSent: t.count.snapshotBytesSent.Load(),
		SnapshotsReceived: t.count.snapshotsReceived.Load(), SnapshotBytesReceived: t.count.snapshotBytesReceived.Load(),
	}
}

// Close closes every connection and waits for all goroutines. A blocked call of Receive must return
// first.
func (t *Transport) Close() error {
	t.stop()
	err := t.config.Listener.Close()
	t.mu.Lock()
	for conn := range t.unidentified {
		_ = conn.Close() // ends its reader
	}
	for _, conn := range t.incoming {
		_ = conn.Close() // ends its reader
	}
	for conn := range t.streams {
		_ = conn.Close() // ends its reader
	}
	t.mu.Unlock()
	t.done.Wait()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("close transport: %w", err)
	}
	return nil
}

func (t *Transport) accept() {
	for {
		conn, err := t.config.Listener.Accept()
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			t.config.Logf("accept peer connection: %v", err) // usually out of file descriptors
			if !wait.Sleep(t.ctx, maxBackOff) {
				return
			}
			continue
		}
		if !t.admit(conn) {
			_ = conn.Close() // too many connections, or the transport is closing
			continue
		}
		t.done.Go(func() { t.serve(conn) })
	}
}

func (t *Transport) admit(conn net.Conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil || len(t.unidentified) >= maxUnidentified {
		return false
	}
	t.unidentified[conn] = struct{}{}
	return true
}

// serve reads an incoming connection until it ends.
func (t *Transport) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }() // often already closed
	in := bufio.NewReaderSize(conn, 64<<10)
	h, err := t.handshake(conn, in)
	if err != nil {
		if t.ctx.Err() == nil && t.isNewRejection(err.Error()) {
			t.config.Logf("rejected a peer connection from %s: %v", conn.RemoteAddr(), err)
		}
		return
	}
	from := h.from
	defer t.forget(from, conn)
	if h.kind == forSnapshot {
		t.serveSnapshot(h, conn, in)
		return
	}
	_, _ = io.WriteString(conn, greeting) // after a failure, the frames that have arrived are still delivered
	for {
		payload, err := bulk.readFrame(in, MaxPayloadBytes)
		if err != nil {
			if errors.Is(err, errDamaged) {
				t.config.Logf("closed the connection from node %d: %v", from, err)
			}
			return
		}
		t.count.received.Add(1)
		t.config.Receive(from, payload)
	}
}

// handshake reads the hello frame and registers conn as the connection from that peer. It closes an
// older connection, which its sender no longer uses. It accepts an unknown node: this node may lack
// the log entry that added it.
func (t *Transport) handshake(conn net.Conn, in *bufio.Reader) (h hello, err error) {
	defer func() {
		t.mu.Lock()
		delete(t.unidentified, conn)
		t.mu.Unlock()
	}()
	if err := conn.SetReadDeadline(time.Now().Add(helloTimeout)); err != nil {
		return hello{}, err
	}
	payload, err := control.readFrame(in, maxHelloBytes)
	if err != nil {
		return hello{}, fmt.Errorf("read hello: %w", err)
	}
	h, err = decodeHello(payload)
	if errors.Is(err, errVersion) {
		sendRejection(conn, in, []byte(greeting)) // A sender that knows several versions then chooses this one.
	}
	if err != nil {
		return hello{}, err
	}
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		return hello{}, err
	}
	err = t.register(h, conn)
	if removed, ok := errors.AsType[removedError](err); ok {
		sendRejection(conn, in, control.appendFrame(nil, []byte(removed.Error())))
	}
	return h, err
}

// sendRejection writes a response to a rejected peer, and reads until the peer has closed the
// connection, or for [helloTimeout]: unread data would make the kernel reset the connection, and
// the response would be lost.
func sendRejection(conn net.Conn, in io.Reader, response []byte) {
	if conn.SetDeadline(time.Now().Add(helloTimeout)) != nil {
		return // the connection is closed
	}
	if _, err := conn.Write(response); err == nil {
		_, _ = io.Copy(io.Discard, in) // until the end or an error
	}
}

// isNewRejection reports whether a rejection must be logged: a rejected node tries again many times
// a second.
func (t *Transport) isNewRejection(reason string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if last, logged := t.rejections[reason]; logged && now.Sub(last) < rejectionPause {
		return false
	}
	if len(t.rejections) >= maxRejections {
		clear(t.rejections)
	}
	t.rejections[reason] = now
	return true
}

// register registers a connection, or returns why it is rejected.
func (t *Transport) register(h hello, conn net.Conn) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ctx.Err() != nil:
		return t.ctx.Err()
	case h.cluster != t.config.Cluster:
		return fmt.Errorf("its cluster is %q, want %q", h.cluster, t.config.Cluster)
	case h.to != t.config.Self:
		return fmt.Errorf("it wants node %d, this is node %d: check the addresses of node %d", h.to, t.config.Self, h.from)
	case h.from == t.config.Self || h.from == 0:
		return fmt.Errorf("it claims to be node %d, which is not a possible peer", h.from)
	case t.removed[h.from]:
		return removedError{h.from}
	case h.kind == forSnapshot && (len(t.streams) >= maxIncomingSnapshots || t.config.ReceiveSnapshot == nil):
		return fmt.Errorf("node %d sends a snapshot while %d others are being received", h.from, len(t.streams))
	case t.peers[h.from] == nil && h.advertise != "" && t.announced < maxAnnounced:
		t.announced++
		t.addPeer(h.from, h.advertise)
	}
	if h.kind == forSnapshot {
		t.streams[conn] = h.from
		return nil
	}
	if older := t.incoming[h.from]; older != nil {
		_ = older.Close() // ends its reader
	}
	t.incoming[h.from] = conn
	return nil
}

func (t *Transport) forget(from uint64, conn net.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.streams, conn)
	if t.incoming[from] == conn {
		delete(t.incoming, from)
	}
}
