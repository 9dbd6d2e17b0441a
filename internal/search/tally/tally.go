// Package tally counts the tests of a search, and has the one rule for its verdict. checker explore, checker simulate,
// simulation.Test and nightly runs add their tests to a [Tally], and the tallies of workers are merged.
//
// A violation makes a search invalid, whatever else has happened. Without one, a search is valid only if more than half
// of its tests were decided, the harness has failed in none of them, and nothing else stands in the way. The verdict
// does not depend on the order of the tests, or on how they were divided among workers.
package tally

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// Outcome is what a test means for its search.
type Outcome int

// The outcomes of a test. The first three are decided.
const (
	Passed    Outcome = iota
	Calm              // it passed, but shows nothing about faults: it had none, or too little succeeded after them
	Violation         // a checker has found one
	Undecided         // too little was tested, or a checker gave up
	Failed            // the harness failed or lost a node, which may have hidden a violation
	outcomes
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
	counts   [outcomes]int
	obstacle Verdict  // the first one with the worst status; valid if there is none
	leftOut  []string // sorted
	warnings []rundir.Warning
	caveats  []string        // sorted
	setAside []string        // sorted
	named    map[string]bool // for each fault or group that the user has named: whether it took effect
	features rundir.Features

	known       []known.Count // the tests of each known finding
	knownTests  int           // that have met any of them
	cutOffTests int           // that one of them has ended, or has left without service
}

// Add counts tests with an outcome.
func (t *Tally) Add(outcome Outcome, tests int) { t.counts[outcome] += tests }

// Obstruct records why the search cannot be valid, however many tests pass. The status is unknown or failed.
func (t *Tally) Obstruct(status rundir.Status, reason string) {
	if t.obstacle.Status.Worse(status) != t.obstacle.Status {
		t.obstacle = Verdict{status, reason}
	}
}

// Obstacle returns why the search cannot be valid, however many tests pass; "" if it can.
func (t *Tally) Obstacle() string { return t.obstacle.Reason }

// Interrupt records that the search was stopped before its end.
func (t *Tally) Interrupt() {
	t.Obstruct(rundir.StatusUnknown, "Stopped early, without a violation in "+reports.Plural(t.Tests(), "test"))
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
		Obstacle: other.obstacle, Caveats: other.caveats, SetAside: other.setAside, Warnings: other.warnings,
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

func (t *Tally) decided() int { return t.counts[Passed] + t.counts[Calm] + t.counts[Violation] }

// Verdict decides the search.
func (t *Tally) Verdict() Verdict { return t.qualified(t.decide()) }

func (t *Tally) decide() Verdict {
	tests := reports.Plural(t.Tests(), "test")
	missed := lists.Filter(slices.Sorted(maps.Keys(t.named)), func(name string) bool { return !t.named[name] })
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
	case t.doubt() != "":
		return Verdict{rundir.StatusUnknown, "The system file tests less than it says: " + t.doubt()}
	case 2*t.cutOffTests > t.Tests():
		return Verdict{rundir.StatusUnknown, fmt.Sprintf("Too little was tested: known findings cut off %d of %s",
			t.cutOffTests, tests)}
	case 2*t.decided() <= t.Tests():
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

// qualified adds the known findings, and what was set aside or left out, to the reason of a verdict.
func (t *Tally) qualified(v Verdict) Verdict {
	if t.knownTests > 0 {
		v.Reason += "; known findings in " + reports.Plural(t.knownTests, "test")
	}
	if len(t.setAside) > 0 && v.Status == rundir.StatusValid {
		v.Reason += "; " + aside.Describe(t.setAside)
	}
	if len(t.leftOut) > 0 && v.Status != rundir.StatusInvalid {
		v.Reason += "; left out: " + strings.Join(t.leftOut, "; ")
	}
	return v
}
