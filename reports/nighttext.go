package reports

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// mark returns the symbol of an outcome.
func (o Outcome) mark() string {
	switch o {
	case Foreseen:
		return sign(string(Valid))
	case Missed:
		return sign(string(Invalid))
	case NotRun:
		return "–"
	default:
		return sign(string(o))
	}
}

// Word returns the outcome for lists.
func (t *NightTest) Word() string {
	switch {
	case t.Outcome == NotRun && t.Activity != "":
		return "not finished"
	case t.Outcome == NotRun:
		return "not run"
	case t.Quarantined():
		return string(t.Outcome) + ", quarantined"
	}
	return string(t.Outcome)
}

// what describes the outcome of a test in a sentence.
func (t *NightTest) what() string {
	switch {
	case t.Outcome == NotRun:
		return t.Why
	case t.Outcome == Missed && t.Run != nil:
		return "Known bug not detected: " + t.Run.Headline
	case t.Outcome == Calm:
		return "No requested fault took effect: unsupported on this cluster, or the run was too short"
	case t.Run != nil:
		return t.Run.Finding()
	case len(t.Failed) > 0:
		return t.Failed[len(t.Failed)-1].Finding()
	default:
		return t.Why
	}
}

// reason returns the headline of a test's run, unless [NightTest.what] has it.
func (t *NightTest) reason() string {
	if t.Run == nil || strings.Contains(t.what(), t.Run.Headline) {
		return ""
	}
	return oneLine(t.Run.Headline)
}

// command returns the command that repeats the test's run with its seed and schedule.
func (t *NightTest) command(runs string) string {
	if t.Run == nil || t.Run.Path == "" {
		return ""
	}
	verb := " run"
	if t.Run.Cluster == "virtual" {
		verb = " simulate"
	}
	return self.Command() + verb + " --config " + words.Shell(path.Join(runs, t.Run.Path, "plan.yaml"))
}

// reportOf returns the path of a test's report, and the job that archives the report; no path without a run.
func (n *Night) reportOf(t *NightTest) (rundir.Job, string) {
	run := t.Run
	if run == nil && len(t.Failed) > 0 {
		run = &t.Failed[len(t.Failed)-1]
	}
	if run == nil || run.Path == "" {
		return rundir.Job{}, ""
	}
	return n.Job.Beside("../../" + run.Path), path.Join(n.Runs, run.Path, "report.html")
}

// detail describes the earlier outcomes of a failed test, its repetitions and its checkers.
func (t *NightTest) detail() string {
	parts := []string{t.since()}
	if rate := t.Rate(); rate != "" {
		parts = append(parts, "reproduced "+rate+" times with its seed and schedule")
	}
	if t.Run != nil && len(t.Run.By) > 0 {
		parts = append(parts, "found by "+strings.Join(t.Run.By, ", "))
	}
	return strings.Join(parts, "; ")
}

// WriteNightLine writes the outcome of a test for a terminal or a log.
func WriteNightLine(w io.Writer, n *Night, t *NightTest) error {
	width := len(fmt.Sprint(len(n.Tests)))
	line := fmt.Sprintf("%*d/%d  %s %-14s %s  %s\n", width, n.Ran(), len(n.Tests), t.Outcome.mark(), t.Word(),
		printable(t.Title()), duration(t.Took))
	if t.Outcome != Valid && t.Outcome != Foreseen {
		line += "        " + Lines(oneLine(t.what())) + "\n"
	}
	if rate := t.Rate(); rate != "" {
		line += "        reproduced " + rate + " times\n"
	}
	_, err := io.WriteString(w, line)
	return err
}

