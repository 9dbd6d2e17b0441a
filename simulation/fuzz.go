package simulation

import (
	"flag"
	"path"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Fuzz lets go test -fuzz choose the seed and the faults, from the groups of the plan's Nemesis: it prefers those that
// reach new code.
//
//	func FuzzStore(f *testing.F) { simulation.Fuzz(f, simulation.Plan{}, open) }
//
// Go's fuzzer saves a failing input below testdata after it has removed faults, and go test tries that input from then
// on, up to 20 times each. The clients stop 3 s after the last fault, at TimeLimit or after 20 s of virtual time.
func Fuzz(f *testing.F, plan Plan, start func(n *Node) (Server, error)) {
	f.Helper()
	if plan.Schedule != nil || plan.Rules {
		f.Fatal("simulation: the fuzzer chooses the faults: want a plan without Schedule and Rules")
	}
	plan.Explore = false
	plan, err := plan.forTest()
	if err != nil {
		f.Fatalf("simulation: %v", err)
	}
	templates := templatesOf(&plan)
	if len(templates) == 0 {
		f.Fatalf("simulation: no fault of %q exists in virtual time", plan.Nemesis)
	}
	f.Add(uint64(1), []byte(nil)) // no fault
	f.Fuzz(func(t *testing.T, seed uint64, input []byte) {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // as in a search
		test := trial.Test{Plan: plan.forSearch(t.Name())}
		test.Plan.Seed = max(seed, 1)
		test.Plan.TimeLimit = fuzzTime(&plan, input)
		test.Faults.Steps = faultsOf(templates, input, test.Plan.TimeLimit)
		if err := plan.of(test).validate(); err != nil {
			t.Fatalf("simulation: %v", err)
		}
		isFuzzing := flag.Lookup("test.fuzzworker").Value.String() == "true"
		runs := tries
		if isFuzzing || strings.HasPrefix(path.Base(t.Name()), "seed#") {
			runs = 1 // it has not failed yet
		}
		for range runs {
			// While Go makes a failing input smaller, each of its attempts would write a report.
			fuzzOnce(t, plan.of(test), test, start, !isFuzzing)
		}
	})
}

// fuzzOnce plays the test of an input, and ends t if it fails.
func fuzzOnce(t *testing.T, plan *Plan, test trial.Test, start func(*Node) (Server, error), wantsReport bool) {
	played := play(t, plan, test.Plan.Seed, start)
	judgement := plan.judge(t.Context(), played.record(""))
	if judgement.Status != rundir.StatusInvalid && judgement.Status != rundir.StatusFailed {
		return
	}
	if !wantsReport {
		t.Fatal(decisionOf(judgement, ""))
	}
	dir, err := rundir.NewTimeDirectory(subtests.RunsDirectory(), test.Plan.Name, time.Now())
	if err == nil {
		j := job{Test: test, Dir: rundir.Directory(dir), Command: repetition{test: t.Name(), isDefault: true}.command()}
		_, err = j.save(t.Context(), plan, played)
	}
	if err == nil {
		_, _, err = redraw(rundir.Directory(dir))
	}
	if err != nil {
		t.Fatalf("%s\nreport: none: %v", decisionOf(judgement, ""), err)
	}
	t.Fatal(describeRun(rundir.Directory(dir), ""))
}

const (
	fuzzUnit  = 20 * time.Millisecond // of the times in an input
	fuzzStep  = 3                     // bytes for a fault: its template, the time since the fault before, its duration
	fuzzLimit = 20 * time.Second      // Go ends an input after 10 s of real time
	fuzzEnd   = 3 * time.Second       // without faults
)

// templatesOf returns the faults that the plan chooses from, without their times.
func templatesOf(plan *Plan) (templates []schedule.Step) {
	every := schedule.Survey{faultspec.VirtualNode: faultspec.Simulated(append([]string{
		faultspec.Stops, faultspec.TimeoutClock, schedule.Transfers,
	}, faultspec.PacketShapes...)...)}
	for _, group := range plan.Nemesis {
		for _, name := range schedule.FaultsIn(group) {
			fault, _ := schedule.Named(name)
			about := fault.About()
			for _, template := range about.Cards {
				if template.Least <= plan.Nodes && every.Works(fault, about.WithDefaults(template.Params)) {
					templates = append(templates, schedule.Step{Fault: name, Target: template.Target, Params: template.Params})
				}
			}
		}
	}
	return templates
}

// faultsOf returns the faults of an input that end in time.
func faultsOf(templates []schedule.Step, input []byte, limit time.Duration) (steps []schedule.Step) {
	at := time.Duration(0)
	for ; len(input) >= fuzzStep; input = input[fuzzStep:] {
		step := templates[int(input[0])%len(templates)]
		at += time.Duration(input[1]) * fuzzUnit
		step.At = at
		step.Duration = time.Duration(max(input[2], 1)) * fuzzUnit
		if step.At+step.Duration <= limit {
			steps = append(steps, step)
		}
	}
	return steps
}

// fuzzTime returns how long the clients work.
func fuzzTime(plan *Plan, input []byte) time.Duration {
	end := time.Duration(0)
	for _, step := range faultsOf([]schedule.Step{{}}, input, fuzzLimit) {
		end = max(end, step.At+step.Duration)
	}
	return min(end+fuzzEnd, plan.TimeLimit, fuzzLimit)
}
