package trial

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
)

// SuspectedEntries returns those of [Outcome.UnrecognizedEntries] whose bugs can have caused a violation of the test.
// It returns none if the test also has a violation that none of them can cause, because that needs another bug.
func (o *Outcome) SuspectedEntries() known.List {
	unrecognized := o.UnrecognizedEntries()
	var possible, found openbugs.Harm
	for _, entry := range unrecognized {
		possible |= openbugs.HarmOf(entry.Cause)
	}
	for _, f := range checkers.Reported(nil, o.Judgement.Results...) {
		found |= harmOf(f)
	}
	if found&^possible != 0 {
		return nil
	}
	return lists.Filter(unrecognized, func(entry known.Entry) bool { return openbugs.HarmOf(entry.Cause)&found != 0 })
}

// HasTwoLeaders reports whether a term of the test has had two leaders.
func (o *Outcome) HasTwoLeaders() bool {
	return slices.ContainsFunc(checkers.Reported(nil, o.Judgement.Results...), func(f checkers.Finding) bool {
		return f.Leaders != nil || f.Invariant != nil && f.Invariant.Invariant == invariants.ElectionSafety
	})
}

// harmOf returns the kind of violation that a finding is.
func harmOf(f checkers.Finding) openbugs.Harm {
	switch {
	case f.Class == checkers.ClassLiveness:
		return openbugs.Outage
	case f.Class == checkers.ClassCrash:
		return openbugs.Crash
	case f.Leaders != nil, f.Checker == new(consensus.Votes).Name(), f.Invariant != nil && concernsElection(f.Invariant):
		return openbugs.WrongElection
	case f.Conflict != nil:
		return openbugs.WrongAnswer
	}
	return openbugs.WrongState
}

func concernsElection(v *invariants.Violation) bool {
	switch v.Invariant {
	case invariants.ElectionSafety, invariants.OneVote, invariants.VoteQuorum, invariants.TermMonotone:
		return true
	case invariants.Durability:
		// A node can lose a vote or an entry.
		return slices.ContainsFunc(v.Events, func(e invariants.Event) bool { return e.Candidate != "" })
	default:
		return false
	}
}
