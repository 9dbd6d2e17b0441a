package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/trends"
	"github.com/capsize-raft/capsize/internal/run/rundir"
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
	trends.Change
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
func (t *NightTest) Red() bool { return t.bad() && !t.Quarantined() }

func (t *NightTest) bad() bool {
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

// since describes the earlier outcomes: "valid in the last 6 nightly runs".
func (t *NightTest) since() string {
	if len(t.Before) == 0 {
		return "first run"
	}
	last, n := t.Before[len(t.Before)-1], 0
	for i := len(t.Before) - 1; i >= 0 && t.Before[i] == last; i-- {
		n++
	}
	if n == 1 {
		return fmt.Sprintf("%s in the last nightly run", last)
	}
	return fmt.Sprintf("%s in the last %d nightly runs", last, n)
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
	failures := n.failures()
	onlySearches := len(n.Tests) > 0 && len(n.which((*NightTest).isSearch)) == len(n.Tests)
	switch {
	case len(failures) > 0 && (onlySearches || red == 0):
		states := countStates(failures, FailureNew, FailureFirstSeen, FailureRemains, FailureUndecided)
		parts = append(parts, plural(len(failures), "failure")+": "+states)
	case ran == 0 && n.Ran() == 0 && len(n.tested())+len(n.activities()) > 0:
		parts = append(parts, "No failure so far")
	case ran == 0:
		parts = append(parts, "No test ran")
	case red > 0:
		parts = append(parts, fmt.Sprintf("%d of %s failed, %d new", red, plural(ran, "test"), fresh))
	case ran == count[Unknown]:
		parts = append(parts, "No test passed")
	case onlySearches:
		parts = append(parts, "No failure")
	default:
		parts = append(parts, plural(ran-count[Unknown], "test")+" passed")
	}
	if closed := countStates(n.closed(), FailureGone, FailureDropped); closed != "" {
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
		parts = append(parts, plural(c, "harness failure"))
	}
	return strings.Join(parts, "; ") + "."
}

// doubts returns the parts of the headline that say what the night may have missed.
func (n *Night) doubts() (parts []string) {
	if suspects := n.suspects(); len(suspects) > 0 {
		parts = append(parts, plural(len(suspects), "undecided failure"))
	}
	if len(n.Orphans) > 0 {
		parts = append(parts, plural(len(n.Orphans), "failed test")+" no longer run")
	}
	if lost := n.lostChecks(); len(lost) > 0 {
		parts = append(parts, plural(len(lost), "lost check"))
	}
	return parts
}

// isSearch reports whether the test is a search. One that has not run or has failed is known only by its faults.
func (t *NightTest) isSearch() bool { return t.Search != "" || t.Faults == "explore" }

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

// group is the failures of one bug.
type group struct {
	First *NightTest // the most important
	More  []*NightTest
	// Failure has the history of the bug. It is nil if no test of the group passes a failure on to the next night.
	Failure *NightFailure
}

// failures groups the open failures and the other failed tests. New ones are first, then those that repetitions
// reproduced most often.
func (n *Night) failures() []group {
	groups := lists.Filter(n.bugs(), func(g group) bool { return g.Failure.IsOpen() })
	tests := n.which(func(t *NightTest) bool { return t.Red() && !t.HasOpenFailure() })
	slices.SortStableFunc(tests, func(a, b *NightTest) int {
		return cmp.Or(lists.TrueFirst(a.New(), b.New()), lists.TrueFirst(a.Quarantine != nil, b.Quarantine != nil),
			cmp.Compare(b.share(), a.share()), cmp.Compare(a.Title(), b.Title()))
	})
	for _, t := range tests {
		if i := slices.IndexFunc(groups, func(g group) bool { return g.First.kind() == t.kind() }); i >= 0 {
			groups[i].More = append(groups[i].More, t)
		} else {
			groups = append(groups, group{First: t})
		}
	}
	slices.SortStableFunc(groups, func(a, b group) int { return lists.TrueFirst(a.isNew(), b.isNew()) })
	return groups
}

// kind is the same for the tests of one system in which the same checkers have found the same kind of violation.
func (t *NightTest) kind() string {
	kind := string(t.Outcome) + t.System
	if t.Run != nil {
		kind += t.Run.Kind + strings.Join(t.Run.By, " ")
	}
	return kind
}

// share returns the share of repetitions that reproduced the failure; 0.5 without repetitions.
func (t *NightTest) share() float64 {
	of, again := t.repeats()
	if of == 0 {
		return 0.5
	}
	return float64(again) / float64(of)
}

// which returns the matching tests, by name.
func (n *Night) which(is func(*NightTest) bool) []*NightTest {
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

// notice is a warning, with the issue that it concerns.
type notice struct{ Text, Link string }

// String returns both on one line.
func (n notice) String() string { return strings.TrimSpace(n.Text + " " + n.Link) }

// uncompared returns a notice for each reason why the night cannot tell whether failures are new or gone.
func (n *Night) uncompared() []notice {
	tests := n.which(func(t *NightTest) bool { return t.Uncompared != "" })
	list := lists.Map(n.Orphans, func(orphan string) notice { return notice{Text: orphan} })
	for _, reason := range lists.Union(lists.Map(tests, func(t *NightTest) string { return t.Uncompared }), nil) {
		affected := lists.Filter(tests, func(t *NightTest) bool { return t.Uncompared == reason })
		isCompared := func(t NightTest) bool { return t.Uncompared != reason && t.Expect == "" }
		subject := ""
		if slices.ContainsFunc(n.Tests, isCompared) {
			subject = " " + titles(affected, 3)
		}
		list = append(list, notice{Text: fmt.Sprintf("This night cannot compare%s, because %s.", subject, reason)})
	}
	return list
}

func (n *Night) notices() []notice {
	list := n.uncompared()
	lacksVerdict := func(t *NightTest) bool { return t.isSearch() && (t.Outcome == Unknown || t.Outcome == Failed) }
	for _, t := range n.which(lacksVerdict) {
		list = append(list, notice{Text: fmt.Sprintf("%s has no verdict: %s", t.Title(), short(oneLine(t.Why), 300))})
	}
	for _, t := range n.which(func(t *NightTest) bool { return !lacksVerdict(t) }) {
		for _, s := range lists.Filter(t.Searches, func(s SearchSummary) bool { return s.Verdict == harnessFailed }) {
			why := short(oneLine(s.Headline), 300)
			list = append(list, notice{Text: fmt.Sprintf("A search of %s has no verdict: %s", t.Title(), why)})
		}
	}
	for _, t := range n.which(func(t *NightTest) bool { return t.Quarantine != nil }) {
		switch until := t.Quarantine.Until; {
		case t.Quarantine.Expired && t.bad():
			list = append(list, notice{
				fmt.Sprintf("The quarantine of %s expired on %s, and the test still fails.", t.Title(), until), t.Quarantine.Issue,
			})
		case t.Quarantine.Expired && t.Outcome != NotRun:
			list = append(list, notice{
				fmt.Sprintf("The quarantine of %s expired on %s: remove it from the matrix.", t.Title(), until), t.Quarantine.Issue,
			})
		case t.Outcome == Valid:
			list = append(list, notice{
				fmt.Sprintf("%s is quarantined and passed; before: %s.", t.Title(), t.since()), t.Quarantine.Issue,
			})
		}
	}
	for _, w := range n.Worse {
		list = append(list, notice{Text: w.String()})
	}
	for _, t := range n.which(func(t *NightTest) bool { return t.Outcome == Unknown && t.New() && len(t.Before) > 0 }) {
		list = append(list, notice{Text: fmt.Sprintf("%s is undecided; before: %s.", t.Title(), t.since())})
	}
	if failed := n.which(func(t *NightTest) bool { return t.Outcome == Failed && len(t.Failed) > 0 }); len(failed) > 0 {
		list = append(list, notice{
			Text: fmt.Sprintf("The harness failed twice in %s, for example %s: %s", plural(len(failed), "test"),
				failed[0].Title(), short(oneLine(failed[0].what()), 300)),
		})
	}
	list = append(list, n.unreached()...)
	for _, note := range n.Notes {
		list = append(list, notice{Text: note})
	}
	return list
}

// String describes the regression.
func (w Worse) String() string {
	return fmt.Sprintf("%s, %s: %s changed by a factor of %.1f relative to the %d nightly runs before (%s, confidence "+
		"%.1f %%).",
		w.System, w.Series, w.What, w.Ratio, w.Nights, plural(w.Runs, "run"), 100*w.Confidence)
}

// activities says what the tests of an unfinished night were last doing.
func (n *Night) activities() []string {
	active := n.which(func(t *NightTest) bool { return t.Activity != "" && n.Ended.IsZero() })
	return lists.Map(active, func(t *NightTest) string { return t.Title() + ": " + t.Activity })
}

// left describes the tests that did not run.
func (n *Night) left() string {
	left := len(n.Tests) - n.Ran()
	switch {
	case left == 0:
		return ""
	case n.Ended.IsZero():
		return plural(left, "test") + " not finished: in progress, or the checker was killed; " +
			"the same command with --resume continues"
	default:
		return plural(left, "test") + " not run: the budget was used up, or the nightly run was interrupted, " +
			"unless a note gives another reason"
	}
}
