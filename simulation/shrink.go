package simulation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/run/recurrence"
	"github.com/capsize-raft/capsize/internal/search/minimize"
	"github.com/capsize-raft/capsize/internal/search/replay"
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
	case plan.reduced || plan.Rules || plan.checksSetup:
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
	again replay.Comparison // with another run of it in a new process
}

// explain returns the text of a failure, after it has repeated the test and made it smaller.
func (s *searching) explain(m message) string {
	s.t.Helper()
	if m.Checker == "" { // it hangs or cannot run
		s.result.Failure = s.failureOf(s.plan, m)
		return m.Failure
	}
	if s.shrinkBudget > 0 { // the log of a test is lost if something ends its process
		fmt.Fprintf(os.Stderr, "%s: seed %d has failed, and is now made smaller; to repeat it: %s\n", s.t.Name(), m.Seed,
			repeatLine(s.t, s.plan, m.Seed))
	}
	ctx, cancel := s.until(0)
	defer cancel()
	first := failed{plan: s.plan, message: m}
	first.again = s.compareAgain(ctx, first)
	if s.shrinkBudget == 0 {
		return s.describeFailure(first)
	}
	smallest, err := s.shrink(ctx, first)
	if err != nil {
		return fmt.Sprintf("%s\n(not made smaller: %v)", s.describeFailure(first), err)
	}
	return s.describeFailure(smallest) +
		fmt.Sprintf("\nsmaller than %s=%d: faults: %d instead of %d, operations: %d instead of %d",
			seedVariable, first.Seed, len(smallest.Faults), len(first.Faults), smallest.Operations, first.Operations)
}

func (s *searching) describeFailure(f failed) string {
	s.result.Failure = s.failureOf(f.plan, f.message)
	s.result.Failure.Again = f.again.Text
	text := f.Failure
	if s.hooked {
		s.result.Failure.Debug = debugLine(s.t, f.plan, f.Seed)
		text += "\ndebug: " + s.result.Failure.Debug
	}
	return text + "\nagain: " + f.again.Text
}

// shrink returns the smallest test that it finds to fail like the first one, with its report. The error says why there
// is none.
func (s *searching) shrink(ctx context.Context, first failed) (failed, error) {
	s.t.Helper()
	limited, cancel := s.until(s.shrinkBudget)
	defer cancel()
	k := &shrinking{searching: s, first: first, smallest: failed{message: message{Seed: first.Seed}}}
	whole := caseOf(first)
	again, err := k.fails(limited, whole)
	if err != nil {
		return failed{}, errShrinkTimeEnded
	}
	if !again {
		return failed{}, errors.New("the test did not fail in the same way with its faults as a written schedule")
	}
	_, _ = minimize.Minimize(limited, whole, k.fails) // the error is that of the context
	switch {
	case len(k.smaller) > 0:
		return k.reportSmallest(ctx)
	case limited.Err() != nil:
		return failed{}, errShrinkTimeEnded
	}
	return failed{}, errors.New("no smaller test failed")
}

var errShrinkTimeEnded = errors.New("no smaller test failed in time; " + shrinkVariable + "=10m tries more of them")

// caseOf returns the whole test of a failure.
func caseOf(f failed) minimize.Case {
	drawn := f.plan.of(f.Seed)
	whole := minimize.Case{
		TimeLimit: drawn.TimeLimit, Nodes: drawn.Nodes, Concurrency: drawn.Concurrency, Keys: 1, Rate: drawn.Rate,
	}
	for _, step := range f.Faults {
		if step.When == nil { // without their lane, all steps of an event would begin at the first one
			step.Lane = 0
			step.Entry = ""
		}
		whole.Steps = append(whole.Steps, step)
	}
	return whole
}

// shrinking is the state of [searching.shrink].
type shrinking struct {
	*searching
	first    failed
	smallest failed   // it has no plan until the whole test has failed again
	smaller  []failed // the tests that have failed after the whole one, from the largest to the smallest
}

// fails tries a case with the seed of the smallest test, and then with the next ones, because a change of the test
// also changes the order of goroutines. Each seed runs once, unless the first failure did not repeat exactly.
func (k *shrinking) fails(ctx context.Context, c minimize.Case) (bool, error) {
	if c.Nodes < min(assumed.MinNodes, k.plan.Nodes) { // it might fail only because a single node never elects itself
		return false, nil
	}
	seed := k.smallest.Seed
	plan, err := k.plan.reduce(smaller{
		Seed: seed, Nodes: c.Nodes, Clients: c.Concurrency, Rate: c.Rate, Time: c.TimeLimit, Faults: c.Steps,
	})
	if err != nil {
		return false, nil // such as a fault on a node that is gone
	}
	runs := recurrence.Repetitions(k.smallest.Runs, confidence)
	want := wanted{Checker: k.first.Checker, Identity: k.first.Identity}
	var each int
	switch {
	case k.first.again.Exact:
		each = 1
	case k.smallest.plan == nil:
		each = runs // the whole test has failed with this seed
	default:
		each = 2
		want.Twice = true
	}
	m := k.attempt(ctx, plan, seed, runs, each, want)
	if ctx.Err() != nil || m.Failure == "" || m.Checker != k.first.Checker {
		return false, ctx.Err()
	}
	if k.smallest.plan != nil {
		k.smaller = append(k.smaller, failed{plan: plan, Seed: m.Seed})
	}
	k.smallest = failed{plan: plan, message: m}
	return true, nil
}

// reportSmallest returns the smallest test that fails again, with its report. If the runs of a seed differ, a test can
// have failed by a rare chance, and the one before it is of more use.
func (k *shrinking) reportSmallest(ctx context.Context) (failed, error) {
	want := wanted{Checker: k.first.Checker, Identity: k.first.Identity, Report: true}
	for _, test := range slices.Backward(k.smaller) {
		test.message = k.attempt(ctx, test.plan, test.Seed, tries, tries, want)
		if test.Failure != "" && test.Checker == k.first.Checker {
			test.again = k.compareAgain(ctx, test)
			return test, nil
		}
		if ctx.Err() != nil {
			return failed{}, errors.New("a smaller test failed, but -timeout left no time for its report")
		}
	}
	return failed{}, errors.New("the smaller tests that failed did not fail again")
}
