package simulation

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/workloads"
)

// failureOf runs a second of a plan without faults, and describes the run.
func failureOf(t *testing.T, plan Plan, start func(*Node) (Server, error)) string {
	t.Helper()
	plan.TimeLimit = time.Second
	plan.Nemesis = []string{"none"}
	r := runnerOf(t, plan)
	r.start = start
	o, err := r.Run(t.Context(), testsOf(t, r, 1)[0])
	if err == nil {
		err = o.Redraw(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return describeRun(rundir.Directory(o.Run.Dir), "")
}

// This test starts the checker instead of importing package harness, which would be compiled again with the hooks.
func TestTheSavedVerdictIsThePrintedOne(t *testing.T) {
	testenv.Slow(t)
	program := filepath.Join(t.TempDir(), "checker")
	build := exec.Command("go", "build", "-ldflags=-s", "-o", program, "../cmd/checker")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Setenv("TMPDIR", t.TempDir())
	for bug, checker := range map[string]string{"nodes do not stop": "stops", "followers answer": "linearizability"} {
		failure := failureOf(t, Plan{}, open(bug))
		report := regexp.MustCompile(`(?m)^report: (/.*)$`).FindStringSubmatch(failure)
		if !strings.HasPrefix(failure, "INVALID: "+checker+": ") || report == nil {
			t.Fatalf("%s: %s", bug, failure)
		}
		dir := rundir.Directory(filepath.Dir(report[1]))
		saved, err := rundir.LoadJudgement(dir)
		if err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command(program, "check", "--json", string(dir)).Output()
		checked := new(rundir.Judgement)
		if decodeErr := json.Unmarshal(out, checked); decodeErr != nil {
			t.Fatalf("checker check: %v, %v", err, decodeErr)
		}
		for _, j := range []*rundir.Judgement{saved, checked} {
			if got := decisionOf(j, ""); !strings.HasPrefix(failure, got+"\nreport: ") {
				t.Errorf("%s: the directory has %q, but the test printed %q", bug, got, failure)
			}
		}
	}
}

// undecidable is a workload whose checker cannot decide the first four seeds, and rejects the others.
type undecidable struct {
	workloads.Workload
	seed  uint64           // of the latest generator
	later checkers.Verdict // from seed 5 on
}

func (u *undecidable) NewGenerator(seed uint64, threads int) workloads.Generator {
	u.seed = seed
	return u.Workload.NewGenerator(seed, threads)
}

func (u *undecidable) Checkers(checkers.Limits) []checkers.Checker { return []checkers.Checker{u} }

func (u *undecidable) Check(context.Context, *checkers.Run) checkers.Result {
	if u.seed < 5 {
		return checkers.Result{Verdict: checkers.Unknown, Summary: "undecided"}
	}
	return checkers.Result{Verdict: u.later, Summary: "decided"}
}

func TestASearchContinuesAfterUndecidedSeeds(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("TMPDIR", t.TempDir())
	workload := &undecidable{Workload: brief(t).Workload, later: checkers.Invalid}
	Test(t, Plan{Seeds: 5, TimeLimit: time.Second, Nemesis: []string{"none"}, Workload: workload, Expect: workload.Name()}, open(""))
}

// disputed is a workload whose checker finds a violation that Porcupine does not confirm.
type disputed struct{ workloads.Workload }

func (d disputed) Checkers(checkers.Limits) []checkers.Checker { return []checkers.Checker{d} }

func (disputed) Check(context.Context, *checkers.Run) checkers.Result {
	return checkers.Result{Verdict: checkers.Unknown, Defect: "Porcupine finds a linearization"}
}

func TestADisagreementOfPorcupineFailsTheTest(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	failure := failureOf(t, Plan{Workload: disputed{brief(t).Workload}}, open(""))
	if !strings.HasPrefix(failure, "The harness failed") || !strings.Contains(failure, "Please report it") ||
		!strings.Contains(failure, "report.html") {
		t.Errorf("the failure is %q", failure)
	}
}
