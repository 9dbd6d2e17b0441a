//go:build linux

package simulator

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/simulation/faults"
)

// happening is an event for the nemesis, which closes the channel when it has acted.
type happening struct {
	schedule.Event
	handled chan struct{}
}

// happened lets the nemesis act on an event before the process that logs it continues.
func (t *test) happened(e schedule.Event) {
	awaits := func(s schedule.Step) bool { return s.Awaits(s.When, e) || s.Awaits(s.Until, e) }
	if !slices.ContainsFunc(t.schedule.Steps, awaits) || !t.hasBegun() {
		return
	}
	h := happening{e, make(chan struct{})}
	select {
	case t.events <- h:
		<-h.handled
	case <-t.healed:
	}
}

// inject runs the schedule until ctx ends, and then heals everything.
func (t *test) inject(ctx context.Context) {
	defer close(t.healed)
	nemesis := faults.New(t.schedule, t.forFaults(), func(e histories.Event) {
		if phase := e.Fault.Phase; phase == histories.Landed || phase == histories.Healed {
			e.Fault.Proof = []string{"simulated"}
		}
		t.record(e)
	})
	due := time.NewTimer(0)
	defer due.Stop()
	for ctx.Err() == nil {
		wait := time.Duration(math.MaxInt64)
		if at, more := nemesis.Next(); more {
			wait = at - time.Since(t.began)
		}
		due.Reset(wait)
		select {
		case h := <-t.events:
			nemesis.Observe(time.Since(t.began), h.Event)
			close(h.handled)
		case <-due.C:
			nemesis.Run(time.Since(t.began))
		case <-ctx.Done():
		}
	}
	nemesis.HealAll(time.Since(t.began))
}

func (t *test) forFaults() faults.Cluster {
	return faults.Cluster{
		Nodes: t.Nodes(), Leader: t.leader, Cut: t.links.Cut, Shape: t.shape, Start: t.start, Kill: t.kill,
		Groups: &t.leaders, InTurn: t.isBlind,
		Pause:  func(node string) { t.nodes[node].host.Pause() },
		Resume: func(node string) { t.nodes[node].host.Resume() },
		Rate:   func(node string, rate float64) { t.nodes[node].host.SetRate(rate) },
		Wall:   func(node string, shift faultspec.ClockShift) { t.nodes[node].host.SetWall(shift.Jump, shift.Rate) },
	}
}

func (t *test) kill(node, lost string) {
	if err := t.nodes[node].host.Kill(lost); err != nil {
		t.observed(histories.Event{F: histories.Lost, Node: node, Error: "its disk: " + err.Error()})
	}
}

// leader returns the node that leads the highest term, or nothing.
func (t *test) leader() string {
	leader, _ := t.leaders.Leader("")
	if t.can.Status == nil {
		leader, _, _ = t.inferred.Get()
	}
	return leader
}

// isBlind reports whether nothing has revealed a leader so far, and no status will.
func (t *test) isBlind() bool {
	_, _, known := t.inferred.Get()
	return t.can.Status == nil && !known
}

// inferredEvent passes on a change of the inferred leader. It must not wait, because the nemesis asks for that leader.
func (t *test) inferredEvent(e schedule.Event) {
	if t.can.Status == nil {
		outside(func() { go t.happened(e) })
	}
}

// shape adds the delay of all links between nodes to the shapes of the faults.
func (t *test) shape(shaped []faultspec.ShapedPair) {
	shaped = slices.Clone(shaped)
	for _, from := range t.Nodes() {
		for _, to := range t.Nodes() {
			pair, delay := faultspec.Pair{From: from, To: to}, faultspec.Shape{Delay: t.LinkDelay}
			if at := slices.IndexFunc(shaped, func(s faultspec.ShapedPair) bool { return s.Pair == pair }); at >= 0 {
				shaped[at].Shape = shaped[at].Shape.And(delay)
			} else if from != to {
				shaped = append(shaped, faultspec.ShapedPair{Pair: pair, Shape: delay})
			}
		}
	}
	t.links.Shape(shaped)
}
