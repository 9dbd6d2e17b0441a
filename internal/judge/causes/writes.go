package causes

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// acknowledgedWrites returns the updates of the first proof that have succeeded.
func (r *Run) acknowledgedWrites() []histories.Operation {
	if len(r.Violations) == 0 {
		return nil
	}
	return lists.Filter(r.Violations[0].Core, func(op histories.Operation) bool {
		return op.Type == histories.OK && needsQuorum(op)
	})
}

// lastAnswer returns the operation whose answer completed the first violation.
func (r *Run) lastAnswer() histories.Operation {
	v := r.Violations[0]
	v.Subject = nil
	op, _ := v.SubjectOperation()
	return op
}

// hasVanished reports whether no operation that began after a time has observed the value of a write.
func (r *Run) hasVanished(write histories.Operation, since time.Duration) bool {
	effect := timeline.EffectOf(write)
	return len(r.Timeline.Completed(func(op histories.Operation) bool {
		return effect.Kind != timeline.NoEffect && op.Call >= since && effect.IsSeenBy(op)
	})) == 0
}

// powerFailures returns the faults that discarded what nodes had not synced, between two times.
func (r *Run) powerFailures(from, to time.Duration) []timeline.Fault {
	return lists.Filter(r.Timeline.Faults, func(f timeline.Fault) bool {
		return f.LosesPower && f.HasEffect && from <= f.TookEffect && f.TookEffect <= to
	})
}

// unsynced returns a cause if what was acknowledged before a power failure is missing after it.
func (r *Run) unsynced() Cause {
	failures := r.lossesOfData()
	if len(failures) == 0 || r.tracesAreCorrect() { // traces show what a restart has lost
		return Cause{}
	}
	var nodes []string
	for _, f := range failures {
		nodes = lists.Union(nodes, f.Nodes)
	}
	began, _ := failures[0].Records()
	said := statement.New(began, "a write", "from before the power failure of "+lists.And(failures[0].Nodes))
	c := Cause{Ground: PossiblyUnsynced, At: failures[0].TookEffect}
	c = c.saying(said.Dated().And(statement.Finding(Untimed), " is gone after it, as if an fsync were missing"))
	c.suspect = onlyOne(nodes)
	if r.Timeline.IsMajorityAt(nodes, c.At) {
		c.Ground = LikelyUnsynced
		c.Mechanism = evidence.Unsynced
	}
	return c.in(part(SyncOfLog, storage))
}

// lossesOfData returns the power failures between an acknowledged write and the answer that shows its loss.
func (r *Run) lossesOfData() []timeline.Fault {
	for _, write := range r.acknowledgedWrites() {
		failures := r.powerFailures(write.Return, r.lastAnswer().Return)
		isBetween := len(failures) > 0 && write.Call < r.lastAnswer().Call
		if isBetween && r.hasVanished(write, failures[len(failures)-1].TookEffect) {
			return failures
		}
	}
	lost := slices.IndexFunc(r.History, func(e histories.Event) bool {
		return e.F == histories.Probed && e.Key == histories.WriteKept && e.Error != ""
	})
	if lost >= 0 && len(r.Violations) == 0 {
		return r.powerFailures(0, r.History[lost].Time)
	}
	return nil
}

// isSymptomOfLoss reports whether a finding may only show that a power failure has taken more than writes, such as the
// term. Traces, exits and records of fsyncs say more than the loss does.
func (r *Run) isSymptomOfLoss(finding Cause) bool {
	for _, f := range r.findings {
		isPolledTerm := f.Invariant != nil && !f.IsTraced && !r.fellWhileRunning(*f.Invariant)
		if f.Checker == finding.Checker && f.Leaders == nil && !isPolledTerm {
			return false
		}
	}
	loss := r.unsynced()
	return loss.Text != "" && loss.At <= finding.At
}
