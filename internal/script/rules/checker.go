package rules

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Checker judges the script of a run. The verdict is valid if the script has reached its situation, and unknown if it
// has not. It is invalid if the script has seen something that its rule forbids, which need not show in any answer to
// a client.
type Checker struct {
	// Script names the rule and the options that the run has played. It must not be nil.
	Script *schedule.Script
}

// Name returns "script".
func (Checker) Name() string { return "script" }

// Check reads the story of the script, which is also its evidence.
func (c Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	// An unknown rule is no error, so that the run of a later release can be read too.
	rule, _ := Named(c.Script.Rule)
	attempts := evidence.Attempts(run.History)
	table := storyTable(c.Script.Rule, rule.Statement, attempts)
	if move := rule.forbiddenIn(attempts, run.History); move != nil {
		f := findingOf(move)
		return checkers.Result{Verdict: checkers.Invalid, Title: f.Title, Summary: f.Text, Evidence: table}.WithFindings(f)
	}
	if rule.Snapshots && !hasObservations(run.History) && logsMentionTransfer(run.Logs) {
		// The run comes from an older release, which recorded no evidence of snapshots. The logs show one, so the run
		// counts as valid but unconfirmed.
		rule.Snapshots = false
	}
	reach := rule.With(c.Script.May).ReachIn(run.History)
	if reach.Why != "" {
		summary := fmt.Sprintf("the script %s has not completed a test of its rule: %s", c.Script.Rule, reach.Why)
		if _, hasStalled := evidence.FirstMove(attempts, evidence.ScriptStalled); hasStalled && rule.promisesProgress() {
			summary = fmt.Sprintf("the script %s did not see the progress that its rule demands: %s", c.Script.Rule, reach.Why)
		}
		return checkers.Result{Verdict: checkers.Unknown, Summary: summary, Evidence: table}
	}
	summary := fmt.Sprintf("the script %s reached its situation", c.Script.Rule)
	switch {
	case rule.Variation != nil:
		summary = fmt.Sprintf("the script %s made its change, and so tests no rule", c.Script.Rule)
	case reach.Unobserved != "":
		summary = fmt.Sprintf("the script %s made its moves, but its situation is unconfirmed: %s", c.Script.Rule,
			reach.Unobserved)
	}
	return checkers.Result{Verdict: checkers.Valid, Summary: summary, Evidence: table}
}

// Doubts returns why the finding of a run may be no violation.
func (c Checker) Doubts(run *checkers.Run) []grounds.Doubt {
	// An unknown rule is no error, as in Check.
	rule, _ := Named(c.Script.Rule)
	move := rule.forbiddenIn(evidence.Attempts(run.History), run.History)
	if move == nil {
		return nil
	}
	// A commit without a majority is certain, unless the cluster began with learners.
	if move.Key == evidence.ScriptViolated && len(histories.InitialLearners(run.History)) == 0 {
		return nil
	}
	return []grounds.Doubt{{
		Rule:     grounds.UnprovenObservation,
		Checkers: []string{c.Name()},
		From:     move.At,
		To:       move.At,
		Reason: "the script " + c.Script.Rule + " cannot rule out a late status, an incomplete cut, or quorums that " +
			"`flexible-quorums` or `manages-members` in a system file would declare",
	}}
}

// storyTable returns a table with the moves of all attempts of the named script.
func storyTable(name, statement string, attempts []evidence.Attempt) *checkers.Table {
	table := &checkers.Table{
		Title:   "The script " + name,
		Text:    statement,
		Columns: []string{"attempt", "time", "what happened"},
	}
	for i, attempt := range attempts {
		number := strconv.Itoa(i + 1)
		for _, move := range attempt.Moves {
			table.Rows = append(table.Rows, []string{number, checkers.Clock(move.At), move.String()})
		}
		if attempt.Why != "" {
			table.Rows = append(table.Rows, []string{number, "", "this attempt does not count: " + attempt.Why})
		}
	}
	return table
}

// findingOf returns the finding for a move in which a script saw what its rule forbids.
func findingOf(move *evidence.Move) checkers.Finding {
	f := checkers.Finding{
		Class: checkers.ClassSafety,
		Nodes: strings.Fields(move.Node),
		From:  move.At,
		To:    move.At,
		Text:  move.Text,
		Title: "A script saw what its rule forbids",
	}
	// The only violation that a script can prove is the acknowledgement of a write that no majority had.
	if move.Key == evidence.ScriptViolated {
		f.Title = "Commit without a majority on " + move.Node
	}
	return f
}

// hasObservations reports whether a script has recorded any evidence of its situation, which older releases did not do.
func hasObservations(history []histories.Event) bool {
	return slices.ContainsFunc(evidence.Attempts(history), func(a evidence.Attempt) bool {
		return a.Has(evidence.ScriptConfirmed, evidence.ScriptUnobserved, evidence.ScriptRefuted)
	})
}

// maxLogBytes is how much of the end of a log [logsMentionTransfer] searches. It bounds the memory for a verbose log.
const maxLogBytes = 16 << 20

// logsMentionTransfer reports whether the last [maxLogBytes] of any log mention the transfer of a snapshot. logs has
// the path of each log.
func logsMentionTransfer(logs map[string]string) bool {
	for _, path := range logs {
		// The error is ignored, because the checker of the logs reports a log that cannot be read.
		text, _ := files.Tail(path, 0, maxLogBytes)
		for line := range strings.SplitSeq(text, "\n") {
			if loglines.SnapshotLine(line).IsAboutTransfer() {
				return true
			}
		}
	}
	return false
}
