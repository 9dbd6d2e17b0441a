package lostchanges

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// This file gathers the evidence about missing values: it waits for them, and asks every node and the next leader.
// losses.go judges those that remain.

const (
	// catchUpTime is a little longer than any read may lag on a healed cluster.
	catchUpTime = consistency.Convergence + showTime
	// lateTime is how long a value may take to appear after a fault, for example through a retry or a rebuilt index.
	lateTime = 35 * time.Second
	// maxCompared bounds the missing values that are read at every node, and maxAskedAgain those that the next leader is
	// asked for. Both are the youngest, because nodes that drop different values agree on the old ones in the end.
	maxCompared   = 100
	maxAskedAgain = 20
)

// loss is a value that must exist, but that a node has not shown.
type loss struct {
	pairs.Record
	state state
	// missedAt is the time at which a node that had caught up first answered without the value, or 0. A failed read does
	// not count, because the value may vanish legitimately after it.
	missedAt time.Duration
	// isPromised is true if the system file says that the value had to exist then.
	isPromised bool
	// shownBy holds the nodes that still have the value.
	shownBy []string
}

func (l *loss) differs() bool { return len(l.shownBy) > 0 }

// sighting is what some nodes have answered to the read of one value. A node whose read has failed is in neither field.
type sighting struct {
	shownBy  []string
	isMissed bool
	at       time.Duration
}

// isEverywhere reports whether a node shows the value, and no other node answers without it.
func (s sighting) isEverywhere() bool { return len(s.shownBy) > 0 && !s.isMissed }

// update remembers the latest sighting of the value.
func (l *loss) update(s sighting) {
	l.shownBy = s.shownBy
	if s.isMissed {
		l.missedAt = cmp.Or(l.missedAt, s.at)
	}
}

// lookFor reads a value at each of some nodes.
func (a *audit) lookFor(ctx context.Context, nodes []string, n pairs.Number) (s sighting) {
	for _, node := range nodes {
		sight, err := a.client.look(ctx, node, a.pair.Pair, n)
		if sight == pairs.Shown {
			s.shownBy = append(s.shownBy, node)
		} else if err == nil {
			s.isMissed = true
		}
	}
	s.at = a.Clock.Now()
	return s
}

// awaitMissing gives the missing values the time to appear, and removes those that do.
func (a *audit) awaitMissing(ctx context.Context) {
	a.readMissingAgain(ctx)
	// These reads begin the proof, so that it needs no wait of its own.
	a.recordMisses(ctx, a.youngest(maxSuspects))
	for len(a.missing) > 0 && ctx.Err() == nil {
		end := a.began + a.patience()
		if a.Clock.Now() >= end {
			break
		}
		a.awaitAny(ctx, end)
		a.readMissingAgain(ctx)
	}
	for _, l := range a.missing {
		l.missedAt = cmp.Or(l.missedAt, a.Clock.Now())
	}
}

// awaitAny returns when a missing value has appeared on every node, or at the time end. The oldest and the youngest
// value stand for the others, because reading all each time would take too long.
func (a *audit) awaitAny(ctx context.Context, end time.Duration) {
	watched := []*loss{a.missing[0], a.missing[len(a.missing)-1]}
	for a.Sleep(ctx, showTime) && a.Clock.Now() < end {
		readers, _ := a.readers(ctx)
		for _, l := range watched {
			seen := a.lookFor(ctx, readers, l.Number)
			l.update(seen)
			if seen.isEverywhere() {
				return
			}
		}
	}
}

// patience returns how long the values that are missing now may take to appear.
func (a *audit) patience() time.Duration {
	differs := slices.ContainsFunc(a.missing, (*loss).differs)
	isPromised := slices.ContainsFunc(a.missing, func(l *loss) bool { return l.isPromised })
	switch {
	case differs && isPromised:
		return max(a.RecoveryLimit, catchUpTime)
	case differs:
		return max(a.RecoveryLimit, lateTime)
	case isPromised, a.missing[0].Number == a.alone:
		// No retry can bring back a change that no other node has had.
		return catchUpTime
	case a.pair.Change.Retention.IsStated():
		return 0
	}
	return lateTime
}

// readMissingAgain reads the youngest missing values at each node that has caught up.
func (a *audit) readMissingAgain(ctx context.Context) {
	if len(a.missing) == 0 {
		return
	}
	readers, _ := a.readers(ctx)
	var left []*loss
	for _, l := range a.missing {
		if len(left) >= maxCompared {
			left = append(left, l)
			continue
		}
		seen := a.lookFor(ctx, readers, l.Number)
		l.update(seen)
		if !seen.isEverywhere() {
			left = append(left, l)
			continue
		}
		a.addShown(l.Record)
		if l.missedAt > 0 && a.Clock.Now() > l.missedAt+consistency.Convergence {
			// A lost value looks the same for a while, but it never returns.
			a.SetAside(grounds.ByFact("late-value"), a.subject("appear late in"), "")
		}
	}
	a.missing = left
	a.markPromised()
}

// askNextLeader finds out whether another node has the values that the leader has dropped. Many applications answer
// every read from the leader's state, so asking the other nodes does not show that.
func (c *Check) askNextLeader(ctx context.Context, audits []*audit) {
	if len(c.Failovers) == 0 || slices.ContainsFunc(audits, func(a *audit) bool { return a.writeErr != nil }) {
		return
	}
	audits = lists.Filter(audits, func(a *audit) bool {
		isSettled := func(l *loss) bool { return l.differs() || l.isPromised || l.Number == c.alone }
		return len(a.missing) > 0 && !slices.ContainsFunc(a.missing, isSettled)
	})
	if len(audits) == 0 {
		return
	}
	for _, a := range audits {
		readers, _ := a.readers(ctx)
		for _, l := range a.youngest(maxAskedAgain) {
			a.recordReads(ctx, readers[:min(1, len(readers))], l.Number)
		}
	}
	c.underNextLeader(ctx, c.Failovers, audits[0].client.server, func(present []string) {
		for _, a := range audits {
			// A node that has not caught up may still have values that all nodes drop.
			current, _ := a.readersAmong(ctx, present, cmp.Or(a.newest, a.pair.Sample))
			for _, l := range a.youngest(maxAskedAgain) {
				l.shownBy, _ = a.readersAmong(ctx, current, l.Number)
			}
		}
	})
}

func (a *audit) youngest(count int) []*loss { return a.missing[:min(len(a.missing), count)] }

// underNextLeader calls f while the leader is absent and another node serves. It takes the leader away with one of some
// faults, and reports whether it could.
func (c *Check) underNextLeader(
	ctx context.Context, faults []string, server string, f func(present []string),
) (isCalled bool) {
	disturb.Run(ctx, c.Members, faults, func(ctx context.Context, s *disturb.Session) bool {
		if s.Spare() == 0 || !s.AllVote(ctx) {
			return true
		}
		leader := s.AwaitLeader(ctx)
		if leader == "" {
			leader = server
		}
		if !s.TakeAway(ctx, s.Absences()[0], leader) || !s.DemandWrite(ctx, probe.WriteAbsent, leader, s.DescribeAbsent()) {
			return false
		}
		f(s.Present())
		isCalled = true
		return s.BringBack(ctx, leader) && s.DemandWrite(ctx, probe.WriteHealed, "", leader+" had returned")
	})
	return isCalled
}
