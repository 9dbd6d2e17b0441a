package search

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// record adds a test to the result, and removes its directory unless it is the first of its kind. A test that was
// interrupted before it had any result is not counted.
func (l *ledger) record(o *trial.Outcome) {
	defer l.publishInterim()
	violation := o.CountedViolation()
	// In real time, the interruption itself can break a connection, so a loss is certain only in virtual time.
	lostForCertain := o.Lost() && !l.subject.Timing.WallClock
	test := o.Classify()
	hasResult := violation != nil || o.Doubt != "" || o.Decided() || test.Obstacle.Status != rundir.StatusValid
	if o.Stuck && violation == nil && !o.HasKnown() {
		l.reportStuck(o)
		return
	}
	if o.Interrupted && !hasResult && !lostForCertain {
		// The test had no chance to reach a verdict, so it does not count as undecided.
		trial.Discard(o.Run.Dir)
		return
	}
	if l.subject.OnlyRules == nil {
		l.compared.Add(o, nil)
	}
	l.measure(o, observe(o, l.subject.System.LowSettings(o.Plan.Settings)))
	switch {
	case !l.addToResult(o, test):
		trial.Discard(o.Run.Dir)
	case l.lastRun != o.Run.Dir:
		// A new failure has been kept already, because its description needs its reports.
		l.keep(o)
	}
}

// addToResult counts a test, and reports whether its run is to be kept.
func (l *ledger) addToResult(o *trial.Outcome, test tally.Test) bool {
	violation := o.CountedViolation()
	l.result.LostChecks = lists.Union(l.result.LostChecks, o.LostChecks())
	if o.WasOverloaded {
		// An overloaded machine explains the warnings.
		test.Warnings = nil
	}
	showsWarning := l.noteFirstWarning(o, test.Warnings)
	l.tally.Heed(test)
	showsKnown := l.tally.AddKnown(o.Judgement.Known, o.Report())
	if l.tally.Tests() == 0 {
		// The first test has no faults, which could explain a missing leader.
		for _, advice := range o.Judgement.Advice {
			l.note("%s", advice)
		}
	}
	if violation == nil {
		l.reach.add(o)
		l.storage.add(o)
	}
	if violation == nil && l.subject.Described.WorkingCopy != nil {
		l.excused.Add(o)
	}
	var keepsRun bool
	switch {
	case o.IsSuspect(violation):
		// This case precedes the next one, because such a violation is a failure only once it has been confirmed.
		keepsRun = l.addSuspect(o)
	case violation != nil:
		keepsRun = l.addFailure(o, violation)
	case o.Decided():
		keepsRun = l.addPassed(o)
	default:
		keepsRun = l.addUndecided(o)
	}
	if o.Doubt != "" && l.keepUndecidedFailure(o) {
		keepsRun = true
	}
	l.reportProgress()
	return keepsRun || showsKnown || showsWarning
}

// noteFirstWarning adds a note with the report of the test for each warning whose kind the tally has not seen yet. It
// reports whether there was such a warning.
func (l *ledger) noteFirstWarning(o *trial.Outcome, warnings []rundir.Warning) (isFirst bool) {
	for _, warning := range warnings {
		if !l.tally.HasWarning(warning.Kind) {
			l.note("the first test with a warning of the kind %q is in %s", warning.Kind, o.Report())
			isFirst = true
		}
	}
	return isFirst
}

// measure adds the times and the coverage of a test.
func (l *ledger) measure(o *trial.Outcome, seen observation) {
	if o.WasOverloaded {
		l.result.Overloaded++
	}
	if simulated := o.Facts.Program; simulated != nil {
		l.result.Virtual += simulated.Virtual
	} else if o.Facts.GoTest != nil {
		l.result.Virtual += seen.length
	}
	l.coverage.add(o, seen, time.Since(l.subject.Started))
	l.testingTime += seen.length
	l.realTime += o.Took
	l.overhead += max(0, o.Took-seen.length)
}

// keep writes the reports of a run that a person may want to read, and makes it the last run that was kept.
func (l *ledger) keep(o *trial.Outcome) {
	l.lastRun = o.Run.Dir
	l.noteUnwritten(o.Redraw(l.subject.Runner))
}

// noteUnwritten adds a note to the result if err, the result of writing a report, is not nil.
func (l *ledger) noteUnwritten(err error) {
	if err != nil {
		l.note("a report was not written: %v", err)
	}
}

const (
	// maxCollectedFailures is the number of different failures at which a search stops although it collects them. A
	// search of rules may have one more for each rule, so that the failures of some rules do not keep others from
	// running.
	maxCollectedFailures = 20
	// maxKeptUndecided bounds the undecided tests whose runs are kept, and with that the space that they take.
	maxKeptUndecided = 20
)

