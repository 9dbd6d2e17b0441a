package results

import "fmt"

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

// The states of changed lines. A statement counts as run as soon as a node begins it, even if the node crashes there.
const (
	// LineNeverRan means that no node began the statement, called the function or chose the case.
	LineNeverRan LineState = "never-ran"
	// LineRemovedUnreached means that code was removed above the line, and no node came to that place.
	LineRemovedUnreached LineState = "removed-unreached"
	// LineNeverTrue and LineNeverFalse mean that the line ran, but its condition always decided in the same way.
	LineNeverTrue  LineState = "never-true"
	LineNeverFalse LineState = "never-false"
	// LineRanInPart means that an operand of && or ||, or another statement on the same line, never ran.
	LineRanInPart LineState = "ran-in-part"
	// LineNotCompiled means that the nodes do not import the package, or that a build constraint excludes the file.
	LineNotCompiled LineState = "not-compiled"
	// LineUncertain means that nothing records the line, as for the post statement of a loop.
	LineUncertain LineState = "uncertain"
	// LineRemoved means that code was removed above the line, and a node came to that place. The removed code may have
	// had a condition that no test met.
	LineRemoved LineState = "removed"
	// LineRemovedOutside, LineDeclares and LineGenerated are changes of which no test shows whether it depended on them.
	LineRemovedOutside LineState = "removed-declaration"
	LineDeclares       LineState = "declaration"
	LineGenerated      LineState = "generated"
)

// String returns the place as file:line or file:line-line.
func (p ChangedPlace) String() string {
	if p.LastLine > p.Line {
		return fmt.Sprintf("%s:%d-%d", p.File, p.Line, p.LastLine)
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}
