package results

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Exploration is the result of a search: explore.json, and the input of its other reports.
type Exploration struct {
	Verdict  string `json:"verdict" mask:"-"`
	Status   int    `json:"status"` // exit status
	Headline string `json:"headline"`
	// InHeadline says what a summary need not repeat.
	InHeadline InHeadline `json:"inHeadline,omitzero"`
	// InProgress is true if the search had not ended when this was written. It remains so if the search is killed.
	InProgress bool `json:"inProgress,omitempty"`

	Name     string        `json:"name" mask:"-"`
	System   string        `json:"system" mask:"-"`
	Seed     uint64        `json:"seed"`
	Shard    string        `json:"shard,omitempty"` // "2/4"
	Started  time.Time     `json:"started"`
	Virtual  time.Duration `json:"virtual,omitempty"` // that all tests together simulated
	Budget   time.Duration `json:"budget"`
	Spent    time.Duration `json:"spent"`           // until the last test had ended
	Parallel int           `json:"parallel"`        // concurrent tests
	Dir      string        `json:"dir" mask:"-"`    // of its files
	Latest   string        `json:"latest" mask:"-"` // directory of the first failure's run, or of another run

	WorkingCopy *workcopy.State `json:"workingCopy,omitempty"` // set if the system was built from a directory
	// Commit is checked out where the system file or the working copy is. It is empty without Git.
	Commit string `json:"commit,omitempty" mask:"-"`
	// Rotation is set if the search is one of a series, as those of nightly runs are.
	Rotation *Rotation `json:"rotation,omitempty"`

	Tests      int     `json:"tests"`            // with those of the calibration
	Decided    int     `json:"decided"`          // of them: valid or invalid
	Calm       int     `json:"calm,omitempty"`   // of the valid ones: a calibration, or no fault took effect
	Failed     int     `json:"failed,omitempty"` // of the undecided ones: the harness failed or lost nodes
	Overloaded int     `json:"overloaded"`       // of all: while the machine was overloaded
	Outside    float64 `json:"outside"`          // share of their time for starting, stopping and judging

	// Rules has the results of the scripts, if the search has run them. With OnlyRules it has had no other tests.
	Rules     Checklist `json:"rules,omitempty"`
	OnlyRules bool      `json:"onlyRules,omitempty"`
	// RulesLeftOut is the number of applicable rules if the search has run no scripts, for example because of its flags.
	RulesLeftOut int `json:"rulesLeftOut,omitempty"`
	// Stages has the results of the scripts that interrupt long procedures, if the search has run them.
	Stages Stages `json:"stages,omitempty"`
	// DiskErrors has the results of the scripts in which a single operation of a disk fails. The stage of an entry is
	// the kind of that operation.
	DiskErrors Stages `json:"diskErrors,omitempty"`
	// Examinations has the results of the scripts that examine a node right after a procedure or a disk error.
	Examinations Stages `json:"examinations,omitempty"`

	Calibration *Calibration `json:"calibration,omitempty"` // nil: the search ended before that
	Failures    []Failure    `json:"failures,omitempty"`
	Undecided   []Undecided  `json:"undecided,omitempty"`
	Coverage    Coverage     `json:"coverage"`
	Warnings    []string     `json:"warnings,omitempty"` // what is alarming, although it proves no violation
	Notes       []string     `json:"notes,omitempty"`
	Advice      []string     `json:"advice,omitempty"`  // what the user could add to search deeper
	LeftOut     []string     `json:"leftOut,omitempty"` // the kinds of tests that the search has avoided
	// Suspects has the violations that the search could neither count nor excuse. Each has a Doubt.
	Suspects []Failure `json:"suspects,omitempty"`
	// SetAside says what looked like a violation, but also happens without faults or breaks no promise of the system.
	SetAside []string `json:"setAside,omitempty"`
	// FirstWarnings has the first warning of each kind, and Caveats has the notes which say that a test checked less than
	// it seems. Even a short output shows both.
	FirstWarnings []rundir.Warning `json:"firstWarnings,omitempty"`
	Caveats       []string         `json:"caveats,omitempty"`
	// Known has each known finding of the system file with the number of its tests, and KnownTests counts the tests that
	// have met any.
	Known      []known.Count `json:"known,omitempty"`
	KnownTests int           `json:"knownTests,omitempty"`
	// CutOffTests counts those that a known finding has ended, or has left without service.
	CutOffTests int `json:"cutOffTests,omitempty"`
	// LostChecks names the checks and the open bugs whose library hooks were missing in some test.
	LostChecks []string `json:"lostChecks,omitempty" mask:"-"`
	// Named has the faults that the user has named, and whether each took effect.
	Named    map[string]bool `json:"named,omitempty"`
	Obstacle Obstacle        `json:"obstacle,omitzero"`
	Job      rundir.Job      `json:"job,omitzero" mask:"-"`
	// Features counts the tests in which each part of the system file has worked, or was in doubt.
	Features rundir.Features `json:"features,omitempty"`
}

