// Package links is the network between the nodes of a local cluster, in user space: one
// TCP relay for each directed link, with a gate in each direction that can be cut. It
// needs no privilege, which network filters in the kernel do.
//
// A [Proxy] serves all links that lead to one node. [Proxy.Block] sets all its gates in
// one step. Where a direction is cut, bytes are held, not lost: TCP would send them again
// until the network heals, and after a heal they arrive, in order. A connection that is
// opened while a direction is cut stays silent, as one whose SYN gets no answer does; if
// its client gives up before the heal, the other side never hears of it. An end of stream
// and a reset are held like bytes. One difference remains: connect(2) itself succeeds,
// since the kernel completes the handshake with the relay.
//
// [Proxy.ShapeStreams] makes directions slow, as a bad network does.
//
// Each link has a UDP twin on the same port, at which a cut drops datagrams. A probe that
// arrives there is handed to the caller, which proves that the gate is open; [Proxy.Answer]
// sends the other way. [Proxy.Relay] passes the other datagrams on to the target.
//
// A link of the checker's clients refuses connections while its target does, as the
// target's machine would: see tend.
//
// When Block returns, no byte passes a direction that it cut any more: a write under way
// is interrupted and what is left of it is held.
package links

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

const (
	maxConnections = 1024                 // per link; one more is reset
	bufferSize     = 32 << 10             // per direction of a connection
	dialLimit      = 5 * time.Second      // to reach the target, which is on this machine
	acceptPause    = 5 * time.Millisecond // after a failed accept: out of descriptors, most likely
)

// Proxy serves the links to one node. Its methods may be called concurrently.
type Proxy struct {
	datagram   func(from string, payload []byte)
	directions map[faultspec.Pair]int // to the index in every gates, whichever link the bytes take
	gates      atomic.Pointer[gates]
	lanes      []atomic.Pointer[lane] // by direction: how it is shaped
	seed       uint64                 // of the random numbers of shapes
	links      []*link
	ctx        context.Context // ends when Close is called
	cancel     context.CancelFunc
	work       sync.WaitGroup // all goroutines of the proxy

	mu    sync.Mutex // guards conns, and makes Blocks follow one another
	conns map[*conn]struct{}
	past  []faultspec.Count // by direction, of shapes that are over
}

// gates are the directions that are cut. They are replaced together, so that no connection sees a partial partition.
type gates struct {
	cut  []bool
	held []atomic.Uint64 // bytes that these gates have held back
	over chan struct{}   // closed when other gates replace these
}

// Listen opens the links. It calls datagram, which must not block, for each datagram that passes an open gate, with the
// name of the sender. The seed is for the random numbers of shapes.
func Listen(served []clusters.Link, seed uint64, datagram func(from string, payload []byte)) (*Proxy, error) {
	p := &Proxy{datagram: datagram, seed: seed, directions: make(map[faultspec.Pair]int), conns: make(map[*conn]struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	for _, served := range served {
		l, err := p.open(served)
		if err != nil {
			_ = p.Close() // the listeners made so far
			return nil, fmt.Errorf("link %s to %s: %w", served.From, served.To, err)
		}
		p.links = append(p.links, l)
	}
	p.lanes, p.past = make([]atomic.Pointer[lane], len(p.directions)), make([]faultspec.Count, len(p.directions))
	p.gates.Store(p.newGates())
	for _, l := range p.links {
		listener := l.tcp
		p.work.Go(func() { l.accept(listener) })
		p.work.Go(l.receive)
	}
	for _, l := range p.links {
		if l.doubt != nil {
			p.work.Go(l.tend)
		}
	}
	return p, nil
}

func (p *Proxy) open(served clusters.Link) (*link, error) {
	tcp, err := listenConfig.Listen(p.ctx, "tcp", served.Listen)
	if err != nil {
		return nil, err
	}
	udp, err := net.ListenPacket("udp", tcp.Addr().String())
	if err != nil {
		_ = tcp.Close() // never used
		return nil, err
	}
	l := &link{
		Link: served, proxy: p, tcp: tcp.(*net.TCPListener), udp: udp.(*net.UDPConn),
		forward: p.index(faultspec.Pair{From: served.From, To: served.To}),
		reverse: p.index(faultspec.Pair{From: served.To, To: served.From}),
	}
	if served.From == clusters.Client {
		l.doubt = make(chan struct{}, 1)
	}
	return l, nil
}

func (p *Proxy) index(d faultspec.Pair) int {
	i, known := p.directions[d]
	if !known {
		i = len(p.directions)
		p.directions[d] = i
	}
	return i
}

func (p *Proxy) newGates() *gates {
	n := len(p.directions)
	return &gates{cut: make([]bool, n), held: make([]atomic.Uint64, n), over: make(chan struct{})}
}

// Serves reports whether bytes that from sends to to pass through this proxy.
func (p *Proxy) Serves(from, to string) bool {
	_, known := p.directions[faultspec.Pair{From: from, To: to}]
	return known
}

// Used returns the nodes, or clients, that have ever connected to this node over their link.
func (p *Proxy) Used() []string {
	var from []string
	for _, l := range p.links {
		if l.used.Load() {
			from = append(from, l.From)
		}
	}
	return from
}

// Block cuts these directions and opens all others, in one step. It returns what the earlier gates
// have held back.
func (p *Proxy) Block(cut []faultspec.Pair) map[faultspec.Pair]uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := p.newGates()
	for d, i := range p.directions {
		next.cut[i] = slices.Contains(cut, d)
	}
	before := p.gates.Swap(next)
	for c := range p.conns {
		c.drain(next)
	}
	close(before.over)
	return p.count(before)
}

// Reset resets each connection that has one of these directions, so that the bytes which a cut holds of it are
// lost. It returns their number.
func (p *Proxy) Reset(pairs []faultspec.Pair) (connections int) {
	isNamed := func(from, to string) bool { return slices.Contains(pairs, faultspec.Pair{From: from, To: to}) }
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		if isNamed(c.link.From, c.link.To) || isNamed(c.link.To, c.link.From) {
			c.reset()
			connections++
		}
	}
	return connections
}

