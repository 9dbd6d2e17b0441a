// Package reports presents the result of a run, a search, a night or a comparison, and decides nothing. A program that
// has its own checker needs only [RegisterSection].
//
// Each kind of result is a document, which says what its reports contain. Each format has one writer for all kinds:
// [WriteText], [WriteBrief], [WriteSummary], [WriteJUnit], [WriteAnnotations], [WriteMessage] and [WriteHTML].
// [Table] aligns the rows of these texts, and of the commands whose result is only a list.
//
// The names, values, errors and log lines of a run are untrusted: they come from a system that is being broken on
// purpose. No writer lets them become markup, script, a link or a control sequence of a terminal. What is obviously
// secret is masked before a result becomes a document.
//
// A section of a report is a function from evidence to tables, like those in evidence.go. A new type of evidence also
// needs checkers.RegisterEvidence.
package reports

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/results"
)

// Run is a run that has been judged, from which its reports are written.
type Run struct {
	results.Run

	// Next is the command that a terminal suggests after this run, if it is not empty. It is never saved.
	Next string `json:"-"`

	// mask hides the secrets in the lines of the logs and the traces. It is nil until the run is masked.
	mask *mask.Mask
	// happened is the timeline of the masked history; nil until the run is masked.
	happened *timeline.Timeline
}

// RunOf returns a copy of a run for its reports. It returns an empty run for nil.
func RunOf(record *results.Run) *Run {
	if record == nil {
		return new(Run)
	}
	return &Run{Run: *record}
}

// timeline returns what happened to the nodes. A run that is not masked belongs to its caller, who may still change it.
func (r *Run) timeline() *timeline.Timeline {
	if r.happened != nil {
		return r.happened
	}
	return timeline.New(r.History, r.Nodes, r.Faults, r.Keys)
}

// checked returns the run as the checkers have read it.
func (r *Run) checked() *checkers.Run {
	return &checkers.Run{Started: r.Started, Nodes: r.Nodes, History: r.History, Faults: r.Faults}
}

// Field is a key with its value.
type Field = results.Field

// harnessFailed is the verdict of a run that is no evidence about the system.
const harnessFailed = "harness failed"

// TitleOf names the failure of a run in at most 80 characters, such as "Stale read on n1". The kind, such as
// "stale-read", is the same wherever and whenever the anomaly occurs, so failures can be grouped by it.
// Both are empty unless a checker has made the run invalid or unknown.
func TitleOf(r *Run) (title, kind string) {
	return verdict.TitleOf(r.Verdict, r.Results, r.checked(), r.Keys)
}