// WriteNightText writes the result of a nightly run for a terminal: the failures, the most important first, and the
// verdict at the end, where a reader looks.
func WriteNightText(w io.Writer, n *Night, page string, colour bool) error {
	n = mask.Record(n)
	t := &terminal{colour: colour}
	for _, g := range n.listed() {
		label := t.paint(colourOf(g.Tone()), g.Label())
		t.line("\n  %s  %s  %s", label, printable(g.First.Title()), printable(oneLine(g.What())))
		for _, field := range g.fields(n.Runs) {
			t.item(field.Key, field.Value)
		}
	}
	t.line("")
	for _, search := range n.tested() {
		t.item("tested", search.Title()+": "+search.coverage())
		for _, field := range search.concerns() {
			t.item(field.Key, field.Value)
		}
	}
	for _, notice := range n.notices() {
		t.item("note", notice.String())
	}
	if left := n.left(); left != "" {
		t.item("skipped", left)
	}
	if n.Compared != "" {
		t.item("note", n.Compared)
	}
	t.line("\n%s  %s\n", t.paint(colourOf(n.Verdict()), strings.ToUpper(n.Verdict())), n.Headline())
	t.item("seed", fmt.Sprint(n.Seed))
	t.item("report", page)
	_, err := io.WriteString(w, t.String())
	return err
}

