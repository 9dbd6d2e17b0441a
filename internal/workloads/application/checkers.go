package application

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// answersChecker judges what a [Comparison] has recorded.
type answersChecker struct{ hasReads bool }

// Name is "answers".
func (answersChecker) Name() string { return evidence.AnswersEvent }

// Check is valid only if the comparison was completed.
func (c answersChecker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	if !c.hasReads {
		return checkers.Result{
			Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedReads, Summary: checkers.NotChecked + "there is no read",
		}
	}
	with := func(keys ...string) []*histories.Event { return evidence.Observations(run.History, c.Name(), keys...) }
	table := evidence.TableOf("The comparison of the answers", with())
	if changed := with(evidence.AnswerChanged, evidence.AnswerChangedOnce); len(changed) > 0 {
		return violation(changed[0], table)
	}
	if complete := with(evidence.AnswersComplete); len(complete) > 0 {
		result := checkers.Result{Verdict: checkers.Valid, Summary: complete[0].Error, Evidence: table}
		if len(with(evidence.AnswersRestored)) == 0 {
			result.Needs = checkers.NeedSnapshots
		}
		return result
	}
	why := "the run ended before that"
	if incomplete := with(evidence.AnswersIncomplete); len(incomplete) > 0 {
		why = incomplete[0].Error
	}
	return checkers.Result{
		Verdict: checkers.Unknown, Summary: "not all answers could be compared, because " + why, Evidence: table,
	}
}

// Doubts returns a doubt about an answer that has changed only once.
func (c answersChecker) Doubts(run *checkers.Run) (all []grounds.Doubt) {
	for _, e := range evidence.Observations(run.History, c.Name(), evidence.AnswerChangedOnce) {
		all = append(all, grounds.Doubt{
			Rule: grounds.UnrepeatedChange, Checkers: []string{c.Name()}, From: e.Since, To: e.Time,
			Reason: "it did not change again when the steps were repeated, so a late request or a timer may be the cause; " +
				"if the field may change by itself, add it to `ignore` of its read",
		})
	}
	return all
}

// violation returns the result for an event about a difference, which was seen at its time Since.
func violation(e *histories.Event, table *checkers.Table) checkers.Result {
	title := evidence.ApplicationFindingOf(e).Title
	result := checkers.Result{Verdict: checkers.Invalid, Title: title, Summary: e.Error, Evidence: table}
	return result.WithFindings(checkers.Finding{
		Class: checkers.ClassSafety, From: e.Since, To: e.Since, Title: title, Text: e.Error,
	})
}
