// Package network cuts and degrades the links between nodes, and between nodes and clients. Several steps of a schedule
// may do so at the same time: the agents always get everything that is active, so healing one step leaves the others in
// place.
//
// Each change is verified by probes over all pairs: what is cut must be silent, and everything else must get through,
// since a network that is broken elsewhere proves nothing.
package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Network has what the active steps do to the links.
type Network struct {
	controller *control.Controller
	nodes      []string

	mu      sync.Mutex                        // held while the links change, and while that is verified
	cuts    map[int][]faultspec.Pair          // by step
	applied map[int][]faultspec.Pair          // cuts, as the agents have them
	dropped map[int]map[faultspec.Pair]uint64 // what each step has dropped, until the cuts last changed
	clients bool                              // some step has cut clients, so their links are verified too
	shapes  map[int]shaping                   // by step
	// carried is what was counted of the pairs of a node before it moved, because the agents count from 0 then.
	carried map[faultspec.Pair]faultspec.Count
}

// New returns a network without faults.
func New(controller *control.Controller, nodes []string) *Network {
	return &Network{
		controller: controller, nodes: nodes,
		cuts: make(map[int][]faultspec.Pair), dropped: make(map[int]map[faultspec.Pair]uint64), shapes: make(map[int]shaping),
		carried: make(map[faultspec.Pair]faultspec.Count),
	}
}

// Cut cuts pairs for a step. It returns how long that took, and the evidence.
func (n *Network) Cut(ctx context.Context, step int, pairs []faultspec.Pair) (time.Duration, []string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.clients = n.clients || slices.ContainsFunc(pairs, control.OfClients)
	n.cuts[step] = pairs
	return n.change(ctx)
}

// Restore ends the cuts of a step. It returns how long that took, and the evidence.
func (n *Network) Restore(ctx context.Context, step int, pairs []faultspec.Pair) (time.Duration, []string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cuts, step)
	took, lines, err := n.change(ctx)
	if err != nil {
		return 0, nil, err
	}
	if count := describeDropped(n.dropped[step], pairs); count != "" {
		lines = append([]string{"dropped while active: " + count}, lines...)
	}
	delete(n.dropped, step)
	return took, lines, nil
}

// Reset resets the connections of some pairs, and returns the evidence.
func (n *Network) Reset(ctx context.Context, pairs []faultspec.Pair) (string, error) {
	replies, err := control.CallAll(ctx, n.controller, agent.Reset{Pairs: pairs})
	connections := 0
	for _, reply := range replies {
		connections += reply.Connections
	}
	return fmt.Sprintf("connections that were reset: %d", connections), err
}

// Flap opens the pairs of a step for a while, or cuts them again.
func (n *Network) Flap(ctx context.Context, step int, pairs []faultspec.Pair, open bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cuts, step)
	what := "open the partition for a while"
	if !open {
		n.cuts[step], what = pairs, "cut the partition again"
	}
	if _, _, err := n.change(ctx); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// Move calls move, which gives a node another address, and applies the active faults to that address. It returns the
// evidence that all links are as before.
func (n *Network) Move(ctx context.Context, node string, move func() error) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	counts, err := n.applyShapes(ctx)
	if err != nil {
		return nil, err
	}
	moved := move() // the agent may be new even after an error
	for pair, count := range counts {
		if pair.From == node || pair.To == node {
			n.carried[pair] = count
		}
	}
	ctx = context.WithoutCancel(ctx) // each request has a limit, and no fault may be missing afterwards
	_, err = n.applyShapes(ctx)
	_, lines, unverified := n.change(ctx)
	return lines, cmp.Or(moved, err, unverified)
}

// ProveWhole ends everything that steps have left, and verifies that all pairs reach each other. shaped: some step has
// degraded links.
func (n *Network) ProveWhole(ctx context.Context, shaped bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
	maps.DeleteFunc(n.shapes, func(step int, _ shaping) bool { return step != noStep })
	if _, err := n.apply(ctx); err != nil {
		return err
	}
	if shaped {
		if _, err := n.applyShapes(ctx); err != nil {
			return err
		}
	}
	_, err := n.verify(ctx)
	return err
}

func (n *Network) change(ctx context.Context) (time.Duration, []string, error) {
	took, err := n.apply(ctx)
	if err != nil {
		return 0, nil, err
	}
	lines, err := n.verify(ctx)
	return took, lines, err
}

