package search

import (
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

// A conclusion is the step that gives a search its verdict, its checklist and its advice after the last test.
type conclusion struct {
	subject *subject.Subject
	ledger  *ledger
	// changed has the changed lines of the program, or is nil.
	changed *changes.Set
	// ignoresIndexes is true if a test has refuted the indexes in the statuses.
	ignoresIndexes bool
	// hasPreloaded is true if a test has begun with a large state.
	hasPreloaded bool
}

// conclude adds the coverage, the verdict and the advice to the result. interrupted is true if the caller has cancelled
// the search.
func (c *conclusion) conclude(interrupted bool) {
	if problem := c.ledger.storage.problem(); problem != "" {
		c.ledger.tally.Obstruct(harness.StatusUnknown, problem)
	}
	result := &c.ledger.result
	result.Coverage = c.ledger.coverage.Result(c.subject.Scope())
	c.changed.Report(&result.Coverage)
	c.changed.Explain(result.Failures)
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

// save writes the files of the search, and points runs/latest to the run that a person will look at first.
func (c *conclusion) save() error {
	result := &c.ledger.result
	result.Latest = c.ledger.lastRun
	if len(result.Failures) > 0 {
		result.Latest = result.Failures[0].Run.Dir
	}
	for i, listed := range result.Coverage.Listed {
		if !files.Exists(listed.Report) {
			// The run was not kept, so the page must not link to it.
			result.Coverage.Listed[i].Report = ""
		}
	}
	return publish.Exploration(c.subject.Plan.Runs, result)
}
