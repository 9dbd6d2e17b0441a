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
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// night presents the record of a night, which has been masked.
type night struct{ *results.Night }

// reasonOf returns the headline of a test's run, unless [NightTest.What] has it.
func reasonOf(t *results.NightTest) string {
	if t.Run == nil || strings.Contains(t.What(), t.Run.Headline) {
		return ""
	}
	return oneLine(t.Run.Headline)
}

// rerunOf returns the command that repeats the test's run with its seed and schedule.
func rerunOf(t *results.NightTest, runs string) string {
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
func (n night) reportOf(t *results.NightTest) (rundir.Job, string) {
	run := t.Run
	if run == nil && len(t.Failed) > 0 {
		run = &t.Failed[len(t.Failed)-1]
	}
	if run == nil || run.Path == "" {
		return rundir.Job{}, ""
	}
	return n.Job.Beside("../../" + run.Path), path.Join(n.Runs, run.Path, "report.html")
}

// describeTest describes the earlier outcomes of a failed test, its repetitions and its checkers.
func describeTest(t *results.NightTest) string {
	parts := []string{earlierOutcomes(t)}
	if rate := t.Rate(); rate != "" {
		parts = append(parts, "reproduced "+rate+" times with its seed and schedule")
	}
	if t.Run != nil && len(t.Run.By) > 0 {
		parts = append(parts, "found by "+strings.Join(t.Run.By, ", "))
	}
	return strings.Join(parts, "; ")
}

// WriteNightText writes the result of a nightly run for a terminal: the failures, the most important first, and the
// verdict at the end, where a reader looks.
func WriteNightText(w io.Writer, record *results.Night, page string, colour bool) error {
	n := night{mask.Record(record)}
	t := &terminal{colour: colour}
	for _, g := range n.listed() {
		label := t.paint(colourOf(g.Tone()), g.Label())
		t.line("\n  %s  %s  %s", label, printable(g.First.Title()), printable(oneLine(g.What())))
		for _, field := range g.Fields {
			t.item(field.Key, field.Value)
		}
	}
	t.line("")
	for _, search := range n.Searched() {
		t.item("tested", search.Title()+": "+coverageOf(search))
		for _, field := range concernsOf(search) {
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

func titles(tests []*results.NightTest, most int) string {
	names := lists.Map(tests[:min(most, len(tests))], func(t *results.NightTest) string { return t.Title() })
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
func WriteNightSummary(w io.Writer, record *results.Night) error {
	n := night{mask.Record(record)}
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
	for _, activity := range n.Activities() {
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
	searches := n.Searched()
	for _, t := range searches[:min(maxSummary, len(searches))] {
		n.writeSearches(&b, t)
	}
	fmt.Fprintf(&b, "\nSeed %d.%s Reproduce: %s\n", n.Seed, reportSentence(n.Job, "index.html"), codeSpan(n.Command))
	_, err := io.WriteString(w, b.String())
	return err
}

// writeSearches writes what the searches of a test have covered together, and then the summary of each.
func (n night) writeSearches(b *strings.Builder, t *results.NightTest) {
	pageOf := func(dir string) string {
		if dir == "" {
			return ""
		}
		return " Page: " + whereInMarkdown(n.Job.Beside("../../"+dir), path.Join(n.Runs, dir, rundir.SearchPage))
	}
	fmt.Fprintf(b, "\n**Search %s:** %s.", markdown(t.Title(), 120), markdown(coverageOf(t), 1000))
	if len(t.Searches) == 0 {
		b.WriteString(pageOf(t.Search))
	}
	b.WriteString("\n")
	for _, s := range t.Searches {
		fmt.Fprintf(b, "\n%s **%s**%s\n", sign(s.Verdict), markdown(s.Headline, 1000), pageOf(s.Dir))
		writeSearchSummary(s, b)
	}
}

// writeGroup writes a bug as a paragraph of Markdown with a list.
func (n night) writeGroup(b *strings.Builder, g group) {
	fmt.Fprintf(b, "**%s: %s** (%s)\n\n", words.Capitalized(g.Label()), markdown(g.What(), 500),
		markdown(g.First.Title(), 120))
	for _, field := range g.Fields {
		value := markdown(field.Value, 600)
		if field.Key == "rerun" {
			value = codeSpan(field.Value)
		}
		fmt.Fprintf(b, "- %s: %s\n", field.Key, value)
	}
	if job, file := n.reportOf(g.First); file != "" && g.IsOpen() {
		fmt.Fprintf(b, "- report: %s\n", whereInMarkdown(job, file))
	}
	b.WriteString("\n")
}

// coverageOf says what the search of a test has covered. The record of an earlier release has only its outcome.
func coverageOf(t *results.NightTest) string { return cmp.Or(t.Tested, t.Word()) }

// WriteNightJUnit writes a suite for each system with a case for each test, in the format of [WriteJUnit]. Failed tests
// are failures; unknown, and a failure of the harness, are errors; quarantined tests, and those that did not run, are
// skipped.
func WriteNightJUnit(w io.Writer, record *results.Night) error {
	n := night{mask.Record(record)}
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

func (s *testsuite) addTest(n night, t *results.NightTest) {
	seen := oneLine(t.What())
	what := newTrouble(seen, string(t.Outcome), strings.TrimSpace(seen+"\n"+reasonOf(t)), describeTest(t),
		"rerun: "+rerunOf(t, n.Runs))
	var c testcase
	if job, file := n.reportOf(t); file != "" {
		what.Text += xmlText("\n\nreport: " + whereIn(job, file))
	}
	switch {
	case t.Outcome == results.NotRun && !t.Red():
		c.Skipped = &skipped{Message: "not run"}
	case t.Quarantined():
		c.Skipped = &skipped{Message: xmlText(
			fmt.Sprintf("quarantined until %s (%s), %s: %s", t.Quarantine.Until, t.Quarantine.Issue, t.Outcome, seen))}
	case t.HasOpenFailure():
		c.Failure = n.troubleOf(t)
	case t.HasFailed():
		c.Failure = what
	case t.Outcome == results.Unknown || t.Outcome == results.Failed:
		c.Error = what
	case t.HasUndecidedFailure():
		c.Error = newTrouble("undecided: "+oneLine(t.Suspects[0].Title), string(results.Unknown), historyOf(t.Suspects[0]))
	}
	s.add(t.Title(), t.Took, c)
}

// troubleOf describes the open failures of a test, the new ones first.
func (n night) troubleOf(t *results.NightTest) *trouble {
	alone := results.Night{Tests: []results.NightTest{*t}}
	var text []string
	for _, g := range n.groups(alone.OpenBugs()) {
		text = append(text, g.Label()+": "+oneLine(g.What()))
		text = append(text, lists.Map(g.Fields, fieldLine)...)
		if job, file := n.reportOf(g.First); file != "" {
			text = append(text, "report: "+whereIn(job, file))
		}
	}
	return newTrouble(text[0], string(results.Invalid), text...)
}

func fieldLine(f Field) string { return f.Key + ": " + f.Value }

// origin says when the night ran, and at which commit if all its tests have the same one.
func (n night) origin() string {
	commits := lists.Union(lists.Map(n.Tests, func(t results.NightTest) string { return t.Commit }), nil)
	if len(commits) != 1 || commits[0] == "" {
		return dateAndCommit(n.Started, n.Job.Commit)
	}
	return dateAndCommit(n.Started, commits[0])
}
