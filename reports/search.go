package reports

import (
	"fmt"
	"io"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// search presents the record of a search, which has been masked.
type search struct{ *results.Exploration }

// detailsOf returns how a failure was found and shrunk.
func detailsOf(f results.Failure) []Field {
	var fields []Field
	if f.Changed != "" {
		fields = append(fields, Field{"changed", f.Changed})
	}
	fields = append(fields, Field{"found", f.Found()})
	if f.Shrunk != "" && f.Shrunk != f.Before && f.Rule == "" {
		fields = append(fields, Field{"before", f.Before}, Field{"after", f.Shrunk})
	}
	if f.Repeated != "" {
		fields = append(fields, Field{"again", f.Repeated})
	}
	if f.Release != "" {
		fields = append(fields, Field{"release", f.Release})
	}
	if f.Real != "" {
		fields = append(fields, Field{"real", f.Real})
	}
	if f.Debug != "" {
		fields = append(fields, Field{"debug", f.Debug})
	} else if f.Real != "" || f.Run != nil && f.Run.Virtual {
		fields = append(fields, Field{"debug", f.Command + " --debug"})
	}
	return fields
}

// WriteSearchText writes the result for a terminal, what matters most last. A search that has passed gets only one screen,
// because its page has the rest.
func WriteSearchText(w io.Writer, record *results.Exploration, colour bool) error {
	e := search{mask.Record(record)}
	if e.Verdict != string(results.Valid) || e.OnlyRules {
		return e.writeFullText(w, colour)
	}
	_, err := io.WriteString(w, e.screen(colour))
	return err
}

func (e search) writeFullText(w io.Writer, colour bool) error {
	t := &terminal{colour: colour}
	items := func(fields []Field) {
		for _, field := range fields {
			t.item(field.Key, field.Value)
		}
	}
	if e.OnlyRules {
		t.checklist(e.Rules)
	}
	t.line("")
	items(e.Covered())
	t.line("\n%s  %s", t.paint(colourOf(e.Verdict), strings.ToUpper(e.Verdict)), printable(e.Headline))
	t.lostChecks(e)
	t.changed(e.Coverage.Changed)
	if len(e.Warnings) > 0 {
		t.line("")
		t.warnings(e.Warnings)
	}
	for i, f := range e.Failures {
		t.failure(i+1, f)
	}
	if !strings.HasSuffix(t.String(), "\n\n") { // as after a hint
		t.line("")
	}
	// A search that has found a failure has not tried to reach the other rules.
	missesRules := e.Rules.Count(results.RuleNotReached) > 0 && (e.OnlyRules || len(e.Failures) == 0)
	t.troubleshooting(isUndecided(e.Verdict) || missesRules)
	t.item("page", e.Page())
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteSearchSummary writes the result in Markdown, with the summary of each failure's run.
func WriteSearchSummary(w io.Writer, record *results.Exploration) error {
	e := search{mask.Record(record)}
	var b strings.Builder
	writeHeading(&b, e.Verdict, e.Name, e.Headline)
	writeSearchSummary(e.Summary(), &b)
	fmt.Fprintf(&b, "\nPage of the search: %s.\n\n", whereInMarkdown(e.Job, e.Page()))
	writeChecklist(e.Rules, &b)
	for _, f := range e.Failures {
		if err := WriteSummary(&b, RunOf(f.Run)); err != nil {
			return err
		}
		b.WriteString("\n")
		writeList(&b, detailsOf(f), 1000)
		b.WriteString("\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteSearchAnnotations writes a workflow command of GitHub Actions for each failure, or for another result than valid.
func WriteSearchAnnotations(w io.Writer, record *results.Exploration) error {
	e := search{mask.Record(record)}
	var b annotations
	for _, f := range e.Failures {
		b.add("error", e.Name+": "+f.Title, f.Headline, "rerun: "+f.Command)
	}
	if len(e.Failures) == 0 && e.Status != 0 {
		b.add("error", e.Name, e.Headline)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteSearchJUnit writes one test suite. It has a case for the search as a whole, and one for each kind of failure, whose
// name is the same in every search.
func WriteSearchJUnit(w io.Writer, record *results.Exploration) error {
	e := search{mask.Record(record)}
	var text strings.Builder
	if err := e.writeFullText(&text, false); err != nil {
		return err
	}
	properties := []property{{"verdict", e.Verdict}, {"system", e.System}, {"seed", fmt.Sprint(e.Seed)}}
	suite := newSuite(e.Name, e.Started, append(properties, jobProperties(e.Job, rundir.SearchPage)...))
	suite.Time = xmlSeconds(e.Spent)
	suite.Out = xmlText(text.String())
	var whole testcase
	switch {
	case len(e.Failures) > 0:
		whole.Failure = newTrouble(e.Headline, e.Verdict, text.String())
	case e.Status != 0:
		whole.Error = newTrouble(e.Headline, e.Verdict, text.String())
	}
	suite.add("explore", e.Spent, whole)
	for i, f := range e.Failures {
		what := newTrouble(f.Title, e.Verdict, f.Headline, "rerun: "+f.Command, "report: "+whereIn(f.Run.Job, f.Report))
		suite.add(e.caseName(i), f.After, testcase{Failure: what})
	}
	suite.addRules(e)
	return writeSuites(w, []testsuite{suite})
}
