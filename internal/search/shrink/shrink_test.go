package shrink

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// simulated returns the directory of a simulated run, with a schedule that has a seed of its own.
func simulated(t *testing.T, workload string) (plans.Plan, rundir.Directory) {
	t.Helper()
	testenv.Slow(t)
	plan := plans.Default()
	plan.Cluster = plans.Virtual
	plan.LinkDelay = 20 * time.Millisecond // Followers lag, so that local reads are stale.
	plan.Workload, plan.Seed, plan.TimeLimit, plan.Rate, plan.Runs = workload, 1, 10*time.Second, 100, t.TempDir()
	plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
	faults := schedule.Schedule{
		Seed: 7, Steps: []schedule.Step{{At: 2 * time.Second, Duration: time.Second, Fault: "kill", Target: "one"}},
	}
	if err := faults.Save(plan.Schedule); err != nil {
		t.Fatal(err)
	}
	_, report, err := harness.Run(t.Context(), plan, io.Discard, false)
	if err != nil {
		t.Fatal(err)
	}
	return plan, rundir.Directory(report.Dir)
}

func TestASimulatedRunBecomesSmallerAndFailsAgain(t *testing.T) {
	plan, dir := simulated(t, "local-reads") // it demands more of stale reads than the node promises
	result, err := Run(t.Context(), harness.Runner{IsStandalone: true}, dir, Options{Confidence: 0.9, Runs: plan.Runs}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if result.Checker != "linearizability" || result.BudgetEnded || len(result.After.Steps) > 1 || result.After.TimeLimit > time.Second {
		t.Errorf("%+v", result)
	}
	if facts, err := rundir.LoadFacts(dir); err != nil || filepath.Join(string(dir), facts.Shrunk) != filepath.Dir(result.Report) {
		t.Errorf("the original run names %q as the shrunk one: %v", facts.Shrunk, err)
	}
	if _, err := Run(t.Context(), harness.Runner{IsStandalone: true}, dir, Options{Checker: "exits"}, io.Discard); err == nil {
		t.Error("shrunk for a checker that had found nothing")
	}
}

func TestOnlyAnInvalidRunIsShrunk(t *testing.T) {
	_, dir := simulated(t, "register")
	if _, err := Run(t.Context(), harness.Runner{IsStandalone: true}, dir, Options{}, io.Discard); err == nil || errors.Is(err, ErrNotAgain) {
		t.Errorf("a valid run: %v", err)
	}
}

func TestFaultsKeepTheirSeed(t *testing.T) {
	_, dir := simulated(t, "local-reads")
	s, first, err := open(dir, Options{}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if faults := s.testOf(first).Faults; faults.Seed != 7 {
		t.Errorf("seed %d", faults.Seed)
	}
}

// atFirst calls a function at the first progress.
type atFirst func()

func (f atFirst) Write(p []byte) (int, error) { f(); return len(p), nil }

func TestAnInterruptionKeepsTheSmallestTest(t *testing.T) {
	plan, dir := simulated(t, "local-reads")
	ctx, cancel := context.WithCancel(t.Context())
	result, err := Run(ctx, harness.Runner{IsStandalone: true}, dir, Options{Confidence: 0.9, Runs: plan.Runs}, atFirst(cancel))
	if err != nil || result.Command == "" || result.After.TimeLimit >= result.Before.TimeLimit {
		t.Errorf("%+v, %v", result, err)
	}
}

func TestARunOfAnotherProgramIsNoTestThatPasses(t *testing.T) {
	plan, dir := simulated(t, "local-reads")
	plan.System = "TestStore" // as package simulation saves it
	if err := harness.SavePlan(&plan, dir.Plan()); err != nil {
		t.Fatal(err)
	}
	_, err := Run(t.Context(), harness.Runner{IsStandalone: true}, dir, Options{Confidence: 0.9, Runs: plan.Runs}, io.Discard)
	if err == nil || errors.Is(err, ErrNotAgain) || !strings.Contains(err.Error(), "TestStore") {
		t.Error(err)
	}
}

func TestARealRunIsRepeatedWithTheRolesThatDependOnItsLeader(t *testing.T) {
	dir := rundir.Directory(t.TempDir())
	planned := schedule.Schedule{Steps: []schedule.Step{
		{Fault: "kill", Target: schedule.Leader}, {Fault: "kill", Target: schedule.One},
		{Fault: "pause", Target: schedule.Origin, When: &schedule.Trigger{State: schedule.Elected}},
	}}
	if err := planned.Save(dir.Schedule()); err != nil {
		t.Fatal(err)
	}
	steps := []schedule.Step{{Target: "n1"}, {Target: "n2"}, {Target: "n3"}}
	restoreRoles(steps, dir)
	if steps[0].Target != schedule.Leader || steps[1].Target != "n2" || steps[2].Target != schedule.Origin {
		t.Errorf("%+v", steps)
	}
}

func TestOnlyAFailureOfTheSameKindCounts(t *testing.T) {
	judged := func(results ...checkers.Result) *rundir.Judgement {
		j := &rundir.Judgement{Verdict: "invalid", Results: results}
		j.Title, j.Kind = verdict.TitleOf(j.Verdict, results, new(checkers.Run), nil)
		return j
	}
	anomaly := func(a checkers.Anomaly) checkers.Result {
		evidence := &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{{Anomaly: a}}}
		return checkers.Result{Checker: "linearizability", Verdict: checkers.Invalid, Evidence: evidence}
	}
	stale, lost := anomaly(checkers.StaleRead), anomaly(checkers.LostWrite)
	crash := checkers.Result{
		Checker: "exits", Verdict: checkers.Invalid, Evidence: &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{}}},
	}
	for name, c := range map[string]struct {
		first, again *rundir.Judgement
		same         bool
	}{
		"the same anomaly":            {judged(stale), judged(stale, crash), true},
		"another anomaly":             {judged(stale), judged(lost), false},
		"a crash comes first":         {judged(stale), judged(crash, stale), false},
		"only a crash":                {judged(stale), judged(crash), false},
		"a checker that came second":  {judged(crash, stale), judged(stale), true},
		"another anomaly came second": {judged(crash, stale), judged(crash, lost), false},
	} {
		s := &search{result: Result{Checker: stale.Checker}}
		s.loadFailure(rundir.Directory(t.TempDir()), c.first, nil)
		if s.isSame(c.again) != c.same {
			t.Errorf("%s: want %t", name, c.same)
		}
	}
}

