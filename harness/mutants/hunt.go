package mutants

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/hunt"
)

// Hunt is the result of searching for one mutant.
type Hunt struct {
	Mutant Mutant
	hunt.Found
}

// Hunt builds the mutant and runs it, each time with another seed, until one of the expected checkers detects it or the
// budget is used up. A mutant without expected checkers may be detected by any. The time to detection does not include
// the build. A plan with the default cluster, load and times is tried in several short variations.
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
	found, err := m.search(plan, budget, m.CaughtBy).Run(ctx, out)
	return Hunt{m, found}, err
}

// search returns the search in real runs, with the workload and the faults of the mutant. A correct variant runs each
// plan once.
func (m *Mutant) search(plan harness.Plan, budget time.Duration, by []string) hunt.Search {
	plan.Name = "mutant-" + m.Name
	plan.Workload, plan.Nemesis, plan.Schedule = m.Workload, m.Nemesis, m.Schedule
	return hunt.Search{Plans: variations(plan), Budget: budget, Once: m.Correct != "", By: by}
}
