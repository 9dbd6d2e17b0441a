package reports

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/story"
	"github.com/capsize-raft/capsize/internal/run/verdict"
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
// nothing, the others, the title, the path of the report, the command that repeats the run, and how to go past its
// finding. A violation fits on one screen, so it leaves the checkers without a finding, and the list of consistency
// models, to the report.
func WriteText(w io.Writer, r *Run, colour bool) error {
	r = r.masked()
	t := &terminal{colour: colour}
	if r.Verdict == string(checkers.Invalid) && r.Dir != "" {
		t.violation(r)
	} else {
		t.everything(r)
	}
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteCause writes the part of [WriteText] that explains a violation: its proof, its likely cause and its story.
func WriteCause(w io.Writer, r *Run, colour bool) error {
	t := &terminal{colour: colour}
	t.cause(r.masked())
	_, err := io.WriteString(w, t.String())
	return err
}

// violation writes an invalid run that has a report.
func (t *terminal) violation(r *Run) {
	t.verdict(r.Verdict, r.heading())
	t.line("")
	t.setup(r)
	t.cause(r)
	t.otherFindings(r)
	t.ending(r, verdict.ModelNotes(r.Results), maxSentences)
}

// otherFindings writes the violations besides the one of the title, the earliest first, because the later ones may only
// follow from it. If they are many, it only names the rest.
func (t *terminal) otherFindings(r *Run) {
	others := lists.Filter(r.Results, func(result checkers.Result) bool {
		return result.Verdict == checkers.Invalid && !r.isDeciding(result)
	})
	seen := func(result *checkers.Result) time.Duration {
		f := r.firstFinding(result)
		if f.Seen == 0 && f.To >= r.checked().End() {
			return histories.Forever // A finding without a time of its own lasts until the end of the run.
		}
		return cmp.Or(f.Seen, f.To, histories.Forever)
	}
	slices.SortStableFunc(others, func(a, b checkers.Result) int { return cmp.Compare(seen(&a), seen(&b)) })
	others, rest := others[:min(len(others), maxSentences)], others[min(len(others), maxSentences):]
	for _, result := range others {
		label, summary := "also", r.summaryOf(result)
		if at := seen(r.deciding()); at != histories.Forever && seen(&result) < at {
			label = "earlier"
			// The summary of Raft's invariants begins with the lowest number, whose violation may have come later.
			if _, ofInvariants := result.Evidence.(*checkers.InvariantsEvidence); ofInvariants {
				summary = r.firstFinding(&result).Text
			}
		}
		t.sentences(label, oneLine(result.Checker+": "+summary))
	}
	if len(rest) > 0 {
		t.item("also", lists.Join(rest, ", ", func(result checkers.Result) string { return oneLine(result.Checker) }))
	}
}

func (t *terminal) cause(r *Run) {
	steps := r.failureStory().Steps
	if crash := r.decidingCrash(); crash != nil {
		t.line("%s\n", crash.shortened().text())
	} else if len(steps) > 0 { // the story has the faults and the leaders
		before := t.Len()
		t.operations(r.provingResults())
		if t.Len() > before {
			t.line("")
		}
	} else if proof := r.proof(); proof != "" {
		t.line("%s\n", proof)
	}
	t.sentences("reason", r.explanationBelowProof())
	t.explanation(r, steps)
}

// everything writes a run with all of its checkers and notes.
func (t *terminal) everything(r *Run) {
	if len(r.Harness) == 0 || len(r.History) > 0 { // else there is nothing to check
		t.checkers(r)
		t.line("")
	}
	t.verdict(r.Verdict, r.heading())
	t.line("")
	t.warnings(r.Warnings)
	t.setup(r)
	if proof := r.proof(); proof != "" {
		t.line("%s\n", proof)
	}
	if explanation := r.explanationBelowProof(); explanation != "" {
		t.item("reason", explanation)
	}
	t.explanation(r, r.failureStory().Steps)
	t.ending(r, nil, len(r.Notes))
}

// ending writes the problems of the harness, the notes except some, and how to go on.
func (t *terminal) ending(r *Run, omitted []string, maxNotes int) {
	for _, problem := range r.Harness {
		if !strings.Contains(r.Headline, problem) {
			t.item("harness", problem)
		}
	}
	omitted = append(omitted, r.setupProblems()...)
	notes := lists.Filter(r.furtherNotes(), func(note string) bool {
		return !slices.Contains(omitted, note) && !strings.HasPrefix(note, checkers.NotChecked) // see [terminal.skipped]
	})
	for _, note := range notes[:min(len(notes), maxNotes)] {
		t.item("note", note)
	}
	if len(notes) > maxNotes {
		t.item("note", "the report has "+plural(len(notes)-maxNotes, "more note"))
	}
	if all := checkers.Conflicts(r.provingResults()...); len(all) > 0 && r.wall(0) != "" {
		t.item("time", r.moment(all[0].At))
	}
	if groups := r.groupsInWords(); groups != "" {
		t.item("groups", groups)
	}
	t.troubleshooting(isUndecided(r.Verdict))
	t.reproduction(r)
	t.hint(r.Hint)
}

// failure writes one of the failures of a search.
func (t *terminal) failure(number int, f results.Failure) {
	t.line("\n%d. %s", number, t.paint(red, printable(oneLine(f.Title))))
	run := RunOf(f.Run).masked()
	t.setup(run)
	crash := run.decidingCrash()
	if crash != nil {
		t.line("\n%s\n", crash.shortened().text())
	}
	steps := run.failureStory().Steps
	if len(steps) == 0 || len(checkers.Conflicts(run.provingResults()...)) == 0 { // else the story says the same
		t.sentences("what", crash.withoutQuote(f.Headline))
	}
	t.explanation(run, steps)
	t.otherFindings(run)
	for _, field := range append(detailsOf(f), Field{"report", f.Report}, Field{"rerun", f.Command}) {
		t.item(field.Key, field.Value)
	}
	t.hint(f.Hint)
}

// warnings writes what is alarming, and an empty line after it.
func (t *terminal) warnings(warnings []string) {
	for _, warning := range warnings {
		t.line("  %s  %s", t.paint(yellow, "warning"), shortOutsidePasted(printable(oneLine(warning)), 500))
	}
	if len(warnings) > 0 {
		t.line("")
	}
}

// setup writes the mistakes of the system file that a run has shown.
func (t *terminal) setup(r *Run) {
	problems := r.setupProblems()
	for _, problem := range problems {
		t.item("setup", strings.Join(breakLines(problem), "\n"))
	}
	if len(problems) > 0 {
		t.line("")
	}
}

// explanation writes what the logs say about a violation, its likely cause, its conditions and its story.
func (t *terminal) explanation(r *Run, steps []story.Step) {
	for _, quote := range r.logQuotes() {
		if quote.Line == "" {
			t.sentences("sent", quote.String())
		} else {
			t.item("log", quote.Lead+":\n"+quote.Line)
		}
	}
	if c := r.causeBelowHeadline(); c.Text != "" {
		degree := strings.FieldsFunc(c.Certainty, func(r rune) bool { return !unicode.IsLetter(r) })[0]
		if c.Text != findingAbove {
			t.sentences("cause", degree+": "+c.Text+".")
		}
		t.sentences("look at", strings.TrimSuffix(strings.TrimPrefix(c.Advice(), "Look at "), "."))
	}
	t.sharedEvents(r.Shared)
	for _, condition := range r.conditions() {
		t.item(condition.Key, condition.Value)
	}
	if len(steps) == 0 {
		return
	}
	width := len(clock(steps[len(steps)-1].At))
	t.item("story", lists.Join(steps, "\n", func(step story.Step) string {
		mark := " "
		if step.IsWrong {
			mark = "✗"
		}
		text := safeLine(step.Text, 4*maxLine)
		if len(text) > maxLine {
			text = strings.Join(breakLines(text), "\n"+strings.Repeat(" ", width+3))
		}
		return fmt.Sprintf("%*s %s %s", width, clock(step.At), mark, text)
	}))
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
	if len(lines) > 0 {
		t.item(name, strings.Join(lines, "\n"))
	}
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
	t.skipped(r.Results)
	t.checkerNames(t.paint(green, "✓ valid  "), r.shown(asPassed))
	t.checkerNames(t.paint(yellow, "? unknown"), r.shown(asCutShort))
	found := slices.Concat(r.shown(asFigures), r.shown(asUndecided), r.shown(asViolated))
	width := 0
	for _, result := range found {
		width = max(width, len(result.Checker))
	}
	for _, result := range found {
		verdict := fmt.Sprintf("%s %-7s", sign(result.Verdict), printable(string(result.Verdict)))
		summary, table := r.figures(result)
		t.line("  %s  %-*s  %s", t.paint(colourOf(string(result.Verdict)), verdict), width,
			printable(oneLine(result.Checker)), printable(oneLine(summary)))
		t.WriteString(table)
	}
}

// checkerNames writes the names of some checkers after a label, if there are any.
func (t *terminal) checkerNames(label string, results []checkers.Result) {
	if len(results) > 0 {
		names := lists.Join(results, ", ", func(result checkers.Result) string { return printable(oneLine(result.Checker)) })
		t.line("  %s  %s", label, names)
	}
}

// skipped writes a line for each thing that checkers have lacked.
func (t *terminal) skipped(results []checkers.Result) {
	lines := verdict.Unchecked(results, func(result checkers.Result) string {
		if result.Needs == "" {
			return ": " + strings.TrimPrefix(result.Summary, checkers.NotChecked)
		}
		return ": needs " + result.Needed()
	})
	for _, line := range lines {
		t.line("  %s  %s", t.paint(dim, "– skipped"), printable(oneLine(line)))
	}
}

// list writes a list that is not empty, on as many lines as it needs.
func (t *terminal) list(what string, list []string) {
	label := "      " + what + ": "
	text := ""
	for _, entry := range list {
		entry = printable(oneLine(entry))
		if text != "" && len(text)+len(entry) > maxLine-len(label) {
			t.line("%s%s;", label, text)
			label = strings.Repeat(" ", len(label))
			text = ""
		}
		text = strings.TrimPrefix(text+"; "+entry, "; ")
	}
	if text != "" {
		t.line("%s%s", label, text)
	}
}
