package search

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/shrink"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/systems"
)

// confirmations is how often a violation on an overloaded machine is repeated.
const confirmations = 2

// confirm repeats each suspect while no other test runs. It becomes a failure if it happens on a machine that is not
// overloaded. Otherwise its test is undecided, and so is the search unless a repetition has passed.
func (s *search) confirm(ctx context.Context) error {
	for _, suspect := range s.suspects {
		again, err := s.repeatAlone(ctx, suspect)
		if err != nil {
			return err
		}
		if again == tally.Violation {
			discard(suspect.run.Dir)
			continue
		}
		s.tally.Add(tally.Undecided, 1)
		tally.CollectUndecided(&s.result, reports.Undecided{
			Reason: "overloaded machine", Tests: 1, Example: suspect.title(), Report: suspect.report(),
		})
		if again != tally.Passed {
			s.tally.Obstruct(harness.StatusUnknown,
				"The system did not answer in time, but the machine was overloaded, which may be the cause")
		}
	}
	return nil
}

// repeatAlone repeats a suspect, and records its violation if that happens again.
func (s *search) repeatAlone(ctx context.Context, suspect *outcome) (tally.Outcome, error) {
	result := tally.Undecided
	for range confirmations {
		if !s.Collect && len(s.result.Failures) > 0 {
			break
		}
		overloaded := s.stalls.Watch()
		if !wait.Sleep(ctx, time.Second) || overloaded() { // even without a test
			continue
		}
		s.say("repeating alone: %s", suspect.title())
		again, err := s.run(ctx, suspect.test)
		if err != nil {
			return result, err
		}
		if violation := s.violationOf(again); violation != nil && !again.suspect(violation) {
			first := s.addFailure(again, violation)
			if !first {
				discard(again.run.Dir)
			}
			return tally.Violation, nil
		}
		if again.decided() {
			result = tally.Passed
		}
		discard(again.run.Dir)
	}
	return result, nil
}

// conclude completes the result.
func (s *search) conclude(interrupted bool) {
	if problem := s.storage.problem(); problem != "" {
		s.tally.Obstruct(harness.StatusUnknown, problem)
	}
	r := &s.result
	r.Coverage = s.coverage.Result(s.scope())
	if total := s.testing + s.outside; total > 0 {
		r.Outside = float64(s.outside) / float64(total)
	}
	if interrupted {
		s.tally.Interrupt()
	}
	if r.Calibration != nil {
		s.nameUndecidedValues()
	}
	s.tally.Conclude(r)
	if len(r.Failures) == 0 && r.Calibration != nil {
		r.Advice = s.advice()
	}
}

// advice returns what the user could add to search deeper.
func (s *search) advice() (advice []string) {
	add := func(applies bool, text string) {
		if applies {
			advice = append(advice, text)
		}
	}
	r := &s.result
	described := s.Plan.SystemFile != ""
	add(s.tally.Count(tally.Passed) == 0 || slices.Contains(slices.Collect(maps.Values(r.Named)), false) || r.StillGrows(),
		"a longer --budget, because the last tests still reached new states")
	lacksIndexes := 2*s.coverage.needs[checkers.NeedIndexes] > r.Tests && !s.ignoresIndexes.Load() && !s.Plan.IgnoreIndexes
	add(described && lacksIndexes, "`last` and `commit` in `status`, which reveal "+
		"a wrong commit or a dropped entry before Raft repairs it; checker conform proposes them")
	missing := missingAbility(s.described.Works, s.performs)
	add(described && missing != "", missing)
	for _, text := range s.lifecycleAdvice() {
		add(described, text)
	}
	unpromised := s.missingPromises()
	add(described && unpromised != "", unpromised)
	add(described && len(s.system.Sizes) == 0 && s.system.MinNodes+s.system.MaxNodes > 0 && s.Plan.Cluster != "ssh",
		"`cluster-sizes` in the system file, so that a supported size that does not start is a failure")
	add(!s.described.Durable && described, "`data` in the system file, if the nodes keep their data: without it no "+
		"process is killed and no disk fails")
	add(!s.described.Durable && !described, "--nemesis with kill, if the nodes keep their data: no process was killed")
	add(len(s.system.Settings) == 0 && described,
		"settings to `vary` in the system file, such as a low snapshot threshold or a short election timeout")
	add(len(s.system.Settings) > 0 && r.Coverage.Snapshots == 0 && described,
		"a lower snapshot threshold in `vary`, because no node logged a snapshot")
	add(described && !s.set[plankey.Workload] && !slices.ContainsFunc(s.system.Workloads, needsOperations),
		"`operations`, or `workloads` for a client program, to test lists, queues and transactions")
	for _, need := range slices.Sorted(maps.Keys(s.coverage.needs)) {
		// A search itself lets a fault last for as long as the system does not serve.
		useful := need != "" && need != checkers.NeedAssertions && need != checkers.NeedLongerFaults &&
			need != checkers.NeedIndexes
		add(described && useful && s.coverage.needs[need] == r.Tests, "for further checks, "+need.Advice())
	}
	for _, group := range []string{"clock", "disk"} { // the others work on every cluster, or depend on the system
		fault, _ := schedule.Named(group)
		support := s.described.Survey.Support(fault.About(), fault.About().WithDefaults(nil))
		add(support.Lack == faultspec.MachineLacks,
			fmt.Sprintf("a cluster with %s faults (checker doctor): %s", group, support.Why))
	}
	return advice
}

