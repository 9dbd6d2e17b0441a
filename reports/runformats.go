package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// summary writes the verdict, its reason, the faults, the command that repeats the run, and warnings.
func (r *Run) summary(m *markdownText) {
	m.heading(r.Verdict, r.Name, r.heading())
	// A crash is the decisive fact itself, whereas the operations of a proof only follow from their cause.
	isCrash := r.decidingCrash() != nil
	if isCrash {
		m.code("text", r.proof())
	}
	m.paragraphs("Reason: %s", r.explanationBelowProof())
	m.paragraphs("Likely cause: %s", r.furtherCause())
	for _, moment := range r.momentViews() {
		m.paragraphs("%s", moment.Sentence)
		m.code("text", moment.Code())
	}
	if !isCrash {
		m.code("text", r.proof())
	}
	m.paragraphs("**Warning:** %s", r.Warnings...)
	m.paragraphs("%s", lists.Map(r.logQuotes(), logQuote.String)...)
	m.paragraphs("**Introduced by:** %s.", r.Origin)
	m.paragraphs("Changed line: %s.", r.Changed...)
	for i, event := range r.Shared {
		if i == 0 {
			m.printf("\nWhat the failed tests have in common:\n\n")
		}
		m.printf("- %s\n", event)
	}
	if conditions := r.conditions(); len(conditions) > 0 {
		m.printf("\n")
		m.list(conditions, maxMarkdown)
	}
	for i, step := range r.failureStory().Steps {
		if i == 0 {
			m.printf("\nWhat happened:\n\n")
		}
		m.printf("%d. At %s: %s\n", i+1, clock(step.At), markup(markdown(step.Text, 2*maxMarkdown)))
	}
	m.paragraphs("The test is %s.", failingSince(r.Past))
	if len(r.Harness)+len(r.Notes) > 0 {
		m.printf("\n")
	}
	m.list(append(fieldsFor("harness", r.Harness), fieldsFor("note", r.furtherNotes())...), maxMarkdown)
	if r.wall(0) != "" {
		m.printf("\nTimes begin at %s.\n", codeSpan(r.zero().Format("2006-01-02 ")+r.wall(0)))
	}
	m.printf("\n%s\n\nRerun:\n", r.faultsInWords())
	m.code("sh", oneLine(r.Command))
	m.code("text", r.Hint)
	r.summarizeCheckers(m)
	m.printf("\nSystem: %s, %s, seed %d.", cmp.Or(r.System, "unknown"), plural(len(r.Nodes), "node"), r.Seed)
	if r.Virtual {
		m.printf(" It ran in virtual time.")
	}
	if r.Dir != "" {
		m.report(r.Job, r.reportFile())
	}
	m.printf("\n")
}

// faultsInWords lists the faults that took effect, and when.
func (r *Run) faultsInWords() string {
	const most = 8
	var list []string
	views := slices.DeleteFunc(r.faultViews(), func(f faultView) bool { return !f.HasEffect })
	for _, f := range views[:min(len(views), most)] {
		period := "from " + clock(f.TookEffect) + ", not shown to be healed"
		if f.HasEnded {
			period = clock(f.TookEffect) + " to " + clock(f.Healed)
		}
		list = append(list, fmt.Sprintf("%s (%s)", safeLine(f.inWords(), 60), period))
	}
	switch more := len(views) - most; {
	case len(views) == 0:
		return "No fault of the nemesis took effect."
	case more > 0:
		list = append(list, fmt.Sprintf("%d more", more))
	}
	return "Faults of the run: " + strings.Join(list, "; ") + "."
}

// summarizeCheckers lists the results that are not valid, then those with figures. It only names the others.
func (r *Run) summarizeCheckers(m *markdownText) {
	for i, result := range slices.Concat(r.shown(asViolated, asUndecided), r.shown(asFigures)) {
		if i == 0 {
			m.printf("\n")
			m.table("verdict", "checker", "finding")
		}
		m.row(sign(result.Verdict)+" "+string(result.Verdict), result.Checker, safeLine(r.summaryOf(result), 400))
	}
	m.paragraphs("✓ No violation found by %s.", checkerNames(r.shown(asPassed)))
	m.paragraphs("Skipped, since the run has no input for them: %s.", checkerNames(r.shown(asSkipped)))
}

