// Package results has the records of runs, searches, nights and comparisons as plain data, with the methods that decide
// something from them: which failures are one bug, for example, and whether a test fails its night.
//
// A search or a night keeps its state in these types, and saves them as JSON. Later releases read that JSON, so a field
// keeps its name and its meaning. Package reports presents the records, and this package does not import it.
//
// In a new record, give names and paths the tag mask:"-", and save it with rundir.WriteJSON, which masks the secrets in
// all other fields.
package results

import (
	"cmp"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Run is a run that has been judged, with its history.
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
	Title, Kind string                 // empty unless the run has failed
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
	Timing      reading.Timing // what the times in the history are
	History     []histories.Event
	Faults      histories.FaultEffects // by name
	Traces      map[string]string      // node to the path of its trace, below Dir; nodes without a trace are absent
	Logs        map[string]string      // node to the path of its log, likewise
	Derived     bool                   // hooks in a Raft library have made the traces, and not the nodes
	Keys        *follow.Record         // where the keys of a script were stored; may be nil
	// Moments has what the nodes did at the events that the cause cites, beginning with the most direct one.
	Moments []calls.Moment
}

// Field is a key with its value, as a plan or a summary lists them.
type Field = struct{ Key, Value string }

// harnessFailed is the verdict of a run that is no evidence about the system.
const harnessFailed = string(Failed)

// Past is what earlier runs of a test say about a run that is invalid. The zero value says nothing.
type Past struct {
	Invalid   int         // invalid runs in a row, with this one
	Since     time.Time   // start of the first of them
	LastValid *EarlierRun // nil: none is known
}

// EarlierRun is an earlier run of the same test.
type EarlierRun struct {
	Started time.Time
	Job     rundir.Job
	Report  string // address relative to the later run's report; empty: the report is not on this machine
}

// Link returns the address of the run's report or CI job. CI servers archive each job separately, so their address
// comes first.
func (e *EarlierRun) Link() string { return cmp.Or(e.Job.File("report.html"), e.Report) }