// needsOperations reports whether a system file must describe more than registers for a workload.
func needsOperations(workload string) bool {
	return !marks.In(workload, systems.Queues{}).InRegisters()
}

// shrinkConfidence is lower than that of checker shrink, since a search has little time for many cases.
const shrinkConfidence = 0.75

// At least one part in variantsShare of the time for a failure remains for its variants.
const variantsShare = 4

// shrinkAll repeats and shrinks the failures, each in an equal part of the time that is left. A failure that does not
// happen again remains one, since its run has the evidence.
func (s *search) shrinkAll(ctx context.Context) {
	deadline := time.Now().Add(s.Shrink)
	for i := range s.result.Failures {
		f := &s.result.Failures[i]
		budget := time.Until(deadline) / time.Duration(len(s.result.Failures)-i)
		if budget <= 0 || ctx.Err() != nil {
			return
		}
		if f.Checker == startChecker { // its run has neither faults nor clients
			continue
		}
		s.say("repeating and shrinking for up to %s: %s", inSeconds(budget), f.Title)
		options := shrink.Options{
			Confidence: shrinkConfidence, Budget: budget - budget/variantsShare, Runs: s.Plan.Runs, Checker: f.Checker,
			Parallel: s.Parallel, Each: testOptions,
		}
		if s.timed[f.Checker] && s.timing.wallClock {
			options.Parallel = 1 // the load of other runs could make a smaller test fail
		}
		varying, cancel := context.WithTimeout(ctx, budget)
		first := f.Run.Dir
		f.Repeated = s.shrink(ctx, f, options)
		made := s.runsBeside(first)
		s.compareShrunk(f, made)
		for _, dir := range made {
			if dir != f.Run.Dir { // what remains only takes space
				discard(dir)
			}
		}
		s.compareVariants(varying, f)
		cancel()
	}
}

// runsBeside returns the directories of the runs that shrinking has made of a test.
func (s *search) runsBeside(first string) (dirs []string) {
	others, _ := os.ReadDir(filepath.Dir(first)) // none is needed
	for _, other := range others {
		dir := filepath.Join(filepath.Dir(first), other.Name())
		showsKnown := func(c known.Count) bool { return filepath.Dir(c.Report) == dir }
		isKept := dir == first || slices.ContainsFunc(s.result.Known, showsKnown)
		if made, _ := harness.DirectoryTime(other.Name()); !isKept && !made.Before(s.started.Truncate(time.Second)) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// seeTroubleshooting ends the text about a failure that does not repeat.
const seeTroubleshooting = "; see " + reports.Troubleshooting

// shrink replaces the run of a failure by the smallest one that fails, and says how the repetitions went.
func (s *search) shrink(ctx context.Context, f *reports.Failure, options shrink.Options) string {
	smallest, err := shrink.Run(ctx, harness.Directory(f.Run.Dir), options, indented{s.line})
	if smallest == nil && ctx.Err() != nil {
		return ""
	}
	if errors.Is(err, shrink.ErrNotAgain) {
		return reports.Lines(err.Error()) + seeTroubleshooting
	}
	if smallest == nil {
		return reports.Lines(err.Error())
	}
	if smallest.Otherwise != "" {
		return "it failed again only in another way, so it was not made smaller: " + reports.Lines(smallest.Otherwise)
	}
	if err := redescribe(f, harness.Directory(filepath.Dir(smallest.Report))); err != nil {
		return reports.Lines(err.Error())
	}
	f.Before, f.Shrunk = smallest.Before.String(), smallest.After.String()
	how := fmt.Sprintf("the smallest test failed in run %d, after %s in all", smallest.Runs,
		reports.Plural(smallest.Trials, "run"))
	if smallest.BudgetEnded {
		how += "; the time ended before every smaller test was tried, and checker shrink continues"
	}
	return how
}

// redescribe writes the reports of a run again, and makes it the one that shows a failure.
func redescribe(f *reports.Failure, dir harness.Directory) (err error) {
	var o outcome
	if o.judgement, o.run, err = harness.Redraw(dir); err != nil {
		return err
	}
	if o.facts, err = harness.LoadFacts(dir); err != nil {
		return err
	}
	describe(f, &o)
	return nil
}

// save writes the files of the search, and points runs/latest to the run that a person will look at first.
func (s *search) save() error {
	r := &s.result
	r.Latest = s.lastRun
	if len(r.Failures) > 0 {
		r.Latest = r.Failures[0].Run.Dir
	}
	for i, listed := range r.Coverage.Listed {
		if !files.Exists(listed.Report) {
			r.Coverage.Listed[i].Report = ""
		}
	}
	return publish.Exploration(s.Plan.Runs, r)
}
