package search

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// outcome is a test that has run.
type outcome struct {
	plan        harness.Plan
	faults      schedule.Schedule
	judgement   *harness.Judgement
	run         *reports.Run
	took        time.Duration
	stalled     bool // the machine was overloaded meanwhile
	interrupted bool // the search ended it early
	facts       harness.Facts
}

// test runs a plan, with these faults if there are any.
func (s *search) test(ctx context.Context, plan harness.Plan, faults schedule.Schedule) (o *outcome, err error) {
	// With a name of its own, a report does not take other tests for earlier runs of the same one.
	plan.Name = fmt.Sprintf("%.80s-%d", s.Plan.Name, plan.Seed)
	o = &outcome{plan: plan, faults: faults}
	if len(faults.Steps) > 0 {
		plan.Schedule = filepath.Join(s.result.Dir, fmt.Sprintf("schedule-%d.yaml", plan.Seed))
		if err := faults.Save(plan.Schedule); err != nil {
			return nil, err
		}
		defer func() { _ = os.Remove(plan.Schedule) }() // the run has a copy
	}
	began, overloaded := time.Now(), s.stalls.watch()
	o.judgement, o.run, err = harness.Run(ctx, plan, io.Discard, false)
	o.took, o.stalled, o.interrupted = time.Since(began), overloaded() && !s.isVirtual(), ctx.Err() != nil
	if err == nil {
		o.facts, err = harness.LoadFacts(harness.Directory(o.run.Dir))
	}
	return o, err
}

// began reports whether the cluster started and the clients ran.
func (o *outcome) began() bool { return o.operations().OK+o.operations().Fail+o.operations().Info > 0 }

func (o *outcome) operations() checkers.Counts {
	if statistics := checkers.Find[*checkers.Statistics](o.judgement.Results...); statistics != nil {
		return statistics.Operations[""]
	}
	return checkers.Counts{}
}

// landed returns the faults that took effect, by name.
func (o *outcome) landed() map[string]int {
	if faults := checkers.Find[*checkers.FaultsEvidence](o.judgement.Results...); faults != nil {
		return faults.ByName
	}
	return nil
}

// bypassesLinks reports whether network faults were injected into links that no node uses.
func (o *outcome) bypassesLinks() bool {
	for name := range o.landed() {
		if o.facts.LinksUnused && o.run.Faults.Of(name).Links {
			return true
		}
	}
	return false
}

// obstacle returns the first checker that could not decide. A fault that did not take effect is no obstacle: a search
// counts those that did, and many of its steps wait for events that may not happen.
func (o *outcome) obstacle() *checkers.Result {
	for i, result := range o.judgement.Results {
		_, ofFaults := result.Evidence.(*checkers.FaultsEvidence)
		if result.Verdict != checkers.Valid && (!ofFaults || o.bypassesLinks()) {
			return &o.judgement.Results[i]
		}
	}
	return nil
}

// decided reports whether the test has shown the absence of a violation.
func (o *outcome) decided() bool { return len(o.judgement.Failures) == 0 && o.obstacle() == nil }

// timedCheckers find that something did not happen in time, which an overloaded machine can cause.
var timedCheckers = []string{
	"liveness", "quorum-serves", "eventual-presence", "eventual-total", "writes-after-healing", "membership",
}

// violation returns a violation that one of these checkers found, or any. It prefers one that does not depend on time,
// and returns nil if there is none.
func (o *outcome) violation(by []string) (found *checkers.Result) {
	for i, result := range o.judgement.Results {
		if result.EffectiveVerdict() == checkers.Invalid && (len(by) == 0 || slices.Contains(by, result.Checker)) &&
			(found == nil || isTimed(found) && !isTimed(&result)) {
			found = &o.judgement.Results[i]
		}
	}
	return found
}

func isTimed(result *checkers.Result) bool { return slices.Contains(timedCheckers, result.Checker) }

// exitCause returns the words with which the first unexpected exit of a node gives its reason, so that two different
// crashes are two failures. It returns "" if there is none.
func (o *outcome) exitCause() string {
	for i := range o.run.History {
		if exit := o.run.History[i].Exit; exit != nil && exit.Excuse == "" {
			cause, _ := checkers.CauseOf(exit.Tail)
			return strings.Join(wordsOf(reports.Lines(cause)), " ")
		}
	}
	return ""
}

func (o *outcome) title() string {
	return reports.Lines(cmp.Or(o.judgement.Title, o.judgement.Headline))
}

func (o *outcome) report() string { return harness.Directory(o.run.Dir).Report() }

