package shrink

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// suspects returns the sets of steps that are the likeliest to cause a finding: those that were active when it was
// seen, and then these with the one that was healed last, because a lost write shows only after its fault.
func suspects(steps []schedule.Step, history []histories.Event, finding checkers.Finding) (sets [][]schedule.Step) {
	var active []int
	lastHealed := histories.FaultEvent{}
	for _, fault := range histories.FaultIntervals(history) {
		began := fault.First(histories.TookEffect)
		healed := fault.First(histories.Healed)
		switch {
		case began.Time > finding.To || fault.Fault.ID > len(steps):
		case healed.Time >= finding.To:
			active = append(active, fault.Fault.ID)
		case healed.Time >= lastHealed.Time:
			lastHealed = healed
		}
	}
	withIDs := func(ids []int) (set []schedule.Step) {
		for _, id := range slices.Sorted(slices.Values(ids)) {
			set = append(set, steps[id-1])
		}
		return set
	}
	if len(active) > 0 {
		sets = append(sets, withIDs(active))
	}
	if lastHealed.Happened() {
		sets = append(sets, withIDs(append(active, lastHealed.Fault.ID)))
	}
	return sets
}

// firstFinding returns the earliest violation that a checker has found, and whether it says when that was.
func firstFinding(results []checkers.Result, checker string) (first checkers.Finding, found bool) {
	for _, result := range results {
		for _, f := range result.Findings() {
			if result.Checker == checker && f.Excuse == nil && (!found || f.To < first.To) {
				first = f
				found = true
			}
		}
	}
	return first, found
}
