package pairs

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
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
	// Unjudged and Stale occur only in the runs of earlier releases, for what package aside records today.
	Unjudged = "not-judged"
	Stale    = "stale"
	// Full means that the healed cluster serves, but accepts no further value.
	Full = "full"
	// Suspected means that the reads of a register break its promise. The event has a [Suspicion] as its value, and the
	// reads without a value count from the time Since.
	Suspected = "suspected"
	// MayHaveExpired means that a clock fault may explain a suspected register, although no value was seen to expire.
	MayHaveExpired = "may-have-expired"
	// Repeated means that a read has shown a change more often than it was sent.
	Repeated = "repeated"
	// Alone means that a leader has acknowledged a change without its followers.
	Alone = "alone"
	// Complete and Incomplete say whether the values were read back.
	Complete   = "complete"
	Incomplete = "incomplete"
)

// Events returns the events about pairs that have one of some keys, or all of them.
func Events(history []histories.Event, keys ...string) []*histories.Event {
	return evidence.Observations(history, declared.Pairs, keys...)
}

// readBack is valid if the run had a pair, and has read its values back.
type readBack struct{}

func (readBack) Name() string { return declared.Pairs }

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
func (readBack) Doubts(run *checkers.Run) []grounds.Doubt {
	if len(Events(run.History, Full)) == 0 {
		return nil
	}
	return []grounds.Doubt{{
		Rule: grounds.FullApplication, Checkers: []string{new(service.QuorumServes).Name()},
		Reason: "the application may only have been full; if so, give that answer a rule with `means: refused`",
	}}
}
