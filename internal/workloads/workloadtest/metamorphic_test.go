package workloadtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// wrong is a workload whose checker depends on something that must not matter.
type wrong struct {
	workloads.Workload
	finds func(op histories.Operation) bool
}

func (*wrong) Name() string { return "set" }
func (w *wrong) Checkers(checkers.Limits) []checkers.Checker {
	return []checkers.Checker{judge{w.finds}}
}

type judge struct {
	finds func(op histories.Operation) bool
}

func (judge) Name() string { return "judge" }
func (j judge) Check(_ context.Context, run *checkers.Run) checkers.Result {
	if slices.ContainsFunc(histories.Operations(run.History), j.finds) {
		return checkers.Result{Verdict: checkers.Invalid}
	}
	return checkers.Result{Verdict: checkers.Valid}
}

// recorder records the failures of a test.
type recorder struct {
	testing.TB
	failures []string
}

func (r *recorder) Helper() {}
func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func TestACheckerThatDependsOnNamesFailsTheTest(t *testing.T) {
	events := []histories.Event{
		{F: "add", Key: "k", Value: histories.Int(1)}, {Index: 1, F: "add", Key: "k", Value: histories.Int(1), Type: histories.OK},
		{Index: 2, F: "add", Key: "k", Process: 1, Value: histories.Int(2)}, {Index: 3, F: "add", Key: "k", Process: 1, Value: histories.Int(2), Type: histories.Info},
	}
	for want, finds := range map[string]func(op histories.Operation) bool{
		"":                  func(histories.Operation) bool { return false },
		"keys renamed":      func(op histories.Operation) bool { return op.Key != "k" },
		"processes renamed": func(op histories.Operation) bool { return op.Process > 10 },
		"values renamed":    func(op histories.Operation) bool { n, _ := op.Input.Int(); return n > 2 },
		"time shifted":      func(op histories.Operation) bool { return op.Call > 0 },
		"unobserved":        func(op histories.Operation) bool { return op.Process == 1 && op.Invoked == 2 },
	} {
		r := &recorder{TB: t}
		Judge(r, &wrong{finds: finds}, events)
		if failures := strings.Join(r.failures, "\n"); want == "" && failures != "" || !strings.Contains(failures, want) {
			t.Errorf("want a failure with %q, got %q", want, failures)
		}
	}
}
