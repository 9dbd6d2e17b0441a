package verdict

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// nameSlowClients adds to the reason of a run in which too little succeeded that its client programs started slowly.
// Nothing else would show that, because an operation which was never sent leaves no error.
func (t *trial) nameSlowClients(j *rundir.Judgement) {
	if !slices.Contains(j.Missing, rundir.NeedOperations) && !slices.Contains(j.Missing, rundir.NeedAfterFault) {
		return
	}
	length := t.timeline.End()
	if first := slices.IndexFunc(t.operations, func(op histories.Operation) bool { return op.Final }); first >= 0 {
		length = t.operations[first].Call
	}
	var longest, waited, end time.Duration
	for _, start := range evidence.Observations(t.events, histories.ClientStart) {
		if start.Since >= length {
			continue
		}
		longest = max(longest, start.Time-start.Since)
		waited += start.Time - max(start.Since, end)
		end = start.Time
	}
	const minShare = 4 // Starts that took less than a quarter of the run have left enough time.
	if minShare*waited <= length {
		return
	}
	if reason := evidence.Deciding(string(checkers.Unknown), j.Results); reason != nil {
		reason.Summary += fmt.Sprintf("; the client programs needed up to %s to start, and the workload lasted %s, so make "+
			"them start faster or raise --time-limit", words.Duration(longest), words.Duration(length))
	}
}
