package results

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Night is a nightly run: nightly.json, the input of its page and its other reports.
type Night struct {
	Started  time.Time     `json:"started"`
	Ended    time.Time     `json:"ended,omitzero"`          // zero: it is in progress, or was killed
	Runs     string        `json:"runs" mask:"-"`           // the store
	Matrix   string        `json:"matrix" mask:"-"`         // its file
	Only     []string      `json:"only,omitempty" mask:"-"` // patterns of the tests' names; empty: all
	Shard    string        `json:"shard,omitempty"`         // "3/10": the third of ten parts; empty: the whole matrix
	Command  string        `json:"command" mask:"-"`        // that repeats it
	Seed     uint64        `json:"seed"`
	Budget   time.Duration `json:"budget"`
	Spent    time.Duration `json:"spent"`
	Parallel int           `json:"parallel"` // concurrent runs
	Machine  string        `json:"machine"`
	Capsize  string        `json:"capsize"`
	Job      rundir.Job    `json:"job,omitzero"`
	Status   int           `json:"status"`            // exit status
	LeftOut  int           `json:"leftOut,omitempty"` // combinations that no system supports
	Tests    []NightTest   `json:"tests"`             // in the order in which they are run
	Worse    []Worse       `json:"worse,omitempty"`
	Compared string        `json:"compared,omitempty"`         // with which nightly runs, or why with none
	Made     []Made        `json:"made,omitempty"`             // all its runs, for cleaning up
	Removed  []string      `json:"removed,omitempty" mask:"-"` // runs that were deleted
	Notes    []string      `json:"notes,omitempty"`
	// Orphans has a sentence for each test with an open failure that the last night had and this one lacks.
	Orphans []string `json:"orphans,omitempty"`
	// Assertions are those of the systems that some run must reach.
	Assertions []NightAssertion `json:"assertions,omitempty"`
	// Format says which releases can continue from this record. It is 0 in a record without failures to pass on.
	Format int `json:"format,omitempty"`
	// PullRequest is true if the night has tested a pull request. Later nights ignore its record.
	PullRequest bool `json:"pullRequest,omitempty"`
	// Page is the path of the page, once that has been written. The record does not store it.
	Page string `json:"-" mask:"-"`
}

// Made is a run of a nightly run, also one that no test has as its result. Without a path it is in progress, or the
// nightly run was killed.
type Made struct {
	Path    string    `json:"path,omitempty" mask:"-"`
	ID      string    `json:"id,omitempty" mask:"-"`
	Name    string    `json:"name" mask:"-"`
	Seed    uint64    `json:"seed"`
	Started time.Time `json:"started"`
	Verdict string    `json:"verdict,omitempty" mask:"-"`
}

// Worse is a performance regression relative to earlier nightly runs.
type Worse struct {
	What string `json:"what"` // "operations per second"
	TrendChange
}

// Expected is the expected verdict of a test.
type Expected string

const (
	ExpectValid   Expected = "valid"
	ExpectInvalid Expected = "invalid" // a known bug that the checkers must detect
	ExpectEither  Expected = "either"  // a system with a known bug that does not occur in every run
)

// Outcome is the result of a test in a nightly run: a verdict, or one of the others.
type Outcome string

const (
	NotRun   Outcome = ""               // the budget was used up, or the nightly run was interrupted
	Valid    Outcome = "valid"          // without a violation
	Invalid  Outcome = "invalid"        // with a violation
	Unknown  Outcome = "unknown"        // undecided
	Failed   Outcome = "harness failed" // twice: no evidence about the system
	Foreseen Outcome = "invalid, as expected"
	Missed   Outcome = "missed"    // a known bug was not detected
	Calm     Outcome = "no faults" // valid, but no requested fault took effect
)

// Mark returns the symbol of an outcome, so that it is not shown by colour alone.
func (o Outcome) Mark() string {
	switch o {
	case Valid, Foreseen:
		return "✓"
	case Invalid, Missed:
		return "✗"
	case Failed:
		return "!"
	case NotRun:
		return "–"
	}
	return "?"
}

