package harness

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"reflect"
	"sync"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// virtualPlan returns a short test of the reference node. All such tests share one build of its simulator.
func virtualPlan(t *testing.T, workload string) Plan {
	t.Helper()
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	plan := DefaultPlan()
	plan.Cluster = plans.Virtual
	plan.Seed, plan.Workload, plan.Rate, plan.TimeLimit, plan.Runs = 1, workload, 50, 10*time.Second, t.TempDir()
	return plan
}

func simulate(t *testing.T, plan Plan) (*Judgement, Directory) {
	t.Helper()
	judgement, report, err := Run(t.Context(), plan, io.Discard, false)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(report.Command, " simulate --config ") {
		t.Errorf("to repeat it: %s", report.Command)
	}
	return judgement, Directory(report.Dir)
}

func TestASimulationHasARunDirectory(t *testing.T) {
	plan := virtualPlan(t, "register")
	judgement, dir := simulate(t, plan)
	if judgement.Status != StatusValid {
		t.Errorf("%+v", judgement)
	}
	summary, err := os.ReadFile(dir.Summary())
	if err != nil || !strings.Contains(string(summary), "virtual time") {
		t.Errorf("the summary does not say that the run was simulated: %s, %v", summary, err)
	}
	again, _, err := Judge(t.Context(), dir)
	if err != nil || again.Headline != judgement.Headline {
		t.Errorf("judged again: %+v, %v", again, err)
	}
}

func TestTheEndOfASessionDoesNotDisturbTheRunOfAnother(t *testing.T) {
	plan := virtualPlan(t, "register")
	_, alone := play(t, plan, RunOptions{})
	other := plan
	other.TimeLimit, other.Runs = plan.TimeLimit/2, t.TempDir()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		if _, _, err := Run(t.Context(), other, io.Discard, false); err != nil {
			t.Error(err)
		}
	})
	if _, beside := play(t, plan, RunOptions{}); !reflect.DeepEqual(alone, beside) {
		t.Error("the history has changed")
	}
}

func TestTheScheduleOfASimulationIsInItsDirectory(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Schedule = scheduleFile(t, "{at: 1s, duration: 1s, fault: pause, target: n1}")
	_, dir := simulate(t, plan)
	saved, err := rundir.LoadPlan(dir.Plan())
	if err != nil || saved.Schedule != filepath.Base(dir.Schedule()) {
		t.Errorf("the plan names %q, %v", saved.Schedule, err)
	}
}

func TestAScheduleOfRealProcessesCannotWaitForATrace(t *testing.T) {
	plan := DefaultPlan()
	plan.Runs = t.TempDir()
	plan.Schedule = scheduleFile(t, "{duration: 1s, fault: pause, target: origin, when: {trace: Leader}}")
	if err := Validate(&plan); err != nil {
		t.Error(err)
	}
	if _, _, err := Run(t.Context(), plan, io.Discard, false); err == nil || !strings.Contains(err.Error(), "event of a trace") {
		t.Error(err)
	}
}

// scheduleFile returns a schedule with one step.
func scheduleFile(t *testing.T, step string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "schedule.yaml")
	if err := os.WriteFile(path, []byte("steps: ["+step+"]"), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestDrawnPlansAreValidAndKeepWhatIsSet(t *testing.T) {
	for _, system := range []string{"raftnode", "etcd", "etcd-raft"} {
		plan := DefaultPlan()
		plan.System, plan.Concurrency = system, 3
		if system == "raftnode" {
			plan.NodeArgs, plan.Settings = []string{"--tick=7ms"}, []string{"keep-entries=9"}
		}
		s := subjectOf(t, plan)
		for seed := range uint64(10) {
			drawn, _ := s.Draw(plan, seed+1, s.System, plankey.Set{plankey.Concurrency: true, plankey.Idle: true})
			drawn.Nemesis = []string{"none"}
			settings := strings.Join(drawn.Settings, " ")
			if err := Validate(&drawn); err != nil || drawn.Concurrency != 3 || drawn.Idle != 0 || settings == "" ||
				system == "raftnode" && (strings.Contains(settings, "tick=") || strings.Count(settings, "keep-entries") != 1) {
				t.Errorf("%+v: %v", drawn, err)
			}
		}
	}
}

func TestAValueMustFitItsSystem(t *testing.T) {
	for size, fits := range map[Bytes]bool{64 << 10: true, 64<<10 + 1: false} {
		plan := DefaultPlan()
		if plan.ValueSize = size; (Validate(&plan) == nil) != fits {
			t.Errorf("%s: %v", size, Validate(&plan))
		}
	}
}

func TestANodeThatHasCompactedItsChangesStillAnswersTheProbes(t *testing.T) {
	plan := virtualPlan(t, "watch")
	plan.ProbeFaults = []string{"kill", "transfer"}
	plan.Settings = []string{"snapshot-entries=8", "keep-entries=3"}
	judgement, history := play(t, plan, RunOptions{})
	isCompacted := func(e histories.Event) bool { return e.Final && e.F == "watch" && e.Refused }
	if judgement.Status != StatusValid || !slices.ContainsFunc(history, isCompacted) {
		t.Error(judgement.Headline)
	}
}

// play runs a test without reports.
func play(t *testing.T, plan Plan, options RunOptions) (*Judgement, []histories.Event) {
	t.Helper()
	options.OmitReports = true
	options.Session = session
	result, err := options.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	return result.Judgement, result.Report.History
}

// session lets the tests share their simulators, because even finding one in the cache takes a second.
var session = new(Session)
