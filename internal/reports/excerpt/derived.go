package excerpt

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// A trace is derived if hooks in a Raft library have made it. They see what a node answers, but not what it stores. So
// the trace counts each vote and each acknowledged entry as stored, and it shows some changes only at the next answer.
// An acknowledgement counts for all earlier entries of the leader, even if the node has kept others in their place.

// DescribeDerived is like [Describe] for an event of a derived trace. It says only what the hooks have seen.
func DescribeDerived(e invariants.Event) string {
	switch e.Kind {
	case invariants.Boot:
		text := fmt.Sprintf("starts (start %d)", e.Incarnation)
		if e.Incarnation > 1 {
			text += fmt.Sprintf(", and has kept at least term %d and its log up to %d", e.Term, e.Last)
		}
		if e.Vote != "" {
			text += ", and its vote for " + e.Vote
		}
		return text
	case invariants.VotePersist:
		return fmt.Sprintf("gives its vote in term %d to %s, and so must have stored it", e.Term, e.Candidate)
	case invariants.Persist:
		return fmt.Sprintf("must have stored term %d and its log up to %d", e.Term, e.UpTo)
	case invariants.StepDown:
		return fmt.Sprintf("has stopped leading term %d by now", e.Term)
	case invariants.Truncate:
		return fmt.Sprintf("acts as if its entries from %d on had been replaced", e.From)
	case invariants.SnapInstall: // It may be the node's own one, which a start has read.
		return fmt.Sprintf("takes its state from a snapshot at %d", e.Index)
	case invariants.Append, invariants.Commit:
		return ofDerivedEntries(e, fmt.Sprint(e.Index))
	}
	return Describe(e)
}

func ofDerivedEntries(e invariants.Event, entries string) string {
	if e.Kind == invariants.Append {
		return "acts as if it had " + entries + histories.InTerm(", term %d", e.Term)
	}
	if e.Kind == invariants.Commit && e.Role != "leader" {
		e.Term = 0 // It is the term of the node's last answer, which may be long ago.
	}
	return ofEntries(e, entries)
}

// SummarizeDerived is like [Summarize] for a derived trace. It omits the events that only follow from an answer.
func SummarizeDerived(lines []Line) []Line {
	return summarize(lines, wording{
		describe: func(step Step) string { return DescribeDerived(step.Event) }, ofEntries: ofDerivedEntries,
		omitted: append([]invariants.Kind{invariants.VotePersist, invariants.Persist}, omitted...),
	})
}