// Again is the suffix of the names of runs that repeat a failure with its seed and schedule. So a test's own name has
// one run for each nightly run.
const Again = "-again"

// NightTest is a test of a nightly run.
type NightTest struct {
	Name     string `json:"name" mask:"-"`   // the same in every nightly run; also that of its runs
	Nth      int    `json:"nth,omitempty"`   // number of the repetition, from 1
	System   string `json:"system" mask:"-"` // with its release
	Workload string `json:"workload" mask:"-"`
	Faults   string `json:"faults" mask:"-"`
	Cluster  string `json:"cluster" mask:"-"`

	Expect     Expected    `json:"expect,omitempty"`
	Quarantine *Quarantine `json:"quarantine,omitempty"`
	Before     []Outcome   `json:"before,omitempty"` // in the last nightly runs that ran it, the latest last

	Outcome Outcome       `json:"outcome,omitempty"`
	Why     string        `json:"why,omitempty"`    // reason, where no run has it
	Run     *NightRun     `json:"run,omitempty"`    // of the outcome
	Again   []NightRun    `json:"again,omitempty"`  // repetitions of a failure
	Failed  []NightRun    `json:"failed,omitempty"` // whose harness failed
	Took    time.Duration `json:"took,omitempty"`   // of all runs
	// Search is the directory of the test's search below the store, explore/<time>; empty if the test is one run.
	Search string `json:"search,omitempty" mask:"-"`
	// OtherSearch is the directory of a second search, and Tested says what all of them have covered.
	OtherSearch string `json:"otherSearch,omitempty" mask:"-"`
	Tested      string `json:"tested,omitempty"`
	// Searches has the summary of each search, including one that is in progress or could not run.
	Searches []SearchSummary `json:"searches,omitempty"`
	// Activity says what the test was last doing, until it has an outcome.
	Activity string `json:"activity,omitempty"`

	// Commit and Branch are checked out where the system file or the working copy is, and Modified is true if a file
	// differs from that commit. LastCommit is that of the last night in which the test was decided.
	Commit     string `json:"commit,omitempty" mask:"-"`
	Branch     string `json:"branch,omitempty" mask:"-"`
	Modified   bool   `json:"modified,omitempty"`
	LastCommit string `json:"lastCommit,omitempty" mask:"-"`
	// Uncompared says why the night cannot tell whether a failure of the test is new. It is empty if it can.
	Uncompared string `json:"uncompared,omitempty"`
	// Failures and Rotation are what the next night continues from.
	Failures []*NightFailure `json:"failures,omitempty"`
	Rotation *Rotation       `json:"rotation,omitempty"`
	// Suspects has the violations that no search has decided yet. Each night tries them again.
	Suspects []*NightFailure `json:"suspects,omitempty"`
}

// NightRun is a run of a test.
type NightRun struct {
	Path string `json:"path,omitempty" mask:"-"` // below the store: <name>/<time>; empty: it has no directory
	rundir.Digest
}

// Link returns a pointer to the run, for templates.
func (r NightRun) Link() *NightRun { return &r }

// Quarantine marks a known failure, with its end and its issue.
type Quarantine struct {
	Until   string `json:"until"`
	Issue   string `json:"issue"`
	Expired bool   `json:"expired,omitempty"`
}

// Title returns the test's name, with the number of the repetition.
func (t *NightTest) Title() string {
	if t.Nth == 0 {
		return t.Name
	}
	return fmt.Sprintf("%s #%d", t.Name, t.Nth)
}

// Red reports whether the test has failed or has an open failure, and is not quarantined.
func (t *NightTest) Red() bool { return t.HasFailed() && !t.Quarantined() }

// HasFailed reports whether the test has failed or has an open failure, even if it is quarantined.
func (t *NightTest) HasFailed() bool {
	return t.Outcome == Invalid || t.Outcome == Missed || t.HasOpenFailure()
}

// Quarantined reports whether the test's outcome is ignored.
func (t *NightTest) Quarantined() bool { return t.Quarantine != nil && !t.Quarantine.Expired }