// fakeRunner gives each test a verdict without running it.
type fakeRunner struct {
	harness.Runner
	judge func(trial.Test) *rundir.Judgement
}

func (r fakeRunner) Run(_ context.Context, t trial.Test) (*trial.Outcome, error) {
	return &trial.Outcome{Test: t, Judgement: r.judge(t), Run: new(results.Run)}, nil
}

func TestTheSmallestTestIsTriedWithoutEachOfItsConditions(t *testing.T) {
	_, dir := simulated(t, "local-reads")
	s, first, err := open(dir, Options{Confidence: 0.9}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	failure, err := rundir.LoadJudgement(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.result.After, s.result.Runs, s.result.Report = first, 1, dir.Report()
	s.plan.LinkDelay = 20 * time.Millisecond
	s.plan.Settings = []string{"snapshot-entries=20"}
	s.runner = fakeRunner{judge: func(t trial.Test) *rundir.Judgement {
		if t.Plan.LinkDelay == 0 {
			return new(rundir.Judgement)
		}
		return failure
	}}
	tried := s.tryConditions(t.Context())
	want := []rundir.Condition{{Name: "a link delay of 20ms", Needed: true, Runs: 3}, {Name: "snapshot-entries=20", Runs: 1}}
	if !slices.Equal(tried, want) || len(s.plan.Settings) != 1 || s.result.Report != dir.Report() {
		t.Errorf("%+v", tried)
	}
	if err := s.recordConditions(tried); err != nil || !slices.Equal(s.result.Needs, []string{want[0].Name}) {
		t.Errorf("it needs %q (%v)", s.result.Needs, err)
	}
	if _, report, err := harness.Redraw(dir); err != nil || !slices.Equal(report.Conditions, want) {
		t.Errorf("the run directory does not keep them: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if tried := s.tryConditions(ended); len(tried) > 0 {
		t.Errorf("without time: %+v", tried)
	}
}

func TestATestThatFailsOnlyInAnotherWayIsLeftAsItIs(t *testing.T) {
	_, dir := simulated(t, "local-reads")
	first, err := rundir.LoadJudgement(dir)
	if err != nil {
		t.Fatal(err)
	}
	first.Kind = "another-kind"
	if err := rundir.SaveJudgement(dir, first); err != nil {
		t.Fatal(err)
	}
	plan, err := rundir.LoadPlan(dir.Plan())
	if err != nil {
		t.Fatal(err)
	}
	plan.TimeLimit = 4 * time.Second
	if err := harness.SavePlan(&plan, dir.Plan()); err != nil {
		t.Fatal(err)
	}
	result, err := Run(t.Context(), harness.Runner{IsStandalone: true}, dir, Options{Confidence: 0.9, Runs: t.TempDir()}, io.Discard)
	if err != nil || result.Otherwise == "" || result.After.String() != result.Before.String() || result.Command == "" {
		t.Errorf("%+v, %v", result, err)
	}
}

func TestAnotherCrashIsAnotherFailure(t *testing.T) {
	crash := func(line string) *rundir.Judgement {
		exits := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{
			{Exit: &histories.Exit{Tail: []string{"the member was removed"}}, Excused: "a process may exit after step 1"},
			{Exit: &histories.Exit{Tail: []string{line}}},
		}}
		results := []checkers.Result{{Checker: "exits", Verdict: checkers.Invalid, Evidence: exits}}
		return &rundir.Judgement{Verdict: "invalid", Kind: "crash", Results: results}
	}
	s := search{wanted: recurrence.IdentityOf("crash", crash("panic: commit 7 is beyond the log").Results)}
	s.result.Checker = "exits"
	if !s.isSame(crash("panic: commit 12 is beyond the log")) {
		t.Error("a crash that differs only in a number is another one")
	}
	if s.isSame(crash("panic: the snapshot is missing")) {
		t.Error("a crash for another reason is the same one")
	}
}

func TestOtherKindsCountOnlyIfTheUnchangedRealTestHasNothingElse(t *testing.T) {
	lost := &rundir.Judgement{Verdict: "invalid", Kind: "lost-write", Results: []checkers.Result{
		{Checker: "linearizability", Verdict: checkers.Invalid},
	}}
	accept := Options{AcceptOtherKinds: true}
	for name, c := range map[string]struct {
		search search
		counts bool
	}{
		"the unchanged test": {search{options: accept}, true},
		"a smaller test":     {search{options: accept, result: Result{Runs: 1}}, false},
		"virtual time":       {search{options: accept, seeded: true}, false},
		"without the option": {search{}, false},
	} {
		s := c.search
		s.wanted.Kind, s.decides, s.result.Checker = "stale-read", true, "linearizability"
		s.runner = fakeRunner{judge: func(trial.Test) *rundir.Judgement { return lost }}
		for run := 1; run <= otherFailures; run++ {
			failed, _, err := s.runUntilFailure(t.Context(), trial.Test{}, 1)
			if want := c.counts && run == otherFailures; err != nil || (failed != nil) != want {
				t.Errorf("%s, run %d: want %t (%v)", name, run, want, err)
			}
		}
	}
}

func TestTheLatestRunIsTheSmallestFailureOrElseTheOriginal(t *testing.T) {
	runs := t.TempDir()
	smallest := rundir.Directory(filepath.Join(runs, "smallest"))
	for report, want := range map[string]string{"": "original", smallest.Report(): "smallest"} {
		s := search{options: Options{Runs: runs}, result: Result{Report: report}}
		s.linkLatest(filepath.Join(runs, "original"))
		if got, err := os.Readlink(filepath.Join(runs, "latest")); got != want {
			t.Errorf("the link points to %q, want %q (%v)", got, want, err)
		}
	}
}
