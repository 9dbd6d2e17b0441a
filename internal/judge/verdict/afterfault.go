package verdict

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// electionTime is how long a correct cluster on a busy machine may refuse updates without that saying anything.
const electionTime = 3 * time.Second

func isUpdate(op histories.Operation) bool { return histories.IsUpdate(op.F, op.Input) }

// untestedFaults implements [rundir.NeedAfterFault].
func (t *trial) untestedFaults() string {
	first := t.firstFault()
	var lacking string
	switch {
	case first == histories.Forever:
		return ""
	case !t.hasUpdateAfter(first) && !t.mayCountProbe(first):
		lacking = "update"
	case t.lacksReadAfter(first):
		lacking = "read"
	default:
		return ""
	}
	return fmt.Sprintf("no %s of the clients succeeded after the first fault began at %s, so the faults tested too "+
		"little: raise --time-limit, or leave the cluster more time between the faults", lacking, checkers.Clock(first))
}

func (t *trial) noteLateFault(j *rundir.Judgement) {
	if first := t.firstFault(); first != histories.Forever && !t.hasUpdateAfter(first) {
		j.Notes = append(j.Notes, "the first fault began so late that only the final reads and one write succeeded "+
			"after it: raise --time-limit")
	}
}

// firstFault returns when the first fault took effect; [histories.Forever] if none did.
func (t *trial) firstFault() time.Duration {
	first := histories.Forever
	for _, fault := range t.timeline.Faults {
		if fault.HasEffect {
			first = min(first, fault.TookEffect)
		}
	}
	return first
}

// hasUpdateAfter reports whether an update began after a time and succeeded. In a workload without known updates, any
// operation counts. One that has only waited until the end of the run healed its fault does not.
func (t *trial) hasUpdateAfter(since time.Duration) bool {
	hasUpdates := slices.ContainsFunc(t.operations, isUpdate)
	var lastCall time.Duration
	for i := range t.operations {
		if op := &t.operations[i]; !op.Final {
			lastCall = op.Call
		}
	}
	lastHealing := histories.Forever // the first one after the clients have stopped
	for _, fault := range t.timeline.Faults {
		if heal := fault.Course.First(histories.Heal).Time; heal > lastCall {
			lastHealing = min(lastHealing, heal)
		}
	}
	return slices.ContainsFunc(t.operations, func(op histories.Operation) bool {
		succeeded := op.Type == histories.OK && !op.Final && op.Call >= since && op.Return < lastHealing
		return succeeded && (isUpdate(op) || !hasUpdates)
	})
}

// mayCountProbe reports whether the healed cluster has accepted a write, and the clients had too little time after the
// first fault to wait for an election.
func (t *trial) mayCountProbe(firstFault time.Duration) bool {
	written := false
	for i := range t.events {
		switch e := &t.events[i]; {
		case e.Process >= 0 && !e.Final && e.Time >= firstFault+electionTime:
			return false
		case e.F == histories.Probed && e.Key == histories.WriteHealed:
			written = e.Error == ""
		}
	}
	return written
}

// lacksReadAfter reports whether reads began after a time, and none succeeded.
func (t *trial) lacksReadAfter(since time.Duration) bool {
	tried := false
	for i := range t.operations {
		op := &t.operations[i]
		if isRead := op.F == "read" || op.Final; !isRead || op.Call < since {
			continue
		}
		if op.Type == histories.OK {
			return false
		}
		tried = true
	}
	return tried
}
