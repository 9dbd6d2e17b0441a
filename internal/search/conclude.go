package search

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// A conclusion is the step that gives a search its verdict, its checklist and its advice after the last test.
type conclusion struct {
	subject *subject.Subject
	ledger  *ledger
	// changed has the changed lines of the program, or is nil.
	changed *changes.Set
	// namedRules has the names with which the user has selected the rules.
	namedRules []string
	// undecidedRules names the rules that no attempt has tested in full.
	undecidedRules []string
	// hasPreloaded is true if a test has begun with a large state.
	hasPreloaded bool
	// repeatsFailure is true if the tests are variants of one that has failed.
	repeatsFailure bool
}

// conclude adds the coverage, the verdict and the advice to the result. interrupted is true if the caller has cancelled
// the search.
func (c *conclusion) conclude(interrupted bool) {
	if problem := c.ledger.storage.problem(); problem != "" {
		c.ledger.tally.Obstruct(rundir.StatusUnknown, problem)
	}
	if lost := c.checksLostByChange(); len(lost) > 0 {
		c.ledger.tally.Obstruct(rundir.StatusUnknown, "The working copy has lost the checks of "+lists.And(lost)+
			"; to accept that, pass --require-complete=false")
	}
	result := &c.ledger.result
	result.Coverage = c.ledger.coverage.Result(c.subject.Scope())
	c.changed.Report(&result.Coverage)
	if total := c.ledger.testingTime + c.ledger.overhead; total > 0 {
		result.Outside = float64(c.ledger.overhead) / float64(total)
	}
	if interrupted {
		c.ledger.tally.Interrupt()
	}
	if result.Calibration != nil {
		c.ledger.nameUndecidedValues()
	}
	// The verdict depends on the coverage and on all that the steps above have added to the tally.
	c.ledger.tally.Conclude(result)
	if len(result.Failures) == 0 && result.Calibration != nil {
		result.Advice = c.advice()
	}
}

// checksLostByChange returns the checks whose hooks do not fit a working copy, unless the user accepts an incomplete
// check. The change that has removed a hook is the code that most needs its check. The variants of a failure only ask
// whether that recurs, so package recurrence decides which lost checks matter to them.
func (c *conclusion) checksLostByChange() []string {
	required := c.subject.Plan.RequireComplete
	isAccepted := required != nil && !*required
	if c.subject.Described.WorkingCopy == nil || c.repeatsFailure || isAccepted {
		return nil
	}
	return lists.Filter(c.ledger.result.LostChecks, c.subject.Described.Judges)
}

// save writes the files of the search, and points runs/latest to the run that a person will look at first.
func (c *conclusion) save() error {
	result := &c.ledger.result
	for i := range result.Failures {
		c.ledger.noteUnwritten(c.nameChangedLines(&result.Failures[i]))
	}
	result.Latest = c.ledger.lastRun
	if len(result.Failures) > 0 {
		result.Latest = result.Failures[0].Run.Dir
	}
	unlinkMissing(result)
	return publish.Exploration(c.subject.Plan.Runs, result)
}

// nameChangedLines adds the changed lines that the evidence of a failure names to the failure and to the reports of its
// run. Shrinking replaces that run, so they are looked up each time the result is saved.
func (c *conclusion) nameChangedLines(f *results.Failure) error {
	places := c.changed.NamedIn(reports.RunOf(f.Run))
	f.Changed = strings.Join(places, "\n")
	if slices.Equal(places, f.Run.Changed) {
		return nil
	}
	dir := rundir.Directory(f.Run.Dir)
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return err
	}
	facts.Changed = places
	if err := facts.Save(dir); err != nil {
		return err
	}
	return trial.Redescribe(c.subject.Runner, f, dir)
}
