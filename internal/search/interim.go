package search

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file publishes the result of a search while it runs, so that it can be watched, and survives a kill.

// interimInterval is the least time between two interim results, unless the second has a new failure.
const interimInterval = 5 * time.Second

// interim has the state of the publications.
type interim struct {
	// receive is [Options].Interim.
	receive func(*results.Exploration)

	// written is the time of the last result, and violations the number of its failures and suspects.
	written    time.Time
	violations int
}

// publishInterim writes the files of the search as they would be if it ended now.
func (l *ledger) publishInterim() {
	result := l.interimResult()
	if result == nil {
		return
	}
	// The final result reports an error, if that persists.
	_ = publish.Exploration(l.subject.Plan.Runs, result)
	if l.interim.receive != nil {
		l.interim.receive(result)
	}
}

// interimResult returns a result that shares nothing mutable with the ledger, or nil if none is due.
func (l *ledger) interimResult() *results.Exploration {
	violations := len(l.result.Failures) + len(l.result.Suspects)
	if l.result.Dir == "" || violations == l.interim.violations && time.Since(l.interim.written) < interimInterval {
		return nil
	}
	l.interim.written = time.Now()
	l.interim.violations = violations
	draft := l.result
	draft.Notes = slices.Clone(draft.Notes)
	draft.FirstWarnings = slices.Clone(draft.FirstWarnings)
	draft.Coverage = l.coverage.Coverage
	draft.Spent = time.Since(l.subject.Started)
	counted := l.tally
	counted.Obstruct(rundir.StatusUnknown, "The search has not ended")
	counted.Conclude(&draft)
	result := new(results.Exploration)
	if data, err := json.Marshal(draft); err != nil || json.Unmarshal(data, result) != nil {
		return nil
	}
	result.InProgress = true
	if len(result.Failures) == 0 {
		result.Headline = "No violation in " + words.Plural(result.Tests, "test")
		result.InHeadline = results.InHeadline{}
	}
	result.Headline += " so far, after " + words.Seconds(result.Spent) + l.ofLimit()
	for i := range result.Failures {
		result.Failures[i].Run = l.result.Failures[i].Run
	}
	unlinkMissing(result)
	return result
}

// unlinkMissing removes the links to the reports of runs that were not kept.
func unlinkMissing(result *results.Exploration) {
	for i, listed := range result.Coverage.Listed {
		if !files.Exists(listed.Report) {
			result.Coverage.Listed[i].Report = ""
		}
	}
	for i, undecided := range result.Undecided {
		if !files.Exists(undecided.Report) {
			result.Undecided[i].Report = ""
		}
	}
}