// InHeadline says which parts of an exploration its headline has.
type InHeadline struct {
	HasLeftOut  bool `json:"leftOut,omitempty"`
	HasObstacle bool `json:"obstacle,omitempty"`
}

// Obstacle is why an exploration cannot be valid, however many tests pass: an error, for example, or an interruption.
type Obstacle struct {
	Status int    `json:"status"` // the exit status, unless a test has a worse one
	Reason string `json:"reason"`
}

// Calibration is what an exploration has measured before its tests.
type Calibration struct {
	Election   time.Duration `json:"election"` // from the loss of the leader until the others serve; 0: not measured
	Latency    time.Duration `json:"latency"`  // median
	LatencyP99 time.Duration `json:"latencyP99"`
	Throughput float64       `json:"throughput"` // operations per second
	Start      time.Duration `json:"start"`      // to start, stop and judge a run
	Durable    bool          `json:"durable"`    // the system claims to keep its data when a process ends
	// KeysVisible is true if the first write of a script was found in the files of a majority. That was KeysLag after its
	// acknowledgement at the earliest.
	KeysVisible bool          `json:"keysVisible,omitempty"`
	KeysLag     time.Duration `json:"keysLag,omitempty"`
}

func (c Calibration) String() string {
	text := "election not measured"
	if c.Election > 0 {
		text = "election " + words.Duration(c.Election)
	}
	text += fmt.Sprintf(", latency %s, %.0f operations/s", words.Duration(c.Latency), c.Throughput)
	if !c.Durable {
		text += ", no durable data"
	}
	if c.KeysVisible {
		text += ", keys visible in the files"
	}
	return text
}

// Failure is a kind of violation that an exploration has found, with the smallest run that shows it.
type Failure struct {
	Kind     string        `json:"kind" mask:"-"`
	Cause    string        `json:"cause,omitempty"` // the words of the log with which a node exited, without numbers
	Checker  string        `json:"checker" mask:"-"`
	Title    string        `json:"title"`
	Headline string        `json:"headline"`
	Tests    int           `json:"tests"`          // that failed in this way
	After    time.Duration `json:"after"`          // when the first of them had its verdict
	First    string        `json:"first" mask:"-"` // its report
	Report   string        `json:"report" mask:"-"`
	Command  string        `json:"command" mask:"-"`        // that repeats the run of Report
	Real     string        `json:"real,omitempty" mask:"-"` // of a simulation: its command with real processes
	Repeated string        `json:"repeated,omitempty"`      // how the repetitions went; empty: there were none
	Before   string        `json:"before,omitempty"`        // size of the first test; empty: it did not fail again
	Shrunk   string        `json:"shrunk,omitempty"`        // size of the smallest test
	Hint     string        `json:"hint,omitempty"`          // how to go past it; it has several lines
	LookAt   string        `json:"lookAt,omitempty"`        // a sentence that names the code of its likely cause
	Shared   string        `json:"shared,omitempty"`        // a line for each event that its tests have in common
	Rule     string        `json:"rule,omitempty" mask:"-"` // whose script has found it
	Run      *Run          `json:"-" mask:"-"`
	// Changed has a line for each changed line of the source that the evidence of the failure names.
	Changed string `json:"changed,omitempty"`
	// Debug is the command that repeats the failure under a debugger, unless that is Command with --debug.
	Debug string `json:"debug,omitempty" mask:"-"`
	// Doubt says why the violation of a suspect does not count.
	Doubt string `json:"doubt,omitempty"`
	// Release says whether the release fails the same test, if the search has tested a working copy.
	Release string `json:"release,omitempty"`
	// LikelyCause says what went wrong in the system, and Mechanism is the same for all failures of one bug. Each is
	// empty if the evidence does not show it.
	LikelyCause string `json:"likelyCause,omitempty"`
	Mechanism   string `json:"mechanism,omitempty" mask:"-"`
}

// Undecided counts the tests of an exploration that have no result for the same reason.
type Undecided struct {
	Reason  string `json:"reason"` // a checker, or a kind of failure of the harness
	Tests   int    `json:"tests"`
	Example string `json:"example"`         // what the first of them says
	Report  string `json:"report" mask:"-"` // of the first
}

