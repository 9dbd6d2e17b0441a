package pairs

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/workloads/register"
)

// These are the keys of the events about pairs. The field F of such an event is the name of the workload, and its field
// Error is a sentence.
const (
	// Found lists the pairs, and NoneFound says what to add.
	Found     = "found"
	NoneFound = "none"
	// Remark is for the reader of one run, whereas a search repeats a Caveat.
	Remark = "remark"
	Caveat = "caveat"
	// Unjudged means that a pair has not behaved like a register, but that a correct application may do the same.
	Unjudged = "not-judged"
	// Stale means that a read without a promise has lagged, and StaleAsStated that the system file allows that.
	Stale         = "stale"
	StaleAsStated = "stale-as-stated"
	// Full means that the healed cluster serves, but accepts no further value.
	Full = "full"
	// Suspected means that no habit explains the reads of a register. The value of the event is the register's number,
	// and the reads without a value count from the time Since.
	Suspected = "suspected"
	// MayHaveExpired means that a clock fault may explain a suspected register, although no value was seen to expire.
	MayHaveExpired = "may-have-expired"
	// Alone means that a leader has acknowledged a change without its followers.
	Alone = "alone"
	// Complete and Incomplete say whether the values were read back.
	Complete   = "complete"
	Incomplete = "incomplete"
)

// Events returns the events about pairs that have one of some keys, or all of them.
func Events(history []histories.Event, keys ...string) []*histories.Event {
	return evidence.Observations(history, requests.Pairs, keys...)
}

// readBack is valid if the run had a pair, and has read its values back.
type readBack struct{}

func (readBack) Name() string { return requests.Pairs }

func (readBack) Check(_ context.Context, run *checkers.Run) checkers.Result {
	table := evidence.TableOf("The changes and the reads that show them", Events(run.History))
	if obstacles := Events(run.History, NoneFound, Incomplete); len(obstacles) > 0 {
		return checkers.Result{Verdict: checkers.Unknown, Summary: obstacles[0].Error, Evidence: table}
	}
	if complete := Events(run.History, Complete); len(complete) > 0 {
		return checkers.Result{Verdict: checkers.Valid, Summary: complete[0].Error, Evidence: table}
	}
	const why = "the run ended before the acknowledged changes were read back"
	return checkers.Result{Verdict: checkers.Unknown, Summary: why, Evidence: table}
}

// Doubts returns a doubt about an outage if the application was full, because it then rejects new values however
// healthy its quorum is.
func (readBack) Doubts(run *checkers.Run) []doubts.Doubt {
	if len(Events(run.History, Full)) == 0 {
		return nil
	}
	return []doubts.Doubt{{
		Rule: doubts.FullApplication, Checkers: []string{new(checkers.QuorumServes).Name()},
		Reason: "the application may only have been full; if so, give that answer a rule with `means: refused`",
	}}
}

// Registers is the ordinary checker of registers, applied to the suspected ones. It cannot judge a run while that is
// active, because only the end of the run shows whether a value has merely expired.
type Registers struct{}

// Name is "linearizability".
func (Registers) Name() string { return new(linearizability.Checker).Name() }

// Doubts returns a doubt about values that may have expired.
func (r Registers) Doubts(run *checkers.Run) (all []doubts.Doubt) {
	for _, e := range Events(run.History, MayHaveExpired) {
		all = append(all, doubts.Doubt{Rule: doubts.PossibleExpiry, Checkers: []string{r.Name()}, Reason: e.Error})
	}
	return all
}

// Check leaves out the reads that prove nothing, by treating them as failed.
func (Registers) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	suspicions := make(map[string]*histories.Event)
	for _, e := range Events(run.History, Suspected) {
		n, _ := e.Value.Int()
		suspicions[Number(n).Key()] = e
	}
	view := *run
	view.History = slices.Clone(run.History)
	var pairing histories.Pairing
	for i := range view.History {
		e := &view.History[i]
		invoke := pairing.Add(e)
		if invoke == nil || suspicions[invoke.Key] == nil {
			continue
		}
		// A refused write has simply failed, because it has compared no value.
		e.Refused = false
		n, _ := NumberOf(invoke.Key)
		isMiss := e.Value.IsNil() && invoke.Time >= suspicions[invoke.Key].Since
		isEvidence := invoke.F == register.Read && (isMiss || e.Value.Equal(histories.Int(n.Value())))
		if invoke.F != register.Write && !isEvidence {
			e.Type = histories.Fail
		}
	}
	checker := linearizability.Checker{
		Object: linearizability.Register, Keys: func(key string) bool { return suspicions[key] != nil },
	}
	result := checker.Check(ctx, &view)
	// The reader needs to know which requests stand behind the write and the read.
	if found, has := result.Evidence.(*checkers.LinearizabilityEvidence); has && len(found.Violations) > 0 {
		for i, v := range found.Violations {
			found.Violations[i].Explanation += "; " + suspicions[v.Key].Error
		}
		result.Summary = found.Violations[0].Explanation
	}
	return result
}
