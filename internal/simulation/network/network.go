// Package network is a network in memory for programs in Go that run in the bubble of a testing/synctest test:
// hosts, directed links between them, and connections that behave like those of TCP.
//
// A [Network] has one [Process] for each start of a program on a host. A process listens and dials as with package
// net. Its addresses are the name of the host, alone or with a port: "n2", "n2:8080".
//
// Each direction of a link can be cut and shaped. What a program sends over a cut link arrives after the link is
// restored, at the time of TCP's next retransmission; lost packets of a stream arrive late, too. A read returns all
// that has arrived, which can be several writes or a part of one. Connections send keepalive probes as those of package
// net do by default. All delays follow from the seed. The package reads no clock but that of package time, which is
// virtual in a bubble.
package network

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

const (
	// A packet takes between minLatency and maxLatency on a link without a shape, like in one data centre.
	minLatency = 200 * time.Microsecond
	maxLatency = 2 * time.Millisecond

	// resendTime is the time after which Linux first sends again (TCP_RTO_MIN). It doubles each time.
	resendTime = 200 * time.Millisecond
	// maxResend bounds that time (TCP_RTO_MAX).
	maxResend = 2 * time.Minute
	// redialTime is the time after which Linux first repeats an unanswered attempt to connect.
	redialTime = time.Second
	// promptRedialTime replaces it and its doubles after [Network.ResumePromptly].
	promptRedialTime = 20 * time.Millisecond

	packetSize = 1448    // bytes of a stream in a packet, on Ethernet
	windowSize = 1 << 20 // bytes of one direction of a connection that were sent and not read; more wait at the sender
)

// Network is a set of hosts and links. Its methods can be called concurrently.
type Network struct {
	seed uint64

	mu        sync.Mutex // guards everything below, and all connections
	links     map[faultspec.Pair]*link
	linksFrom map[string][]*link // the same links by their sender, in a fixed order
	listeners map[string]*Listener
	off       map[string]bool // hosts without power
	isPrompt  bool            // see [Network.ResumePromptly]
}

// link is the state of a direction.
type link struct {
	cut     bool // by a partition, a hold, or both
	causes  cutCauses
	shape   faultspec.Shape
	began   time.Time // of the shape
	jitter  faultspec.Jitter
	garbler faultspec.Garbler
	free    time.Time // when the limited rate has carried everything so far
	dialled uint64    // connections so far
	streams []*stream // that are in use

	datagrams    *rand.Rand
	lastDatagram time.Time // when the newest one arrives
}

// New returns a network. The seed determines all delays.
func New(seed uint64) *Network {
	return &Network{
		seed: seed, links: make(map[faultspec.Pair]*link), listeners: make(map[string]*Listener), off: make(map[string]bool),
		linksFrom: make(map[string][]*link),
	}
}

// cutCauses is a set of the reasons for which a link carries nothing.
type cutCauses uint8

const (
	byPartition cutCauses = 1 << iota
	byHold
)

// Cut cuts exactly these links, and restores all others.
func (n *Network) Cut(cut []faultspec.Pair) { n.setCause(byPartition, cut) }

// Hold is like [Network.Cut], but what the streams of a link have sent arrives as soon as its hold ends. Datagrams are
// lost.
func (n *Network) Hold(held []faultspec.Pair) { n.setCause(byHold, held) }

// ResumePromptly lets a restored link deliver what it has held and answer attempts to connect without TCP's pauses, as
// the proxies of a local cluster do. Those pauses can be longer than an election. It must precede all other calls.
func (n *Network) ResumePromptly() { n.isPrompt = true }

// Reset resets the connections over these links, which must be cut. What they hold is lost in both directions, and each
// side notices the reset soon after its link is restored.
func (n *Network) Reset(pairs []faultspec.Pair) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	for _, pair := range pairs {
		for _, s := range n.link(pair).streams {
			s.breakOff(now)
			s.reverse.breakOff(now)
		}
	}
}

