package rules

import (
	"context"
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Checker reports whether the script of a run has reached its situation. The run is unknown otherwise. It never finds
// a violation.
type Checker struct{ Script *schedule.Script }

// Name is "script".
func (Checker) Name() string { return "script" }

// Check reads the story of the script, which is also its evidence.
func (c Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	rule, _ := Named(c.Script.Rule) // the story of a rule of a later release can be read too
	table := &checkers.Table{
		Title: "The script " + c.Script.Rule, Text: rule.Statement, Columns: []string{"attempt", "time", "what happened"},
	}
	for i, attempt := range evidence.Attempts(run.History) {
		number := strconv.Itoa(i + 1)
		for _, move := range attempt.Moves {
			table.Rows = append(table.Rows, []string{number, checkers.Clock(move.At), move.Text})
		}
		if attempt.Why != "" {
			table.Rows = append(table.Rows, []string{number, "", "this attempt missed the situation: " + attempt.Why})
		}
	}
	reach := rule.ReachIn(run.History, run.Logs)
	if reach.Why != "" {
		summary := fmt.Sprintf("the script %s did not reach its situation: %s", c.Script.Rule, reach.Why)
		return checkers.Result{Verdict: checkers.Unknown, Summary: summary, Evidence: table}
	}
	summary := fmt.Sprintf("the script %s reached its situation", c.Script.Rule)
	return checkers.Result{Verdict: checkers.Valid, Summary: summary, Evidence: table}
}

// Reach is how far a script has come.
type Reach struct {
	Story      []evidence.Move // of the first attempt that has reached its end
	Why        string          // the situation did not occur; empty if it did
	Unfit      bool            // the system lacks something that the script needs
	NoSnapshot bool            // only the evidence of a snapshot is missing
}

// ReachIn returns how far the rule's script has come in a run. logs has the path of each node's log.
func (r Rule) ReachIn(history []histories.Event, logs map[string]string) Reach {
	reach := Reach{Why: "the run ended first"}
	for _, attempt := range evidence.Attempts(history) {
		switch {
		case attempt.Outcome == "":
		case attempt.Outcome != evidence.ScriptReached:
			reach = Reach{Why: attempt.Why, Unfit: attempt.Outcome == evidence.ScriptUnfit}
		case r.Snapshots && !logsSnapshotTransfer(logs):
			why := fmt.Sprintf("no node logged that it sent or installed a snapshot within %d writes; either it logs no "+
				"such line, or `vary` has no threshold that is low enough", backlog)
			return Reach{Why: why, NoSnapshot: true}
		default:
			return Reach{Story: attempt.Moves}
		}
	}
	return reach
}

// snapshotTransfer matches a line about a snapshot that goes from one node to another. A node also takes, loads and
// restores snapshots of its own, so these words prove nothing.
var snapshotTransfer = lazy.Compile(`(?i)\b(install|receiv|sen[dt]|replac)[^\n/]{0,40}snapshot|` +
	`snapshot[^\n/]{0,40}\b(installed|received|sent|from (the )?leader)\b`)

// maxLogBytes is how much of the end of a log is searched.
const maxLogBytes = 16 << 20

func logsSnapshotTransfer(logs map[string]string) bool {
	for _, path := range logs {
		text, _ := files.Tail(path, 0, maxLogBytes) // the checker of logs reports one that cannot be read
		if snapshotTransfer.MatchString(text) {
			return true
		}
	}
	return false
}