// New reports whether the outcome differs from that of the last nightly run that ran the test, or is the first.
func (t *NightTest) New() bool {
	return t.Outcome != NotRun && (len(t.Before) == 0 || t.Before[len(t.Before)-1] != t.Outcome)
}

// Rate returns how many repetitions reproduced the failure: "3 of 5". It ignores those whose harness failed.
func (t *NightTest) Rate() string {
	of, again := t.repeats()
	if of == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d", again, of)
}

func (t *NightTest) repeats() (of, again int) {
	for _, run := range t.Again {
		if run.Verdict != harnessFailed {
			of++
		}
		if run.Verdict == string(checkers.Invalid) {
			again++
		}
	}
	return of, again
}

// Headline summarizes the nightly run in one sentence.
func (n *Night) Headline() string {
	var red, fresh, withKnown int
	count := make(map[Outcome]int)
	for i := range n.Tests {
		t := &n.Tests[i]
		if t.Quarantined() {
			continue
		}
		count[t.Outcome]++
		if t.Run != nil && t.Run.HasKnown {
			withKnown++
		}
		if t.Outcome == Invalid || t.Outcome == Missed {
			red++
			if t.hasNewFailure() {
				fresh++
			}
		}
	}
	ran := n.Ran() - count[Failed] - count[Calm]
	var parts []string
	failures := n.OpenBugs()
	onlySearches := len(n.Tests) > 0 && len(n.Which((*NightTest).IsSearch)) == len(n.Tests)
	switch {
	case len(failures) > 0 && (onlySearches || red == 0):
		states := countStates(failures, FailureNew, FailureFirstSeen, FailureRemains, FailureUndecided)
		parts = append(parts, words.Plural(len(failures), "failure")+": "+states)
	case ran == 0 && n.Ran() == 0 && len(n.Searched())+len(n.Activities()) > 0:
		parts = append(parts, "No failure so far")
	case ran == 0:
		parts = append(parts, "No test ran")
	case red > 0:
		parts = append(parts, fmt.Sprintf("%d of %s failed, %d new", red, words.Plural(ran, "test"), fresh))
	case ran == count[Unknown]:
		parts = append(parts, "No test passed")
	case onlySearches:
		parts = append(parts, "No failure")
	default:
		parts = append(parts, words.Plural(ran-count[Unknown], "test")+" passed")
	}
	if closed := countStates(n.ClosedBugs(), FailureGone, FailureDropped); closed != "" {
		parts = append(parts, closed)
	}
	parts = append(parts, n.doubts()...)
	counted := func(tests int) string {
		switch {
		case !onlySearches:
			return fmt.Sprint(tests)
		case tests == 1:
			return "1 search"
		}
		return fmt.Sprint(tests, " searches")
	}
	if withKnown > 0 {
		parts = append(parts, counted(withKnown)+" with known findings")
	}
	if c := count[Unknown]; c > 0 {
		parts = append(parts, counted(c)+" undecided")
	}
	if c := count[Calm]; c > 0 {
		parts = append(parts, fmt.Sprintf("%d without faults", c))
	}
	if c := count[Failed]; c > 0 {
		parts = append(parts, words.Plural(c, "harness failure"))
	}
	return strings.Join(parts, "; ") + "."
}

// doubts returns the parts of the headline that say what the night may have missed.
func (n *Night) doubts() (parts []string) {
	if suspects := n.SuspectedBugs(); len(suspects) > 0 {
		parts = append(parts, words.Plural(len(suspects), "undecided failure"))
	}
	if len(n.Orphans) > 0 {
		parts = append(parts, words.Plural(len(n.Orphans), "failed test")+" no longer run")
	}
	if lost := n.LostChecks(); len(lost) > 0 {
		parts = append(parts, words.Plural(len(lost), "lost check"))
	}
	return parts
}

// IsSearch reports whether the test is a search. One that has not run or has failed is known only by its faults.
func (t *NightTest) IsSearch() bool { return t.Search != "" || t.Faults == "explore" }

