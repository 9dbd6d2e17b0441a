package reports

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// prominence is how much a report says about the result of a checker. The terminal, the page and the Markdown summary
// all take it from [Run.prominenceOf], and differ only in their layout.
type prominence int

const (
	asSkipped  prominence = iota // The checker had no input.
	asPassed                     // It found nothing, so its name is enough.
	asCutShort                   // It could not decide, but only because a crash has ended the run.
	asFigures                    // It found nothing, but readers ask for what it has counted.
	asUndecided
	asViolated
)

func (r *Run) prominenceOf(result checkers.Result) prominence {
	switch {
	case result.Skipped():
		return asSkipped
	case result.Verdict == checkers.Invalid:
		return asViolated
	case result.Verdict == checkers.Unknown && r.endsWithCrash():
		return asCutShort
	case result.Verdict != checkers.Valid:
		return asUndecided
	}
	switch result.Evidence.(type) {
	case *checkers.Statistics, *checkers.CoverageEvidence, *checkers.AvailabilityEvidence, *checkers.LeadersEvidence:
		return asFigures
	}
	return asPassed
}

// shown returns the results that have one of some prominences, in the order of the run.
func (r *Run) shown(as ...prominence) []checkers.Result {
	return lists.Filter(r.Results, func(of checkers.Result) bool { return slices.Contains(as, r.prominenceOf(of)) })
}
