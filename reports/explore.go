package reports

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// Exploration is the result of a search: explore.json, and the input of its other reports.
type Exploration struct {
	Verdict  string `json:"verdict" mask:"-"`
	Status   int    `json:"status"` // exit status
	Headline string `json:"headline"`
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
		text = "election " + duration(c.Election)
	}
	text += fmt.Sprintf(", latency %s, %.0f operations/s", duration(c.Latency), c.Throughput)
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

// byCount lists names with their counts, the largest first.
func byCount(counts map[string]int) string {
	names := namesByCount(counts)
	for i, name := range names {
		names[i] = fmt.Sprintf("%s %d", name, counts[name])
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// covered returns what the tests have reached, why some have no result, and how to search deeper.
func (e *Exploration) covered() []Field {
	c := e.Coverage
	fields := []Field{{"tests", e.effort()}}
	if len(e.Rules) > 0 && !e.OnlyRules {
		fields = append(fields, Field{"rules", e.Rules.String()})
	}
	if len(e.Stages) > 0 {
		fields = append(fields, Field{"stages", e.Stages.String()})
	}
	if e.Calibration != nil && !e.OnlyRules {
		var growth []string
		for quarter := range time.Duration(4) {
			growth = append(growth, grouped(c.StatesBy((e.Spent*(quarter+1))/4+time.Millisecond)))
		}
		fields = append(fields, []Field{
			{"system", e.Calibration.String()},
			{"clients", fmt.Sprintf("%s succeeded, on %s nodes; tests by workload: %s", plural(c.Operations, "operation"),
				strings.ReplaceAll(strings.Trim(fmt.Sprint(c.Nodes), "[]"), " ", ", "), byCount(c.Workloads))},
			{"faults", fmt.Sprintf("%s; %d began at a log line or a role change", byCount(c.Faults), c.Triggered)},
			{"events", c.events()},
			{"states", "distinct states of the cluster after each quarter of the time: " + strings.Join(growth, ", ")},
		}...)
	}
	if c.Preloaded > 0 {
		fields = append(fields, Field{"preload", plural(c.Preloaded, "test") + " began with a large state"})
	}
	fields = append(fields, c.codeFields()...)
	fields = append(fields, e.knownFields()...)
	for _, f := range e.Suspects {
		fields = append(fields, Field{"suspect", fmt.Sprintf("%s: %s\n%s", f.Title, f.Doubt, f.Report)})
	}
	for _, u := range e.Undecided {
		fields = append(fields, Field{"unknown", fmt.Sprintf("%s (%s): %s\n%s", plural(u.Tests, "test"), u.Reason,
			short(oneLine(u.Example), 300), u.Report)})
	}
	for _, note := range e.remarks() {
		fields = append(fields, Field{"note", note})
	}
	for _, advice := range e.Advice {
		fields = append(fields, Field{"add", advice})
	}
	return append(fields, Field{"seed", strings.TrimSpace(fmt.Sprint(e.Seed, " ", e.Shard))})
}

// events returns what the statuses and logs have shown. If they name no leader, the number of elections is unknown.
func (c Coverage) events() string {
	logs := fmt.Sprintf("%s about snapshots, %s of log lines", plural(c.Snapshots, "log line"),
		plural(c.Templates, "kind"))
	if c.Elections == 0 {
		return "observed " + logs + "; no status or log line has named a leader"
	}
	return "observed " + plural(c.Elections, "election") + ", " + logs
}

// testCounts returns how many tests ran in what time, and how many of them were decided.
func (e *Exploration) testCounts() string {
	return fmt.Sprintf("%d in %s, %d decided", e.Tests, duration(e.Spent), e.Decided)
}

// effort returns how many tests ran, and where their time went.
func (e *Exploration) effort() string {
	tests := e.testCounts()
	switch {
	case e.Virtual == 0 && e.Outside == 0: // No test has recorded its times.
		return tests
	case e.Virtual == 0:
		return tests + fmt.Sprintf("; %.0f %% of their time was for starting, stopping and judging", 100*e.Outside)
	case e.Parallel == 0 || e.Virtual < e.Spent*time.Duration(e.Parallel): // the factor would be rounded to 0 or 1
		return tests + "; " + duration(e.Virtual) + " of virtual time"
	}
	return tests + fmt.Sprintf("; %s of virtual time, %.0f times real time for each of %s", duration(e.Virtual),
		e.Virtual.Seconds()/e.Spent.Seconds()/float64(e.Parallel), plural(e.Parallel, "simulator"))
}

// remarks returns the notes, and a warning if the machine was too slow.
func (e *Exploration) remarks() []string {
	if 2*e.Overloaded <= e.Tests {
		return e.Notes
	}
	warning := fmt.Sprintf("the machine was overloaded during %s, which hides a system that stops serving; a lower "+
		"--parallel or --rate may help", plural(e.Overloaded, "test"))
	return append([]string{warning}, e.Notes...)
}

// Found says when, by which checker and how often the failure was found.
func (f Failure) Found() string {
	found := fmt.Sprintf("by %s, in %s", f.Checker, plural(f.Tests, "test"))
	if f.Rule != "" {
		found += ", with the script " + f.Rule
	}
	if f.After == 0 { // seeds of reference nodes have no times
		return found
	}
	return "after " + duration(f.After) + ", " + found
}

// details returns how a failure was found and shrunk.
func (f *Failure) details() []Field {
	var fields []Field
	if f.Changed != "" {
		fields = append(fields, Field{"changed", f.Changed})
	}
	fields = append(fields, Field{"found", f.Found()})
	if f.Shrunk != "" && f.Shrunk != f.Before && f.Rule == "" {
		fields = append(fields, Field{"before", f.Before}, Field{"after", f.Shrunk})
	}
	if f.Repeated != "" {
		fields = append(fields, Field{"again", f.Repeated})
	}
	if f.Release != "" {
		fields = append(fields, Field{"release", f.Release})
	}
	if f.Real != "" {
		fields = append(fields, Field{"real", f.Real})
	}
	if f.Debug != "" {
		fields = append(fields, Field{"debug", f.Debug})
	} else if f.Real != "" || f.Run != nil && f.Run.Virtual {
		fields = append(fields, Field{"debug", f.Command + " --debug"})
	}
	return fields
}

// WriteText writes the result for a terminal, what matters most last. A search that has passed gets only one screen,
// because its page has the rest.
func (e *Exploration) WriteText(w io.Writer, colour bool) error {
	e = mask.Record(e)
	if e.Verdict != string(Valid) || e.OnlyRules {
		return e.writeFullText(w, colour)
	}
	_, err := io.WriteString(w, e.screen(colour))
	return err
}

func (e *Exploration) writeFullText(w io.Writer, colour bool) error {
	t := &terminal{colour: colour}
	items := func(fields []Field) {
		for _, field := range fields {
			t.item(field.Key, field.Value)
		}
	}
	if e.OnlyRules {
		t.checklist(e.Rules)
	}
	t.line("")
	items(e.covered())
	t.line("\n%s  %s", t.paint(colourOf(e.Verdict), strings.ToUpper(e.Verdict)), printable(e.Headline))
	t.lostChecks(e)
	t.changed(e.Coverage.Changed)
	if len(e.Warnings) > 0 {
		t.line("")
		t.warnings(e.Warnings)
	}
	for i, f := range e.Failures {
		t.failure(i+1, f)
	}
	if !strings.HasSuffix(t.String(), "\n\n") { // as after a hint
		t.line("")
	}
	// A search that has found a failure has not tried to reach the other rules.
	missesRules := e.Rules.Count(RuleNotReached) > 0 && (e.OnlyRules || len(e.Failures) == 0)
	t.troubleshooting(isUndecided(e.Verdict) || missesRules)
	t.item("page", e.Page())
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteSummary writes the result in Markdown, with the summary of each failure's run.
func (e *Exploration) WriteSummary(w io.Writer) error {
	e = mask.Record(e)
	var b strings.Builder
	writeHeading(&b, e.Verdict, e.Name, e.Headline)
	e.Summary().writeMarkdown(&b)
	fmt.Fprintf(&b, "\nPage of the search: %s.\n\n", whereInMarkdown(e.Job, e.Page()))
	e.Rules.writeMarkdown(&b)
	for _, f := range e.Failures {
		if err := WriteSummary(&b, f.Run); err != nil {
			return err
		}
		b.WriteString("\n")
		writeList(&b, f.details(), 1000)
		b.WriteString("\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteAnnotations writes a workflow command of GitHub Actions for each failure, or for another result than valid.
func (e *Exploration) WriteAnnotations(w io.Writer) error {
	e = mask.Record(e)
	var b annotations
	for _, f := range e.Failures {
		b.add("error", e.Name+": "+f.Title, f.Headline, "rerun: "+f.Command)
	}
	if len(e.Failures) == 0 && e.Status != 0 {
		b.add("error", e.Name, e.Headline)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteJUnit writes one test suite. It has a case for the search as a whole, and one for each kind of failure, whose
// name is the same in every search.
func (e *Exploration) WriteJUnit(w io.Writer) error {
	e = mask.Record(e)
	var text strings.Builder
	if err := e.writeFullText(&text, false); err != nil {
		return err
	}
	properties := []property{{"verdict", e.Verdict}, {"system", e.System}, {"seed", fmt.Sprint(e.Seed)}}
	suite := newSuite(e.Name, e.Started, append(properties, jobProperties(e.Job, rundir.SearchPage)...))
	suite.Time = xmlSeconds(e.Spent)
	suite.Out = xmlText(text.String())
	var whole testcase
	switch {
	case len(e.Failures) > 0:
		whole.Failure = newTrouble(e.Headline, e.Verdict, text.String())
	case e.Status != 0:
		whole.Error = newTrouble(e.Headline, e.Verdict, text.String())
	}
	suite.add("explore", e.Spent, whole)
	for i, f := range e.Failures {
		what := newTrouble(f.Title, e.Verdict, f.Headline, "rerun: "+f.Command, "report: "+whereIn(f.Run.Job, f.Report))
		suite.add(e.caseName(i), f.After, testcase{Failure: what})
	}
	suite.addRules(e)
	return writeSuites(w, []testsuite{suite})
}
