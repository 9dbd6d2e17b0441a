package control

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// Probed is the result of probes over pairs of nodes, and of nodes and clients.
type Probed struct {
	Arrived map[faultspec.Pair]bool
	// Unprobed are pairs that cannot be probed since the other direction is cut: nodes send to clients only answers.
	Unprobed map[faultspec.Pair]bool
	// Unexplained are cut pairs over which nothing arrived, although nothing was dropped.
	Unexplained []faultspec.Pair
	// Dropped is what the present Block has dropped so far, as [Controller.Block] returns it.
	Dropped map[faultspec.Pair]uint64
	// TCPPort is the port of probes if they used TCP besides UDP; otherwise 0.
	TCPPort int
}

const (
	probeRound = 150 * time.Millisecond // after which missing probes are sent again
	probeTime  = 10 * probeRound
	probePoll  = 2 * time.Millisecond
	leakTime   = 10 * time.Millisecond // in which a probe that leaks through a cut arrives
)

// LossyRound is the time after which missing probes are sent again over links that lose packets on purpose.
const LossyRound = 40 * time.Millisecond

// probing is one [Controller.Probe].
type probing struct {
	*Controller
	pairs    []faultspec.Pair
	expected func(faultspec.Pair) bool
	clients  clientProber // nil where no pair concerns clients
	found    Probed
	nonce    uint64                       // the same in all rounds, so that a late probe counts in the next
	every    time.Duration                // round
	knocks   map[string]map[string]uint64 // of each node, when it was first asked
}

func (c *Controller) newProbing(pairs []faultspec.Pair, expected func(faultspec.Pair) bool) *probing {
	return &probing{
		Controller: c, pairs: pairs, expected: expected, nonce: rand.Uint64(), every: probeRound,
		found:  Probed{Arrived: make(map[faultspec.Pair]bool), Unprobed: make(map[faultspec.Pair]bool)},
		knocks: make(map[string]map[string]uint64),
	}
}

// udpArrives reports whether datagrams arrive between all nodes. It is called before any fault: later the silence of a
// blocked pair would look like a partition.
func (c *Controller) udpArrives(ctx context.Context) bool {
	var pairs []faultspec.Pair
	for _, from := range c.Nodes() {
		for _, to := range c.Nodes() {
			pairs = append(pairs, faultspec.Pair{From: from, To: to})
		}
	}
	p := c.newProbing(pairs, func(pair faultspec.Pair) bool { return pair.From != pair.To })
	for range probeTime / probeRound {
		if over, err := p.round(ctx); over || err != nil {
			return err == nil // the first network fault reports the error
		}
	}
	return false
}

// Probes returns the number of calls of Probe so far.
func (c *Controller) Probes() uint64 { return c.probes.Load() }

// Probe sends probes over the pairs until one has arrived over each pair for which that is expected, for at most 1.5
// seconds and the slack that slow or lossy pairs need. The probes of all rounds count, so a cut that leaks is detected
// too.
func (c *Controller) Probe(
	ctx context.Context, pairs []faultspec.Pair, expected func(faultspec.Pair) bool, slack time.Duration,
) (Probed, error) {
	c.probes.Add(1)
	p := c.newProbing(pairs, expected)
	if c.tcp {
		p.found.TCPPort = c.options.ProbePort
		if err := p.collect(ctx); err != nil { // the counts before the first probe
			return p.found, err
		}
	}
	if slack > 0 {
		p.every = LossyRound
	}
	if slices.ContainsFunc(pairs, OfClients) {
		var err error
		if p.clients, err = c.clientProber(ctx); err != nil {
			return p.found, err
		}
		defer p.clients.close()
	}
	for end := time.Now().Add(probeTime + slack); time.Now().Before(end); {
		if over, err := p.round(ctx); over || err != nil {
			return p.found, err
		}
	}
	return p.found, nil
}

// OfClients reports whether a pair is of a node and clients.
func OfClients(pair faultspec.Pair) bool {
	return pair.From == clusters.Client || pair.To == clusters.Client
}

// round sends probes once and waits for them. It reports whether all expected probes have arrived.
func (p *probing) round(ctx context.Context) (over bool, err error) {
	err = p.everywhere(func(node string) error {
		request := agent.Probe{Nonce: p.nonce, TCP: p.tcp, Cut: p.cutFrom(node)}
		if p.clients != nil {
			request.Client = p.clients.address(node)
		}
		_, err := Call(ctx, p.Controller, node, request)
		return err
	})
	if err == nil && p.clients != nil {
		err = p.clients.send(p.nonce)
	}
	if err != nil {
		return false, err
	}
	for end := time.Now().Add(p.every); time.Now().Before(end); {
		if err := p.collect(ctx); err != nil {
			return false, err
		}
		if p.complete() {
			wait.Sleep(ctx, leakTime)
			return true, p.collect(ctx)
		}
		if !wait.Sleep(ctx, probePoll) {
			return false, ctx.Err()
		}
	}
	return false, nil
}

// cutFrom returns the receivers from which a node is cut.
func (c *Controller) cutFrom(node string) (receivers []string) {
	c.blocking.Lock()
	defer c.blocking.Unlock()
	for _, pair := range c.cut {
		if pair.From == node {
			receivers = append(receivers, pair.To)
		}
	}
	return receivers
}

func (p *probing) collect(ctx context.Context) error {
	replies, err := CallAll(ctx, p.Controller, agent.Arrived{Nonce: p.nonce, TCP: p.tcp})
	p.found.Dropped = make(map[faultspec.Pair]uint64)
	for to, reply := range replies {
		for _, from := range reply.From {
			p.found.Arrived[faultspec.Pair{From: from, To: to}] = true
		}
		if _, asked := p.knocks[to]; !asked {
			p.knocks[to] = reply.Knocks
		}
		for from, count := range reply.Knocks {
			if count > p.knocks[to][from] {
				p.found.Arrived[faultspec.Pair{From: from, To: to}] = true
			}
		}
		add(p.found.Dropped, reply.Dropped)
	}
	if p.clients != nil {
		p.clients.collect(p.nonce, p.expected, &p.found)
	}
	return err
}

func (p *probing) complete() bool {
	missing := func(pair faultspec.Pair) bool {
		return p.expected(pair) && !p.found.Arrived[pair] && !p.found.Unprobed[pair]
	}
	return !slices.ContainsFunc(p.pairs, missing) && len(p.found.Unexplained) == 0
}
