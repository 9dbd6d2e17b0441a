package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Degradation is what a step does to the packets of its pairs.
type Degradation struct {
	Kind  string // for people
	Pairs []faultspec.Pair
	Shape faultspec.Shape
	// Share is the part of the packets that is hit; 1: all.
	Share float64
	Hits  func(faultspec.Count) uint64 // how many were
}

// shaping is the degradation of an active step.
type shaping struct {
	Degradation
	since map[faultspec.Pair]faultspec.Count // what had been counted when it took effect
}

// shapePairs returns what all active steps do together.
func (n *Network) shapePairs() map[faultspec.Pair]faultspec.Shape {
	all := make(map[faultspec.Pair]faultspec.Shape)
	for _, step := range slices.Sorted(maps.Keys(n.shapes)) {
		for _, pair := range n.shapes[step].Pairs {
			if all[pair] = all[pair].And(n.shapes[step].Shape); holds(all[pair]) {
				all[pair] = faultspec.Shape{Delay: faultspec.MaxDelay} // a change of the shape would release the packets
			}
		}
	}
	return all
}

// holds reports whether a shape keeps packets until it ends. No probe arrives then.
func holds(shape faultspec.Shape) bool { return shape.Delay == faultspec.MaxDelay }

// applyShapes sends the shapes of all steps to the agents, and returns what they have counted.
func (n *Network) applyShapes(ctx context.Context) (map[faultspec.Pair]faultspec.Count, error) {
	var all []faultspec.ShapedPair
	for pair, shape := range n.shapePairs() {
		all = append(all, faultspec.ShapedPair{Pair: pair, Shape: shape})
	}
	counts, err := n.controller.Shape(ctx, all)
	for pair, count := range n.carried {
		counts[pair] = counts[pair].Add(count)
	}
	return counts, err
}

// Degrade degrades links for a step. It returns how long that took, and the evidence.
func (n *Network) Degrade(ctx context.Context, step int, d Degradation) (time.Duration, []string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.shapes[step] = shaping{Degradation: d}
	began := time.Now()
	before, err := n.applyShapes(ctx)
	if err != nil {
		return 0, nil, err
	}
	took := time.Since(began)
	n.shapes[step] = shaping{d, before}
	line, err := n.verifyShape(ctx, d, before)
	return took, []string{line}, err
}

// noStep stands for a step in the degradation of [Network.Delay]. Steps count from 1.
const noStep = 0

// Delay delays the packets of all pairs for good.
func (n *Network) Delay(ctx context.Context, delay time.Duration) error {
	_, _, err := n.Degrade(ctx, noStep, Degradation{
		Kind: "delay", Pairs: schedule.AllPairs(n.nodes), Shape: faultspec.Shape{Delay: delay}, Share: 1,
		Hits: func(c faultspec.Count) uint64 { return c.Delayed },
	})
	return err
}

const (
	shapeLimit = 4 * time.Second // for every pair to show an effect
	// certainHits: if a share of the packets makes this number of expected hits, none at all is no coincidence.
	certainHits = 14
)

// mustHit reports whether that number of packets cannot all have been spared by chance.
func (d *Degradation) mustHit(packets uint64) bool {
	return d.Share == 1 || float64(packets)*d.Share >= certainHits
}

// verifyShape sends probes until each pair has counted a hit, or enough packets that chance does not explain why none
// was hit. Pairs that a partition cuts or another step holds are left out.
func (n *Network) verifyShape(
	ctx context.Context, d Degradation, before map[faultspec.Pair]faultspec.Count,
) (string, error) {
	cut, shapes := n.cutPairs(), n.shapePairs()
	pairs := slices.DeleteFunc(slices.Clone(d.Pairs), func(pair faultspec.Pair) bool {
		return cut[pair] || holds(shapes[pair]) && !holds(d.Shape)
	})
	for end := time.Now().Add(shapeLimit); ; {
		if _, err := n.controller.Probe(ctx, pairs, func(faultspec.Pair) bool { return false }, 0); err != nil {
			return "", err
		}
		counts, err := n.applyShapes(ctx)
		if err != nil {
			return "", err
		}
		var seen, hits uint64
		var missing []faultspec.Pair
		unaffected := 0
		for _, pair := range pairs {
			saw, hit := counts[pair].Seen-before[pair].Seen, d.Hits(counts[pair])-d.Hits(before[pair])
			seen, hits = seen+saw, hits+hit
			if hit == 0 {
				missing = append(missing, pair)
			}
			if hit == 0 && (saw == 0 || d.mustHit(saw)) {
				unaffected++
			}
		}
		result := fmt.Sprintf("%s: of %d packets on %d pairs %d were hit", d.Kind, seen, len(pairs), hits)
		switch {
		case len(missing) == 0:
			if left := len(d.Pairs) - len(pairs); left > 0 {
				result += fmt.Sprintf("; %d more pairs are cut by a partition", left)
			}
			return result, nil
		case time.Now().Before(end):
			continue
		case unaffected == 0 && hits > 0:
			return result + "; by chance none yet on " + listPairs(missing), nil
		}
		return "", errors.New(result + ", none of those on " + listPairs(missing))
	}
}

