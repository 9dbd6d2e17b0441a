package search

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// record adds a test to the result, and removes its directory unless it is the first of its kind.
func (s *search) record(o *outcome) {
	violation := s.violationOf(o)
	// In real time, the interruption itself can break a connection.
	lostForCertain := o.lost() && !s.timing.wallClock
	test := o.classify()
	hasResult := violation != nil || o.decided() || test.Obstacle.Status != harness.StatusValid
	if o.stuck && violation == nil && !o.hasKnown() {
		s.reportStuck(o)
		return
	}
	if o.interrupted && !hasResult && !lostForCertain {
		// The test had no chance to reach a verdict, so it does not count as undecided.
		discard(o.run.Dir)
		return
	}
	seen := observe(o, s.lowSettingsOf(o))
	s.addToComparison(o, seen, nil)
	// The files are handled without the lock, because no other test can begin or end while it is held.
	isKept, hasReports := s.addToResult(o, seen, test)
	if !isKept {
		discard(o.run.Dir)
		return
	}
	if !hasReports {
		err := o.redraw()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.noteUnwritten(err)
	}
}

// addToResult counts a test. It reports whether its run is kept, and whether that already has its reports.
func (s *search) addToResult(o *outcome, seen observation, test tally.Test) (isKept, hasReports bool) {
	violation := s.violationOf(o)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.measure(o, seen)
	if o.wasOverloaded {
		// An overloaded machine explains the warnings.
		test.Warnings = nil
	}
	showsWarning := s.noteFirstWarning(o, test.Warnings)
	s.tally.Heed(test)
	showsKnown := s.tally.AddKnown(o.judgement.Known, o.report())
	if s.tally.Tests() == 0 {
		// The first test has no faults, which could explain a missing leader.
		for _, advice := range o.judgement.Advice {
			s.note("%s", advice)
		}
	}
	if violation == nil {
		s.reach.add(o)
		s.storage.add(o)
		s.rememberExcused(o)
	}
	var keepsRun bool
	switch {
	case o.suspect(violation):
		keepsRun = s.addSuspect(o)
	case violation != nil:
		keepsRun = s.addFailure(o, violation)
	case o.decided():
		keepsRun = s.addPassed(o)
	default:
		keepsRun = s.addUndecided(o)
	}
	s.reportProgress()
	if !keepsRun && !showsKnown && !showsWarning {
		return false, false
	}
	// The run of a failure has been kept already.
	hasReports = s.lastRun == o.run.Dir
	s.lastRun = o.run.Dir
	return true, hasReports
}

// noteFirstWarning names the report of a test that has the first warning of its kind, and reports whether it has.
func (s *search) noteFirstWarning(o *outcome, warnings []rundir.Warning) (isFirst bool) {
	for _, warning := range warnings {
		if !s.tally.HasWarning(warning.Kind) {
			s.note("the first test with a warning of the kind %q is in %s", warning.Kind, o.report())
			isFirst = true
		}
	}
	return isFirst
}

// measure adds the times and the coverage of a test.
func (s *search) measure(o *outcome, seen observation) {
	if o.wasOverloaded {
		s.result.Overloaded++
	}
	if simulated := o.facts.Program; simulated != nil {
		s.result.Virtual += simulated.Virtual
	}
	s.coverage.add(o, seen, time.Since(s.started))
	s.measurePreload(o)
	if o.plan.Groups > fewGroups {
		s.withManyGroups += o.took
	}
	if s.left() > 0 {
		s.longestTest = max(s.longestTest, o.took)
	}
	s.testingTime += seen.length
	s.overhead += max(0, o.took-seen.length)
}

// keep writes the reports of a run that a person may want to read.
func (s *search) keep(o *outcome) {
	s.lastRun = o.run.Dir
	s.noteUnwritten(o.redraw())
}

func (o *outcome) redraw() error {
	_, run, err := harness.Redraw(harness.Directory(o.run.Dir))
	if err == nil {
		o.run = run
	}
	return err
}

