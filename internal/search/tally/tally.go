// Package tally counts the tests of a search, and has the one rule for its verdict. Searches and nightly runs add their
// tests to a [Tally], and the tallies of workers are merged.
//
// A violation makes a search invalid, whatever else has happened. Without one, a search is valid only if enough
// of its tests were decided, the harness has failed in none of them, and nothing else stands in the way. The status of
// the verdict does not depend on the order of the tests, or on how they were divided among workers.
package tally

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Outcome is what a test means for its search.
type Outcome int

// These are the outcomes of a test. The first three count as decided.
const (
	// Passed means that the test has had faults, and no violation.
	Passed Outcome = iota
	// Calm means that the test has passed, but shows nothing about faults. It had none, or too little succeeded after
	// them.
	Calm
	// Violation means that a checker has found a violation.
	Violation
	// Undecided means that too little was tested, or that a checker gave up.
	Undecided
	// Failed means that the harness failed or lost a node, which may have hidden a violation.
	Failed
	// outcomeCount is the number of outcomes.
	outcomeCount
)

// OutcomeOf returns the outcome of a run with a status.
func OutcomeOf(status rundir.Status) Outcome {
	switch status {
	case rundir.StatusValid:
		return Passed
	case rundir.StatusInvalid:
		return Violation
	case rundir.StatusUnknown:
		return Undecided
	}
	return Failed
}

// Verdict is the status of a search, with a sentence that gives the reason.
type Verdict struct {
	Status rundir.Status
	Reason string
}

// Tally is what the verdict of a search depends on. The zero value has no tests. It is not safe for concurrent use.
type Tally struct {
	// counts has the number of tests with each outcome.
	counts [outcomeCount]int
	// obstacle is the first reason with the worst status that was passed to Obstruct.
	// Its status is valid if there is none.
	obstacle Verdict
	// leftOut has what was passed to LeaveOut, and caveats and setAside collect the fields of [Test] with those names.
	// All three are sorted, and have no duplicates.
	leftOut  []string
	caveats  []string
	setAside []string
	// warnings has the first few warnings of each kind. See [Tally.Warn].
	warnings []rundir.Warning
	// named says for each fault or group that the user has named whether it has taken effect.
	named map[string]bool
	// features says which parts of the system file have worked, and which are in doubt.
	features rundir.Features

	// known counts the tests for each known finding.
	known []known.Count
	// knownTests counts the tests that have met any known finding.
	knownTests int
	// cutOffTests counts the tests that a known finding has ended, or has left without service.
	cutOffTests int
}

// Add counts tests with an outcome.
func (t *Tally) Add(outcome Outcome, tests int) { t.counts[outcome] += tests }

// Heed records everything about a test except its outcome. The outcome is added separately with [Tally.Add], because a
// search may first repeat the test.
func (t *Tally) Heed(test Test) {
	t.Obstruct(test.Obstacle.Status, test.Obstacle.Reason)
	t.caveats = lists.Union(t.caveats, test.Caveats)
	t.setAside = lists.Union(t.setAside, test.SetAside)
	t.Warn(test.Warnings...)
	t.addFeatures(test.Features)
}

// Obstruct records why the search cannot be valid, however many tests pass. It replaces an earlier reason only if
// status is worse, so a valid status has no effect.
func (t *Tally) Obstruct(status rundir.Status, reason string) {
	if worst := t.obstacle.Status.Worse(status); worst != t.obstacle.Status {
		t.obstacle = Verdict{status, reason}
	}
}

// Obstacle returns the reason that [Tally.Obstruct] has recorded, or "" if there is none.
func (t *Tally) Obstacle() string { return t.obstacle.Reason }

// Interrupt records that the search was stopped before its end.
func (t *Tally) Interrupt() {
	t.Obstruct(rundir.StatusUnknown, "Stopped early, without a violation in "+words.Plural(t.Tests(), "test"))
}

// LeaveOut records kinds of tests that the search has avoided, such as "clusters of 1 node". They do not change the
// status, but the reason of the verdict names them.
func (t *Tally) LeaveOut(what ...string) { t.leftOut = lists.Union(t.leftOut, what) }

// AddNamed records a fault, or a group of them, that the user has named, and whether it took effect in a test. The
// search is not valid until it has.
func (t *Tally) AddNamed(name string, tookEffect bool) {
	if t.named == nil {
		t.named = make(map[string]bool)
	}
	t.named[name] = t.named[name] || tookEffect
}

// Merge adds the tally of another part of the same search.
func (t *Tally) Merge(other Tally) {
	for outcome, tests := range other.counts {
		t.Add(Outcome(outcome), tests)
	}
	t.Heed(Test{
		Obstacle: other.obstacle,
		Caveats:  other.caveats,
		SetAside: other.setAside,
		Warnings: other.warnings,
		Features: other.features,
	})
	t.LeaveOut(other.leftOut...)
	t.addKnown(other.knownTests, other.known)
	t.cutOffTests += other.cutOffTests
	for name, tookEffect := range other.named {
		t.AddNamed(name, tookEffect)
	}
}

// Count returns the number of tests with an outcome.
func (t *Tally) Count(outcome Outcome) int { return t.counts[outcome] }

// Tests returns the number of all tests.
func (t *Tally) Tests() int { return t.decided() + t.counts[Undecided] + t.counts[Failed] }

