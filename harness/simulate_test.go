package harness

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func virtualPlan(t *testing.T, workload string) Plan {
	t.Helper()
	plan := DefaultPlan()
	plan.Seed, plan.Workload, plan.Rate, plan.TimeLimit, plan.Runs = 1, workload, 50, 10*time.Second, t.TempDir()
	return plan
}

func simulate(t *testing.T, plan Plan) (*Judgement, Directory) {
	t.Helper()
	simulation, err := NewSimulation(plan)
	if err != nil {
		t.Fatal(err)
	}
	judgement, report, err := simulation.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(report.Command, " simulate --config ") {
		t.Errorf("to repeat it: %s", report.Command)
	}
	return judgement, Directory(report.Dir)
}

func TestASimulationHasARunDirectory(t *testing.T) {
	testenv.Slow(t)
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
	_, second := simulate(t, plan)
	for _, file := range []string{"history.jsonl", "schedule.yaml", "nodes/n3/trace.jsonl"} {
		first, err := os.ReadFile(filepath.Join(string(dir), file))
		if err != nil || len(first) == 0 {
			t.Fatalf("%d bytes, %v", len(first), err)
		}
		if repeated, err := os.ReadFile(filepath.Join(string(second), file)); err != nil || !bytes.Equal(first, repeated) {
			t.Errorf("%s differs after a repetition, %v", file, err)
		}
	}
}

func TestTheScheduleOfASimulationIsInItsDirectory(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Schedule = scheduleFile(t, "{at: 1s, duration: 1s, fault: pause, target: n1}")
	_, dir := simulate(t, plan)
	saved, err := LoadPlan(dir.Plan())
	if err != nil || saved.Schedule != filepath.Base(dir.Schedule()) {
		t.Errorf("the plan names %q, %v", saved.Schedule, err)
	}
}