// addPassed counts a valid test, and reports whether its run is kept as an example. The examples are the very first
// run, and the first drawn test in which a fault took effect.
func (l *ledger) addPassed(o *trial.Outcome) bool {
	isPassedDrawnTest := o.Role == trial.Drawn && o.Classify().Outcome == tally.Passed
	hadFault := len(o.EffectiveFaults()) > 0
	hadWantedFaults := hadFault || l.subject.Plan.Faultless()
	if isPassedDrawnTest && hadWantedFaults {
		l.tally.Add(tally.Passed, 1)
	} else {
		l.tally.Add(tally.Calm, 1)
	}
	for _, entry := range l.subject.NamedFaults() {
		l.tally.AddNamed(entry, isPassedDrawnTest && o.HadEffectOf(entry))
	}
	isExample := isPassedDrawnTest && hadFault && o.Rule() == "" && !l.hasExample
	l.hasExample = l.hasExample || isExample
	return l.lastRun == "" || isExample
}

// addFailure counts a violation, and reports whether it is the first with its kind and cause. In that case it also
// keeps the run, and stops the search unless that collects further failures.
func (l *ledger) addFailure(o *trial.Outcome, violation *checkers.Result) bool {
	l.tally.Add(tally.Violation, 1)
	failure := tally.FailureOf(o.Judgement, violation)
	failure.After = time.Since(l.subject.Started)
	failure.First = o.Report()
	failure.Rule = o.Rule()
	failure.Release = o.Origin
	added := tally.CollectFailure(&l.result, failure)
	if added == nil {
		return false
	}
	l.keep(o)
	o.Describe(added)
	l.scriptFailures = append(l.scriptFailures, inspectFailure(o, *added))
	// The receiver of the progress learns of the failure now, so that it can stop other searches.
	l.reportProgress()
	if l.subject.OnlyRules == nil {
		// A search of rules announces no failures, because only its whole checklist shows which to read first.
		l.console.Sayf("found after %s: %s", words.Duration(added.After), added.Title)
		if l.collects {
			// The search may go on for hours before it writes its own report.
			l.console.Sayf("its report is %s", added.Report)
		}
	}
	if l.hasFoundEnough() || len(l.result.Failures) >= maxCollectedFailures+len(l.subject.OnlyRules) {
		l.stop()
	}
	return true
}

// endsAt reports whether the violation of a test would end the search.
func (l *ledger) endsAt(o *trial.Outcome) bool {
	return !l.collects && o.HasFailed() && !l.after.HasReported(tally.FailureOf(o.Judgement, o.CountedViolation()))
}

// keepUndecidedFailure keeps a test whose violation neither counts nor is excused, so that a person or a night can try
// it again. It reports whether the test is the first with that violation.
func (l *ledger) keepUndecidedFailure(o *trial.Outcome) bool {
	suspects := results.Exploration{Failures: l.result.Suspects}
	added := tally.CollectFailure(&suspects, tally.FailureOf(o.Judgement, o.Violation(nil)))
	if added == nil || len(suspects.Failures) > maxKeptUndecided {
		return false
	}
	l.keep(o)
	o.Describe(added)
	added.First = added.Report
	added.Doubt = mask.Lines(o.Doubt)
	l.result.Suspects = suspects.Failures
	l.console.Sayf("undecided: %s", added.Title)
	return true
}

// addSuspect keeps a violation for [ledger.settleSuspect], which counts it, and reports whether it is the first of its
// kind.
func (l *ledger) addSuspect(o *trial.Outcome) bool {
	hasSameKind := func(other *trial.Outcome) bool { return other.Judgement.Kind == o.Judgement.Kind }
	if slices.ContainsFunc(l.suspects, hasSameKind) {
		l.tally.Add(tally.Undecided, 1)
		return false
	}
	l.console.Sayf("to be repeated alone, because the machine was overloaded: %s", o.Title())
	l.suspects = append(l.suspects, o)
	return true
}

// addUndecided counts a test without a result, and reports whether its run is kept. The first test with each reason
// is kept, up to maxKeptUndecided.
func (l *ledger) addUndecided(o *trial.Outcome) bool {
	narrowed := l.narrow(o)
	if o.HarnessFailed() && !narrowed {
		l.tally.Add(tally.Failed, 1)
	} else {
		l.tally.Add(tally.Undecided, 1)
	}
	group := tally.UndecidedOf(o.Judgement, o.Waived()...)
	group.Report = o.Report()
	isNew := tally.CollectUndecided(&l.result, group) != nil
	return isNew && len(l.result.Undecided) <= maxKeptUndecided
}

// settleSuspect counts a test whose violation the load of the machine may explain, given the result of
// [followup.Confirm]. Unless it has failed again, the test is undecided, and so is the search unless it has passed.
func (l *ledger) settleSuspect(suspect, again *trial.Outcome) {
	if again != nil && again.HasFailed() {
		// The repetition is recorded in place of the suspect.
		if !l.addFailure(again, again.CountedViolation()) {
			trial.Discard(again.Run.Dir)
		}
		trial.Discard(suspect.Run.Dir)
		return
	}
	l.tally.Add(tally.Undecided, 1)
	tally.CollectUndecided(&l.result, results.Undecided{
		Reason: "overloaded machine", Tests: 1, Example: suspect.Title(), Report: suspect.Report(),
	})
	if again == nil {
		l.tally.Obstruct(rundir.StatusUnknown,
			"The system did not answer in time, but the machine was overloaded, which may be the cause")
		suspect.Doubt = "the machine was overloaded, which may be the cause"
		l.keepUndecidedFailure(suspect)
	}
}