func (n *Network) setCause(cause cutCauses, pairs []faultspec.Pair) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, pair := range pairs {
		n.link(pair)
	}
	now := time.Now()
	for at, l := range n.links {
		l.causes &^= cause
		if slices.Contains(pairs, at) {
			l.causes |= cause
		}
		wasCut := l.cut
		l.cut = l.causes != 0
		for _, s := range l.streams {
			switch {
			case l.cut == wasCut:
			case l.cut:
				s.hold(now)
				s.sender.startProbes()
				s.reverse.sender.startProbes()
			case cause == byHold || n.isPrompt:
				s.release(now)
			default:
				s.release(s.nextAttempt(now))
			}
		}
	}
}

// Shape gives exactly these links a shape, and removes that of all others. What is in flight keeps its delay, but the
// loss and the rate of a former shape no longer hold it up. Since a stream has one order, packets are neither
// duplicated nor reordered.
func (n *Network) Shape(shaped []faultspec.ShapedPair) {
	n.mu.Lock()
	defer n.mu.Unlock()
	want := make(map[faultspec.Pair]faultspec.Shape)
	for _, one := range shaped {
		want[one.Pair] = one.Shape
		n.link(one.Pair)
	}
	now := time.Now()
	for at, l := range n.links {
		if was := l.shape; was != want[at] {
			// The pauses between attempts double, so the next one is at most as far away as the first one is past.
			due := now.Add(now.Sub(l.began) + resendTime + was.Delay + was.Jitter + maxLatency)
			for _, s := range l.streams {
				if was.Loss > 0 || was.Corrupt > 0 || was.Rate > 0 {
					s.hasten(due)
				}
			}
			l.shape = want[at]
			l.began = now
			l.free = now
		}
	}
}

// Datagram decides what happens to a datagram that is sent now. It returns the time that each copy takes, so it returns
// none if the datagram is lost, and two if it is duplicated. The caller delivers them.
func (n *Network) Datagram(from, to string, size int) []time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(faultspec.Pair{From: from, To: to})
	if l.datagrams == nil {
		l.datagrams = rand.New(rand.NewPCG(n.seed^hash(from+">"+to), 0))
	}
	random := l.datagrams
	if l.cut || n.off[to] || l.loses(random) {
		return nil
	}
	now := time.Now()
	took := l.latency(now, size, random)
	if random.Float64() < l.shape.Reorder {
		took = minLatency
	}
	// Only the shape reorders datagrams, as on a network with one route.
	if behind := l.lastDatagram.Sub(now); l.shape.Reorder == 0 && took <= behind {
		took = behind + time.Nanosecond
	}
	l.lastDatagram = now.Add(took)
	if random.Float64() < l.shape.Duplicate {
		return []time.Duration{took, took}
	}
	return []time.Duration{took}
}

// link returns the state of a link. The caller holds n.mu.
func (n *Network) link(at faultspec.Pair) *link {
	l := n.links[at]
	if l == nil {
		l = &link{}
		n.links[at] = l
		n.linksFrom[at.From] = append(n.linksFrom[at.From], l)
	}
	return l
}

// latency returns how long a number of bytes takes on the link if none is lost. The caller holds the network's lock.
func (l *link) latency(now time.Time, size int, random *rand.Rand) time.Duration {
	took := minLatency + time.Duration(random.Int64N(int64(maxLatency-minLatency)))
	s := l.shape
	if s == (faultspec.Shape{}) {
		return took
	}
	if s.Rate > 0 {
		if l.free.Before(now) {
			l.free = now
		}
		l.free = l.free.Add(time.Duration(float64(size) / float64(s.Rate) * float64(time.Second)))
		took += l.free.Sub(now)
	}
	return took + s.Delay + l.jitter.Next(now.Sub(l.began), s.Jitter, random.Float64())
}

// loses reports whether the link loses a packet.
func (l *link) loses(random *rand.Rand) bool {
	share := 1 - (1-l.shape.Loss)*(1-l.shape.Corrupt)
	return share > 0 && random.Float64() < share
}

// resending returns how long it takes to send the lost packets of a number of bytes again.
func (l *link) resending(size int, random *rand.Rand) (took time.Duration) {
	for range size/packetSize + 1 {
		for again := resendTime; again < maxResend && l.loses(random); again *= 2 {
			took += again
		}
	}
	return took
}
