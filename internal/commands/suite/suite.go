// Package suite runs cases, and compares their outcomes with what is expected of them. The tests of a night, the runs
// of a comparison, saved tests, real bugs, mutants and planted bugs are all such cases, and [Run] is their only loop.
//
// A case that may crash, or that needs a user namespace or another build of the checker, makes a [Call].
package suite

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// Case is a test with an expectation. D is what the test tells besides its outcome.
type Case[D any] struct {
	Name string
	// Expect is empty or [results.ExpectValid] unless the system has a bug.
	Expect results.Expected
	// Test returns what it has found, whatever is expected. An error ends the whole suite.
	Test func(context.Context) (results.Outcome, D, error)
}

// Result is the result of a case.
type Result[D any] struct {
	// Index is the position of the case in its suite.
	Index int
	Name  string
	// Outcome is [results.Foreseen] or [results.Missed] if the expectation of the case changes that of its test.
	Outcome results.Outcome
	Details D
	Took    time.Duration
}

// Run begins the cases in their order, with at most parallel of them at a time, and returns their worst status. It
// calls finish, unless that is nil, with one result after the other. After an error or the end of ctx it begins no
// further case, and the status is at best unknown.
func Run[D any](
	ctx context.Context, cases []Case[D], parallel int, finish func(Result[D]) error,
) (worst harness.Status, err error) {
	var mu sync.Mutex
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	finished := 0
	for i, c := range cases {
		group.Go(func() error {
			if running.Err() != nil {
				return nil
			}
			began := time.Now()
			found, details, err := c.Test(running)
			if err != nil {
				return err
			}
			result := Result[D]{i, c.Name, compare(found, c.Expect), details, time.Since(began)}
			mu.Lock()
			defer mu.Unlock()
			finished++
			worst = worst.Worse(StatusOf(result.Outcome))
			if finish == nil {
				return nil
			}
			return finish(result)
		})
	}
	err = group.Wait()
	if finished < len(cases) {
		worst = worst.Worse(harness.StatusUnknown)
	}
	return worst, err
}

// compare returns the outcome of a case, given that of its test.
func compare(found results.Outcome, expect results.Expected) results.Outcome {
	switch {
	case found == results.Invalid && (expect == results.ExpectInvalid || expect == results.ExpectEither):
		return results.Foreseen
	case expect == results.ExpectInvalid && found != results.Failed && found != results.NotRun:
		return results.Missed
	}
	return found
}

// OutcomeOf returns the outcome of a test with an exit status.
func OutcomeOf(status harness.Status) results.Outcome { return results.Outcome(status.String()) }

// StatusOf returns the exit status for the outcome of a case.
func StatusOf(outcome results.Outcome) harness.Status {
	switch outcome {
	case results.Valid, results.Foreseen:
		return harness.StatusValid
	case results.Invalid, results.Missed:
		return harness.StatusInvalid
	case results.Failed:
		return harness.StatusFailed
	}
	return harness.StatusUnknown
}
