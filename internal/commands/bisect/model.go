package bisect

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/capsize-raft/capsize/internal/judge/recurrence"
)

// A Model stands for a system whose bugs are known, so that the answers of bisections can be compared with the truth.
type Model struct {
	Repository string
	// Shown is the failure of the run that is bisected.
	Shown recurrence.Identity
	// Variant runs a variant of the failed test with a commit, and returns its failure, or nil if it passes.
	Variant func(commit string) *recurrence.Identity
}

// Bisect is like [Run], but asks the model instead of building and testing the commits. It reads only the [Background]
// of the run.
func (m Model) Bisect(ctx context.Context, o Options) (*Result, error) {
	background, err := loadBackground(o.Run)
	if err != nil {
		return nil, err
	}
	commits, err := readHistory(ctx, m.Repository, o.Good, o.Bad)
	if err != nil {
		return nil, err
	}
	background.Followed = cmp.Or(background.Followed, m.Shown)
	wanted := recurrence.Failure{Symptoms: append(background.Symptoms, m.Shown)}
	test := func(ctx context.Context, commit string, t *tally, isDone func() bool) error {
		for !isDone() && ctx.Err() == nil {
			began := time.Now()
			shown := m.Variant(commit)
			answer, _ := wanted.Classify(recurrence.Test{Violation: shown, IsDecided: true})
			t.addVariant(answer, *cmp.Or(shown, new(recurrence.Identity)))
			t.spent += time.Since(began)
		}
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.Budget, errBudget)
	defer cancel()
	return newSearch(commits, test, limitsOf(o.Budget, false), io.Discard).runAfter(ctx, background), nil
}
