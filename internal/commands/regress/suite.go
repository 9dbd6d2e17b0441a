package regress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// savedTestsTime is shared by the saved tests, so that they fit into the job for a pull request. That job ends after 45
// minutes, which also have to cover the builds and a search of five.
const savedTestsTime = 30 * time.Minute

// Suite runs saved regression tests. Any violation fails a test, even another one than it was saved for.
type Suite struct {
	// Corpus is the directory of the tests, and Runs that of their results.
	Corpus, Runs string
	// Repeat is the number of runs of each test.
	Repeat int
	// Explore is the time for the variants of each test. If it is nil, they are counted instead.
	Explore *time.Duration
	// Checker gives a plan to a command of the checker, and returns its exit status.
	Checker func(ctx context.Context, plan harness.Plan, command ...string) (harness.Status, error)
	Out     io.Writer
}

// Result is the result of a saved test, as checker regress prints it with --json.
type Result struct {
	Name   string        `json:"name" mask:"-"`
	Result string        `json:"result" mask:"-"`
	Passed bool          `json:"passed"`
	Reason string        `json:"reason,omitempty"`
	Took   time.Duration `json:"took,omitempty"`
	Runs   int           `json:"runs,omitempty"`
	// Variants is the number of variants that were decided besides the runs.
	Variants int `json:"variants,omitempty"`
}

// Run returns the results of the tests that have begun before the end of ctx, and the worst status.
func (s Suite) Run(ctx context.Context, tests []Saved) (all []Result, worst harness.Status) {
	cases := make([]suite.Case[Result], len(tests))
	for i, test := range tests {
		// Equal shares would cut off the variants of a long test, although most tests need little of theirs.
		end := time.Now().Add(savedTestsTime - time.Duration(len(tests)-i-1)*MinTime)
		cases[i].Test = func(ctx context.Context) (results.Outcome, Result, error) {
			verdict, runs, variants := s.test(ctx, test, end)
			r := Result{Name: test.Name, Reason: verdict.Reason, Runs: runs, Variants: variants}
			return suite.OutcomeOf(verdict.Status), r, nil
		}
	}
	worst, _ = suite.Run(ctx, cases, 1, func(done suite.Result[Result]) error { // Nothing returns an error.
		r := done.Details
		r.Result = string(done.Outcome)
		r.Passed = done.Outcome == results.Valid
		r.Took = done.Took
		all = append(all, r)
		return nil
	})
	return all, worst
}

// test runs a test, and then its variants until end unless it has failed.
func (s Suite) test(ctx context.Context, test Saved, end time.Time) (v tally.Verdict, runs, variants int) {
	test.Plan.Runs = s.Runs
	var counted tally.Tally
	var remark string
	err := s.repeat(ctx, test, &counted)
	runs = counted.Tests()
	if err == nil && counted.Count(tally.Violation)+counted.Count(tally.Failed) == 0 && ctx.Err() == nil {
		remark, err = s.vary(ctx, test, time.Until(end), &counted)
	}
	if ctx.Err() != nil {
		counted.Interrupt()
	}
	v = counted.Verdict()
	v.Reason += remark
	if err != nil {
		v = tally.Verdict{Status: harness.StatusFailed, Reason: err.Error()}
	}
	return v, runs, counted.Tests() - runs
}

// maxUndecidedRuns is the number of undecided runs at which a test is unknown, unless more runs than that are wanted.
const maxUndecidedRuns = 5

// repeat runs a test until it finds a violation, or until s.Repeat runs are decided. The user has asked for these runs,
// so neither the other runs nor the variants make up for an undecided one.
func (s Suite) repeat(ctx context.Context, test Saved, counted *tally.Tally) error {
	command := "run"
	if test.Plan.Cluster == plans.Virtual {
		command = "simulate"
	}
	undecided := 0
	for counted.Tests() < s.Repeat && counted.Count(tally.Violation) == 0 && ctx.Err() == nil {
		if undecided == max(maxUndecidedRuns, s.Repeat) {
			reason := fmt.Sprintf("%d of its %d runs were undecided", undecided, undecided+counted.Tests())
			counted.Obstruct(harness.StatusUnknown, reason)
			break
		}
		fmt.Fprintf(s.Out, "\n%s, run %d of %d:\n", test.Name, counted.Tests()+1, s.Repeat)
		status, err := s.Checker(ctx, test.Plan, command)
		if err != nil {
			return err
		}
		outcome := tally.OutcomeOf(status)
		judgement, err := rundir.LoadJudgement(rundir.Directory(filepath.Join(test.Plan.Runs, "latest")))
		if err == nil && judgement.Status == status { // without symbolic links only the status is known
			counted.Heed(tally.Classify(judgement))
			// Once the bug is fixed, a fault may wait for an event that no longer occurs. The variants test the faults.
			if outcome == tally.Undecided && isJudged(judgement) {
				outcome = tally.Calm
			}
		}
		if outcome == tally.Undecided {
			undecided++
		} else {
			counted.Add(outcome, 1)
		}
		if test.Plan.Cluster == plans.Virtual { // the same seed would give the same run
			test.Plan.Seed++
		}
	}
	return nil
}

// isJudged reports whether every checker has passed a run, although its faults may have tested nothing.
func isJudged(j *rundir.Judgement) bool {
	outcome := tally.Classify(j, rundir.NeedFaults).Outcome
	return outcome == tally.Passed || outcome == tally.Calm
}

// vary adds variants to the tally of a test that has passed, and returns a remark for its verdict.
func (s Suite) vary(ctx context.Context, test Saved, share time.Duration, to *tally.Tally) (string, error) {
	wanted := VariantsOf(&test.Plan, share)
	if s.Explore != nil {
		wanted = Variants{Count: math.MaxInt32, Budget: *s.Explore}
	}
	if wanted.Budget == 0 {
		return "; --explore 0 has left out its variants, so a bug that needs another timing would pass", nil
	}
	fmt.Fprintf(s.Out, "\n%s, variants, because the test may have passed by luck:\n", test.Name)
	search, err := s.explore(ctx, test.Plan, wanted)
	if err != nil {
		return "", err
	}
	var failure recurrence.Failure
	err = rundir.ReadJSON(filepath.Join(s.Corpus, test.Name, rundir.FailureFile), &failure)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	to.Merge(TallyOf(search, failure))
	var remark string
	if search.Decided > 0 {
		remark = ", including " + words.Plural(search.Decided, "variant") + " with other seeds and times"
	}
	if s.Explore == nil {
		remark += wanted.Shortfall(search)
	}
	return remark, nil
}

// explore runs variants of a plan, and returns the record of that search.
func (s Suite) explore(ctx context.Context, plan harness.Plan, wanted Variants) (*results.Exploration, error) {
	began := time.Now()
	status, err := s.Checker(ctx, plan, "explore", "--shrink=0", fmt.Sprint("--variants=", wanted.Count),
		fmt.Sprint("--budget=", wanted.Budget))
	if err != nil {
		return nil, err
	}
	searches := filepath.Join(plan.Runs, rundir.SearchesName)
	entries, _ := os.ReadDir(searches) // without the directory there is no result
	for _, entry := range slices.Backward(entries) {
		search, err := publish.LoadSearch(filepath.Join(searches, entry.Name()))
		// Other searches may share the directory.
		if err == nil && search.Name == plan.Name && search.Started.After(began) && !search.InProgress {
			return search, nil
		}
	}
	return nil, fmt.Errorf("the search of its variants has ended with the status %d, and without a result", status)
}
