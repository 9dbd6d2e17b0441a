package grounds

// This file describes circumstances that may explain a violation although the history does not record them, such
// as the missing beginning of a file. Code that knows of such a circumstance adds a [Doubt] to the run instead of
// changing a result, because only the table in package excuses decides whether a violation counts.

import (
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
