//go:build !wasip1

package simulation

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/capsize-raft/capsize/internal/search/minimize"
)

const (
	defaultShrinkBudget = 30 * time.Second
	// confidence is the probability with which a smaller test is recognised that fails as often as the present one.
	confidence = 0.9
)

// shrinkBudget returns the real time for making a failed seed smaller.
func shrinkBudget(plan *Plan) (time.Duration, error) {
	text := os.Getenv(shrinkVariable)
	switch {
	case text != "":
	case plan.reduced:
		return 0, nil // the test is small already
	default:
		return defaultShrinkBudget, nil
	}
	budget, err := time.ParseDuration(text)
	if err != nil || budget < 0 {
		return 0, fmt.Errorf("%s=%s: want a duration such as 5m, or 0 to leave failed seeds as they are",
			shrinkVariable, text)
	}
	return budget, nil
}

// attempt runs a test until it fails as wanted. It runs each seed each times, and stops after runs runs in total.
func (s *searching) attempt(ctx context.Context, plan *Plan, seed uint64, runs, each int, want wanted) message {
	share := share{Call: s.call, Seed: plan.textOf(seed), Step: 1, Runs: runs, Each: each, wanted: want}
	return s.run(ctx, share, func(message) {})
}

// failed is a test with a seed that fails.
type failed struct {
	plan *Plan
	message
}

// explain returns the text of a failure. The test is made smaller natively, where that is fast. Then the failure is
// found again as WebAssembly, and the test is made smaller there.
func (s *searching) explain(first message) string {
	s.t.Helper()
	if s.shrinkBudget == 0 || first.Checker == "" {
		return first.Failure
	}
	// The log of a test is lost if something ends its process.
	fmt.Fprintf(os.Stderr, "%s: seed %d has failed, and is now made smaller:\n%s\n", s.t.Name(), first.Seed, first.Failure)
	smallest, inexact := s.shrink(failed{s.plan, first}), error(nil)
	if !s.plan.exact && os.Getenv(exactVariable) != never {
		smallest, inexact = s.findAgain(smallest)
	}
	text := smallest.Failure
	if smallest.plan.reduced {
		text += fmt.Sprintf("\nsmaller than %s=%d: faults: %d instead of %d, operations: %d instead of %d",
			seedVariable, first.Seed, len(smallest.Faults), len(first.Faults), smallest.Operations, first.Operations)
	} else {
		text += "\n(not made smaller: no smaller test failed; " + shrinkVariable + "=10m tries more of them)"
	}
	if inexact != nil {
		text += fmt.Sprintf("\n(the command may need several tries: %v)", inexact)
	}
	return text
}

// shrink returns the smallest test that it finds to fail like the first one.
func (s *searching) shrink(first failed) failed {
	s.t.Helper()
	ctx, cancel := s.until(s.shrinkBudget)
	defer cancel()
	smallest, last := (*Plan)(nil), message{Seed: first.Seed}
	want := wanted{Checker: first.Checker}
	fails := func(ctx context.Context, c minimize.Case) (bool, error) {
		plan, err := s.plan.reduce(smaller{last.Seed, c.Nodes, c.Concurrency, c.Rate, c.TimeLimit, c.Steps})
		if err != nil {
			return false, nil // such as a fault on a node that is gone
		}
		runs := minimize.Repetitions(last.Runs, confidence)
		each := runs // the whole test has failed with this seed, and a smaller one may need another
		if want.Twice = smallest != nil; want.Twice {
			each = 2
		}
		m := s.attempt(ctx, plan, last.Seed, runs, each, want)
		if ctx.Err() != nil || m.Failure == "" || m.Checker != first.Checker {
			return false, ctx.Err()
		}
		smallest, last = plan, m
		return true, nil
	}
	drawn := first.plan.of(first.Seed)
	whole := minimize.Case{
		TimeLimit: drawn.TimeLimit, Nodes: drawn.Nodes, Concurrency: drawn.Concurrency, Keys: 1, Rate: drawn.Rate,
	}
	for _, step := range first.Faults {
		if step.When == nil { // without their lane, all steps of an event would begin at the first one
			step.Lane, step.Entry = 0, ""
		}
		whole.Steps = append(whole.Steps, step)
	}
	if again, _ := fails(ctx, whole); !again { // the error is that of ctx
		return first
	}
	before := smallest
	_, _ = minimize.Minimize(ctx, whole, fails) // likewise
	if smallest == before {
		return first
	}
	final, end := s.until(0)
	defer end()
	report := s.attempt(final, smallest, last.Seed, tries, tries, wanted{Checker: first.Checker, Report: true})
	if report.Failure == "" || report.Checker != first.Checker {
		return first
	}
	return failed{smallest, report}
}
