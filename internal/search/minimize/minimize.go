// Package minimize reduces a failing test to a smaller one that fails in the same way. It only chooses the cases to
// try; the caller runs them, in real or in virtual time.
package minimize

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Case holds the parameters of a test that can be reduced.
type Case struct {
	Steps []schedule.Step
	// Script is the name of the script that chooses the operations and the faults, if the test has one.
	Script string `json:",omitempty"`
	// TimeLimit is how long the clients run.
	TimeLimit time.Duration
	Nodes     int
	// Concurrency is the number of clients.
	Concurrency int
	Keys        int
	// Rate is the number of operations per second, or 0 for no limit.
	Rate float64
	// IsUnprepared is true if the nodes are prepared only for the faults of Steps, and no longer for all those of the
	// first case. That changes the history, but can halve the cost of a trial.
	IsUnprepared bool `json:"-"`
}

// String describes the size of the case in one line.
func (c Case) String() string {
	if c.Script != "" {
		return fmt.Sprintf("the script %s, which chooses its own faults and operations; nodes: %d", c.Script, c.Nodes)
	}
	rate := "unlimited"
	if c.Rate > 0 {
		rate = fmt.Sprint(math.Round(10*c.Rate) / 10)
	}
	return fmt.Sprintf("faults: %d, nodes: %d, clients: %d, keys: %d, operations per second: %s, time: %s",
		len(c.Steps), c.Nodes, c.Concurrency, c.Keys, rate, c.TimeLimit)
}

// size returns the number that each change must reduce. Steps and nodes weigh most, because they cost a reader of the
// case the most effort. [reduce] only asks whether the size has changed, so the exact weights do not matter.
func (c Case) size() float64 {
	const stepWeight, nodeWeight = 100, 10
	size := c.TimeLimit.Seconds() + c.Rate + float64(nodeWeight*c.Nodes+c.Concurrency+c.Keys)
	for _, step := range c.Steps {
		size += stepWeight + step.Duration.Seconds()
	}
	return size
}

// Minimize returns the smallest case that it finds to fail like the first one. It tries one change after the other, and
// repeats all of them until none helps (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input,
// 2002). After an error, such as the end of ctx, the case is the smallest so far.
//
// Time is removed first, because that makes all later trials faster.
func Minimize(
	ctx context.Context, c Case, fails func(ctx context.Context, c Case) (bool, error),
) (Case, error) {
	return reduce(ctx, c, fails, slices.Concat([]pass{withLessTime, withoutSteps, withEarlierSteps}, finalPasses))
}

// WithSuspects is like [Minimize] for a case whose time of failure is known. Each element of suspects is a subset of
// the steps that may suffice. These are tried first, until one fails. Steps are removed before time is, because most
// shorter cases would end before the failure.
func WithSuspects(
	ctx context.Context, c Case, suspects [][]schedule.Step, fails func(ctx context.Context, c Case) (bool, error),
) (Case, error) {
	for _, steps := range suspects {
		if len(steps) >= len(c.Steps) {
			continue
		}
		smaller := c
		smaller.Steps = steps
		failed, err := fails(ctx, smaller)
		if err != nil {
			return c, err
		}
		if failed {
			c = smaller
			break
		}
	}
	return reduce(ctx, c, fails, slices.Concat([]pass{withoutSteps, withEarlierSteps, withLessTime}, finalPasses))
}

// Polish is like [Minimize] for a case that has no step to spare, and whose trials are costly. For each kind of change
// it tries the two largest reductions, and keeps the first that fails. It begins with the load, because that makes the
// later trials faster.
func Polish(ctx context.Context, c Case, fails func(ctx context.Context, c Case) (bool, error)) (Case, error) {
	const maxTrials = 2
	for _, p := range []pass{fewerNodes, lowerRates, fewerClients, fewerKeys} {
		candidates := p(c)
		for _, smaller := range candidates[:min(maxTrials, len(candidates))] {
			failed, err := fails(ctx, smaller)
			if err != nil {
				return c, err
			}
			if failed {
				c = smaller
				break
			}
		}
	}
	return c, nil
}

// reduce applies the passes in turn, and repeats them until none of them finds a smaller case that fails.
func reduce(ctx context.Context, c Case, fails func(context.Context, Case) (bool, error), passes []pass) (Case, error) {
	for {
		before := c.size()
		for _, p := range passes {
			var err error
			c, err = applyPass(ctx, c, fails, p)
			if err != nil {
				return c, err
			}
		}
		if c.size() == before {
			return c, nil
		}
	}
}

// applyPass tries the candidates of one pass in order, and continues from each one that fails. It returns the smallest
// failing case so far, even with an error.
func applyPass(ctx context.Context, c Case, fails func(context.Context, Case) (bool, error), p pass) (Case, error) {
	candidates := p(c)
	for at := 0; at < len(candidates); {
		failed, err := fails(ctx, candidates[at])
		if err != nil {
			return c, err
		}
		if !failed {
			at++
			continue
		}
		c = candidates[at]
		candidates = p(c)
		// The pass continues at the same index, because the candidates before it resemble ones that have just passed.
		// If the new list is too short for that, it continues with the last one. [reduce] returns to the skipped ones.
		at = min(at, max(0, len(candidates)-1))
	}
	return c, nil
}
