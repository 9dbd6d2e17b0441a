// Package recurrence decides whether a failure has occurred again. [Identity] says when two failures are the same,
// [Failure.Classify] what one test shows about a failure, and [Counts] what many tests prove. Searches, shrinking, the
// comparison with a release, bisections, nights and regression tests only choose what to run and when to stop.
package recurrence

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Identity is the way in which a test has failed.
type Identity struct {
	Kind string `json:"kind"`
	// Exit has the reason that a node has printed when it crashed, without numbers.
	Exit string `json:"exit,omitempty"`
	// Mechanism is the likely cause, if the evidence shows one.
	Mechanism string `json:"mechanism,omitempty"`
}

// IdentityOf returns the identity of a violation of some kind, in a test with the given results. An exit is part of it
// only if the violation is a crash, because a test with a wrong answer can also have the crash of another bug.
func IdentityOf(kind string, results []checkers.Result) Identity {
	for _, f := range checkers.Reported(nil, results...) {
		if known.IsCrash(kind) && f.Exit != nil && f.Exit.Exit != nil {
			reason, _ := crashes.Reason(f.Exit.Exit.Tail) // whether the output proves a crash does not matter here
			return Identity{Kind: kind, Exit: strings.Join(loglines.Words(mask.Text(words.Uncoloured(reason))), " ")}
		}
	}
	return Identity{Kind: kind}
}

// Matches reports whether two failures are the same. The mechanism does not count, because many tests do not show it.
func (i Identity) Matches(other Identity) bool { return i.Kind == other.Kind && i.Exit == other.Exit }

// MayShareBug reports whether the failures of unrelated tests may have one cause. If both have a mechanism, it decides.
func (i Identity) MayShareBug(other Identity) bool {
	if i.Mechanism != "" && other.Mechanism != "" {
		return i.Mechanism == other.Mechanism
	}
	return i.Matches(other)
}

// NoStart is the kind of a failure in which the cluster does not start, or elects no leader.
const NoStart = "no-start"

// IsWorseThan reports whether a failure does more harm than another.
func (i Identity) IsWorseThan(other Identity) bool { return i.rank() < other.rank() }

// rank orders the kinds: lost data, other wrong answers, broken invariants, crashes, and outages.
func (i Identity) rank() int {
	isOutage := slices.Contains(append([]string{NoStart, "no-service", "no-recovery"}, demands.Checkers()...), i.Kind)
	isOfProcess := slices.Contains(known.ProcessKinds(), i.Kind)
	isAnswer := !isOutage && !isOfProcess && !i.needsHooks()
	return slices.Index([]bool{strings.HasPrefix(i.Kind, "lost-"), isAnswer, i.needsHooks(), isOfProcess, true}, true)
}

// needsHooks reports whether the failure is about the inner state of the nodes, which clients and logs do not show.
func (i Identity) needsHooks() bool {
	kinds := strings.Fields("two-leaders one-vote-a-term state-machine-safety state-machines diverged-state fsyncs")
	return strings.HasPrefix(i.Kind, "invariant-") || slices.Contains(kinds, i.Kind)
}

// Failure is a failure that is looked for, with the conditions of the test that has shown it.
type Failure struct {
	Symptoms []Identity `json:"symptoms"`
	// HadFaults is true if a fault took effect.
	HadFaults bool `json:"hadFaults,omitempty"`
	// LostChecks names the checks whose hooks were already lost.
	LostChecks []string `json:"lostChecks,omitempty"`
	// Known has the entries of the known findings that were in force, and did not accept the failure.
	Known []string `json:"known,omitempty"`
}

// Test is what another test has shown.
type Test struct {
	// Violation is nil if there is none, or if an overloaded machine may explain it.
	Violation *Identity
	// IsDecided is true if the checkers have shown that there is no violation.
	IsDecided, HadFaults bool
	// LostChecks names the checks whose hooks were lost. Doubts has those which may have made an open bug look like the
	// violation.
	LostChecks, Doubts []string
	// Known has all entries of the known findings, with their occurrences.
	Known []known.Count
}

// An Answer is what a test says about a failure.
type Answer int

// These are the answers.
const (
	Inconclusive Answer = iota
	Passes
	Fails
	FailsOtherwise
)

// Classify says whether a test shows the failure, its absence, or neither. The reason is set if the verdict of the test
// does not count.
func (f Failure) Classify(t Test) (answer Answer, reason string) {
	isNewEntry := func(met known.Count) bool { return !slices.Contains(f.Known, met.Entry.String()) }
	switch hidden := f.WhyHidden(t.LostChecks, t.Known); {
	case t.Violation != nil && !slices.ContainsFunc(f.Symptoms, t.Violation.Matches):
		return FailsOtherwise, ""
	case t.Violation != nil && !lists.All(t.Doubts, f.wasLost):
		return Inconclusive, "the failure may be an open bug whose hook is lost"
	case t.Violation != nil:
		return Fails, ""
	case !t.IsDecided:
		return Inconclusive, ""
	case hidden != "":
		return Inconclusive, hidden
	case known.IsCutOff(t.Known) || slices.ContainsFunc(known.Occurred(t.Known), isNewEntry):
		return Inconclusive, "a known finding may have hidden the failure"
	case f.HadFaults && !t.HadFaults:
		return Inconclusive, "no fault took effect"
	}
	return Passes, ""
}

// WhyHidden says which of some lost checks may keep a test from noticing the failure, or returns "". The hook for an
// entry of the known findings is not among them, because it only excuses.
func (f Failure) WhyHidden(lostChecks []string, entries []known.Count) string {
	lost := lists.Filter(lostChecks, func(check string) bool {
		return !f.wasLost(check) && !slices.ContainsFunc(entries, func(c known.Count) bool { return c.Cause == check })
	})
	if len(lost) == 0 || !f.NeedsHooks() {
		return ""
	}
	return "the hooks for " + lists.And(lost) + " are lost, so the failure could go unnoticed"
}

func (f Failure) wasLost(check string) bool { return slices.Contains(f.LostChecks, check) }

// NeedsHooks reports whether a symptom may show only through the hooks in a Raft library.
func (f Failure) NeedsHooks() bool { return slices.ContainsFunc(f.Symptoms, Identity.needsHooks) }
