package plainlock

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/exclusion"
)

// Holders checks that no lock of a run has two holders, unless the first one can have lost it. It judges the workloads
// plain-lock and lock.
type Holders struct {
	Lease time.Duration // 0: none
	// IsUnstated is true if the system may have any lease or session. Only a grant that no usable lock would give up is
	// checked then, which is one that is younger than shortestLease. After a fault, a second holder leaves the run
	// unknown.
	IsUnstated bool
}

const shortestLease = 100 * time.Millisecond

// Name is "leases", as for the history of another tool.
func (Holders) Name() string { return "leases" }

// Check compares each grant with the holds that have not ended.
func (h Holders) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	if denied, exists := heldByNobody(run); exists {
		return denied
	}
	lease := h.Lease
	var premise checkers.Premise
	switch {
	case h.IsUnstated:
		lease = shortestLease
		premise = checkers.NoFaultYet
	case lease > 0:
		premise = checkers.SteadyClocks
	}
	// A theft is an operation of the workload that ends a hold, as a release does, so it needs no excuse.
	thefts := theftsIn(run.History)
	locks := exclusion.OfRun(run.History, premise, func(lock string, from, to time.Duration) bool {
		return thefts[lock].overlap(from, to)
	})
	result := locks.LeaseChecker(lease).Check(ctx, run)
	if h.IsUnstated && result.Verdict != checkers.Invalid && !result.HasUndecidedFinding() {
		return checkers.Result{
			Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedLease,
			Summary: checkers.NotChecked + "the system file does not say how long a lock is held",
		}
	}
	// If all grants were thefts, there was nothing to check here, and the other checkers judge them.
	if len(thefts) > 0 && result.Verdict == checkers.Unknown && !result.HasUndecidedFinding() {
		result.Verdict = checkers.Valid
		result.Skip = true
	}
	return result
}

// thefts are the attempts to steal one lock, in the order of their calls.
type thefts []theft

type theft struct {
	call      time.Duration
	latestEnd time.Duration // of this one and all earlier ones
}

func theftsIn(events []histories.Event) map[string]thefts {
	byLock := make(map[string]thefts)
	for _, op := range histories.Operations(events) {
		if op.F != "steal" || op.Type == histories.Fail {
			continue
		}
		t := theft{op.Call, op.Return}
		if op.Type == histories.Info {
			t.latestEnd = histories.Forever
		}
		if earlier := byLock[op.Key]; len(earlier) > 0 {
			t.latestEnd = max(t.latestEnd, earlier[len(earlier)-1].latestEnd)
		}
		byLock[op.Key] = append(byLock[op.Key], t)
	}
	return byLock
}

// overlap reports whether a theft can have taken effect between two times.
func (all thefts) overlap(from, to time.Duration) bool {
	called, _ := slices.BinarySearchFunc(all, to+1, func(t theft, at time.Duration) int { return cmp.Compare(t.call, at) })
	return called > 0 && all[called-1].latestEnd >= from
}
