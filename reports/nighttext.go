package reports

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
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

// text writes the failures, the most important first, then the verdict, and then the notes.
func (n night) text(t *terminal) {
	for _, g := range n.listed() {
		t.line("\n  %s  %s  %s", t.paint(colourOf(g.Tone()), g.Label()), g.First.Title(), g.What())
		t.items(g.Fields)
	}
	t.line("")
	t.verdict(n.Verdict(), n.Headline())
	t.line("")
	searches := n.Searched()
	ofAll := commonConcerns(searches)
	for _, search := range searches {
		t.item("tested", search.Title()+": "+coverageOf(search))
		t.items(slices.DeleteFunc(concernsOf(search), func(f Field) bool { return slices.Contains(ofAll, f) }))
	}
	for _, concern := range ofAll {
		t.item(concern.Key, "in every search: "+concern.Value)
	}
	t.items(fieldsFor("note", lists.Map(n.notices(), notice.String)))
	t.item("skipped", n.left())
	t.item("note", n.Compared)
	t.item("seed", fmt.Sprint(n.Seed))
	t.item("report", cmp.Or(n.Page, "none"))
}

func (n night) brief() (verdict, headline string, fields []Field) {
	for _, g := range n.groups(n.OpenBugs()) {
		fields = append(fields, Field{"failure", g.First.Title() + ": " + oneLine(g.What())})
	}
	fields = append(fields, fieldsFor("note", lists.Map(n.Orphans, oneLine))...)
	return n.Verdict(), n.Headline(), append(fields, seedField(n.Seed), Field{"report", n.Page}, Field{"rerun", n.Command})
}