// decided returns the number of tests that have passed or have found a violation.
func (t *Tally) decided() int { return t.counts[Passed] + t.counts[Calm] + t.counts[Violation] }

// minSystematic is the number of undecided tests from which their share is no longer a matter of chance.
const minSystematic = 10

// hasDecidedEnough reports whether the decided tests can stand for the search. Nobody has asked for a particular drawn
// test, so a few undecided ones only make the sample smaller. But if many are undecided, a whole kind of test probably
// is, and so is any bug that needs it. The user has accepted the tests with known findings.
func (t *Tally) hasDecidedEnough() bool {
	unexplained := t.counts[Undecided] - t.knownTests
	isSystematic := unexplained >= minSystematic && 4*unexplained > t.Tests()
	return 2*t.decided() > t.Tests() && !isSystematic
}

// Verdict decides the search.
func (t *Tally) Verdict() Verdict { return t.qualified(t.decide()) }

// decide returns the verdict without its qualifications. The cases are ordered from the worst status to the best.
// Among the cases with the same status, the order only decides which reason the user sees.
func (t *Tally) decide() Verdict {
	tests := words.Plural(t.Tests(), "test")
	missed := lists.Filter(slices.Sorted(maps.Keys(t.named)), func(name string) bool { return !t.named[name] })
	doubt := t.doubt()
	mostWereCutOff := 2*t.cutOffTests > t.Tests()
	switch {
	case t.counts[Violation] > 0:
		return Verdict{rundir.StatusInvalid, fmt.Sprintf("A violation in %d of %s", t.counts[Violation], tests)}
	case t.obstacle.Status == rundir.StatusFailed:
		return t.obstacle
	case t.counts[Failed] > 0:
		return Verdict{rundir.StatusFailed, fmt.Sprintf("The harness failed or lost nodes in %d of %s, which may have "+
			"hidden a violation", t.counts[Failed], tests)}
	case t.obstacle.Status != rundir.StatusValid:
		return t.obstacle
	case doubt != "":
		return Verdict{rundir.StatusUnknown, "The system file tests less than it says: " + doubt}
	case mostWereCutOff:
		return Verdict{rundir.StatusUnknown, fmt.Sprintf("Too little was tested: known findings cut off %d of %s",
			t.cutOffTests, tests)}
	case !t.hasDecidedEnough():
		return Verdict{rundir.StatusUnknown, fmt.Sprintf("Too few tests were decided: %d of %d", t.decided(), t.Tests())}
	case t.counts[Passed] == 0:
		return Verdict{rundir.StatusUnknown, "Too little was tested: no test with a fault was decided"}
	case len(missed) > 0:
		return Verdict{rundir.StatusUnknown, fmt.Sprintf("Too little was tested: %s took effect in none of %s",
			strings.Join(missed, ", "), tests)}
	}
	if t.knownTests > 0 {
		return Verdict{rundir.StatusValid, "No new violation in " + tests}
	}
	return Verdict{rundir.StatusValid, "No violation in " + tests}
}

// namesLeftOut reports whether the reason of a verdict says what the search has left out.
func (t *Tally) namesLeftOut(v Verdict) bool {
	return len(t.leftOut) > 0 && v.Status != rundir.StatusInvalid
}

// qualified adds the known findings, and what was set aside or left out, to the reason of a verdict.
func (t *Tally) qualified(v Verdict) Verdict {
	if t.knownTests > 0 {
		v.Reason += "; known findings in " + words.Plural(t.knownTests, "test")
	}
	if len(t.setAside) > 0 && v.Status == rundir.StatusValid {
		v.Reason += "; " + aside.Describe(t.setAside)
	}
	if t.namesLeftOut(v) {
		v.Reason += "; left out: " + strings.Join(t.leftOut, "; ")
	}
	return v
}

// warningsPerKind bounds the warnings of a search, in which one bug may stall many tests.
const warningsPerKind = 3

// Warn records warnings. It drops a warning that adds nothing to the recorded ones of its kind, and keeps at most
// warningsPerKind of each kind.
func (t *Tally) Warn(warnings ...rundir.Warning) {
	for _, w := range warnings {
		similar := lists.Filter(t.warnings, func(other rundir.Warning) bool { return other.Kind == w.Kind })
		if len(similar) < warningsPerKind && !slices.Contains(similar, w) && hasNewField(w, similar) {
			t.warnings = append(t.warnings, w)
		}
	}
}

// HasWarning reports whether a warning of a kind was recorded.
func (t *Tally) HasWarning(kind string) bool {
	return slices.ContainsFunc(t.warnings, func(w rundir.Warning) bool { return w.Kind == kind })
}

// Warnings returns the texts of the warnings.
func (t *Tally) Warnings() []string {
	return lists.Map(t.warnings, func(w rundir.Warning) string { return w.Text })
}

// hasNewField reports whether a warning names a field that no earlier warning has named, or names none. Otherwise it is
// only a further example.
func hasNewField(w rundir.Warning, earlier []rundir.Warning) bool {
	// Fields has one field per line.
	lines := lists.Join(earlier, "\n", func(other rundir.Warning) string { return other.Fields })
	named := strings.Split(lines, "\n")
	isNew := func(field string) bool { return !slices.Contains(named, field) }
	return w.Fields == "" || slices.ContainsFunc(strings.Split(w.Fields, "\n"), isNew)
}
