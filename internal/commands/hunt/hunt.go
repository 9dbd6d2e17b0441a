// Package hunt repeats plans with different seeds until a checker detects a known bug or a time
// budget is used up.
package hunt

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search"
)

// Found is the result of a hunt.
type Found struct {
	Detected  bool
	By        string        // the checker that found the violation
	Headline  string        // its finding, or the headline of the last run
	Title     string        // of the run with the violation
	Took      time.Duration // from the start of the first run to the last verdict
	Runs      int
	Undecided int            // runs that were neither valid nor the detection
	Dir       string         // of the last run
	Status    harness.Status // of the last run
}

// Blind is [search.Run] for a known bug: it returns the first violation, and how long it took to find it.
func Blind(ctx context.Context, e search.Options) (Found, error) {
	result, err := search.Run(ctx, e)
	if err != nil {
		return Found{}, err
	}
	found := Found{
		Headline: result.Headline, Took: result.Spent, Runs: result.Tests, Undecided: result.Tests - result.Decided,
		Dir: result.Latest, Status: harness.Status(result.Status),
	}
	if len(result.Failures) > 0 {
		first := result.Failures[0]
		found.Detected = true
		found.By = first.Checker
		found.Took = first.After
		found.Title, found.Headline = first.Title, first.Headline
	}
	return found, ctx.Err()
}