// annotations has one for each result that is not valid and for each failure of the harness.
func (r *Run) annotations() (list []annotation) {
	name := cmp.Or(r.Name, "Capsize")
	for _, problem := range r.Harness {
		list = append(list, annotation{level: "error", title: name + ": the harness failed", lines: []string{problem}})
	}
	for _, result := range r.Results {
		switch result.EffectiveVerdict() {
		case checkers.Valid:
		case checkers.Invalid:
			a := annotation{level: "error", title: name + ": " + result.Checker}
			a.lines = []string{result.Summary, "rerun: " + r.Command}
			if r.isDeciding(result) {
				a.title = name + ": " + r.Title
				a.file, a.line = r.firstLineOfCode()
			}
			list = append(list, a)
		default:
			title := name + ": " + result.Checker
			list = append(list, annotation{level: "warning", title: title, lines: []string{result.Summary}})
		}
	}
	if r.Verdict != string(checkers.Valid) && len(list) == 0 {
		return []annotation{{level: "error", title: name, lines: []string{r.Headline}}}
	}
	return list
}

// suites has a case for each checker. Invalid is a failure; unknown, and a failure of the harness, are errors. The
// suite of a run that is not valid never passes.
func (r *Run) suites() []testsuite {
	suite := newSuite(cmp.Or(r.Name, "run"), r.Started, r.Job, "report.html", []property{
		{"verdict", r.Verdict}, {"system", r.System}, {"seed", fmt.Sprint(r.Seed)},
		{"again", r.Command}, {"run", r.Dir}, {"capsize", r.Version},
	})
	for _, result := range r.Results {
		suite.addResult(r, result)
	}
	if len(r.Harness) > 0 {
		problems := strings.Join(r.Harness, "\n")
		suite.addResult(r, checkers.Result{Checker: "harness", Verdict: harnessFailed, Summary: problems})
	}
	if r.Verdict != string(checkers.Valid) && suite.Failures+suite.Errors == 0 {
		suite.addResult(r, checkers.Result{Checker: "verdict", Verdict: checkers.Verdict(r.Verdict), Summary: r.Headline})
	}
	out := new(terminal)
	out.everything(r)
	suite.Out = out.String()
	return []testsuite{suite}
}

func (r *Run) message() []string {
	lines := []string{sign(r.Verdict) + " " + strings.ToUpper(r.Verdict) + " " + r.Name, chatText(r.heading())}
	for line := range strings.Lines(r.proofOf(r.Results)) {
		lines = append(lines, chatText(line))
	}
	lines = append(lines, chatFields([]Field{{"Reason", r.explanation()}, {"Likely cause", r.furtherCause()}})...)
	if r.Dir != "" || r.Command != "" { // a run that could not start has neither
		lines = append(lines, "Report: "+whereIn(r.Job, r.reportFile()), "Rerun: "+r.Command)
	}
	return lines
}

// addResult adds a checker's test case.
func (s *testsuite) addResult(r *Run, result checkers.Result) {
	message, text := result.Summary, []string{result.Summary}
	if r.Title != "" && (result.Verdict == harnessFailed && r.Verdict == harnessFailed || r.isDeciding(result)) {
		message, text = r.Title, []string{r.Title, result.Summary}
		if r.explanation() == "" {
			text = text[:1]
		}
	}
	if proof := r.proofOf([]checkers.Result{result}); proof != "" {
		text = append(text, proof)
	}
	if c := r.crashOf(&result); c != nil {
		text[len(text)-1] = firstLine(text[len(text)-1])
		text = append(text, c.text())
	}
	text = append(text, "rerun: "+r.Command)
	if r.Dir != "" {
		text = append(text, "report: "+whereIn(r.Job, r.reportFile()))
	}
	what := newTrouble(message, string(result.Verdict), text...)
	var c testcase
	switch {
	case result.Skipped():
		c.Skipped = &skipped{Message: oneLine(result.Summary)}
		if result.Needs != "" {
			c.Skipped.Text = "The check needs " + result.Needed() + "."
		}
	case result.Verdict == checkers.Valid:
	case result.EffectiveVerdict() == checkers.Invalid:
		c.Failure = what
	default:
		c.Error = what
	}
	s.add(cmp.Or(result.Checker, "checker"), result.Took, c)
}