func titles(tests []*results.NightTest, most int) string {
	names := lists.Map(tests[:min(most, len(tests))], func(t *results.NightTest) string { return t.Title() })
	if more := len(tests) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// maxSummary is the number of bugs and of searches in a summary, because the page of a job is limited to a megabyte.
const maxSummary = 20

func (n night) summary(m *markdownText) {
	m.printf("## %s %s\n\nNight of %s.\n\n", sign(n.Verdict()), n.Headline(), n.Origin())
	groups, more := limited(n.listed(), maxSummary)
	for _, g := range groups {
		m.printf("**%s: %s** (%s)\n\n", capitalized(g.Label()), g.What(), g.First.Title())
		m.list(g.Fields, maxMarkdown)
		if job, file := n.reportOf(g.First); file != "" && g.IsOpen() {
			m.printf("- report: %s\n", whereInMarkdown(job, file))
		}
		m.printf("\n")
	}
	if more > 0 {
		m.printf("%s of failures: see index.html.\n\n", plural(more, "more group"))
	}
	for _, activity := range n.Activities() {
		m.printf("- Last step of %s\n", activity)
	}
	for _, notice := range append(n.notices(), notice{Text: n.left()}, notice{Text: n.Compared}) {
		if notice.Link != "" {
			m.printf("- %s %s\n", notice.Text, markdownLink(notice.Link))
		} else if notice.Text != "" {
			m.printf("- %s\n", notice.Text)
		}
	}
	searches, _ := limited(n.Searched(), maxSummary)
	for _, t := range searches {
		n.summarizeSearches(m, t)
	}
	m.printf("\nSeed %d.", n.Seed)
	m.report(n.Job, "index.html")
	m.printf(" Rerun: %s\n", codeSpan(n.Command))
}

// summarizeSearches writes what the searches of a test have covered together, and then the summary of each.
func (n night) summarizeSearches(m *markdownText, t *results.NightTest) {
	pageOf := func(dir string) markup {
		if dir == "" {
			return ""
		}
		return " Page: " + whereInMarkdown(n.Job.Beside("../../"+dir), path.Join(n.Runs, dir, rundir.SearchPage))
	}
	m.printf("\n**Search %s:** %s.", t.Title(), coverageOf(t))
	if len(t.Searches) == 0 {
		m.printf("%s", pageOf(t.Search))
	}
	m.printf("\n")
	for _, s := range t.Searches {
		m.printf("\n%s **%s**%s\n", sign(s.Verdict), s.Headline, pageOf(s.Dir))
		m.search(s)
	}
}

// annotations has one for each open bug, the most important first, because GitHub shows ten for each step.
func (n night) annotations() []annotation {
	return lists.Map(n.groups(n.OpenBugs()), func(g group) annotation {
		return annotation{level: "error", title: g.First.Title(), lines: g.lines()}
	})
}

func (n night) message() []string {
	lines := []string{sign(n.Verdict()) + " " + n.Headline()}
	groups, more := limited(n.listed(), 5)
	for _, g := range groups {
		lines = append(lines, "• "+g.First.Title()+", "+g.Label()+": "+chatText(g.What()))
		if g.Failure != nil && g.IsNew() {
			lines = append(lines, chatFields(g.causeAndCommit())...)
			lines = append(lines, "Rerun: "+rerunOf(g.First, n.Runs))
		}
	}
	if more > 0 {
		lines = append(lines, "and "+plural(more, "more group")+" of failures")
	}
	for _, notice := range n.uncompared() {
		lines = append(lines, chatText(notice.Text))
	}
	if to := n.Job.File("index.html"); to != "" {
		lines = append(lines, "Report: "+to)
	}
	return lines
}

// coverageOf says what the search of a test has covered. The record of an earlier release has only its outcome.
func coverageOf(t *results.NightTest) string { return cmp.Or(t.Tested, t.Word()) }

// suites has one for each system, with a case for each test. Failed tests are failures; unknown, and a failure of the
// harness, are errors; quarantined tests, and those that did not run, are skipped.
func (n night) suites() []testsuite {
	return lists.Map(n.Systems(), func(s system) testsuite {
		properties := []property{{"seed", fmt.Sprint(n.Seed)}, {"again", n.Command}, {"capsize", n.Capsize}}
		suite := newSuite(s.Name, n.Started, n.Job, "index.html", properties)
		for _, t := range s.Tests {
			suite.addTest(n, t)
		}
		return suite
	})
}

// troubleOf describes the open failures of a test, the new ones first.
func (n night) troubleOf(t *results.NightTest) *trouble {
	alone := results.Night{Tests: []results.NightTest{*t}}
	var text []string
	for _, g := range n.groups(alone.OpenBugs()) {
		text = append(text, g.lines()...)
		if job, file := n.reportOf(g.First); file != "" {
			text = append(text, "report: "+whereIn(job, file))
		}
	}
	return newTrouble(text[0], string(results.Invalid), text...)
}

func (s *testsuite) addTest(n night, t *results.NightTest) {
	seen := oneLine(t.What())
	what := newTrouble(seen, string(t.Outcome), strings.TrimSpace(seen+"\n"+reasonOf(t)), describeTest(t),
		"rerun: "+rerunOf(t, n.Runs))
	var c testcase
	if job, file := n.reportOf(t); file != "" {
		what.Text += "\n\nreport: " + whereIn(job, file)
	}
	switch {
	case t.Outcome == results.NotRun && !t.Red():
		c.Skipped = &skipped{Message: "not run"}
	case t.Quarantined():
		why := fmt.Sprintf("quarantined until %s (%s), %s: %s", t.Quarantine.Until, t.Quarantine.Issue, t.Outcome, seen)
		c.Skipped = &skipped{Message: why}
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

// Origin says when the night ran, and at which commit if all its tests have the same one.
func (n night) Origin() string {
	commits := lists.Union(lists.Map(n.Tests, func(t results.NightTest) string { return t.Commit }), nil)
	if len(commits) != 1 || commits[0] == "" {
		return dateAndCommit(n.Started, n.Job.Commit)
	}
	return dateAndCommit(n.Started, commits[0])
}

// concernsOf returns the fields of a night's searches that a terminal has room for, each only once. It leaves out those
// that only count what has happened, and the long lists of rules.
func concernsOf(t *results.NightTest) (fields []Field) {
	statistics := []string{
		"tests", "rules", "stages", "system", "clients", "faults", "events", "states", "preload", "code", "seed", "failure",
		"add", "not reached", "not tried",
	}
	for _, s := range t.Searches {
		for _, field := range searchFields(s) {
			if !slices.Contains(statistics, field.Key) && !slices.Contains(fields, field) {
				fields = append(fields, field)
			}
		}
	}
	return fields
}

// commonConcerns returns the concerns that several tests all have.
func commonConcerns(tests []*results.NightTest) []Field {
	if len(tests) < 2 {
		return nil
	}
	return lists.Filter(concernsOf(tests[0]), func(f Field) bool {
		return f.Value != "" && lists.All(tests, func(t *results.NightTest) bool { return slices.Contains(concernsOf(t), f) })
	})
}
