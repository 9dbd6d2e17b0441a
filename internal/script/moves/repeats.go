package moves

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// WhyNoRepeats completes the sentence "it needs" for a script that repeats requests.
const WhyNoRepeats = "a system file with `removes-duplicates: true`"

// repetition is an update whose operation stays open, so that its request can be sent again with the same ID.
type repetition struct {
	change
	call clientloop.Repeatable

	// The lock of the core guards the following fields.
	isSent bool // isSent is true once the first request is on its way.
	// wasAcknowledged is true if the first request has succeeded, and its answer was ignored.
	wasAcknowledged bool
	isBusy          bool // isBusy is true while a goroutine uses call.
	isEnded         bool // isEnded is true once the completion is in the history.
	// giveUp ends the wait for the answer to the first request.
	giveUp context.CancelFunc
}

// Repeats are updates that a script has sent once, and will send again.
type Repeats struct{ all []*repetition }

func isAnyBusy(all []*repetition) bool {
	return slices.ContainsFunc(all, func(r *repetition) bool { return r.isBusy })
}

// NeedDuplicatesRemoved ends a script unless the system promises to remove duplicates.
func (s *Updates) NeedDuplicatesRemoved() {
	s.core.require(s.core.cluster.RemovesDuplicates, WhyNoRepeats)
}

// SendAndLoseAnswers lets a leader commit some prepared updates, and ignores its answers. It then overwrites the
// updated registers, so that a second execution shows. The observation says that the updates were acknowledged.
func (s *Updates) SendAndLoseAnswers(leader string) (Repeats, Observation) {
	r := s.begin(leader)
	s.core.await(s.core.timeOf(openTime)+s.core.cluster.Patience, func() bool { return !isAnyBusy(r.all) })
	var acknowledged []change
	s.core.locked(func() {
		for _, one := range r.all {
			if one.wasAcknowledged {
				acknowledged = append(acknowledged, one.change)
			}
		}
	})
	s.core.Expect(len(acknowledged) > 0, "%s acknowledged no update that carries a request ID", leader)
	s.core.tell("the answers of %s are lost", leader)
	s.overwriteApplied(leader, acknowledged)
	return r, Seen("%s acknowledged %s, whose answers were lost", leader, words.Plural(len(acknowledged), "update"))
}

// SendAndGiveUp sends some prepared updates to a leader that cannot commit them, and gives up waiting for its answers.
// The observation says that the leader has appended an entry.
func (s *Updates) SendAndGiveUp(leader string) (Repeats, Observation) {
	// appendTime is how long the leader gets to append and to send the updates, in elections.
	const appendTime = 0.15
	grows := s.logs.Grows(s.nodes.frontOf(leader))
	r := s.begin(leader)
	s.core.await(s.core.cluster.Patience, func() bool {
		return lists.All(r.all, func(one *repetition) bool { return one.isSent || !one.isBusy })
	})
	s.core.Wait(appendTime)
	for _, one := range r.all {
		one.giveUp()
	}
	s.core.await(s.core.cluster.Patience, func() bool { return !isAnyBusy(r.all) })
	s.core.tell("their clients stop waiting for %s", leader)
	return r, grows()
}

// begin sends the next prepared updates to a node, and ignores the answers that say that they have succeeded.
func (s *Updates) begin(node string) (r Repeats) {
	if !s.core.isActive() {
		return r
	}
	changes := s.next()
	front := s.nodes.frontOf(node)
	s.core.tellAs(evidence.ScriptLeftOpen, "updates of %s are tried at %s, and left open", describeChanges(changes), node)
	for _, c := range changes {
		c.op.Node = front
		ctx, cancel := context.WithCancel(s.core.ctx)
		one := &repetition{change: c, call: s.core.cluster.Callers.Begin(c.op), isBusy: true, giveUp: cancel}
		r.all = append(r.all, one)
		s.core.work.Do(func(context.Context) {
			defer cancel()
			one.call.Send(ctx, front, s.core.timeOf(openTime), func() { s.core.locked(func() { one.isSent = true }) })
			isIgnored := one.call.IgnoreSuccess()
			s.core.locked(func() { one.wasAcknowledged = isIgnored })
			s.release(one)
		})
	}
	s.attempt.repetitions = append(s.attempt.repetitions, r.all...)
	return r
}

// release ends the operation of an update unless it can be repeated, and lets the script use the update again.
func (s *Updates) release(one *repetition) {
	isOver := !one.call.MayRepeat()
	if isOver {
		one.call.End()
	}
	s.core.locked(func() {
		one.isEnded = isOver
		one.isBusy = false
	})
}

// Repeat sends updates again with their IDs, and waits for their results. See [Updates.RepeatSoon].
func (s *Updates) Repeat(r Repeats, nodes ...string) {
	s.RepeatSoon(r, nodes...)
	s.AwaitRepeated(r)
}

// RepeatSoon begins to send updates again with their IDs, to one of the nodes after the other. Each update is repeated
// until it has a result, so that a new leader gets it as early as possible.
func (s *Updates) RepeatSoon(r Repeats, nodes ...string) {
	const (
		// triesPerDelay is the pace of the repetitions, which lets one arrive before a new leader's first commit.
		triesPerDelay = 4
		// maxIndeterminate ends the repetitions at a system that never tells a duplicate its result.
		maxIndeterminate = 8
	)
	var open []*repetition
	s.core.holdsNow(func() bool {
		open = lists.Filter(r.all, func(one *repetition) bool { return !one.isEnded && !one.isBusy })
		for _, one := range open {
			one.isBusy = true
		}
		return true
	})
	s.core.Expect(len(open) > 0, "no update was left that could be repeated")
	s.core.tell("the updates are sent to %s again, with the same request IDs", lists.And(nodes))
	fronts := lists.Map(nodes, s.nodes.frontOf)
	end := s.core.now() + s.core.timeOf(winLimit)
	for _, one := range open {
		s.core.work.Do(func(ctx context.Context) {
			for try := 0; one.call.MayRepeat() && one.call.Sent() <= maxIndeterminate && s.core.now() < end; try++ {
				one.call.Send(ctx, fronts[try%len(fronts)], s.core.requestTimeout(), func() {})
				if !clock.Sleep(ctx, s.core.cluster.Clock, s.core.linkDelay()/triesPerDelay) {
					break
				}
			}
			s.release(one)
		})
	}
}

// AwaitRepeated waits for the end of [Updates.RepeatSoon]. The attempt ends if no node has taken a repetition.
func (s *Updates) AwaitRepeated(r Repeats) {
	limit := s.core.timeOf(winLimit) + s.core.requestTimeout() + s.core.cluster.Patience
	hasReturned := s.core.await(limit, func() bool { return !isAnyBusy(r.all) })
	wasRepeated := func(one *repetition) bool { return one.call.Sent() > 1 }
	s.core.Expect(hasReturned && slices.ContainsFunc(r.all, wasRepeated), "no node accepted a repeated request")
}

// endRepetitions completes the operations that an attempt has left open. One whose client is still busy stays open in
// the history, which the checkers treat as indeterminate.
func (s *Updates) endRepetitions() {
	for _, one := range s.attempt.repetitions {
		one.giveUp()
		var isOpen bool
		s.core.locked(func() { isOpen = !one.isEnded && !one.isBusy })
		if isOpen {
			one.call.End()
		}
	}
}
