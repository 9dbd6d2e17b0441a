//go:build linux

package simulator

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/simulation/faults"
)

func (t *test) forFaults() faults.Cluster {
	observer := t.phases.Observer
	host := func(node string) *kernel.Host { return t.hosts.nodes[node].host }
	return faults.Cluster{
		Nodes: t.Nodes, Cut: t.links.Cut, Shape: t.shape, Start: t.start, Kill: t.kill, Pause: t.pause, Resume: t.resume,
		Groups: &observer.Leaders, InTurn: observer.IsBlind,
		Leader: func() string {
			leader, _ := observer.Leader()
			return leader
		},
		Rate: func(node string, rate float64) { host(node).SetRate(rate) },
		Wall: func(node string, shift faultspec.ClockShift) { host(node).SetWall(shift.Jump, shift.Rate) },
	}
}

func (t *test) pause(node string)  { t.hosts.nodes[node].host.Pause() }
func (t *test) resume(node string) { t.hosts.nodes[node].host.Resume() }

func (t *test) kill(node, lost string) {
	if err := t.hosts.nodes[node].host.Kill(lost); err != nil {
		t.observed(histories.Event{F: histories.Lost, Node: node, Error: "its disk: " + err.Error()})
	}
}

// shape adds the delay of all links between nodes to the shapes of the faults.
func (t *test) shape(shaped []faultspec.ShapedPair) {
	shaped = slices.Clone(shaped)
	delay := faultspec.Shape{Delay: t.LinkDelay}
	for _, from := range t.Nodes {
		for _, to := range t.Nodes {
			pair := faultspec.Pair{From: from, To: to}
			if at := slices.IndexFunc(shaped, func(s faultspec.ShapedPair) bool { return s.Pair == pair }); at >= 0 {
				shaped[at].Shape = shaped[at].Shape.And(delay)
			} else if from != to {
				shaped = append(shaped, faultspec.ShapedPair{Pair: pair, Shape: delay})
			}
		}
	}
	t.links.Shape(shaped)
}