func (s *search) noteUnwritten(err error) {
	if err != nil {
		s.note("a report was not written: %v", err)
	}
}

// discard removes a run directory, and the directory of its test if it was the only run. Errors are ignored, because
// what remains only takes space.
func discard(dir string) {
	_ = os.RemoveAll(dir)
	_ = os.Remove(filepath.Dir(dir))
}

// maxKept bounds the failures, and the undecided tests, whose runs are kept.
const maxKept = 20

// addPassed counts a valid test, and reports whether it is kept as an example. Those are the first run, and the first
// one with faults after the calibration and the rules.
func (s *search) addPassed(o *outcome) bool {
	counts := o.role == drawn && o.classify().Outcome == tally.Passed
	if counts && (len(o.effectiveFaults()) > 0 || s.Plan.Faultless()) {
		s.tally.Add(tally.Passed, 1)
	} else {
		s.tally.Add(tally.Calm, 1)
	}
	for _, entry := range s.namedFaults() {
		s.tally.AddNamed(entry, counts && o.hadEffectOf(entry))
	}
	isExample := counts && len(o.effectiveFaults()) > 0 && o.rule() == "" && !s.hasExample
	s.hasExample = s.hasExample || isExample
	return s.lastRun == "" || isExample
}

// addFailure counts a violation, and reports whether it is the first with its kind and cause.
func (s *search) addFailure(o *outcome, violation *checkers.Result) bool {
	s.tally.Add(tally.Violation, 1)
	s.timedCheckers[violation.Checker] = violation.Timed
	failure := tally.FailureOf(o.judgement, violation)
	failure.After = time.Since(s.started)
	failure.First = o.report()
	failure.Rule = o.rule()
	added := tally.CollectFailure(&s.result, failure)
	if added == nil {
		return false
	}
	s.keep(o)
	describe(added, o)
	s.scriptFailures = append(s.scriptFailures, inspectFailure(o, *added))
	// Other workers can stop now.
	s.reportProgress()
	if s.onlyRules == nil {
		// Only the end of a checklist shows which failure to read first.
		s.say("found after %s: %s", reports.Duration(added.After), added.Title)
		if s.Collect {
			// The page of the search may be hours away.
			s.say("its report is %s", added.Report)
		}
	}
	if !s.Collect || len(s.result.Failures) >= maxKept+len(s.onlyRules) {
		s.stop()
	}
	return true
}

// describe makes a run the one that shows a failure.
func describe(f *reports.Failure, o *outcome) {
	f.Title = o.title()
	f.Headline = reports.Lines(o.judgement.Headline)
	f.Run = o.run
	f.Report = o.report()
	f.Command = o.run.Command
	f.Hint = o.judgement.Hint
	f.LookAt = o.run.Cause().Advice()
	f.Shared = lists.Join(o.run.Shared, "\n", evidence.SharedEvent.String)
	if o.facts.Program != nil {
		f.Real = o.facts.Program.Real
	}
}

// addSuspect keeps a violation for [search.confirm], which counts it, and reports whether it is the first of its kind.
func (s *search) addSuspect(o *outcome) bool {
	if slices.ContainsFunc(s.suspects, func(other *outcome) bool { return other.judgement.Kind == o.judgement.Kind }) {
		s.tally.Add(tally.Undecided, 1)
		return false
	}
	s.say("to be repeated alone, because the machine was overloaded: %s", o.title())
	s.suspects = append(s.suspects, o)
	return true
}

// addUndecided counts a test without a result, and reports whether it is the first with its reason.
func (s *search) addUndecided(o *outcome) bool {
	narrowed := s.narrow(o)
	if o.harnessFailed() && !narrowed {
		s.tally.Add(tally.Failed, 1)
	} else {
		s.tally.Add(tally.Undecided, 1)
	}
	group := tally.UndecidedOf(o.judgement, o.waived()...)
	group.Report = o.report()
	isNew := tally.CollectUndecided(&s.result, group) != nil
	return isNew && len(s.result.Undecided) <= maxKept
}
