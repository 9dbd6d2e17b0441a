package changes

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/results"
)

// file is a changed Go file.
type file struct {
	statements.Source
	// name is the path relative to the main checkout, with slashes.
	name string
	// isCompiled is true if the file is part of the program. Otherwise Source has only a text, and there are no marks.
	isCompiled bool
	// hunks has the changes. Their positions are indexes into the result of [codeLines].
	hunks []workcopy.Hunk
}

// measuredFile is a file with the marks that the tests have set.
type measuredFile struct {
	*file
	syntax *ast.File
	layout *statements.Layout
	marks  []byte
	lines  []codeLine
	// texts has all lines as the user wrote them.
	texts []string
}

// maxQuoted is the number of characters of a line that the result quotes.
const maxQuoted = 120

// addTo adds the changed lines of the file to a result.
func (f *file) addTo(result *results.ChangedCode, marks []byte) {
	// Only a file that was not compiled can have errors, and the parser returns a tree for it too.
	syntax, _ := parser.ParseFile(token.NewFileSet(), "", f.Text, parser.ParseComments|parser.SkipObjectResolution)
	m := measuredFile{
		file:   f,
		syntax: syntax,
		layout: new(statements.Layout),
		marks:  marks,
		lines:  codeLines(f.Text),
		texts:  strings.Split(f.Text, "\n"),
	}
	if f.isCompiled {
		m.layout = statements.LayoutOf(syntax)
	}
	for _, hunk := range f.hunks {
		added := lists.Filter(m.lines[hunk.From:hunk.To], func(line codeLine) bool {
			return len(line.positions) > 0 && !m.isInHead(line.positions[0])
		})
		m.addLines(result, added)
		removesCode := len(added) == 0 || m.losesStatements(hunk)
		// A hunk that ends at 0 is above the package clause, where there is no code to remove.
		if removesCode && hunk.To > 0 {
			m.addRemoval(result, hunk)
		}
	}
}

// isInHead reports whether a position belongs to the package clause or the imports.
func (m *measuredFile) isInHead(at token.Pos) bool {
	if imports := m.syntax.Imports; len(imports) > 0 {
		return at <= imports[len(imports)-1].End()
	}
	return at <= m.syntax.Name.End()
}

// ranCompletely is the state of a line of which all has run. Such lines are counted and not listed.
const ranCompletely results.LineState = ""

// addLines adds consecutive lines, and joins the neighbours that have the same state.
func (m *measuredFile) addLines(result *results.ChangedCode, lines []codeLine) {
	previous := ranCompletely
	for _, line := range lines {
		state := m.stateOf(line)
		switch state {
		case ranCompletely:
			result.Ran++
		case previous:
			last := &result.Places[len(result.Places)-1]
			last.LastLine = line.number
			last.Lines++
		default:
			result.Places = append(result.Places, m.placeOf(line, state))
		}
		previous = state
	}
}

// stateOf says in which way a line has not run completely. If several ways apply, it returns the first of the cases
// below. If none does, it returns ranCompletely.
func (m *measuredFile) stateOf(line codeLine) results.LineState {
	var spans []statements.Span
	for _, at := range line.positions {
		// The span of the enclosing function matters only for removed code.
		if span, _, found := m.layout.SpansAt(at); found {
			spans = append(spans, span)
		}
	}
	hasBegun := func(s statements.Span) bool { return m.isSet(s.Begun) }
	// A span that has not begun has no outcome, so it passes both checks. The last case below reports it.
	wasTrue := func(s statements.Span) bool { return !hasBegun(s) || m.isSet(s.True) }
	wasFalse := func(s statements.Span) bool { return !hasBegun(s) || m.isSet(s.False) }
	switch {
	case len(spans) == 0:
		return m.whyUnmarked()
	case !slices.ContainsFunc(spans, hasBegun):
		return results.LineNeverRan
	case spans[0].IsUncertain:
		// Only the beginning of the line counts, so "case a, b:" has run once its branch has.
		return results.LineUncertain
	case !lists.All(spans, wasTrue):
		return results.LineNeverTrue
	case !lists.All(spans, wasFalse):
		return results.LineNeverFalse
	case !lists.All(spans, hasBegun):
		return results.LineRanInPart
	}
	return ranCompletely
}

// whyUnmarked returns the reason why a line of the file has no marks.
func (m *measuredFile) whyUnmarked() results.LineState {
	switch {
	case !m.isCompiled:
		return results.LineNotCompiled
	case ast.IsGenerated(m.syntax):
		return results.LineGenerated
	}
	return results.LineDeclares
}

// branchStart matches the first line of a branch, which is not reached through the code above it.
var branchStart = lazy.Compile(`^\s*(case|default|} else) `)

// losesStatements reports whether a hunk replaces statements by fewer ones. It does not count lines, because a
// statement that is only joined into one line is not removed.
func (m *measuredFile) losesStatements(hunk workcopy.Hunk) bool {
	added := lists.Map(m.lines[hunk.From:hunk.To], func(line codeLine) string { return line.text })
	return countStatements(hunk.Removed) > countStatements(added)
}

// continuedLine matches a line of [codeLines] that only closes brackets, or whose statement goes on in the next line.
// A statement goes on after a comma, an opening parenthesis, a dot or one of the common binary operators, but not after
// ++ or --. In such a line, a space follows every token.
var continuedLine = lazy.Compile(`^[\s)}\]]*$|( [,(.*/<>]|[^+]\+|[^-]-|&&|\|\||=) $`)

// countStatements estimates the number of statements in some lines of [codeLines], by counting those that end one.
func countStatements(lines []string) int {
	return len(lists.Filter(lines, func(line string) bool { return !continuedLine.MatchString(line) }))
}

// addRemoval lists the place from which code was removed, under the line that follows it now. The place is listed even
// if a test has reached it, because the removed code may have had a condition that the test does not meet. hunk.To
// must be positive.
func (m *measuredFile) addRemoval(result *results.ChangedCode, hunk workcopy.Hunk) {
	gap := m.lines[hunk.To-1].end
	if len(hunk.Removed) == 0 || m.isInHead(gap) {
		return
	}
	span, function, found := m.layout.SpansAt(gap)
	if branchStart.MatchString(hunk.Removed[0]) {
		// Reaching the code above a removed branch says nothing about it, so only the entry of the function counts.
		span = function
	}
	var state results.LineState
	switch {
	case !m.isCompiled:
		state = results.LineNotCompiled
	case !found:
		state = results.LineRemovedOutside
	case m.isSet(span.Begun):
		state = results.LineRemoved
	default:
		state = results.LineRemovedUnreached
	}
	result.Places = append(result.Places, m.placeOf(m.lines[min(hunk.To, len(m.lines)-1)], state))
}

// isSet reports whether a mark of the file is set. There are no marks if no test has ended.
func (m *measuredFile) isSet(mark int) bool {
	return m.FirstMark+mark < len(m.marks) && m.marks[m.FirstMark+mark] != 0
}

// placeOf returns the entry of the result for a single line in the given state.
func (m *measuredFile) placeOf(line codeLine, state results.LineState) results.ChangedPlace {
	return results.ChangedPlace{
		File:     m.name,
		Line:     line.number,
		LastLine: line.number,
		Lines:    1,
		State:    state,
		Text:     words.SafeLine(m.texts[line.number-1], maxQuoted),
	}
}
