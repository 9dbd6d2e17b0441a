package locks

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// fencing checks the fencing tokens: each grant of a lock has a greater token than all earlier grants of
// the lock, and no two clients have the same token.
type fencing struct{}

// Name is "fencing".
func (*fencing) Name() string { return "fencing" }

const granted = "locks granted"

// Check follows each lock in order of the events.
func (*fencing) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, granted)
	var pairing histories.Pairing
	highest := make(map[string]histories.Operation)          // by lock: the completed grant with the greatest token
	floor := make(map[int]histories.Operation)               // by process: highest at the start of its request
	tokens := make(map[string]map[int64]histories.Operation) // by lock
	for i := range run.History {
		e := &run.History[i]
		if e.F != Acquire && e.F != Steal || e.Process < 0 {
			continue
		}
		if e.Type == histories.Invoke {
			floor[e.Process] = highest[e.Key]
		}
		invoke := pairing.Add(e)
		if invoke == nil {
			continue
		}
		if e.Refused {
			found.Count("refusals", 1)
		}
		if e.Type != histories.OK {
			continue
		}
		op := histories.OperationOf(*invoke, *e)
		found.Count(granted, 1)
		if e.F == Steal {
			found.Count("stolen", 1)
		}
		before := floor[e.Process]
		same, given := tokens[e.Key][e.Revision]
		switch {
		case e.Revision <= 0:
			found.Add("lock without a token", []histories.Operation{op},
				"process %d%s acquired %s without a fencing token", e.Process, checkers.On(op), e.Key)
		case given && same.Process != op.Process: // the owner may acquire its lock again
			found.Add("duplicate token", []histories.Operation{same, op},
				"token %d of %s was assigned to process %d and to process %d",
				e.Revision, e.Key, same.Process, op.Process)
		case e.Revision < before.Revision:
			found.Add("token went back", []histories.Operation{before, op},
				"process %d acquired token %d of %s, and a later request of process %d returned the older token %d: the store "+
					"would reject the writes of the newer owner",
				before.Process, before.Revision, e.Key, op.Process, e.Revision)
		}
		if tokens[e.Key] == nil {
			tokens[e.Key] = make(map[int64]histories.Operation)
		}
		tokens[e.Key][e.Revision] = op
		if e.Revision > highest[e.Key].Revision {
			highest[e.Key] = op
		}
	}
	return found.Result()
}
