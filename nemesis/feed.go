package nemesis

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// This file adds the steps of [Config].Feed.

// nextOfFeed returns when the next step of the feed is due, or [histories.Forever]. The caller holds n.mu.
func (n *Nemesis) nextOfFeed() time.Duration {
	if n.config.Feed == nil {
		return histories.Forever
	}
	at, more := n.config.Feed.Next()
	if !more {
		return histories.Forever
	}
	return at + n.scheduler.Delay()
}

// reveal adds the steps of the feed that are due by a time. The caller holds n.mu.
func (n *Nemesis) reveal(by time.Duration) {
	for at := n.nextOfFeed(); at <= by && at != histories.Forever; at = n.nextOfFeed() {
		given := n.config.Feed.Take()
		s := new(liveStep)
		n.scheduler.AddLate(&s.Step, given)
		n.steps = append(n.steps, s)
		n.known.Steps = append(slices.Clip(n.known.Steps), given)
		n.noteTriggers(given)
	}
}

func (n *Nemesis) noteTriggers(given Step) {
	if given.When != nil || given.End() != nil || given.DuringStart {
		n.hasTriggers.Store(true)
	}
}

// Known returns the schedule with the steps that the feed has revealed so far.
func (n *Nemesis) Known() Schedule {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.known
}
