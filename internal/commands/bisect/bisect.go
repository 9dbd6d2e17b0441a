// Package bisect finds the commit that has introduced the failure of a run. [Run] builds commits of the system in a
// work tree of its own, and gives each of them variants of the failed test.
//
// A failure proves that a commit has the bug, but a pass proves little, because most bugs need a certain timing. So the
// bisection itself only proposes a commit. That commit is named once its rate of failures has been measured, and each
// of its parents has passed so many variants that chance cannot explain the difference. Otherwise the result is a
// range.
//
// One test can fail for several bugs, of which an older one may have been fixed since. So a variant counts as failed
// only if it fails in the same way as the run, and a commit is named only if the commits after it fail in that way too.
//
// The user's repository is only read.
package bisect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// DefaultBudget is the budget of [Options] that have none.
const DefaultBudget = 20 * time.Minute

// Options say what to bisect.
type Options struct {
	// Run is the directory of a run with the verdict invalid, or of one whose cluster did not start.
	Run harness.Directory
	// Good is a revision that is believed not to have the bug. Bad is one that has it, and defaults to the commit that
	// the run has recorded.
	Good, Bad string
	// Budget is the time for all builds and tests. The tests that are active at its end take a few seconds to stop.
	Budget time.Duration
	// BuildTime is how long the builds may take before they count towards the budget.
	BuildTime time.Duration
	// Out receives a line for each step. It may be nil.
	Out io.Writer
}

// An Outcome is the kind of answer that a bisection has.
type Outcome string

// These are the outcomes. Only Found accuses a commit.
const (
	// Found means that one commit and those after it fail, and that its parents do not.
	Found Outcome = "found"
	// Range means that the evidence does not suffice to name a commit, even if only one is left.
	Range Outcome = "range"
	// Older means that the good commit and those after it fail too.
	Older Outcome = "older"
	// NotReproduced means that the bad commit has not failed, or could not be tested.
	NotReproduced Outcome = "not-reproduced"
)

// Result is the answer of a bisection.
type Result struct {
	Outcome Outcome `json:"outcome" mask:"-"`
	// Commits has the guilty commit if it was found, or the commits of the range with the newest first.
	Commits []Commit `json:"commits,omitempty"`
	// Evidence is one sentence without a full stop that gives the answer and its reason, such as "commit 0123456789ab
	// fails 7 of 10 variants, and its parent 0 of 300".
	Evidence string `json:"evidence"`
	// Notes say what else has affected the answer, such as a commit that does not build.
	Notes []string `json:"notes,omitempty"`
	// BadFailures counts the variants that the bad commit has failed, and GoodPasses those that the good one has passed.
	BadFailures int `json:"badFailures,omitempty"`
	GoodPasses  int `json:"goodPasses,omitempty"`
	// Followed is the way in which a variant had to fail to count.
	Followed results.Symptom `json:"followed,omitzero"`
	// Further has the other mechanisms with which the guilty commit has failed. It is empty if a parent has failed in a
	// similar way, because they may then come from an older bug.
	Further []results.Symptom `json:"further,omitempty"`
	// WasAbsent is true if some commit has had enough variants to show that it does not fail in that way.
	WasAbsent bool `json:"wasAbsent,omitempty"`
	// Variants counts the variants of each commit that was tested with the system file of the run, including those of
	// the run's [Background].
	Variants map[string]results.VariantCounts `json:"variants,omitempty" mask:"-"`
}

// String returns the evidence and the notes as one sentence, after the guilty commit if there is one.
func (r *Result) String() string {
	text := strings.Join(append([]string{r.Evidence}, r.Notes...), "; ")
	if r.Outcome == Found {
		return r.Commits[0].String() + ": " + text
	}
	return text
}

// AddToReports writes the guilty commit, as [Result.String] describes it, into the reports of a run with its failure.
// They are what a user attaches to a ticket.
func AddToReports(run harness.Directory, origin string) error {
	facts, err := rundir.LoadFacts(run)
	if err != nil || facts.Origin == origin {
		return err
	}
	facts.Origin = origin
	if err := facts.Save(run); err != nil {
		return err
	}
	_, _, err = harness.Redraw(run)
	return err
}

// Commit is a commit of the system under test.
type Commit struct {
	Hash    string `json:"hash" mask:"-"`
	Subject string `json:"subject"`
}

