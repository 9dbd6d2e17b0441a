package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// search presents the record of a search, which has been masked.
type search struct{ *results.Exploration }

// text gives a search that has passed only one screen, because its page has the rest.
func (e search) text(t *terminal) {
	if e.Verdict == string(results.Valid) && !e.OnlyRules {
		t.WriteString(e.screen(t.colour))
	} else {
		e.fullText(t, e.coveredInBrief())
	}
}

// coveredInBrief returns what a terminal says about the tests of a search. It leaves the figures that only describe the
// search to the page, and after a failure also those that say how much was tested.
func (e search) coveredInBrief() []Field {
	omitted := []string{"tests", "seed", "system", "events", "states"}
	if len(e.Failures) > 0 {
		omitted = append(omitted, "clients", "faults", "stages", "preload")
	}
	others := lists.Filter(coveredBy(e.Exploration), func(f Field) bool { return !slices.Contains(omitted, f.Key) })
	return append([]Field{e.testsItem()}, others...)
}

// fullText writes the checklist of a search of rules, what the tests have covered, the verdict and the failures.
func (e search) fullText(t *terminal, covered []Field) {
	if e.OnlyRules {
		t.checklist(e.Rules)
	}
	t.line("")
	t.items(covered)
	t.line("")
	t.verdict(e.Verdict, e.Headline)
	t.items(e.qualifications())
	if len(e.Warnings) > 0 {
		t.line("")
		t.warnings(e.Warnings)
	}
	for i, f := range e.Failures {
		t.failure(i+1, f)
	}
	if !strings.HasSuffix(t.String(), "\n\n") { // as after warnings
		t.line("")
	}
	// A search that has found a failure has not tried to reach the other rules.
	t.troubleshooting(e.Verdict, e.Rules.Count(results.RuleNotReached) > 0 && (e.OnlyRules || len(e.Failures) == 0))
	t.item("page", e.Page())
}

// qualifications returns what a terminal always shows below the verdict: the lost checks and the changed lines.
func (e search) qualifications() []Field {
	fields := []Field{{"lost", oneLine(describeLostChecks(e.LostChecks))}}
	if c := e.Coverage.Changed; isNotable(c) {
		lines := append([]string{changedSummary(c)}, lists.Map(changedFields(c, maxPlacesInTerminal), fieldLine)...)
		fields = append(fields, Field{"changed", lists.Join(lines, "\n", oneLine)})
	}
	return fields
}

// detailsOf returns how a failure was found and shrunk.
func detailsOf(f results.Failure) []Field {
	fields := []Field{{"changed", f.Changed}, {"found", f.Found()}}
	if f.Shrunk != "" && f.Shrunk != f.Before && f.Rule == "" {
		fields = append(fields, Field{"before", f.Before}, Field{"after", f.Shrunk})
	}
	if f.Debug == "" && (f.Real != "" || f.Run != nil && f.Run.Virtual) {
		f.Debug = f.Command + " --debug"
	}
	return append(fields, []Field{{"again", f.Repeated}, {"release", f.Release}, {"real", f.Real}, {"debug", f.Debug}}...)
}

func (e search) brief() (verdict, headline string, fields []Field) {
	fields = e.qualifications()
	for _, f := range e.Failures {
		fields = append(fields, Field{"failure", oneLine(f.Title)}, Field{"release", f.Release}, Field{"rerun", f.Command})
	}
	return e.Verdict, e.Headline, append(fields, seedField(e.Seed), Field{"page", e.Page()})
}

// summary includes the summary of each failure's run.
func (e search) summary(m *markdownText) {
	m.heading(e.Verdict, e.Name, e.Headline)
	m.search(SummaryOf(e.Exploration))
	m.printf("\nPage of the search: %s.\n\n", whereInMarkdown(e.Job, e.Page()))
	m.checklist(e.Rules)
	for _, f := range e.Failures {
		documentOf(RunOf(f.Run)).summary(m)
		m.printf("\n")
		m.list(detailsOf(f), maxMarkdown)
		m.printf("\n")
	}
}