// apply sends the cuts of all steps to the agents, and counts for each step what was dropped until then.
func (n *Network) apply(ctx context.Context) (time.Duration, error) {
	union := slices.Collect(maps.Keys(n.cutPairs()))
	schedule.SortPairs(union)
	began := time.Now()
	dropped, err := n.controller.Block(ctx, union)
	took := time.Since(began)
	for step, pairs := range n.applied {
		if n.dropped[step] == nil {
			n.dropped[step] = make(map[faultspec.Pair]uint64)
		}
		for _, pair := range pairs {
			n.dropped[step][pair] += dropped[pair]
		}
	}
	n.applied = maps.Clone(n.cuts)
	return took, err
}

func (n *Network) cutPairs() map[faultspec.Pair]bool {
	cut := make(map[faultspec.Pair]bool)
	for _, pairs := range n.cuts {
		for _, pair := range pairs {
			cut[pair] = true
		}
	}
	return cut
}

// allPairs returns the pairs to verify: those of nodes, and once clients have been cut, those of nodes and clients.
func (n *Network) allPairs() []faultspec.Pair {
	pairs := schedule.AllPairs(n.nodes)
	if n.clients {
		clients := []string{clusters.Client}
		pairs = slices.Concat(pairs, schedule.Between(n.nodes, clients), schedule.Between(clients, n.nodes))
	}
	schedule.SortPairs(pairs)
	return pairs
}

// verify probes all pairs, and returns the evidence.
func (n *Network) verify(ctx context.Context) ([]string, error) {
	cut, shapes := n.cutPairs(), n.shapePairs()
	pairs := slices.DeleteFunc(n.allPairs(), func(pair faultspec.Pair) bool { return holds(shapes[pair]) })
	found, err := n.controller.Probe(ctx, pairs, func(pair faultspec.Pair) bool { return !cut[pair] }, n.slack())
	if err != nil {
		return nil, err
	}
	var arrived, silent, unprobed, leaked, missing []faultspec.Pair
	for _, pair := range pairs {
		switch {
		case cut[pair] && found.Arrived[pair]:
			leaked = append(leaked, pair)
		case cut[pair]:
			silent = append(silent, pair)
		case found.Arrived[pair]:
			arrived = append(arrived, pair)
		case found.Unprobed[pair]:
			unprobed = append(unprobed, pair)
		default:
			missing = append(missing, pair)
		}
	}
	var problems []error
	for _, one := range []struct {
		what  string
		pairs []faultspec.Pair
	}{
		{"probes arrived over cut links: ", leaked},
		{"probes did not arrive over open links: ", missing},
		{
			"nothing arrived over cut links, but the node has not dropped a packet either, so something else stops clients " +
				"(a firewall before its client ports?): ", found.Unexplained,
		},
	} {
		if len(one.pairs) > 0 {
			problems = append(problems, errors.New(one.what+listPairs(one.pairs)))
		}
	}
	if len(missing) > 0 && found.TCPPort != 0 {
		problems = append(problems, fmt.Errorf("probes need port %d between the hosts, for UDP or TCP: open the port, or "+
			"select another one with --probe-port", found.TCPPort))
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	lines := []string{
		fmt.Sprintf("probes: %d of %d open pairs arrived, 0 of %d cut pairs", len(arrived), len(arrived)+len(unprobed),
			len(cut)),
	}
	if count := describeDropped(found.Dropped, silent); count != "" {
		lines = append(lines, "dropped so far: "+count)
	}
	for _, one := range []struct {
		what  string
		pairs []faultspec.Pair
	}{{"arrived: ", arrived}, {"silent: ", silent}, {"not probed, since the requests to them are cut: ", unprobed}} {
		if len(one.pairs) > 0 {
			lines = append(lines, one.what+schedule.DescribePairs(one.pairs))
		}
	}
	if found.TCPPort != 0 {
		lines = append(lines, fmt.Sprintf("probes also used TCP port %d, since UDP did not reach every node", found.TCPPort))
	}
	return lines, nil
}

func listPairs(pairs []faultspec.Pair) string {
	return lists.Join(pairs, ", ", func(pair faultspec.Pair) string { return pair.From + "->" + pair.To })
}

// describeDropped returns what was dropped of each of the pairs.
func describeDropped(dropped map[faultspec.Pair]uint64, pairs []faultspec.Pair) string {
	var counts []string
	for _, pair := range slices.Compact(slices.Clone(pairs)) {
		if n := dropped[pair]; n > 0 {
			counts = append(counts, fmt.Sprintf("%s->%s %d", pair.From, pair.To, n))
		}
	}
	return strings.Join(counts, ", ")
}