func TestASweepFindsTheLowestSeedWithAViolation(t *testing.T) {
	testenv.Slow(t)
	sweep := func(workload string, collect bool) SweepResult {
		s := Sweep{Plan: virtualPlan(t, workload), Seeds: 6, Collect: collect, Progress: func(SweepResult) {}}
		result, err := s.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	if correct := sweep("register", false); correct.Status() != StatusValid || correct.Judged[StatusValid] != 6 {
		t.Errorf("a correct workload: %+v", correct)
	}
	all := sweep("local-reads", true) // demands more than the node promises
	first := sweep("local-reads", false)
	if len(all.Findings) < 2 || len(first.Findings) != 1 || !reflect.DeepEqual(all.Findings[0], first.Findings[0]) {
		t.Fatalf("all findings %+v, the first one %+v", all.Findings, first.Findings)
	}
	plan := virtualPlan(t, "local-reads")
	plan.Seed = first.Findings[0].Seed
	judgement, _ := simulate(t, plan)
	if judgement.Status != StatusInvalid || judgement.Headline != first.Findings[0].Headline {
		t.Errorf("with a run directory: %s, want %s", judgement.Headline, first.Findings[0].Headline)
	}
}

// A correct node discards a damaged last record of its log, so a test with such damage could not be decided.
func TestASimulationFlipsBitsThatTheNodeMustDetect(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Nodes = 3
	plan.TimeLimit = time.Minute
	plan.Rate = 10
	var faults schedule.Schedule
	for at := time.Second; at < plan.TimeLimit; at += 3 * time.Second {
		faults.Steps = append(faults.Steps, schedule.Step{
			At: at, Duration: time.Millisecond, Fault: "file", Target: "one", Params: schedule.Params{"kind": "flip"},
		})
	}
	simulation, err := RunOptions{Faults: &faults}.NewSimulation(plan)
	if err != nil {
		t.Fatal(err)
	}
	flips := 0
	for _, e := range simulation.judge(t.Context()).history {
		if e.Fault == nil || e.Fault.Phase != histories.TookEffect {
			continue
		}
		flips++
		if e.Fault.LosesData {
			t.Errorf("this can look like an interrupted write: %s", e.Fault.Proof)
		}
	}
	if flips < len(faults.Steps)/2 {
		t.Errorf("only %d of %d bits were flipped", flips, len(faults.Steps))
	}
}

func TestAScheduleWaitsOnlyForWhatItsClusterReports(t *testing.T) {
	run := func(plan Plan) error {
		_, _, err := Run(t.Context(), plan, io.Discard, false)
		return err
	}
	simulation := func(plan Plan) error {
		_, err := NewSimulation(plan)
		return err
	}
	for _, c := range []struct {
		event string
		start func(Plan) error
		want  string
	}{
		{"trace: Leader", run, "event of a trace"}, {"trace: Leader", simulation, ""},
		{"log: elected", simulation, "line of a log"}, {"state: elected", simulation, ""},
	} {
		plan := virtualPlan(t, "register")
		plan.Schedule = scheduleFile(t, "{duration: 1s, fault: pause, target: origin, when: {"+c.event+"}}")
		if err := plan.Validate(); err != nil {
			t.Error(err)
		}
		if err := c.start(plan); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.event, err, c.want)
		}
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

func TestWhatCannotBeSimulatedIsRejected(t *testing.T) {
	other, impossible, hasty := virtualPlan(t, "register"), virtualPlan(t, "register"), virtualPlan(t, "register")
	other.System, hasty.OpTimeout = "etcd", 100*time.Millisecond
	impossible.Schedule = scheduleFile(t, "{at: 1s, duration: 1s, fault: amnesia, target: n1}")
	for want, plan := range map[string]Plan{"reference node": other, "amnesia": impossible, "op-timeout": hasty} {
		if _, err := NewSimulation(plan); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// undecidedFor is a checker that cannot decide some seeds of the plans with one name, and rejects another seed.
type undecidedFor struct{ seed uint64 }

func (undecidedFor) Name() string { return "by-seed" }

func (u undecidedFor) Check(context.Context, *checkers.Run) checkers.Result {
	verdicts := map[uint64]checkers.Verdict{1: checkers.Unknown, 2: checkers.Unknown, 8: checkers.Invalid, 9: checkers.Invalid}
	return checkers.Result{Verdict: cmp.Or(verdicts[u.seed], checkers.Valid), Summary: "by the seed"}
}

func TestASweepCountsUndecidedSeedsAndContinues(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Name, plan.Nodes, plan.Nemesis, plan.TimeLimit, plan.MinOK = t.Name(), 3, []string{"none"}, time.Second, 1
	RegisterChecker(func(p *Plan) checkers.Checker {
		if p.Name != plan.Name {
			return nil
		}
		return undecidedFor{p.Seed}
	})
	for seeds, want := range map[uint64][]uint64{5: {1, 2}, 12: {1, 2, 8}} {
		result, err := (&Sweep{Plan: plan, Seeds: seeds, Progress: func(SweepResult) {}}).Run(t.Context())
		var found []uint64
		for _, finding := range result.Findings {
			found = append(found, finding.Seed)
		}
		if err != nil || !slices.Equal(found, want) || result.Judged[StatusUnknown] != 2 || result.Judged[StatusValid] < 3 {
			t.Errorf("%d seeds: %+v, %v; want findings for %v", seeds, result, err, want)
		}
	}
}

func TestEachSeedOfASweepIsAnotherTestThatItsDirectoryRepeats(t *testing.T) {
	testenv.Slow(t)
	sweep := &Sweep{Plan: DefaultPlan(), IsSet: func(key string) bool { return key == "time-limit" }}
	sweep.Plan.Runs, sweep.Plan.TimeLimit = t.TempDir(), 5*time.Second
	workloads, nodes := make(map[string]bool), make(map[int]bool)
	space, err := sweep.prepare()
	if err != nil {
		t.Fatal(err)
	}
	var simulation *Simulation
	for seed := range uint64(30) {
		sweep.Plan.Seed = seed + 1
		if simulation, err = drawSimulation(sweep.Plan, *space, sweep.set()); err != nil {
			t.Fatal(err)
		}
		plan := simulation.plan
		workloads[plan.Workload], nodes[plan.Nodes] = true, true
		if plan.TimeLimit != 5*time.Second || plan.Workload == "local-reads" {
			t.Errorf("seed %d: %s for %s", seed+1, plan.Workload, plan.TimeLimit)
		}
	}
	if len(workloads) < 10 || len(nodes) < 4 {
		t.Errorf("workloads %v, nodes %v", workloads, nodes)
	}
	_, report, err := simulation.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	dir := Directory(report.Dir)
	saved, err := LoadPlan(dir.Plan())
	if err != nil {
		t.Fatal(err)
	}
	saved.Schedule = filepath.Join(report.Dir, saved.Schedule)
	again, err := NewSimulation(saved)
	if err = errors.Join(err, saved.Validate()); err != nil {
		t.Fatal(err)
	}
	first, second := simulation.run(t.Context(), nil), again.run(t.Context(), nil)
	if len(again.schedule.Steps) == 0 || !reflect.DeepEqual(first.Events, second.Events) {
		t.Errorf("%d steps; %d events, and %d others from the saved plan", len(again.schedule.Steps), len(first.Events),
			len(second.Events))
	}
}

func TestAnUndecidedDrawnTestIsReplacedByThePlan(t *testing.T) {
	plan := virtualPlan(t, "register")
	plan.Name, plan.Nodes, plan.Nemesis, plan.TimeLimit, plan.MinOK = t.Name(), 3, []string{"none"}, 2*time.Second, 1
	RegisterChecker(func(p *Plan) checkers.Checker {
		if p.Name != plan.Name || p.Seed == 1 && p.Rate == plan.Rate { // so only the drawn test of seed 1 is undecided
			return nil
		}
		return undecidedFor{p.Seed}
	})
	plan.Rate = 49.5 // which is never drawn
	drawsRate := func(key string) bool { return key != "rate" }
	saved := func(key string) bool { return plankey.Named(key).Is(plankey.AlwaysSaved) }
	for _, c := range []struct {
		isSet           func(string) bool
		seeds, replaced uint64
		want            Status
	}{{drawsRate, 1, 1, StatusUnknown}, {drawsRate, 2, 2, StatusUnknown}, {drawsRate, 7, 2, StatusValid}, {saved, 2, 0, StatusUnknown}} {
		sweep := Sweep{Plan: plan, Seeds: c.seeds, IsSet: c.isSet}
		if result, err := sweep.Run(t.Context()); err != nil || result.Status() != c.want || result.Replaced != c.replaced {
			t.Errorf("%d seeds: %+v, %v", c.seeds, result, err)
		}
	}
}

func TestDrawnPlansAreValidAndKeepWhatIsSet(t *testing.T) {
	for _, system := range []string{"raftnode", "etcd", "etcd-raft"} {
		plan := DefaultPlan()
		plan.System, plan.Concurrency = system, 3
		if system == "raftnode" {
			plan.NodeArgs, plan.Settings = []string{"--tick=7ms"}, []string{"keep-entries=9"}
		}
		space, err := plan.Space()
		if err != nil {
			t.Fatal(err)
		}
		for seed := range uint64(10) {
			drawn, _ := plan.Draw(seed+1, space, plankey.Set{plankey.Concurrency: true, plankey.Idle: true})
			drawn.Nemesis = []string{"none"}
			settings := strings.Join(drawn.Settings, " ")
			if err := drawn.Validate(); err != nil || drawn.Concurrency != 3 || drawn.Idle != 0 || settings == "" ||
				system == "raftnode" && (strings.Contains(settings, "tick=") || strings.Count(settings, "keep-entries") != 1) {
				t.Errorf("%+v: %v", drawn, err)
			}
		}
	}
}

func TestAValueMustFitItsSystem(t *testing.T) {
	for size, fits := range map[Bytes]bool{64 << 10: true, 64<<10 + 1: false} {
		plan := DefaultPlan()
		if plan.ValueSize = size; (plan.Validate() == nil) != fits {
			t.Errorf("%s: %v", size, plan.Validate())
		}
	}
}

func TestANodeThatHasCompactedItsChangesStillAnswersTheProbes(t *testing.T) {
	testenv.Slow(t)
	plan := DefaultPlan()
	plan.Seed = 14
	plan.ProbeFaults = []string{"kill", "transfer"}
	sweep := &Sweep{Plan: plan, IsSet: func(key string) bool { return key == "probe-faults" }}
	simulation, err := sweep.Simulation(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	run := simulation.judge(t.Context())
	isCompacted := func(e histories.Event) bool { return e.Final && e.F == "watch" && e.Refused }
	if run.Status != StatusValid || !slices.ContainsFunc(run.history, isCompacted) {
		t.Errorf("workload %s: %s", simulation.plan.Workload, run.Headline)
	}
}