// record adds a test to the result, and removes its directory unless it is the first of its kind. It reports whether
// the test was decided or found a violation. drawn is false for the runs of the calibration.
func (s *search) record(o *outcome, drawn bool) bool {
	violation := o.violation(s.By)
	if o.interrupted && violation == nil && !o.decided() { // it had no chance
		discard(o.run.Dir)
		return false
	}
	seen := observe(o)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Tests++
	s.reportProgress()
	if o.stalled {
		s.result.Overloaded++
	}
	if simulated := o.facts.Program; simulated != nil {
		s.result.Virtual += simulated.Virtual
		for _, limit := range simulated.Limits {
			s.note("%s", reports.Lines(limit))
		}
	}
	s.coverage.add(o, seen, drawn, time.Since(s.started))
	s.testing, s.outside = s.testing+seen.length, s.outside+max(0, o.took-seen.length)
	keep, decided := false, true
	switch {
	case violation != nil && isTimed(violation) && o.stalled:
		keep, decided = s.addSuspect(o), false
	case violation != nil:
		keep = s.addFailure(o, violation)
	case o.decided():
		keep = s.lastRun == "" // as an example
		if drawn && (len(o.landed()) > 0 || s.Plan.Faultless()) {
			s.faulty++
		}
	default:
		keep, decided = s.addUndecided(o), false
	}
	if decided {
		s.result.Decided++
	}
	if violation == nil && drawn {
		s.narrow(o)
	}
	if !keep {
		discard(o.run.Dir)
	} else if s.lastRun != o.run.Dir { // that of a failure is kept already
		s.keep(o)
	}
	return decided
}

// keep writes the reports of a run that a person may want to read.
func (s *search) keep(o *outcome) {
	s.lastRun = o.run.Dir
	if _, run, err := harness.Redraw(harness.Directory(o.run.Dir)); err != nil {
		s.note("a report was not written: %v", err)
	} else {
		o.run = run
	}
}

// discard removes a run directory, and that of its test if it was the only run. What remains only takes space.
func discard(dir string) {
	_ = os.RemoveAll(dir)
	_ = os.Remove(filepath.Dir(dir))
}

// maxKept bounds the failures, and the undecided tests, whose runs are kept.
const maxKept = 20

// addFailure counts a violation, and reports whether it is the first with its kind and cause.
func (s *search) addFailure(o *outcome, violation *checkers.Result) bool {
	failures := s.result.Failures
	failure := reports.Failure{
		Kind: cmp.Or(o.judgement.Kind, violation.Checker), Cause: o.exitCause(), Checker: violation.Checker, Tests: 1,
		After: time.Since(s.started), First: o.report(),
	}
	same := func(f reports.Failure) bool { return f.Kind == failure.Kind && f.Cause == failure.Cause }
	if i := slices.IndexFunc(failures, same); i >= 0 {
		failures[i].Tests++
		return false
	}
	s.keep(o)
	describe(&failure, o)
	s.result.Failures = append(failures, failure)
	s.reportProgress()
	s.progress.say("found after %s: %s", reports.Duration(failure.After), failure.Title)
	if !s.Collect || len(s.result.Failures) >= maxKept {
		s.stop()
	}
	return true
}

// describe makes a run the one that shows a failure.
func describe(f *reports.Failure, o *outcome) {
	f.Title, f.Headline = o.title(), reports.Lines(o.judgement.Headline)
	f.Run, f.Report, f.Command = o.run, o.report(), o.run.Command
	if facts, err := harness.LoadFacts(harness.Directory(o.run.Dir)); err == nil && facts.Program != nil {
		f.Real = facts.Program.Real
	}
}

// addSuspect keeps a violation for [search.confirm], and reports whether it is the first of its kind.
func (s *search) addSuspect(o *outcome) bool {
	if slices.ContainsFunc(s.suspects, func(other *outcome) bool { return other.judgement.Kind == o.judgement.Kind }) {
		return false
	}
	s.progress.say("to be repeated alone, because the machine was overloaded: %s", o.title())
	s.suspects = append(s.suspects, o)
	return true
}

// addUndecided counts a test without a result, and reports whether it is the first with its reason.
func (s *search) addUndecided(o *outcome) bool {
	group := reports.Undecided{Tests: 1, Report: o.report()}
	if failures := o.judgement.Failures; len(failures) > 0 {
		group.Reason, group.Example = "harness: "+string(failures[0].Kind), reports.Lines(failures[0].Text)
		if failures[0].Kind == rundir.CheckerBug {
			s.status = harness.StatusFailed
			s.result.Headline = "Two checks of the same history contradict each other, which is a bug in Capsize"
		}
	} else {
		group.Reason, group.Example = o.obstacle().Checker, reports.Lines(o.obstacle().Summary)
	}
	if o.bypassesLinks() && s.status == harness.StatusValid {
		s.status = harness.StatusUnknown
		s.result.Headline = "Network faults have no effect, because no node connects to another over the link between " +
			"them: configure the addresses of peers by .Dial (in Go, Cluster.Dial), not by .Listen"
	}
	groups := s.result.Undecided
	if i := slices.IndexFunc(groups, func(u reports.Undecided) bool { return u.Reason == group.Reason }); i >= 0 {
		groups[i].Tests++
		return false
	}
	s.result.Undecided = append(groups, group)
	return len(groups) < maxKept
}
