package plainlock

import (
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
)

// MinScriptLease is the shortest lease that outlasts the attempt of a script.
const MinScriptLease = time.Minute

// Marking returns the operations for scripts. They write by acquiring a new lock for good, and read by trying it. If
// the write was lost, the try is a second holder.
func (w Workload) Marking() workloads.Marking {
	return workloads.Marking{
		Write: func(key string, owner int64) workloads.Op {
			return workloads.Op{F: declared.Acquire, Key: key, Value: histories.Int(owner)}
		},
		Read:        func(key string) workloads.Op { return workloads.Op{F: declared.Try, Key: key} },
		ReadChanges: true, IsBlind: w.Lease > 0 && w.Lease < MinScriptLease,
	}
}

// heldByNobody returns the result for the first try that has found a lock held, although all other requests for that
// lock have failed. One of them has then taken effect after all.
func heldByNobody(run *checkers.Run) (_ checkers.Result, exists bool) {
	all := histories.Operations(run.History)
	mayHold := make(map[string][]int) // It has the first two invocations that may have acquired each lock.
	failed := make(map[string]histories.Operation)
	for _, op := range all {
		if op.Type == histories.Fail && op.F == declared.Acquire {
			failed[op.Key] = op
		} else if op.Type != histories.Fail && len(mayHold[op.Key]) < 2 {
			mayHold[op.Key] = append(mayHold[op.Key], op.Invoked)
		}
	}
	for _, op := range all {
		denied, wasDenied := failed[op.Key]
		if !wasDenied || op.F != declared.Try || !op.Output.Equal(histories.Int(histories.Word(declared.Held))) {
			continue
		}
		if first := mayHold[op.Key]; first[0] == op.Invoked && (len(first) == 1 || first[1] > op.Returned) {
			found := checkers.NewFindings(run, "tries")
			found.Add("denied lock is held", []histories.Operation{denied, op},
				"%s is held, although the only request for it has failed: %s", op.Key, denied.Error)
			return found.Result(), true
		}
	}
	return checkers.Result{}, false
}
