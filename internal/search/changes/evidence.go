package changes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/reports"
)

// NamedIn describes the changed lines that the evidence of a failed run names. A nil set has none.
func (s *Set) NamedIn(run *reports.Run) []string {
	if s == nil || len(s.files) == 0 {
		return nil
	}
	// The places are a hint beside the failure, which a longer list would bury.
	const maxPlaces = 5
	places := s.namedBy(run.QuotedLines())
	return places[:min(len(places), maxPlaces)]
}

// namedBy describes the changed lines that the output of a node points to. The output points to a line if a stack
// trace has a frame there, or if the output contains a string literal of the line.
func (s *Set) namedBy(output []string) (places []string) {
	for _, f := range s.files {
		lines := codeLines(f.Text)
		sourceLines := strings.Split(f.Text, "\n")
		for _, hunk := range f.hunks {
			for _, line := range lines[hunk.From:hunk.To] {
				place := fmt.Sprintf("%s:%d", f.name, line.number)
				switch {
				case slices.ContainsFunc(output, func(text string) bool { return f.isFrame(text, line.number) }):
					places = append(places, place+" is in the stack")
				case hasTextOf(sourceLines[line.number-1], output):
					places = append(places, place+" has the text of a quoted log line")
				}
			}
		}
	}
	return places
}

// stackFrame matches the place of a frame in a stack trace of Go, and captures its path and its line number.
var stackFrame = lazy.Compile(`^\s+(\S+\.go):(\d+)`)

// isFrame reports whether a line of output is a frame at a line of the file.
func (f *file) isFrame(output string, number int) bool {
	match := stackFrame.FindStringSubmatch(output)
	return match != nil && match[2] == strconv.Itoa(number) && strings.HasSuffix("/"+match[1], "/"+f.name)
}

var (
	// stringLiteral matches a string in double quotes, and captures its text.
	stringLiteral = lazy.Compile(`"((?:[^"\\]|\\.)*)"`)
	// verbOrEscape matches the parts of a format string that look different in the output.
	verbOrEscape = lazy.Compile(`%[^a-zA-Z]*[a-zA-Z]|\\.`)
)

// minLiteral is the length from which a text is unlikely to occur in a line of a log by chance.
const minLiteral = 12

// hasTextOf reports whether a line of code has a string whose constant parts are all in one line of some output.
func hasTextOf(code string, output []string) bool {
	for _, match := range stringLiteral.FindAllStringSubmatch(code, -1) {
		parts := verbOrEscape.Split(match[1], -1)
		hasAllParts := func(line string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
		}
		if len(strings.Join(parts, "")) >= minLiteral && slices.ContainsFunc(output, hasAllParts) {
			return true
		}
	}
	return false
}
