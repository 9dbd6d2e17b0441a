package reports

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/results"
)

// WriteText writes a result for a terminal.
func WriteText[R Result](w io.Writer, result R, colour bool) error {
	t := &terminal{colour: colour}
	documentOf(result).text(t)
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteBrief writes only the verdict of a result, its failures, its seed, the commands that repeat it and the path of
// its page.
func WriteBrief[R Tested](w io.Writer, result R, colour bool) error {
	verdict, headline, fields := testedDocumentOf(result).brief()
	t := &terminal{colour: colour}
	t.verdict(verdict, headline)
	t.items(fields)
	_, err := io.WriteString(w, t.String())
	return err
}

// Table returns rows whose cells are aligned in columns. Each row is one line that cannot control the terminal. The
// first columns have at least the given widths, so that a caller can print each row as soon as it has it.
func Table(rows [][]string, widths ...int) string {
	widest := maps.Collect(slices.All(widths))
	for _, row := range rows {
		for i, cell := range row[:max(len(row)-1, 0)] {
			widest[i] = max(widest[i], utf8.RuneCountInString(cell))
		}
	}
	t := new(terminal)
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&line, "%-*s  ", widest[i], strings.ReplaceAll(cell, "\n", " "))
		}
		t.line("%s", verbatim(strings.TrimRight(line.String(), " ")))
	}
	return t.String()
}

// terminal gathers a text for a person.
type terminal struct {
	strings.Builder
	colour bool
}

// line writes a line. A text among its arguments can neither begin another line nor control the terminal.
func (t *terminal) line(format string, args ...any) {
	writeEscaped(t, func(text string) string { return printable(oneLine(text)) }, format+"\n", args)
}

// verbatim keeps the spaces and the line ends of a text for [terminal.line].
func verbatim(text string) markup { return markup(printable(text)) }

// paint colours a text on one line, and keeps its spaces.
func (t *terminal) paint(colour, text string) markup {
	safe := verbatim(strings.ReplaceAll(text, "\n", " "))
	if !t.colour {
		return safe
	}
	return markup(colour) + safe + plainColour
}

func (t *terminal) verdict(verdict, headline string) {
	t.line("%s  %s", t.paint(colourOf(verdict), strings.ToUpper(verdict)), headline)
}

// item writes a label and a text, whose further lines are aligned with the first. It leaves out an empty text.
func (t *terminal) item(name, text string) {
	if text = strings.TrimRight(printable(text), "\n "); text != "" {
		t.line("  %s  %s", t.paint(dim, fmt.Sprintf("%-7s", name)), markup(strings.ReplaceAll(text, "\n", "\n           ")))
	}
}

func (t *terminal) items(fields []Field) {
	for _, field := range fields {
		t.item(field.Key, field.Value)
	}
}

// block writes lines as they are, and an empty one after them. It leaves out an empty text.
func (t *terminal) block(text string) {
	if text != "" {
		t.line("%s\n", verbatim(text))
	}
}

// warning writes at most that number of characters of something alarming.
func (t *terminal) warning(text string, most int) {
	t.line("  %s  %s", t.paint(yellow, "warning"), shortOutsidePasted(oneLine(text), most))
}

// hint writes how to go past a finding. Its lines are not indented, so that those in YAML can be pasted. Most readers
// want to fix a bug and not to accept it, so the entries for known are left to the run's summary if it has one.
func (t *terminal) hint(text string, hasSummary bool) {
	advice, hasEntries := verdict.WithoutEntries(text)
	if !hasSummary {
		advice = text
	}
	if advice != "" {
		t.line("\n%s\n", verbatim(advice))
	}
	if hasSummary && hasEntries {
		t.item("known", "if you already know this bug, summary.md beside the report says how to search past it")
	}
}

// troubleshooting names the page with remedies, if the verdict decides nothing or the reader needs it anyway.
func (t *terminal) troubleshooting(verdict string, isNeeded bool) {
	if isNeeded || verdict != string(results.Valid) && verdict != string(results.Invalid) {
		t.item("help", Troubleshooting)
	}
}

// Colours of the terminal.
const (
	plainColour = "\x1b[0m"
	dim         = "\x1b[2m"
	red         = "\x1b[1;31m"
	green       = "\x1b[1;32m"
	yellow      = "\x1b[1;33m"
)

func colourOf(verdict string) string {
	switch verdict {
	case string(checkers.Valid):
		return green
	case string(checkers.Invalid):
		return red
	default:
		return yellow
	}
}

// warnings writes what is alarming, and an empty line after it.
func (t *terminal) warnings(warnings []string) {
	for _, warning := range warnings {
		t.warning(warning, 500)
	}
	if len(warnings) > 0 {
		t.line("")
	}
}

const (
	maxLine      = 130 // characters of a sentence in a failure
	maxSentences = 4
)

// sentences writes an item with the first sentences of a text, each on a line. The report has the rest.
func (t *terminal) sentences(name, text string) {
	lines := lists.Map(breakLines(text), func(line string) string { return shortOutsidePasted(line, maxLine) })
	if len(lines) > maxSentences {
		lines = lines[:maxSentences]
		lines[maxSentences-1] += " …"
	}
	t.item(name, strings.Join(lines, "\n"))
}

// list writes a list that is not empty, on as many lines as it needs.
func (t *terminal) list(what string, list []string) {
	label := "      " + what + ": "
	text := ""
	for _, entry := range list {
		entry = oneLine(entry)
		if text != "" && len(text)+len(entry) > maxLine-len(label) {
			t.line("%s%s;", markup(label), text)
			label = strings.Repeat(" ", len(label))
			text = ""
		}
		text = strings.TrimPrefix(text+"; "+entry, "; ")
	}
	if text != "" {
		t.line("%s%s", markup(label), text)
	}
}
