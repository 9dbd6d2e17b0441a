package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// noBudget is the budget of a test without a deadline. No search takes that long.
const noBudget = 365 * 24 * time.Hour

// searchFunc is [search.Run], or a function like it.
type searchFunc func(context.Context, trial.Runner, search.Options) (*results.Exploration, error)

// search runs a search for at most a time, where 0 leaves only the deadline of the test. Its files are removed after
// the test, unless that has failed or checker lab shows them.
func (r *runner) search(t *testing.T, run searchFunc, o search.Options, budget time.Duration) *results.Exploration {
	t.Helper()
	runs, err := rundir.NewTimeDirectory(subtests.RunsDirectory(), r.usual.Name, time.Now())
	if err != nil {
		t.Fatalf("simulation: %v", err)
	}
	r.t.Cleanup(func() {
		if !r.t.Failed() && subtests.Command() == "" && r.plan.Expect == "" {
			_ = os.RemoveAll(runs) // It is in a temporary directory.
		}
	})
	o.Plan.Runs = runs
	o.Budget = cmp.Or(budget, noBudget)
	if deadline, limited := r.t.Deadline(); limited {
		o.Budget = max(1, min(o.Budget, time.Until(deadline)-margin))
	}
	o.RulesBudget = o.Budget
	if r.choice.repeats {
		o.Parallel = 1
	}
	if subtests.Command() != "" {
		o.Out = progressWriter{}
	}
	ctx, cancel := before(r.t, searchMargin, 0)
	defer cancel()
	if r.plan.Expect != "" {
		o.By = []string{r.plan.Expect}
		o.Shrink = 0
		o.Progress = func(_, failures int) {
			if failures > 0 {
				cancel()
			}
		}
	}
	result, err := run(ctx, r, o)
	if err != nil {
		t.Fatalf("simulation: %v", err)
	}
	r.completeFailures(result)
	return result
}

// searchSeeds tries some seeds of a plan.
func (r *runner) searchSeeds(t *testing.T, o search.Options, count int) *results.Exploration {
	t.Helper()
	o.Tests = count
	o.Source = func(s *subject.Subject) sources.Source { return &seeds{subject: s, choice: r.choice, left: count} }
	return r.search(t, search.Run, o, r.plan.Budget)
}

// testSeeds tries the seeds of the plan, or only the one that the environment names, and decides the test.
func (r *runner) testSeeds() {
	t, plan := r.t, r.plan
	t.Helper()
	count := plan.Seeds
	if r.choice.repeats {
		count = tries
	}
	o := search.Options{Plan: r.usual, Shrink: r.shrinkBudget, Interim: r.announceFailure()}
	result := r.searchSeeds(t, o, count)
	// An expected bug may need a fault that only drawn tests have. These cannot fail a test that would pass without them.
	if plan.Expect != "" && len(result.Failures) == 0 && !r.choice.draws && plan.given.canExplore() {
		r.choice.draws = true
		if drawn := r.searchSeeds(t, o, count); len(drawn.Failures) > 0 {
			result = drawn
		}
	}
	r.publish(result)

	tried := describeSeeds(result, count)
	if r.choice.repeats {
		tried = words.Plural(result.Tests, "run") + " of this seed"
	}
	switch {
	case len(result.Failures) > 0 && plan.Expect != "" && !r.choice.repeats:
		t.Logf("as expected:\n%s", describeFailure(result.Failures[0]))
	case len(result.Failures) > 0:
		t.Fatalf("%s\n(%s)", describeFailure(result.Failures[0]), tried)
	case plan.Expect != "" && !r.choice.repeats:
		t.Fatalf("%s found no violation, but was expected to (%s)%s", plan.Expect, tried, describeUndecided(result))
	case result.Tests == 0:
		t.Fatalf("no seed was completed within %s: raise -timeout or Budget (%s)", result.Spent.Round(time.Second), tried)
	case r.choice.repeats && result.Failed == 0 && result.Obstacle.Reason == "":
		// A small test has too few operations for the verdict valid.
		tried = "no violation in " + tried
	case result.Status != int(rundir.StatusValid):
		t.Fatalf("%s (%s)%s", result.Headline, tried, describeUndecided(result))
	}
	t.Log(tried)
	logRemarks(t, result)
}

// announceFailure returns a function that prints the first failure at once if shrinking follows, because the log of a
// test is lost if something ends its process.
func (r *runner) announceFailure() func(*results.Exploration) {
	if r.shrinkBudget == 0 || r.plan.Expect != "" {
		return nil
	}
	var once sync.Once
	return func(so *results.Exploration) {
		for _, f := range so.Failures {
			once.Do(func() {
				fmt.Fprintf(os.Stderr, "%s: a seed has failed, and is now made smaller; to repeat it: %s\n", r.t.Name(), f.Command)
			})
		}
	}
}

// publish tells checker lab about a search, if that command has started the test. It does not if the plan expects a
// failure, because the result would then be misread.
func (r *runner) publish(result *results.Exploration) {
	if subtests.Command() == "" || r.plan.Expect != "" {
		return
	}
	err := publish.SearchPage(result)
	if err = errors.Join(err, subtests.Write(os.Stdout, subtests.Result{Search: result.Dir})); err != nil {
		r.t.Errorf("print the result: %v", err)
	}
}

// progressWriter passes the progress of a search to checker lab.
type progressWriter struct{}

func (progressWriter) Write(text []byte) (int, error) {
	return len(text), subtests.Write(os.Stdout, subtests.Result{Progress: string(text)})
}