// search writes the summary of a search without its verdict and its headline.
func (m *markdownText) search(s results.SearchSummary) {
	m.paragraphs("**Lost checks:** %s", describeLostChecks(s.LostChecks))
	if isNotable(s.Changed) {
		m.printf("\n**Changed code:** %s\n\n", changedSummary(s.Changed))
		m.list(changedFields(s.Changed, maxPlacesInSummary), 10*maxMarkdown)
		// Without the rule, this list and the next one would be shown as one.
		m.printf("\n---\n")
	}
	m.paragraphs("**Warning:** %s", s.Warnings...)
	m.printf("\n")
	for i, title := range s.Failures {
		m.printf("%d. **%s**\n", i+1, title)
	}
	m.printf("\n")
	m.list(itemsOf(s), 3*maxMarkdown)
}

// annotations has one for each failure, or for another result than valid.
func (e search) annotations() []annotation {
	if len(e.Failures) == 0 && e.Status != 0 {
		return []annotation{{level: "error", title: e.Name, lines: []string{e.Headline}}}
	}
	return lists.Map(e.Failures, func(f results.Failure) annotation {
		a := annotation{level: "error", title: e.Name + ": " + f.Title, lines: []string{f.Headline, "rerun: " + f.Command}}
		if f.Run != nil {
			a.file, a.line = RunOf(f.Run).firstLineOfCode()
		}
		return a
	})
}

// suites has a case for the search as a whole, for each kind of failure, and for each rule.
func (e search) suites() []testsuite {
	properties := []property{{"verdict", e.Verdict}, {"system", e.System}, {"seed", fmt.Sprint(e.Seed)}}
	suite := newSuite(e.Name, e.Started, e.Job, rundir.SearchPage, properties)
	out := new(terminal)
	e.fullText(out, coveredBy(e.Exploration))
	suite.Out = out.String()
	var whole testcase
	switch {
	case len(e.Failures) > 0:
		whole.Failure = newTrouble(e.Headline, e.Verdict, suite.Out)
	case e.Status != 0:
		whole.Error = newTrouble(e.Headline, e.Verdict, suite.Out)
	}
	suite.add("explore", e.Spent, whole)
	for i, f := range e.Failures {
		what := newTrouble(f.Title, e.Verdict, f.Headline, "rerun: "+f.Command, "report: "+whereIn(f.Run.Job, f.Report))
		suite.add(e.caseName(i), f.After, testcase{Failure: what})
	}
	suite.addRules(e)
	suite.took = e.Spent // The other cases are parts of the first.
	return []testsuite{suite}
}

// message describes the first failure, if there is one.
func (e search) message() []string {
	run := &results.Run{Verdict: e.Verdict, Name: e.Name, Headline: e.Headline}
	if len(e.Failures) > 0 {
		run = e.Failures[0].Run
	}
	return testedDocumentOf(RunOf(run)).message()
}

// describeLostChecks returns the line that names the checks without hooks, or "" if there are none. The notes of the
// search have the reasons.
func describeLostChecks(lost []string) string {
	if len(lost) == 0 {
		return ""
	}
	return "the library hooks for " + lists.And(lost) + " do not fit this source"
}

func itemsOf(s results.SearchSummary) []Field {
	return lists.Map(s.Items, func(item results.SummaryItem) Field { return Field(item) })
}

// searchFields returns the summary of a search for the page or the text of a night.
func searchFields(s results.SearchSummary) []Field {
	fields := []Field{{"lost", describeLostChecks(s.LostChecks)}}
	if isNotable(s.Changed) {
		fields = append(fields, Field{"changed", changedSummary(s.Changed)})
		fields = append(fields, changedFields(s.Changed, maxPlacesInHeading)...)
	}
	fields = slices.Concat(fields, fieldsFor("warning", s.Warnings), fieldsFor("failure", s.Failures), itemsOf(s))
	return lists.Filter(fields, hasValue)
}