// hasNewFailure reports whether a test that has failed did not fail in that way before.
func (t *NightTest) hasNewFailure() bool {
	if len(t.Failures) == 0 || t.Uncompared != "" {
		return t.New()
	}
	return slices.ContainsFunc(t.Failures, (*NightFailure).IsFresh)
}

// Ran returns the number of tests with an outcome.
func (n *Night) Ran() int {
	ran := 0
	for i := range n.Tests {
		if n.Tests[i].Outcome != NotRun {
			ran++
		}
	}
	return ran
}

// Verdict returns the verdict of the nightly run.
func (n *Night) Verdict() string {
	return map[int]string{
		0: string(checkers.Valid), 1: string(checkers.Invalid), 2: string(checkers.Unknown), 3: harnessFailed,
	}[n.Status]
}

// Which returns the matching tests, by name.
func (n *Night) Which(is func(*NightTest) bool) []*NightTest {
	var tests []*NightTest
	for i := range n.Tests {
		if is(&n.Tests[i]) {
			tests = append(tests, &n.Tests[i])
		}
	}
	slices.SortStableFunc(tests, func(a, b *NightTest) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Nth, b.Nth))
	})
	return tests
}

// Activities says what the tests of an unfinished night were last doing.
func (n *Night) Activities() []string {
	active := n.Which(func(t *NightTest) bool { return t.Activity != "" && n.Ended.IsZero() })
	return lists.Map(active, func(t *NightTest) string { return t.Title() + ": " + t.Activity })
}

// NightAssertion is an assertion for Antithesis that some run of its system must reach.
type NightAssertion struct {
	System  string `json:"system" mask:"-"` // with its release, if the plans name one
	Type    string `json:"type"`            // "Always", "Sometimes", "Reachable"
	Message string `json:"message"`
	Place   string `json:"place,omitempty"` // in the source
	Reached bool   `json:"reached,omitempty"`
}

// Word returns the outcome for lists.
func (t *NightTest) Word() string {
	switch {
	case t.Outcome == NotRun && t.Activity != "":
		return "not finished"
	case t.Outcome == NotRun:
		return "not run"
	case t.Quarantined():
		return string(t.Outcome) + ", quarantined"
	}
	return string(t.Outcome)
}

// What describes the outcome of a test in a sentence.
func (t *NightTest) What() string {
	switch {
	case t.Outcome == NotRun:
		return t.Why
	case t.Outcome == Missed && t.Run != nil:
		return "Known bug not detected: " + t.Run.Headline
	case t.Outcome == Calm:
		return "No requested fault took effect: unsupported on this cluster, or the run was too short"
	case t.Run != nil:
		return t.Run.Finding()
	case len(t.Failed) > 0:
		return t.Failed[len(t.Failed)-1].Finding()
	default:
		return t.Why
	}
}

// Searched returns the tests whose searches have run.
func (n *Night) Searched() []*NightTest {
	return n.Which(func(t *NightTest) bool { return t.Search != "" || len(t.Searches) > 0 })
}

// LostChecks returns the checks that any search of the night has lost.
func (n *Night) LostChecks() (lost []string) {
	for _, t := range n.Tests {
		for _, s := range t.Searches {
			lost = lists.Union(lost, s.LostChecks)
		}
	}
	return lost
}

// SearchDirs returns the directories of the test's searches below the store.
func (t *NightTest) SearchDirs() []string {
	dirs := append(lists.Map(t.Searches, func(s SearchSummary) string { return s.Dir }), t.Search, t.OtherSearch)
	return lists.Filter(lists.Union(dirs, nil), func(dir string) bool { return dir != "" })
}

// String describes the regression.
func (w Worse) String() string {
	return fmt.Sprintf("%s, %s: %s changed by a factor of %.1f relative to the %d nightly runs before (%s, confidence "+
		"%.1f %%).",
		w.System, w.Series, w.What, w.Ratio, w.Nights, words.Plural(w.Runs, "run"), 100*w.Confidence)
}
