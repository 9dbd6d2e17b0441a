package grounds

// This file describes circumstances that may explain a violation although the history does not record them, such
// as the missing beginning of a file. Code that knows of such a circumstance adds a [Doubt] to the run instead of
// changing a result, because only the table in package excuses decides whether a violation counts.

import (
	"errors"
	"slices"
	"time"
)

// Doubt is a reason why some findings may not be the fault of the system. It can turn their result into unknown, but
// never into valid.
type Doubt struct {
	// Rule names the row in the table of excuses that handles the doubt.
	Rule string
	// Checkers limits the doubt to the findings of these checkers. If it is empty, the doubt applies to all checkers.
	Checkers []string
	// Nodes limits the doubt to findings at these nodes. If it is empty, the doubt applies to all nodes.
	Nodes []string
	// From is when the circumstance arose, and To is when its effect ended. A To of 0 means that it never ends.
	From, To time.Duration
	// Reason explains the doubt to the user. It must read well after the word "but".
	Reason string
}

// Covers reports whether the doubt can explain what a checker has found at some nodes between two times. A finding
// without nodes is about the whole cluster.
func (d Doubt) Covers(checker string, nodes []string, from, to time.Duration) bool {
	if len(d.Checkers) > 0 && !slices.Contains(d.Checkers, checker) {
		return false
	}
	isAffected := func(node string) bool { return slices.Contains(d.Nodes, node) }
	if len(d.Nodes) > 0 && len(nodes) > 0 && !slices.ContainsFunc(nodes, isAffected) {
		return false
	}
	return to >= d.From && (d.To == 0 || from <= d.To)
}

// DoubtOf returns the doubts of those checkers whose findings have premises that the table of excuses cannot see. The
// types are parameters because package checkers imports this one.
func DoubtOf[Checker, Run any](checkers []Checker, run Run) (all []Doubt) {
	for _, checker := range checkers {
		if doubter, is := any(checker).(interface{ Doubts(Run) []Doubt }); is {
			all = append(all, doubter.Doubts(run)...)
		}
	}
	return all
}

// These rows of the table of excuses are for applications, of whose requests Capsize does not know the meaning.
const (
	// UnrepeatedChange is for an answer that has changed in only one round of failovers.
	UnrepeatedChange = "unrepeated-change"
	// PossibleExpiry is for a value that is missing after a clock fault.
	PossibleExpiry = "possible-expiry"
	// FullApplication is for an outage of an application that accepts no further value even without faults.
	FullApplication = "full-application"
)

// FirstAssumedProcess is the lowest process number for the operations that Capsize assumes in place of the missing
// beginning of a history. The readers of history files assign numbers far below or above it, so a checker can tell
// assumed operations from recorded ones.
const FirstAssumedProcess = 3 << 28

// IsAssumed reports whether the operations of a process stand for the missing beginning of a history.
func IsAssumed(process int) bool {
	return FirstAssumedProcess <= process && process < FirstAssumedProcess+1<<27
}

// These rows of the table of excuses are for questions that the history file of another tool leaves open.
const (
	MissingBeginning = "missing-beginning"
	InitialZero      = "initial-zero"
	UnstatedLease    = "unstated-lease"
	UncertainMeaning = "uncertain-meaning"
)

// These rows of the table of excuses are for findings that depend on the statuses of nodes, on who the voters are, or
// on what a script has observed.
const (
	UncheckedIndexes    = "unchecked-indexes"
	DisturbedWitness    = "disturbed-witness"
	UnknownVoters       = "unknown-voters"
	UnknownQuorum       = "unknown-quorum"
	UnprovenObservation = "unproven-observation"
)

// These rows of the table of excuses are for a run that has shown a mistake in its own setup.
const (
	Mistake       = "mistake"
	MistakenStart = "mistaken-start"
)

// A mistake in one of these parts of a system file only makes Capsize misread a node, and does nothing to the node.
const (
	PartAnswers = "answers" // The rules for the answers to clients are wrong.
	PartRoles   = "roles"   // The condition that recognizes a leader is wrong.
	PartIndexes = "indexes" // A value such as an index or a revision is never found, so it counts as missing.
)

// Misreading is a mistake that is confined to [PartAnswers], [PartRoles] or [PartIndexes].
type Misreading struct {
	Part string
	Err  error
}

func (m Misreading) Error() string { return m.Err.Error() }
func (m Misreading) Unwrap() error { return m.Err }

// PartOf returns the part of a system file to which a mistake is confined, or "" if it can have any effect.
func PartOf(mistake error) string {
	misreading, _ := errors.AsType[Misreading](mistake)
	return misreading.Part
}