// Traffic is what the system under test has sent over degraded links: the packets that passed while nothing was probed.
type Traffic struct {
	Packets, Hits uint64
	watched       time.Duration

	at     time.Time
	counts map[faultspec.Pair]faultspec.Count
	probes uint64
}

// Unaffected reports whether the system has sent nothing, or nothing was hit although chance does not explain that.
func (t *Traffic) Unaffected(d Degradation) bool {
	return t.Hits == 0 && t.watched > 0 && (t.Packets == 0 || d.mustHit(t.Packets))
}

// Watch adds the packets since the last call, unless there were probes among them.
func (n *Network) Watch(ctx context.Context, d Degradation, t *Traffic) {
	n.mu.Lock()
	defer n.mu.Unlock()
	counts, err := n.applyShapes(ctx)
	if err != nil {
		return // the controller reports a lost agent
	}
	now, probes := time.Now(), n.controller.Probes()
	if t.counts != nil && probes == t.probes {
		for _, pair := range d.Pairs {
			t.Packets += counts[pair].Seen - t.counts[pair].Seen
			t.Hits += d.Hits(counts[pair]) - d.Hits(t.counts[pair])
		}
		t.watched += now.Sub(t.at)
	}
	t.at, t.counts, t.probes = now, counts, probes
}

// Repair ends the degradation of a step. It returns how long that took, and the evidence.
func (n *Network) Repair(ctx context.Context, step int, d Degradation) (time.Duration, []string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	own := n.shapes[step]
	delete(n.shapes, step)
	began := time.Now()
	counts, err := n.applyShapes(ctx)
	if err != nil {
		n.shapes[step] = own
		return 0, nil, err
	}
	took := time.Since(began)
	lines, err := n.verify(ctx)
	if err != nil {
		return 0, nil, err
	}
	after, err := n.applyShapes(ctx)
	if err != nil {
		return 0, nil, err
	}
	left := n.shapePairs()
	var seen, hits uint64
	for _, pair := range d.Pairs {
		if _, shaped := left[pair]; !shaped && after[pair].Seen != counts[pair].Seen {
			return 0, nil, fmt.Errorf("packets from %s to %s are still affected: %d since healing", pair.From, pair.To,
				after[pair].Seen-counts[pair].Seen)
		}
		if own.since != nil {
			seen += counts[pair].Seen - own.since[pair].Seen
			hits += d.Hits(counts[pair]) - d.Hits(own.since[pair])
		}
	}
	line := fmt.Sprintf("%s: of %d packets %d were hit while the fault was active", d.Kind, seen, hits)
	return took, slices.Concat([]string{line}, own.sideEffects(counts), lines), nil
}

// sideEffects returns what happened to packets although the step did not ask for it.
func (s shaping) sideEffects(counts map[faultspec.Pair]faultspec.Count) (lines []string) {
	var early, unread uint64
	for pair, count := range counts {
		if slices.Contains(s.Pairs, pair) {
			early += count.Early - s.since[pair].Early
		}
		if slices.ContainsFunc(s.Pairs, func(own faultspec.Pair) bool { return own.To == pair.To }) {
			unread += count.Unread - s.since[pair].Unread
		}
	}
	if early > 0 {
		lines = append(lines, fmt.Sprintf("packets released early, since the queue was full: %d", early))
	}
	if unread > 0 {
		lines = append(lines, fmt.Sprintf("packets lost, since they arrived faster than an agent read them: %d", unread))
	}
	return lines
}

// slack is how much longer than usual probes may take to arrive over degraded links.
func (n *Network) slack() time.Duration {
	var slack time.Duration
	for _, shape := range n.shapePairs() {
		if holds(shape) {
			continue
		}
		own := 2 * (shape.Delay + shape.Jitter)
		if lost := 1 - (1-shape.Loss)*(1-shape.Corrupt)*(1-shape.Reset)*(1-shape.Garble); lost > 0 {
			// With this number all probes are lost only once in 10^9 times.
			rounds := math.Log(1e-9) / (agent.ProbeCopies * math.Log(lost))
			own += time.Duration(math.Ceil(rounds)) * control.LossyRound
		}
		if shape.Rate > 0 {
			own += fullLink
		}
		slack = max(slack, own)
	}
	return slack
}

// fullLink is the time for probes to get through a link with limited bandwidth that is full.
const fullLink = 3 * time.Second
