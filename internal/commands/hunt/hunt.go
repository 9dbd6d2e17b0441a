// Package hunt repeats plans with different seeds until a checker detects a known bug or a time
// budget is used up.
package hunt

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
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

// For runs the plan at least once, until a checker finds a violation or the budget is used up. If
// by is not empty, only the checkers that it names count. The budget includes starting clusters and
// judging.
func For(ctx context.Context, plan harness.Plan, budget time.Duration, by []string, out io.Writer) (Found, error) {
	return Search{Plans: []harness.Plan{plan}, Budget: budget, By: by}.Run(ctx, out)
}

// Search is [For] with several plans.
//
// Deprecated: use [Blind], which draws a different plan for each run.
type Search struct {
	Plans  []harness.Plan // run in turn; the number of earlier runs is added to the seed
	Budget time.Duration
	Once   bool // end after the last plan
	By     []string
}

// Run runs the search, and writes the progress of its runs to out.
//
// Deprecated: use [Blind].
func (s Search) Run(ctx context.Context, out io.Writer) (Found, error) {
	var found Found
	start := time.Now()
	for ctx.Err() == nil && (found.Runs == 0 || time.Since(start) < s.Budget) && !(s.Once && found.Runs == len(s.Plans)) {
		plan := s.Plans[found.Runs%len(s.Plans)]
		plan.Seed += uint64(found.Runs)
		found.Runs++
		judgement, report, err := harness.Run(ctx, plan, out, false)
		if err != nil {
			return found, err
		}
		found.Took, found.Dir, found.Status, found.Headline = time.Since(start), report.Dir,
			judgement.Status, judgement.Headline
		for _, result := range judgement.Results {
			if result.EffectiveVerdict() == checkers.Invalid && (len(s.By) == 0 || slices.Contains(s.By, result.Checker)) {
				found.Detected, found.By, found.Headline, found.Title = true, result.Checker, result.Summary, judgement.Title
				return found, nil
			}
		}
		if found.Status != harness.StatusValid {
			found.Undecided++
		}
	}
	return found, ctx.Err()
}
