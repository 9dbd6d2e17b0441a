package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

// changedGroup has the places with one state.
type changedGroup struct {
	state results.LineState
	// total is the word under which the summary counts the lines.
	total  string
	Label  string
	Places []results.ChangedPlace
}

const neverRan, ranInPart, notMeasured = "never ran", "ran in part", "cannot be measured"

// removedReached counts the places of removed code that a test has come to.
const removedReached = "removed at a reached place"

// changedGroups has the words for each state, the most important first.
var changedGroups = []changedGroup{
	{state: results.LineNeverRan, total: neverRan, Label: "never ran"},
	{state: results.LineRemovedUnreached, total: neverRan, Label: "removed code, never reached"},
	{state: results.LineNeverTrue, total: ranInPart, Label: "condition never true"},
	{state: results.LineNeverFalse, total: ranInPart, Label: "condition never false"},
	{state: results.LineRanInPart, total: ranInPart, Label: "ran in part"},
	{state: results.LineNotCompiled, total: neverRan, Label: "not compiled into the nodes"},
	{state: results.LineUncertain, total: notMeasured, Label: "may not have run"},
	{state: results.LineRemoved, total: removedReached, Label: "removed code, place reached"},
	{state: results.LineRemovedOutside, total: notMeasured, Label: "removed declarations"},
	{state: results.LineDeclares, total: notMeasured, Label: "declarations"},
	{state: results.LineGenerated, total: notMeasured, Label: "generated code"},
}

// isNotable reports whether there is anything to say beside the verdict.
func isNotable(c *results.ChangedCode) bool {
	return c != nil && c.Ran+len(c.Places)+len(c.Problems) > 0
}

func changedGroupsOf(c *results.ChangedCode) (groups []changedGroup) {
	for _, group := range changedGroups {
		group.Places = lists.Filter(c.Places, func(p results.ChangedPlace) bool { return p.State == group.state })
		if len(group.Places) > 0 {
			groups = append(groups, group)
		}
	}
	return groups
}

// changedSummary counts the changed lines, and adds the problems.
func changedSummary(c *results.ChangedCode) string {
	if c.Base == "" {
		return strings.Join(c.Problems, "; ")
	}
	all := c.Ran
	totals := map[string]int{"ran": c.Ran}
	for _, group := range changedGroupsOf(c) {
		for _, p := range group.Places {
			totals[group.total] += p.Lines
			all += p.Lines
		}
	}
	text := fmt.Sprintf("%s since %.8s", plural(all, "line"), c.Base)
	if !strings.HasPrefix(c.Base, c.BaseChoice) {
		text += " (" + c.BaseChoice + ")"
	}
	if all > 0 {
		order := []string{neverRan, ranInPart, notMeasured, removedReached, "ran"}
		shown := lists.Filter(order, func(s string) bool { return totals[s] > 0 })
		text += ": " + lists.Join(shown, ", ", func(total string) string { return grouped(totals[total]) + " " + total })
	}
	return strings.Join(slices.Concat([]string{text}, c.Problems), "; ")
}

// These bound the places that are named for each state. The page has all of them.
const maxPlacesInTerminal, maxPlacesInHeading, maxPlacesInSummary = 8, 12, 50

// changedFields returns the first places of each state.
func changedFields(c *results.ChangedCode, most int) []Field {
	return lists.Map(changedGroupsOf(c), func(group changedGroup) Field {
		places := lists.Join(group.Places[:min(len(group.Places), most)], ", ", results.ChangedPlace.String)
		if more := len(group.Places) - most; more > 0 {
			places += fmt.Sprintf(" and %d more", more)
		}
		return Field{group.Label, places}
	})
}

// changedView is what the page of a search shows of the changed lines.
type changedView struct {
	Summary string
	Fields  []Field
	Groups  []changedGroup
	// IsComplete is true if every changed line is known to have run.
	IsComplete bool
}

func viewChanged(c *results.ChangedCode) *changedView {
	if !isNotable(c) {
		return nil
	}
	return &changedView{
		Summary: changedSummary(c), Fields: changedFields(c, maxPlacesInHeading), Groups: changedGroupsOf(c),
		IsComplete: len(c.Places)+len(c.Problems) == 0,
	}
}
