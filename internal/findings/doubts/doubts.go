// Package doubts describes what may explain a violation although the history does not record it, such as the missing
// beginning of a file. Whoever knows of such a circumstance adds a [Doubt] to the run and changes no result, because
// only the table of excuses in package checkers decides whether a violation counts.
package doubts

import (
	"slices"
	"time"
)

// Doubt is a reason why some findings may not be the fault of the system. It makes them unknown, and never valid.
type Doubt struct {
	Rule     string   // the row in the table of excuses
	Checkers []string // whose findings it can explain; none: all
	Nodes    []string // at which it can explain them; none: all
	// From is the time of its cause, and To is when its effect has ended. A To of 0 means that it never ends.
	From, To time.Duration
	Reason   string // continues the words "but"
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
