package reports

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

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

// WriteText writes the verdict for a terminal, what matters most last, where a reader looks: the checkers that found
// nothing, the others, the title of the failure, its proof, the path of the report and the command that repeats the
// run.
func WriteText(w io.Writer, r *Run, colour bool) error {
	r = r.masked()
	t := &terminal{colour: colour}
	if len(r.Harness) == 0 || len(r.History) > 0 { // else there is nothing to check
		t.checkers(r)
		t.line("")
	}
	t.verdict(r.Verdict, r.heading())
	t.line("")
	if proof := r.proof(); proof != "" {
		t.line("%s\n", proof)
	}
	if explanation := r.explanationBelowProof(); explanation != "" {
		t.item("reason", explanation)
	}
	if cause := r.furtherCause(); cause != "" {
		t.item("cause", cause)
	}
	for _, condition := range r.conditions() {
		t.item(condition.Key, condition.Value)
	}
	for _, problem := range r.Harness {
		if !strings.Contains(r.Headline, problem) {
			t.item("harness", problem)
		}
	}
	for _, note := range r.furtherNotes() {
		t.item("note", note)
	}
	if all := evidence.Violations(r.provingResults()); len(all) > 0 && r.wall(0) != "" {
		t.item("time", r.moment(all[0].At))
	}
	if groups := r.groupsInWords(); groups != "" {
		t.item("groups", groups)
	}
	t.hint(r.Hint)
	t.reproduction(r)
	_, err := io.WriteString(w, t.String())
	return err
}

func (r *Run) reportFile() string { return filepath.Join(r.Dir, "report.html") }

// terminal gathers a text for a person.
type terminal struct {
	strings.Builder
	colour bool
}

func (t *terminal) paint(colour, s string) string {
	if !t.colour {
		return s
	}
	return colour + s + plainColour
}

func (t *terminal) line(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }

// item writes a label and a text, whose further lines are aligned with the first.
func (t *terminal) item(name, text string) {
	text = strings.TrimRight(printable(text), "\n ")
	t.line("  %s  %s", t.paint(dim, fmt.Sprintf("%-7s", name)), strings.ReplaceAll(text, "\n", "\n           "))
}

// checkers names the checkers without a finding in one line. The others have a line each, failed ones last.
func (t *terminal) checkers(r *Run) {
	var found []checkers.Result
	var skipped, quiet, cutShort []string
	width := 0
	for _, result := range r.Results {
		switch {
		case result.Skipped():
			skipped = append(skipped, printable(oneLine(result.Checker)))
		case result.Verdict == checkers.Valid && !hasFigures(result):
			quiet = append(quiet, printable(oneLine(result.Checker)))
		case result.Verdict == checkers.Unknown && r.endsWithCrash():
			cutShort = append(cutShort, printable(oneLine(result.Checker)))
		default:
			found = append(found, result)
			width = max(width, len(result.Checker))
		}
	}
	for _, row := range []struct {
		colour, verdict string
		names           []string
	}{{dim, "– skipped", skipped}, {green, "✓ valid  ", quiet}, {yellow, "? unknown", cutShort}} {
		if len(row.names) > 0 {
			t.line("  %s  %s", t.paint(row.colour, row.verdict), strings.Join(row.names, ", "))
		}
	}
	slices.SortStableFunc(found, func(a, b checkers.Result) int { return cmp.Compare(badnessOf(a), badnessOf(b)) })
	for _, result := range found {
		verdict := fmt.Sprintf("%s %-7s", sign(result.Verdict), printable(string(result.Verdict)))
		summary, table := r.figures(result)
		t.line("  %s  %-*s  %s", t.paint(colourOf(string(result.Verdict)), verdict), width,
			printable(oneLine(result.Checker)), printable(oneLine(summary)))
		t.WriteString(table)
	}
}

func badnessOf(result checkers.Result) int {
	return slices.Index([]checkers.Verdict{checkers.Valid, checkers.Unknown, checkers.Invalid}, result.Verdict)
}

// list writes a list that is not empty.
func (t *terminal) list(what string, list []string) {
	if len(list) > 0 {
		t.line("      %s: %s", what, printable(oneLine(strings.Join(list, "; "))))
	}
}