func titles(tests []*NightTest, most int) string {
	names := lists.Map(tests[:min(most, len(tests))], func(t *NightTest) string { return t.Title() })
	if more := len(tests) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// markdownLink links to an issue. It is from the matrix, and so trusted.
func markdownLink(to string) string {
	switch {
	case to == "":
		return ""
	case words.IsPlainLink(to):
		return " <" + to + ">"
	default:
		return " " + markdown(to, 200)
	}
}

// maxSummary is the number of failures in the Markdown summary: a job's page is limited to a megabyte.
const maxSummary = 20

// WriteNightSummary writes a short Markdown text for a job's page.
func WriteNightSummary(w io.Writer, n *Night) error {
	n = mask.Record(n)
	var b strings.Builder
	fmt.Fprintf(&b, "## %s %s\n\n", sign(n.Verdict()), markdown(n.Headline(), 300))
	fmt.Fprintf(&b, "Night of %s.\n\n", markdown(n.origin(), 100))
	groups := n.listed()
	for _, g := range groups[:min(maxSummary, len(groups))] {
		n.writeGroup(&b, g)
	}
	if more := len(groups) - maxSummary; more > 0 {
		fmt.Fprintf(&b, "%s of failures: see index.html.\n\n", plural(more, "more group"))
	}
	for _, activity := range n.activities() {
		fmt.Fprintf(&b, "- Last step of %s\n", markdown(activity, 500))
	}
	for _, notice := range n.notices() {
		fmt.Fprintf(&b, "- %s%s\n", markdown(notice.Text, 500), markdownLink(notice.Link))
	}
	if left := n.left(); left != "" {
		fmt.Fprintf(&b, "- %s\n", markdown(left, 200))
	}
	if n.Compared != "" {
		fmt.Fprintf(&b, "- %s\n", markdown(n.Compared, 500))
	}
	searches := n.tested()
	for _, t := range searches[:min(maxSummary, len(searches))] {
		n.writeSearches(&b, t)
	}
	fmt.Fprintf(&b, "\nSeed %d.%s Reproduce: %s\n", n.Seed, reportSentence(n.Job, "index.html"), codeSpan(n.Command))
	_, err := io.WriteString(w, b.String())
	return err
}

// writeSearches writes what the searches of a test have covered together, and then the summary of each.
func (n *Night) writeSearches(b *strings.Builder, t *NightTest) {
	pageOf := func(dir string) string {
		if dir == "" {
			return ""
		}
		return " Page: " + whereInMarkdown(n.Job.Beside("../../"+dir), path.Join(n.Runs, dir, rundir.SearchPage))
	}
	fmt.Fprintf(b, "\n**Search %s:** %s.", markdown(t.Title(), 120), markdown(t.coverage(), 1000))
	if len(t.Searches) == 0 {
		b.WriteString(pageOf(t.Search))
	}
	b.WriteString("\n")
	for _, s := range t.Searches {
		fmt.Fprintf(b, "\n%s **%s**%s\n", sign(s.Verdict), markdown(s.Headline, 1000), pageOf(s.Dir))
		s.writeMarkdown(b)
	}
}

// writeGroup writes a bug as a paragraph of Markdown with a list.
func (n *Night) writeGroup(b *strings.Builder, g group) {
	fmt.Fprintf(b, "**%s: %s** (%s)\n\n", words.Capitalized(g.Label()), markdown(g.What(), 500),
		markdown(g.First.Title(), 120))
	for _, field := range g.fields(n.Runs) {
		value := markdown(field.Value, 600)
		if field.Key == "rerun" {
			value = codeSpan(field.Value)
		}
		fmt.Fprintf(b, "- %s: %s\n", field.Key, value)
	}
	if job, file := n.reportOf(g.First); file != "" && g.isOpen() {
		fmt.Fprintf(b, "- report: %s\n", whereInMarkdown(job, file))
	}
	b.WriteString("\n")
}

// coverage says what the search of a test has covered. The record of an earlier release has only its outcome.
func (t *NightTest) coverage() string { return cmp.Or(t.Tested, t.Word()) }

// WriteNightJUnit writes a suite for each system with a case for each test, in the format of [WriteJUnit]. Failed tests
// are failures; unknown, and a failure of the harness, are errors; quarantined tests, and those that did not run, are
// skipped.
func WriteNightJUnit(w io.Writer, n *Night) error {
	n = mask.Record(n)
	var suites []testsuite
	for i, system := range n.systems() {
		suite := newSuite(system.Name, n.Started, append([]property{
			{"seed", fmt.Sprint(n.Seed)}, {"again", n.Command}, {"capsize", n.Capsize},
		}, jobProperties(n.Job, "index.html")...))
		suite.ID = i
		var took time.Duration
		for _, t := range system.Tests {
			suite.addTest(n, t)
			took += t.Took
		}
		suite.Time = xmlSeconds(took)
		suites = append(suites, suite)
	}
	return writeSuites(w, suites)
}

func (s *testsuite) addTest(n *Night, t *NightTest) {
	seen := oneLine(t.what())
	what := newTrouble(seen, string(t.Outcome), strings.TrimSpace(seen+"\n"+t.reason()), t.detail(),
		"rerun: "+t.command(n.Runs))
	var c testcase
	if job, file := n.reportOf(t); file != "" {
		what.Text += xmlText("\n\nreport: " + whereIn(job, file))
	}
	switch {
	case t.Outcome == NotRun && !t.Red():
		c.Skipped = &skipped{Message: "not run"}
	case t.Quarantined():
		c.Skipped = &skipped{Message: xmlText(
			fmt.Sprintf("quarantined until %s (%s), %s: %s", t.Quarantine.Until, t.Quarantine.Issue, t.Outcome, seen))}
	case t.HasOpenFailure():
		c.Failure = n.troubleOf(t)
	case t.bad():
		c.Failure = what
	case t.Outcome == Unknown || t.Outcome == Failed:
		c.Error = what
	case t.HasUndecidedFailure():
		c.Error = newTrouble("undecided: "+oneLine(t.Suspects[0].Title), string(Unknown), t.Suspects[0].history())
	}
	s.add(t.Title(), t.Took, c)
}

// troubleOf describes the open failures of a test, the new ones first.
func (n *Night) troubleOf(t *NightTest) *trouble {
	alone := Night{Tests: []NightTest{*t}}
	var text []string
	for _, g := range alone.failures() {
		text = append(text, g.Label()+": "+oneLine(g.What()))
		text = append(text, lists.Map(g.fields(n.Runs), fieldLine)...)
		if job, file := n.reportOf(g.First); file != "" {
			text = append(text, "report: "+whereIn(job, file))
		}
	}
	return newTrouble(text[0], string(Invalid), text...)
}

func fieldLine(f Field) string { return f.Key + ": " + f.Value }
