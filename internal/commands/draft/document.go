package draft

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// document is YAML with comments. Text from a repository may enter it only through comment, section or [scalar].
type document struct{ strings.Builder }

func (d *document) line(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

// section begins a group of keys with a comment.
func (d *document) section(format string, args ...any) {
	d.line("")
	d.comment("", format, args...)
}

// comment writes a comment, and wraps its lines.
func (d *document) comment(indent, format string, args ...any) {
	const width, maxLength = 120, 2000
	line := indent + "#"
	for word := range strings.FieldsSeq(words.SafeLine(fmt.Sprintf(format, args...), maxLength)) {
		if len(line)+len(word) >= width {
			d.line("%s", line)
			line = indent + "#"
		}
		line += " " + word
	}
	d.line("%s", line)
}

var (
	plainScalar = lazy.Compile(`^-*[A-Za-z_./][\w./=-]*$`)
	plainWords  = lazy.Compile(`^[\w ;./-]*$`)
	keyword     = lazy.Compile(`(?i)^(null|true|false|-?\.(inf|nan|\d.*))$`)
)

// scalar returns the YAML for a string, on one line.
func scalar(text string) string {
	switch {
	case plainScalar.MatchString(text) && !keyword.MatchString(text):
		return text
	case !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return strconv.Quote(text)
	default:
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
}

func flowList(list []string) string { return "[" + lists.Join(list, ", ", scalar) + "]" }

// gap returns the YAML for a value that is missing. It avoids quotes, which would be wrong around a number.
func gap(missing string) string {
	if plainWords.MatchString(missing) {
		return mistakes.GapMark(missing)
	}
	return scalar(mistakes.GapMark(missing))
}

// oneOf joins the first candidates for a gap.
func oneOf(names []string) string { return strings.Join(names[:min(len(names), maxNamed)], " or ") }

// maxNamed bounds the names in a sentence or a gap.
const maxNamed = 8

// choose returns the YAML for the only candidate, or else a gap that lists them.
func choose(candidates []string) string {
	if len(candidates) == 1 {
		return scalar(candidates[0])
	}
	return gap(oneOf(candidates))
}

// maxLines is the length of a draft that its user still reads. Only the keys themselves can exceed it.
const maxLines = 60

var (
	commentLine = lazy.Compile(`(?m)^ *#.*\n`)
	// blockList matches a key whose value is a list of scalars, one in each line.
	blockList = lazy.Compile(`(?m)^\w+:\n(  - [^{\n].*\n)+`)
)

// shortened returns a document that has comments only beside its gaps. If that has too many lines, its lists are
// joined, and then its longest explanations go too.
func shortened(text string, lines int) string {
	sections := strings.SplitAfter(text, "\n\n")
	for i, section := range sections {
		sections[i] = strings.TrimSuffix(section, "\n\n")
		if sections[i] != section {
			sections[i] += "\n"
		}
	}
	withoutComments := func(section string) string {
		return commentLine.ReplaceAllStringFunc(section, func(line string) string {
			if strings.HasPrefix(line, "# model:") {
				return line
			}
			return ""
		})
	}
	length := func() int { return strings.Count(strings.Join(sections, ""), "\n") }
	for i, section := range sections {
		if !strings.Contains(section, "FILL-IN(") {
			sections[i] = withoutComments(section)
		}
	}
	for i := range sections {
		if length() > lines {
			sections[i] = blockList.ReplaceAllStringFunc(sections[i], joined)
		}
	}
	for range sections {
		if length() > lines {
			comments := lists.Map(sections, func(s string) int { return len(s) - len(withoutComments(s)) })
			longest := slices.Index(comments, slices.Max(comments))
			sections[longest] = withoutComments(sections[longest])
		}
	}
	return strings.Join(sections, "")
}

// joined writes a list of [blockList] in brackets, with several elements in a line.
func joined(list string) string {
	const width = 110
	parts := strings.Split(strings.TrimSuffix(list, "\n"), "\n  - ")
	lines := []string{parts[0] + " [" + parts[1]}
	for _, element := range parts[2:] {
		last := len(lines) - 1
		if len(lines[last])+len(element) > width {
			lines[last] += ","
			lines = append(lines, "  "+element)
		} else {
			lines[last] += ", " + element
		}
	}
	return strings.Join(lines, "\n") + "]\n"
}