// Coverage is what the tests of an exploration have reached.
type Coverage struct {
	Operations int            `json:"operations"` // that succeeded
	Workloads  map[string]int `json:"workloads"`  // tests, by workload
	Nodes      []int          `json:"nodes"`      // sizes of the clusters
	Faults     map[string]int `json:"faults"`     // that took effect, by name
	Triggered  int            `json:"triggered"`  // faults that began at a log line or a role change
	Elections  int            `json:"elections"`
	Snapshots  int            `json:"snapshots"` // log lines that mention one, except routine ones
	Templates  int            `json:"templates"` // kinds of log lines
	States     int            `json:"states"`    // distinct abstract states of the cluster
	Growth     []StatesAt     `json:"growth"`    // each time that their number grew
	Untested   []Untested     `json:"untested,omitempty"`
	// Preloaded is the number of tests that began with a large state.
	Preloaded int `json:"preloaded,omitempty"`
	// Listed has the first tests in the order in which they ended, and some later ones that were not valid.
	Listed []ListedTest `json:"listed,omitempty"`
	// Code has the program's own packages, if it is a Go program in virtual time.
	Code []PackageCoverage `json:"code,omitempty" mask:"-"`
	// Changed is set if that program was built from a directory.
	Changed *ChangedCode `json:"changed,omitempty"`
	// Marks replaces Changed in the result of a worker. Only the checker that has built the program can interpret it.
	Marks []byte `json:"marks,omitempty" mask:"-"`
}

// ListedTest is a row in the list of the tests of an exploration.
type ListedTest struct {
	Seed       uint64         `json:"seed"`
	Verdict    string         `json:"verdict" mask:"-"`
	Title      string         `json:"title,omitempty"`         // unless it is valid
	Rule       string         `json:"rule,omitempty" mask:"-"` // whose script it has run
	Calibrates bool           `json:"calibrates,omitempty"`    // it has only measured or started the system
	Workload   string         `json:"workload,omitempty" mask:"-"`
	Nodes      int            `json:"nodes"`
	Faults     map[string]int `json:"faults,omitempty"`          // that took effect, by name
	Operations int            `json:"operations"`                // that succeeded
	Report     string         `json:"report,omitempty" mask:"-"` // if its run was kept
}

// Untested is something that no test of an exploration has had.
type Untested struct {
	Kind string `json:"kind" mask:"-"` // "fault", "workload" or "check"
	Name string `json:"name" mask:"-"`
	Why  string `json:"why"`
}

// StatesAt is the number of distinct states at a time of an exploration.
type StatesAt struct {
	At     time.Duration `json:"at"`
	States int           `json:"states"`
}

// FaultCount returns the number of faults that took effect.
func (c Coverage) FaultCount() (sum int) {
	for _, count := range c.Faults {
		sum += count
	}
	return sum
}

// StatesBy returns the number of distinct states until a time.
func (c Coverage) StatesBy(at time.Duration) (states int) {
	for _, point := range c.Growth {
		if point.At <= at {
			states = point.States
		}
	}
	return states
}

// StillGrows reports whether the last quarter of the time has added more than a tenth of the states.
func (e *Exploration) StillGrows() bool {
	return 10*e.Coverage.StatesBy(e.Spent*3/4) < 9*e.Coverage.States
}

// Found says when, by which checker and how often the failure was found.
func (f Failure) Found() string {
	found := fmt.Sprintf("by %s, in %s", f.Checker, words.Plural(f.Tests, "test"))
	if f.Rule != "" {
		found += ", with the script " + f.Rule
	}
	if f.After == 0 { // The former simulator of the reference node has stored no times.
		return found
	}
	return "after " + words.Duration(f.After) + ", " + found
}

// Page returns the path of the page of the search.
func (e *Exploration) Page() string { return filepath.Join(e.Dir, rundir.SearchPage) }

// SearchSummary is what a search says about itself. Both its own summary and that of a night are written from it, so a
// night cannot leave anything out.
type SearchSummary struct {
	// Dir is set by a night, and is the directory of the search below the store. It is empty if there is none.
	Dir        string       `json:"dir,omitempty" mask:"-"`
	Verdict    string       `json:"verdict" mask:"-"`
	Headline   string       `json:"headline"`
	LostChecks []string     `json:"lostChecks,omitempty" mask:"-"`
	Changed    *ChangedCode `json:"changed,omitempty"`
	Warnings   []string     `json:"warnings,omitempty"`
	// Failures has the title of each failure.
	Failures []string `json:"failures,omitempty"`
	// Items say what was tested, and what was not or remains undecided.
	Items []SummaryItem `json:"items,omitempty"`
}

// SummaryItem is a line of a [SearchSummary].
type SummaryItem struct {
	Key   string `json:"key" mask:"-"`
	Value string `json:"value"`
}
