package hunt

import (
	"context"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// Exploration configures [Explore].
type Exploration = search.Options

// Explore calibrates itself on a system, and then runs many short, different tests until one finds a violation or the
// budget is used up. It is checker explore.
func Explore(ctx context.Context, e Exploration) (*reports.Exploration, error) {
	return search.Run(ctx, e)
}

// Rules is like [Explore], but runs only the scripts of the rules of Raft, each once. It ignores Budget, and has no
// limit unless RulesBudget is set. A name selects a rule or a topic, and without names all rules run. It is checker
// rules.
func Rules(ctx context.Context, e Exploration, names ...string) (*reports.Exploration, error) {
	return search.Rules(ctx, e, names)
}

// Blind is [Explore] for a known bug: it returns the first violation, and how long it took to find it.
func Blind(ctx context.Context, e Exploration) (Found, error) {
	result, err := Explore(ctx, e)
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
