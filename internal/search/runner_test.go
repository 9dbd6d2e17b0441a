package search

import (
	"context"
	"errors"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// cutShort is a runner whose interrupted tests have a finding that only their history could explain, or none.
type cutShort struct {
	subjecttest.Runner
	t          *testing.T
	hasFinding bool
	runs       int
}

func (r *cutShort) Run(ctx context.Context, test trial.Test) (*trial.Outcome, error) {
	r.runs++
	result := checkers.Result{Checker: "logs", Verdict: checkers.Valid}
	if ctx.Err() != nil && r.hasFinding {
		result.Verdict, result.Beyond = checkers.Unknown, "the missing end of the history"
	}
	o := subjecttest.Ran(r.t, "", result)
	o.Test = test
	return o, nil
}

func (*cutShort) Redraw(rundir.Directory) (*rundir.Judgement, *results.Run, error) {
	return nil, nil, errors.New("there is no run directory")
}

func TestASimulationThatTheBudgetHasCutIsRepeatedIfItHasAFinding(t *testing.T) {
	budget, end := context.WithCancel(t.Context())
	end()
	for hasFinding, want := range map[bool]int{true: 2, false: 1} {
		plan := plans.Default()
		plan.Cluster = plans.Virtual
		s, runner := calibrated(t, plan), &cutShort{t: t, hasFinding: hasFinding}
		s.subject.Runner = runner
		if _, err := s.runner.runInFull(t.Context(), budget, trial.Test{Plan: plan}); err != nil || runner.runs != want {
			t.Errorf("the test has run %d times, want %d: %v", runner.runs, want, err)
		}
	}
}
