package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// ChangedCode says which changed lines of a Go program the tests of a search have run.
type ChangedCode struct {
	// Base is the commit with which the source was compared, and BaseChoice says why. Both are empty if there is none.
	Base       string `json:"base,omitempty" mask:"-"`
	BaseChoice string `json:"baseChoice,omitempty"`
	// Ran counts the changed lines that have run completely, and Places has all others.
	Ran    int            `json:"ran"`
	Places []ChangedPlace `json:"places,omitempty"`
	// Problems say why changes may be missing.
	Problems []string `json:"problems,omitempty"`
}

// ChangedPlace is a range of changed lines that have the same state.
type ChangedPlace struct {
	// File is relative to the root of the repository.
	File     string `json:"file" mask:"-"`
	Line     int    `json:"line"`
	LastLine int    `json:"lastLine"`
	// Lines counts the lines in the range that have code. Removed code counts as one line.
	Lines int       `json:"lines"`
	State LineState `json:"state" mask:"-"`
	// Text is the beginning of the first line.
	Text string `json:"text"`
}

// LineState says why a changed line does not count as run.
type LineState string

// The states of changed lines, which docs/library.md explains.
const (
	LineNeverRan         LineState = "never-ran"
	LineRemovedUnreached LineState = "removed-unreached"
	LineNeverTrue        LineState = "never-true"
	LineNeverFalse       LineState = "never-false"
	LineRanInPart        LineState = "ran-in-part"
	LineNotCompiled      LineState = "not-compiled"
	LineUncertain        LineState = "uncertain"
	LineRemoved          LineState = "removed"
	LineRemovedOutside   LineState = "removed-declaration"
	LineDeclares         LineState = "declaration"
	LineGenerated        LineState = "generated"
)

// changedGroup has the places with one state.
type changedGroup struct {
	state LineState
	// total is the word under which the summary counts the lines.
	total  string
	Label  string
	Places []ChangedPlace
}

const neverRan, ranInPart, notMeasured = "never ran", "ran in part", "cannot be measured"

// removedReached counts the places of removed code that a test has come to.
const removedReached = "removed at a reached place"

// changedGroups has the words for each state, the most important first.
var changedGroups = []changedGroup{
	{state: LineNeverRan, total: neverRan, Label: "never ran"},
	{state: LineRemovedUnreached, total: neverRan, Label: "removed code, never reached"},
	{state: LineNeverTrue, total: ranInPart, Label: "condition never true"},
	{state: LineNeverFalse, total: ranInPart, Label: "condition never false"},
	{state: LineRanInPart, total: ranInPart, Label: "ran in part"},
	{state: LineNotCompiled, total: neverRan, Label: "not compiled into the nodes"},
	{state: LineUncertain, total: notMeasured, Label: "may not have run"},
	{state: LineRemoved, total: removedReached, Label: "removed code, place reached"},
	{state: LineRemovedOutside, total: notMeasured, Label: "removed declarations"},
	{state: LineDeclares, total: notMeasured, Label: "declarations"},
	{state: LineGenerated, total: notMeasured, Label: "generated code"},
}

// String returns the place as file:line or file:line-line.
func (p ChangedPlace) String() string {
	if p.LastLine > p.Line {
		return fmt.Sprintf("%s:%d-%d", p.File, p.Line, p.LastLine)
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// isNotable reports whether there is anything to say beside the verdict.
func (c *ChangedCode) isNotable() bool { return c != nil && c.Ran+len(c.Places)+len(c.Problems) > 0 }

func (c *ChangedCode) groups() (groups []changedGroup) {
	for _, group := range changedGroups {
		group.Places = lists.Filter(c.Places, func(p ChangedPlace) bool { return p.State == group.state })
		if len(group.Places) > 0 {
			groups = append(groups, group)
		}
	}
	return groups
}

// summary counts the changed lines, and adds the problems.
func (c *ChangedCode) summary() string {
	if c.Base == "" {
		return strings.Join(c.Problems, "; ")
	}
	all := c.Ran
	totals := map[string]int{"ran": c.Ran}
	for _, group := range c.groups() {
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

// fields returns the first places of each state.
func (c *ChangedCode) fields(most int) []Field {
	return lists.Map(c.groups(), func(group changedGroup) Field {
		places := lists.Join(group.Places[:min(len(group.Places), most)], ", ", ChangedPlace.String)
		if more := len(group.Places) - most; more > 0 {
			places += fmt.Sprintf(" and %d more", more)
		}
		return Field{group.Label, places}
	})
}

// changed writes the changed lines below the verdict of a search.
func (t *terminal) changed(c *ChangedCode) {
	if !c.isNotable() {
		return
	}
	var text strings.Builder
	text.WriteString(oneLine(c.summary()))
	for _, field := range c.fields(maxPlacesInTerminal) {
		text.WriteString("\n" + field.Key + ": " + oneLine(field.Value))
	}
	t.item("changed", text.String())
}

func (c *ChangedCode) writeMarkdown(b *strings.Builder) {
	if !c.isNotable() {
		return
	}
	fmt.Fprintf(b, "\n**Changed code:** %s\n\n", markdown(c.summary(), 1000))
	writeList(b, c.fields(maxPlacesInSummary), 10_000)
	// Without the rule, this list and the next one would be shown as one.
	b.WriteString("\n---\n")
}

// changedView is what the page of a search shows of the changed lines.
type changedView struct {
	Summary string
	Fields  []Field
	Groups  []changedGroup
	// IsComplete is true if every changed line is known to have run.
	IsComplete bool
}

func (c *ChangedCode) view() *changedView {
	if !c.isNotable() {
		return nil
	}
	return &changedView{
		Summary: c.summary(), Fields: c.fields(maxPlacesInHeading), Groups: c.groups(),
		IsComplete: len(c.Places)+len(c.Problems) == 0,
	}
}
