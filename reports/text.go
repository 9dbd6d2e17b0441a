package reports

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/story"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
)

// text writes the checkers that found nothing, the others, the title, the command that repeats the run, and the path of
// the report. A violation fits on one screen, so it leaves the checkers without a finding, and the list of consistency
// models, to the report.
func (r *Run) text(t *terminal) {
	if r.Verdict != string(checkers.Invalid) || r.Dir == "" {
		t.everything(r)
		return
	}
	t.verdict(r.Verdict, r.heading())
	t.line("")
	t.setup(r)
	t.cause(r)
	t.otherFindings(r)
	t.ending(r, verdict.ModelNotes(r.Results), maxSentences)
}

// brief adds the reason if the title does not give one, or if there is no report.
func (r *Run) brief() (verdict, headline string, fields []Field) {
	if r.Title != "" && (r.Verdict != string(checkers.Invalid) || r.Dir == "") {
		fields = []Field{{"reason", oneLine(strings.TrimPrefix(r.Headline, r.Title+": "))}}
	}
	return r.Verdict, r.heading(), slices.Concat(fields, []Field{seedField(r.Seed)}, r.nextSteps())
}

// nextSteps returns the command that repeats a run, the one to try next, and at last the path of its report.
func (r *Run) nextSteps() []Field {
	fields := []Field{{"rerun", r.Command}, {"next", r.Next}}
	if r.Dir != "" {
		fields = append(fields, Field{"report", r.reportFile()})
	}
	return fields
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
	t.item("also", checkerNames(rest))
}

func (t *terminal) cause(r *Run) {
	steps := r.failureStory().Steps
	crash := r.decidingCrash()
	if crash != nil {
		t.block(crash.shortened().text())
	}
	before := t.Len()
	if t.decisiveFact(r); t.Len() > before {
		t.line("")
	}
	switch {
	case crash != nil:
	case len(steps) > 0: // The story has the faults and the leaders.
		t.operations(r.provingResults(), r.Timing)
	default:
		t.block(r.proof())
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
	t.block(r.proof())
	t.item("reason", r.explanationBelowProof())
	t.decisiveFact(r)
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
	t.items(fieldsFor("note", notes[:min(len(notes), maxNotes)]))
	if len(notes) > maxNotes {
		t.item("note", "the report has "+plural(len(notes)-maxNotes, "more note"))
	}
	if all := checkers.Conflicts(r.provingResults()...); len(all) > 0 && r.wall(0) != "" {
		t.item("time", r.moment(all[0].At))
	}
	t.item("groups", r.groupsInWords())
	t.troubleshooting(r.Verdict, false)
	t.hint(r.Hint, r.Dir != "")
	t.items(r.nextSteps())
}

// failure writes one of the failures of a search.
func (t *terminal) failure(number int, f results.Failure) {
	t.line("\n%d. %s", number, t.paint(red, oneLine(f.Title)))
	run := RunOf(f.Run).masked()
	t.setup(run)
	crash := run.decidingCrash()
	if crash != nil {
		t.line("\n%s\n", verbatim(crash.shortened().text()))
	}
	steps := run.failureStory().Steps
	// The story tells a conflict between operations too, but not the reason of a model.
	isOfModel := func(r checkers.Result) bool { return r.Checker == declared.Model }
	proving := run.provingResults()
	if len(steps) == 0 || len(checkers.Conflicts(proving...)) == 0 || slices.ContainsFunc(proving, isOfModel) {
		t.sentences("what", crash.withoutQuote(f.Headline))
	}
	t.decisiveFact(run)
	t.explanation(run, steps)
	t.otherFindings(run)
	t.items(detailsOf(f))
	t.hint(f.Hint, f.Report != "")
	t.items([]Field{{"rerun", f.Command}, {"report", f.Report}})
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

// decisiveFact writes the likely cause of a violation, what to look at, and the code that has run for it.
func (t *terminal) decisiveFact(r *Run) {
	if c := r.causeBelowHeadline(); c.Text != "" {
		degree := strings.FieldsFunc(c.Certainty, func(r rune) bool { return !unicode.IsLetter(r) })[0]
		if c.Text != findingAbove {
			t.sentences("cause", degree+": "+c.Text+".")
		}
		t.sentences("look at", strings.TrimSuffix(strings.TrimPrefix(c.Advice(), "Look at "), "."))
	}
	for _, m := range r.momentViews() {
		t.item("code", m.Sentence)
		for line := range strings.Lines(m.Code()) {
			t.line("%s", verbatim(outputMargin+"       "+strings.TrimSuffix(line, "\n")))
		}
	}
}

// explanation writes what the logs say about a violation, its conditions and its story.
func (t *terminal) explanation(r *Run, steps []story.Step) {
	for _, quote := range r.logQuotes() {
		if quote.Line == "" {
			t.sentences("sent", quote.String())
		} else {
			t.item("log", quote.Lead+":\n"+quote.Line)
		}
	}
	t.item("shared", lists.Join(r.Shared, "\n", evidence.SharedEvent.String))
	t.items(r.conditions())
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

func (r *Run) reportFile() string { return filepath.Join(r.Dir, "report.html") }

// checkers names the checkers without a finding in one line, and says what was skipped and what was measured. The
// others have a line each, failed ones last.
func (t *terminal) checkers(r *Run) {
	t.checkerLine(t.paint(green, "✓ valid  "), lists.Filter(r.shown(asPassed, asFigures), isCheck))
	t.skipped(r.Results)
	label := t.paint(dim, "measured ")
	for _, text := range r.measurements() {
		t.line("  %s  %s", label, text)
		label = t.paint(dim, "         ")
	}
	t.checkerLine(t.paint(yellow, "? unknown"), r.shown(asCutShort))
	found := slices.Concat(r.shown(asUndecided), r.shown(asViolated))
	width := 0
	for _, result := range found {
		width = max(width, len(result.Checker))
	}
	for _, result := range found {
		verdict := t.paint(colourOf(string(result.Verdict)), fmt.Sprintf("%s %-7s", sign(result.Verdict), result.Verdict))
		t.line("  %s  %-*s  %s", verdict, width, result.Checker, r.summaryOf(result))
	}
}

// checkerLine writes the names of some checkers after a label, if there are any.
func (t *terminal) checkerLine(label markup, results []checkers.Result) {
	if len(results) > 0 {
		t.line("  %s  %s", label, checkerNames(results))
	}
}

func checkerNames(results []checkers.Result) string {
	return lists.Join(results, ", ", func(result checkers.Result) string { return oneLine(result.Checker) })
}

// skipped writes a line for each thing that checkers have lacked.
func (t *terminal) skipped(results []checkers.Result) {
	lines := verdict.Unchecked(results, func(result checkers.Result) string {
		// A default run often lacks longer faults, and its user has not met the flag that the advice names.
		if result.Needs == "" || result.Needs == checkers.NeedLongerFaults {
			return ": " + strings.TrimPrefix(result.Summary, checkers.NotChecked)
		}
		return ": needs " + result.Needed()
	})
	for _, line := range lines {
		t.line("  %s  %s", t.paint(dim, "– skipped"), line)
	}
}