// Held returns how many bytes the present gates have held back so far. Directions with nothing are left out.
func (p *Proxy) Held() map[faultspec.Pair]uint64 { return p.count(p.gates.Load()) }

func (p *Proxy) count(g *gates) map[faultspec.Pair]uint64 {
	held := make(map[faultspec.Pair]uint64)
	for d, i := range p.directions {
		if n := g.held[i].Load(); n > 0 {
			held[d] = n
		}
	}
	return held
}

// Close ends all links and connections and waits until nothing of the proxy is left.
func (p *Proxy) Close() error {
	p.cancel()
	problems := lists.Map(p.links, (*link).close)
	p.mu.Lock()
	for c := range p.conns {
		c.reset()
	}
	p.mu.Unlock()
	p.work.Wait()
	return errors.Join(problems...)
}

// link is one of the proxy's links.
type link struct {
	clusters.Link
	proxy            *Proxy
	udp              *net.UDPConn
	forward, reverse int         // directions
	used             atomic.Bool // somebody has connected
	live             atomic.Int64
	late             atomic.Int64          // datagrams on their way
	doubt            chan struct{}         // a token for tend; nil if it is not used
	relay            atomic.Pointer[relay] // nil: every datagram is a probe
	senders          []sender              // the one that was used last at the end; only receive uses them

	mu  sync.Mutex       // guards tcp
	tcp *net.TCPListener // nil while the link refuses connections
}

// Both ends of each connection are on this machine, so keepalive probes would only cost four system calls to set up.
const noKeepAlive = -1

var listenConfig = net.ListenConfig{KeepAlive: noKeepAlive}

// dial connects to the target of the link.
func (l *link) dial(timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout, KeepAlive: noKeepAlive}
	return dialer.DialContext(l.proxy.ctx, "tcp", l.Target)
}

// accept takes connections until the listener is closed.
func (l *link) accept(listener *net.TCPListener) {
	for {
		from, err := listener.AcceptTCP()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			if !wait.Sleep(l.proxy.ctx, acceptPause) {
				return
			}
			continue
		}
		l.used.Store(true)
		if l.live.Add(1) > maxConnections {
			l.live.Add(-1)
			reset(from)
			continue
		}
		l.proxy.work.Go(func() {
			defer l.live.Add(-1)
			l.carry(from)
		})
	}
}

// Answer sends a datagram from the UDP twin of from's link to this node back to an address
// of from, through the gate of that direction.
func (p *Proxy) Answer(from, address string, payload []byte) error {
	to, err := net.ResolveUDPAddr("udp", address)
	if err != nil {
		return err
	}
	for _, l := range p.links {
		if l.From != from {
			continue
		}
		if now := p.gates.Load(); now.cut[l.reverse] {
			now.held[l.reverse].Add(uint64(len(payload)))
			return nil
		}
		if p.lanes[l.reverse].Load() == nil {
			_, err := l.udp.WriteToUDP(payload, to)
			return err
		}
		// a late one that fails is lost
		l.deliver(l.reverse, len(payload), &l.late, func() { _, _ = l.udp.WriteToUDP(payload, to) })
		return nil
	}
	return fmt.Errorf("there is no link from %s", from)
}
