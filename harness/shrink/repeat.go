package shrink

import (
	"context"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// mostRuns bounds how often one case is repeated, however rarely the test fails.
const mostRuns = 20

// Repetitions returns how often a case must pass until it counts as one that does not fail: if it failed as often as
// the smallest case so far, at least one of these runs would fail with the wanted confidence. That case ran runs times
// until it failed; 0: none has run.
func Repetitions(runs int, confidence float64) int {
	if runs == 0 {
		return mostRuns
	}
	// Laplace's estimate, since a case that failed in each of two runs does not always fail.
	rate := 2 / float64(runs+2)
	return min(mostRuns, int(math.Ceil(math.Log(1-confidence)/math.Log(1-rate))))
}

// fails repeats a case until it fails like the first one, or has passed often enough.
func (s *search) fails(ctx context.Context, c Case) (bool, error) {
	plan, err := s.planOf(c)
	if err != nil {
		return false, err
	}
	if plan.Validate() != nil {
		return false, nil // such as a fault on a node that is gone
	}
	for runs := 1; runs <= Repetitions(s.result.Runs, s.options.Confidence); runs++ {
		judgement, report, err := s.run(ctx, plan)
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		if err != nil {
			return false, err
		}
		s.result.Trials++
		if !s.isSame(judgement) {
			if s.virtual {
				plan.Seed++ // the same seed would give the same run
			}
			continue
		}
		s.plan.Seed = plan.Seed // with which smaller cases are more likely to fail
		s.result.Runs, s.result.Report, s.result.Command = runs, harness.Directory(report.Dir).Report(), report.Command
		_, _ = fmt.Fprintf(s.progress, "fails in run %d: %s\n", runs, c) // progress is for people alone
		return true, nil
	}
	return false, nil
}

// run runs a plan, in virtual time if the first run was simulated. A simulation has a run directory only if it fails.
func (s *search) run(ctx context.Context, plan harness.Plan) (*harness.Judgement, *reports.Run, error) {
	if !s.virtual {
		return harness.Run(ctx, plan, io.Discard, false)
	}
	simulation, err := harness.NewSimulation(plan)
	if err != nil {
		return nil, nil, err
	}
	if judgement, _ := simulation.Judge(ctx); !s.isSame(judgement) {
		return judgement, nil, nil
	}
	return simulation.Run(ctx)
}

// isSame reports whether the checker of the first run found a violation.
func (s *search) isSame(judgement *harness.Judgement) bool {
	return slices.ContainsFunc(judgement.Results, func(r checkers.Result) bool {
		return r.EffectiveVerdict() == checkers.Invalid && r.Checker == s.result.Checker
	})
}

// planOf returns the plan of a case. Its schedule is a file of the case's own.
func (s *search) planOf(c Case) (harness.Plan, error) {
	plan := s.plan
	plan.TimeLimit, plan.Nodes, plan.Concurrency, plan.Keys, plan.Rate = c.TimeLimit, c.Nodes,
		c.Concurrency, c.Keys, c.Rate
	plan.Runs, plan.Nemesis, plan.Schedule = s.options.Runs, []string{"none"}, ""
	plan.UpgradeTo = "" // the steps name their releases
	if len(c.Steps) == 0 {
		return plan, nil
	}
	plan.Schedule = filepath.Join(s.work, fmt.Sprintf("%d.yaml", s.result.Trials))
	return plan, schedule.Schedule{Seed: s.targets, OutageLimit: s.outageLimit, Steps: c.Steps}.Save(plan.Schedule)
}
