package excuses

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// known covers a finding that the user has listed.
//
// A new bug can have the same symptom as a known one. So an entry that has a cause covers nothing from before that
// cause, and a checker that cannot see past the finding does not return valid.
func (x *Excuser) known(f *checkers.Finding) string {
	if f.Kind == "" {
		return ""
	}
	isListed := x.Run.Known != nil && checkers.MatchesKnown(*f, x.Run.Known)
	if isListed || slices.ContainsFunc(x.Run.Occurrences, f.IsExplainedBy) {
		return "it is a known finding"
	}
	return ""
}

// knownEnd covers the timeouts that follow when a node is stopped at the cause of a known bug.
//
// A cluster that had stopped serving earlier has a bug of its own, so a timeout that ended before the stop still
// counts.
func (x *Excuser) knownEnd(f *checkers.Finding) string {
	for i := range x.Run.History {
		if e := &x.Run.History[i]; e.Process == histories.Observer && e.F == known.EndEvent && e.Since <= f.To {
			return "the cause of a known bug had ended the test"
		}
	}
	return ""
}
