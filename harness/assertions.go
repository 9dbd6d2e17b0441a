package harness

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// Assertions returns the assertions that the system of a run reported to an SDK of Antithesis.
func Assertions(ctx context.Context, dir Directory) ([]checkers.Assertion, error) {
	facts, err := LoadFacts(dir)
	if err != nil {
		return nil, err
	}
	all, _, err := checkers.ReadAssertions(ctx, rundir.AssertionFiles(dir, facts.Nodes))
	return all, err
}
