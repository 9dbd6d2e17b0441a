package tally

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file groups the tests that are not valid. Real searches, simulations and the results of workers all use it, so
// that the same tests give the same groups.

// ViolationOf returns a violation that one of the named checkers has found, or nil. If names is empty, all checkers
// count. It prefers a violation that does not depend on time, because an overloaded machine cannot explain that one.
func ViolationOf(j *rundir.Judgement, names []string) (found *checkers.Result) {
	for i, result := range j.Results {
		isNamed := len(names) == 0 || slices.Contains(names, result.Checker)
		if !isNamed || result.EffectiveVerdict() != checkers.Invalid {
			continue
		}
		replacesTimed := found != nil && found.Timed && !result.Timed
		if found == nil || replacesTimed {
			found = &j.Results[i]
		}
	}
	return found
}

// FailureOf returns the failure of one test in which a checker has found a violation. The caller adds its run.
func FailureOf(j *rundir.Judgement, violation *checkers.Result) results.Failure {
	identity := recurrence.IdentityOf(cmp.Or(j.Kind, violation.Checker), j.Results)
	return results.Failure{Kind: identity.Kind, Cause: identity.Exit, Checker: violation.Checker, Tests: 1}
}

// UndecidedOf returns the group of one test without a result. waived is as for [Classify].
// Tests that a known finding has cut off get groups of their own, so that they do not hide the unexplained ones.
func UndecidedOf(j *rundir.Judgement, waived ...string) results.Undecided {
	group := groupByReason(j, waived)
	if known.IsCutOff(j.Known) {
		group.Reason += " after a known finding"
	}
	return group
}

// groupByReason returns the group of one undecided test, which is named after its first failure, or else after its
// first undecided checker, or else after its verdict. waived is as for [Classify].
func groupByReason(j *rundir.Judgement, waived []string) results.Undecided {
	if len(j.Failures) > 0 {
		first := j.Failures[0]
		return results.Undecided{Reason: "harness: " + string(first.Kind), Tests: 1, Example: mask.Lines(first.Text)}
	}
	if result := firstUndecided(j, waived...); result != nil {
		return results.Undecided{Reason: result.Checker, Tests: 1, Example: mask.Lines(result.Summary)}
	}
	return results.Undecided{Reason: j.Verdict, Tests: 1, Example: mask.Lines(j.Headline)}
}

// CollectFailure adds the tests of a failure to the one with the same kind and cause, and returns nil. If there is
// none, it adds the failure and returns its entry, which the caller completes before it collects another.
func CollectFailure(e *results.Exploration, f results.Failure) *results.Failure {
	i := slices.IndexFunc(e.Failures, func(other results.Failure) bool {
		// In a search of rules each rule needs a report of its own, so only the failures of one rule are merged.
		mayMerge := !e.OnlyRules || other.Rule == f.Rule
		return mayMerge && recurrence.Identity(other.Symptom()).Matches(recurrence.Identity(f.Symptom()))
	})
	if i >= 0 {
		e.Failures[i].Tests += f.Tests
		return nil
	}
	e.Failures = append(e.Failures, f)
	return &e.Failures[len(e.Failures)-1]
}

// CollectUndecided is like [CollectFailure], for undecided tests with the same reason.
func CollectUndecided(e *results.Exploration, u results.Undecided) *results.Undecided {
	i := slices.IndexFunc(e.Undecided, func(other results.Undecided) bool { return other.Reason == u.Reason })
	if i >= 0 {
		e.Undecided[i].Tests += u.Tests
		return nil
	}
	e.Undecided = append(e.Undecided, u)
	return &e.Undecided[len(e.Undecided)-1]
}