// String returns the short hash and the subject.
func (c Commit) String() string { return short(c.Hash) + " " + c.Subject }

// short abbreviates a hash as the reports of a run do.
func short(hash string) string { return fmt.Sprintf("%.12s", hash) }

// Run bisects until it has an answer, the budget is used up or ctx ends. In the last two cases the result says what is
// known by then. An error means that the bisection could not begin. It is a [harness.UsageError] if the cause is the
// run, the revisions or the repository, such as a shallow clone, and its text then says what to do.
func Run(ctx context.Context, o Options) (result *Result, err error) {
	o.Budget = cmp.Or(o.Budget, DefaultBudget)
	o.Out = cmp.Or(o.Out, io.Discard)
	failed, err := loadFailure(o.Run)
	if err != nil {
		return nil, err
	}
	bad := cmp.Or(o.Bad, failed.commit)
	if bad == "" {
		return nil, refuse("the run has recorded no commit, so name the one that fails with --bad")
	}
	commits, err := readHistory(ctx, failed.repository, o.Good, bad)
	if err != nil {
		return nil, err
	}
	tree, err := newWorkTree(failed.repository)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, tree.remove()) }()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	budget := &budgetClock{end: time.Now().Add(o.Budget), buildTime: o.BuildTime}
	budget.timer = time.AfterFunc(o.Budget, func() { cancel(errBudget) })
	defer budget.timer.Stop()

	fmt.Fprintf(o.Out, "bisecting %s in %s for at most %s: %s\n", commits, failed.repository, o.Budget, failed.Title())
	result = bisectWith(ctx, newTester(failed, tree, budget), commits, o)
	result.Notes = append(result.Notes, tree.notes...)
	if commits.good != commits.named {
		result.Notes = append(result.Notes, fmt.Sprintf("%s is no ancestor of the bad commit, so their merge base %s "+
			"has served as the good commit", short(commits.named), short(commits.good)))
	}
	if result.Outcome == NotReproduced && failed.isModified && ctx.Err() == nil {
		result.Notes = append(result.Notes, "the run had uncommitted changes, which may be the cause: to test them, "+
			"commit them and name that commit with --bad")
	}
	return result, nil
}

// errBudget is the cause of a context whose budget is used up.
var errBudget = errors.New("the budget has ended")

// A budgetClock ends a bisection with its budget.
type budgetClock struct {
	timer *time.Timer
	end   time.Time
	// buildTime is what is left of [Options].BuildTime.
	buildTime time.Duration
}

// pause stops the clock until resume is called, or until the time for builds is used up.
func (c *budgetClock) pause() (resume func()) {
	began := time.Now()
	c.timer.Reset(time.Until(c.end) + c.buildTime)
	return func() {
		paused := min(time.Since(began), c.buildTime)
		c.buildTime -= paused
		c.end = c.end.Add(paused)
		c.timer.Reset(time.Until(c.end))
	}
}

// bisectWith searches with the system file of the run. If the good commit fails with that file but has another one, a
// change of the file may be the cause, so a second search gives each commit its own.
func bisectWith(ctx context.Context, t *tester, commits *history, o Options) *Result {
	bounds := limitsOf(o.Budget, t.subject.Timing.WallClock)
	result := newSearch(commits, t.test, bounds, o.Out).runAfter(ctx, t.failure.background)
	if result.Outcome != Older || !t.hasUnusedFile() {
		return result
	}
	fmt.Fprintln(o.Out, "the good commit has another system file, so each commit is now tested with its own")
	t.preferOwnFiles()
	followed := Background{Followed: recurrence.Identity(result.Followed)}
	second := newSearch(commits, t.test, bounds, o.Out).runAfter(ctx, followed)
	second.Variants = nil // A later bisection begins with the system file of its run.
	if second.Outcome == Older {
		return second
	}
	if second.Outcome != Found {
		result.Notes = append(result.Notes, "the good commit has failed with the system file of the run, but its own "+
			"file differs, so a change of that file may be the cause")
		return result
	}
	second.Notes = append(second.Notes, "each commit was tested with its own system file; with that of the run the "+
		"good commit fails too, so a change of this file has caused the failure or has uncovered it")
	return second
}

// refuse returns the error for something that the user can correct.
func refuse(format string, args ...any) error {
	return &harness.UsageError{Reason: fmt.Sprintf(format, args...)}
}
