// Package reports writes the reports of a finished run: an HTML page, a text for the terminal, JUnit XML, Markdown,
// annotations, pictures. It shows the history and the results of the checkers, and decides nothing.
//
// The names, values, errors and log lines of a run are untrusted: they come from a system that is being broken on
// purpose. No writer lets them become markup, script, a link or a control sequence of a terminal. Every writer masks
// what is obviously secret.
package reports

import (
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/timeline"
	"github.com/capsize-raft/capsize/internal/run/verdict"
)

// Run is the input of every report.
type Run struct {
	ID, Name  string
	Started   time.Time
	Ended     time.Time // zero: the checker was killed
	Dir       string
	Command   string   // the command line that repeats the run
	Plan      []Field  // the resolved plan, in order
	Inputs    []Field  // files that repeat the run on another machine: name and content
	Elsewhere string   // the command for that, in their directory
	Needs     []string // what that machine needs besides
	Install   string   // the command that builds, in a clone, the Capsize that made the run; empty: unknown
	Virtual   bool     // the run was simulated, and has no wall clock
	Past      Past
	System    string
	Release   string     // of the system, as its program reports it; empty: unknown
	Version   string     // of Capsize
	Job       rundir.Job // of CI; zero: none
	// Environment describes the machines.
	Environment []Field
	Nodes       []string
	Seed        uint64
	Verdict     string                 // "valid", "invalid", "unknown", "harness failed"
	Title, Kind string                 // of a failure; empty: those of [TitleOf]
	Headline    string                 // one sentence
	Harness     []string               // what failed in the harness itself
	Warnings    []string               // what is alarming about the system, although it proves no violation
	Notes       []string               // what a reader must know to interpret the results
	Advice      []string               // those of Notes that say what to correct in the system file
	Conditions  []rundir.Condition     // of the plan, without which shrinking has tried the test
	Shared      []evidence.SharedEvent // with the tests of a search that have failed in the same way
	Origin      string                 // the commit that has introduced the failure, with the evidence of its bisection
	Changed     []string               // the changed lines of a working copy that the evidence names
	Hint        string                 // how to go past the violation; it has several lines
	HasKnown    bool                   // the run has met a known finding of its system file
	Results     []checkers.Result
	Limits      checkers.Limits // of the checkers
	History     []histories.Event
	Faults      histories.FaultEffects // by name
	Traces      map[string]string      // node to the path of its trace, below Dir; nodes without a trace are absent
	Logs        map[string]string      // node to the path of its log, likewise
	Messages    map[string]string      // node to the path of the record of its messages, likewise
	Derived     bool                   // hooks in a Raft library have made the traces, and not the nodes
	Keys        *follow.Record         // where the keys of a script were stored; may be nil

	mask *mask.Mask // for the lines of those files; nil until the run is masked
	// happened is the timeline of the masked history; nil until the run is masked.
	happened *timeline.Timeline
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

// Field is one key of the plan.
type Field struct{ Key, Value string }

// harnessFailed is the verdict of a run that is no evidence about the system.
const harnessFailed = "harness failed"

// TitleOf names the failure of a run in at most 80 characters, such as "Stale read on n1". The kind, such as
// "stale-read", is the same wherever and whenever the anomaly occurs, so failures can be grouped by it.
// Both are empty unless a checker has made the run invalid or unknown.
func TitleOf(r *Run) (title, kind string) {
	return verdict.TitleOf(r.Verdict, r.Results, r.checked(), r.Keys)
}
