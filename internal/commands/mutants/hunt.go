package mutants

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/hunt"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search"
)

// Hunt is the result of searching for one mutant.
type Hunt struct {
	Mutant Mutant
	hunt.Found
}

// Hunt builds the mutant and runs many different tests of it, until one of the expected checkers detects it or the
// budget is used up. A mutant without expected checkers may be detected by any. The time to detection does not include
// the build. The tests vary what has its default in the plan.
func (m Mutant) Hunt(
	ctx context.Context, plan harness.Plan, budget time.Duration, root string, out io.Writer,
) (Hunt, error) {
	// The program remains, so that the runs can be repeated.
	dir, err := filepath.Abs(filepath.Join(plan.Runs, "mutant-"+m.Name))
	if err != nil {
		return Hunt{Mutant: m}, fmt.Errorf("mutant %s: %w", m.Name, err)
	}
	if plan.NodeBinary, err = m.Build(ctx, root, dir); err != nil {
		return Hunt{Mutant: m}, err
	}
	found, err := m.search(ctx, search.Options{Plan: plan, Budget: budget, By: m.CaughtBy, Out: out})
	return Hunt{m, found}, err
}

// search is checker explore with the workload and the faults of the mutant, if it names any. The values of the plan
// that are not the default stay too.
func (m *Mutant) search(ctx context.Context, e search.Options) (hunt.Found, error) {
	if m.Workload != "" {
		e.Plan.Workload, e.Plan.Nemesis, e.Plan.Schedule = m.Workload, m.Nemesis, m.Schedule
		if e.Plan.Groups == 0 && e.Plan.SystemFile == "" {
			e.Plan.Groups = max(m.Groups, 1)
		}
		if m.needsLimits() {
			e.Plan.ProbeFaults = []string{faultspec.ProbeLimits}
		}
		e.Plan = e.Plan.WithGiven(e.Plan.Given().With(plankey.Workload, plankey.Nemesis))
	}
	e.Plan.Name = "mutant-" + m.Name
	return hunt.Blind(ctx, e)
}
