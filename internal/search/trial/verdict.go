package trial

import (
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// This file says what an outcome means for the verdict of its search.

// Classify returns what the test adds to the verdict of a search.
func (o *Outcome) Classify() tally.Test { return tally.Classify(o.Judgement, o.Waived()...) }

// Waived returns the conditions for a valid run that this test need not meet. Its faults need not all take effect,
// because many steps wait for events that may not happen, and the search counts the faults of all tests together.
// Nothing is waived if the disk faults have missed the data of the nodes.
func (o *Outcome) Waived() []string {
	if o.MissesData() {
		return nil
	}
	return []string{rundir.NeedFaults}
}

// Decided reports whether the test has shown the absence of a violation. Unlike the count of decided tests in
// package tally, it excludes a test with a violation.
func (o *Outcome) Decided() bool {
	outcome := o.Classify().Outcome
	return outcome == tally.Passed || outcome == tally.Calm
}

// AffectsResult reports whether the test changes the result of its search, even if its script has not reached its
// situation. That is true for a test that has passed, has a violation or was spoiled by the harness. It is also true
// for an undecided test that was stuck, has a warning or a known finding, or keeps the search from being valid.
func (o *Outcome) AffectsResult() bool {
	// Unlike [Outcome.Decided], this waives nothing. Otherwise a script whose faults had no effect would count as a
	// passed test, although it has missed its situation.
	test := tally.Classify(o.Judgement)
	// The warnings of an interrupted test do not count.
	hasWarning := len(test.Warnings) > 0 && !o.Interrupted
	isUndecided := test.Outcome == tally.Undecided
	obstructsSearch := test.Obstacle.Status != rundir.StatusValid
	return !isUndecided || o.Stuck || hasWarning || o.HasKnown() || obstructsSearch
}

// Violation returns a violation that one of the checkers named in by has found, or nil. If by is empty, all checkers
// count.
func (o *Outcome) Violation(by []string) *checkers.Result { return tally.ViolationOf(o.Judgement, by) }

// CountedViolation returns a violation of the test that counts in its search, or nil.
func (o *Outcome) CountedViolation() *checkers.Result {
	if o.Ignored {
		return nil
	}
	return o.Violation(o.By)
}

// HasFailed reports whether the test has a violation that counts, and that the load of the machine does not explain.
func (o *Outcome) HasFailed() bool {
	violation := o.CountedViolation()
	return violation != nil && !o.IsSuspect(violation)
}

// IsSuspect reports whether the load of the machine may explain a violation of the test. It returns false if violation
// is nil.
func (o *Outcome) IsSuspect(violation *checkers.Result) bool {
	return violation != nil && violation.Timed && o.WasOverloaded
}

// FailsLike reports whether a test has the same violation as another one.
func (o *Outcome) FailsLike(other *rundir.Judgement) bool {
	return o.Violation(nil) != nil && identityOf(o.Judgement).Matches(identityOf(other))
}

func identityOf(j *rundir.Judgement) recurrence.Identity {
	return recurrence.IdentityOf(j.Kind, j.Results)
}

// Failure returns the failure of the test, so that other tests can look for it.
func (o *Outcome) Failure() recurrence.Failure {
	lost := o.LostChecks()
	inForce := lists.Filter(o.Judgement.Known, func(c known.Count) bool { return !slices.Contains(lost, c.Cause) })
	return recurrence.Failure{
		Symptoms: []recurrence.Identity{identityOf(o.Judgement)}, HadFaults: len(o.EffectiveFaults()) > 0,
		LostChecks: lost, Known: lists.Map(inForce, func(c known.Count) string { return c.Entry.String() }),
	}
}

// AnswerTo says what the test shows about a failure. See [recurrence.Failure.Classify].
func (o *Outcome) AnswerTo(f recurrence.Failure) (answer recurrence.Answer, reason string) {
	test := recurrence.Test{
		IsDecided: o.Decided() && !o.Interrupted, HadFaults: len(o.EffectiveFaults()) > 0, Known: o.Judgement.Known,
		LostChecks: o.LostChecks(),
		Doubts:     lists.Map(o.SuspectedEntries(), func(e known.Entry) string { return e.Cause }),
	}
	if o.HasFailed() {
		test.Violation = new(identityOf(o.Judgement))
	}
	return f.Classify(test)
}

// ViolationTime returns the time of the first violation of a test, or the latest possible one if that is unknown.
func ViolationTime(o *Outcome) time.Duration {
	at := time.Duration(math.MaxInt64)
	for _, v := range checkers.Conflicts(o.Judgement.Results...) {
		// A time of zero means that the checker does not know the time.
		if v.At != 0 {
			at = min(at, v.At)
		}
	}
	return at
}

// HasKnown reports whether a known finding has occurred.
func (o *Outcome) HasKnown() bool { return len(known.Occurred(o.Judgement.Known)) > 0 }

// HasMet reports whether the given entry of the known findings has excused a finding of the test.
func (o *Outcome) HasMet(entry known.Entry) bool {
	return slices.ContainsFunc(o.Judgement.Known, func(c known.Count) bool { return c.Entry == entry && c.Count > 0 })
}

// LostChecks returns the checks that could not run because their hooks in the Raft library were missing or have failed.
// The build reports some of them, and the nodes report the others in the history.
func (o *Outcome) LostChecks() (checks []string) {
	if o.Facts.Program != nil {
		checks = slices.Clone(o.Facts.Program.LostChecks)
	}
	for i := range o.Run.History {
		if e := &o.Run.History[i]; e.Process == histories.Observer && e.F == known.LossEvent {
			checks = append(checks, e.Key)
		}
	}
	return checks
}

// UnrecognizedEntries returns the entries of the known findings that the test could not have recognized, because the
// check for their cause is among [Outcome.LostChecks].
func (o *Outcome) UnrecognizedEntries() (entries known.List) {
	lost := o.LostChecks()
	for _, c := range o.Judgement.Known {
		if slices.Contains(lost, c.Cause) {
			entries = append(entries, c.Entry)
		}
	}
	return entries
}
