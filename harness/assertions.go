package harness

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Assertions returns the assertions that the system of a run reported to an SDK of Antithesis.
func Assertions(ctx context.Context, dir Directory) ([]processes.Assertion, error) {
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return nil, err
	}
	all, _, err := processes.ReadAssertions(ctx, rundir.AssertionFiles(dir, facts.Nodes))
	return all, err
}
