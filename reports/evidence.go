package reports

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Section is what the evidence of a checker adds to the page of a report. The tables of an invalid result explain it at
// the top of the page.
type Section struct {
	Heading   string // of the section with the tables; empty: they are folded below the list of checkers
	Tables    []checkers.Table
	Undecided []string // what the checker did not decide, and why
}

// sections are the registered functions of type func(checkers.Evidence) Section, by the type of evidence.
var sections sync.Map

// RegisterSection lets reports show a type of evidence. See [checkers.RegisterEvidence], too.
func RegisterSection[E checkers.Evidence](section func(E) Section) {
	// it is found by this type
	sections.Store(reflect.TypeFor[E](), func(e checkers.Evidence) Section { return section(e.(E)) })
}

// sectionOf returns an empty section for evidence of a type that is not registered.
func sectionOf(e checkers.Evidence) Section {
	if section, known := sections.Load(reflect.TypeOf(e)); known {
		return section.(func(checkers.Evidence) Section)(e) // RegisterSection stores no other
	}
	return Section{}
}

const faultsHeading = "Faults"

func init() {
	RegisterSection(func(e *checkers.Table) Section { return Section{Tables: []checkers.Table{*e}} })
	RegisterSection(func(e *checkers.LinearizabilityEvidence) (s Section) {
		for _, u := range e.Undecided {
			s.Undecided = append(s.Undecided, fmt.Sprintf("key %s, %s: %s", u.Key, plural(u.Operations, "operation"), u.Reason))
		}
		return s
	})
	RegisterSection(findingsSection)
	RegisterSection(invariantsSection)
	RegisterSection(leadersSection)
	RegisterSection(logsSection)
	RegisterSection(servingSection)
	RegisterSection(availabilitySection)
	RegisterSection(agreementSection)
	RegisterSection(func(e *checkers.FaultsEvidence) Section { return Section{Undecided: e.Problems} })
	RegisterSection(coverageSection)
	RegisterSection(statisticsSection)
	RegisterSection(errorsSection)
}

func findingsSection(e *checkers.FindingsEvidence) Section {
	t := checkers.Table{Title: "Consistency models", Columns: []string{"not ruled out", "violated"}}
	if len(e.Satisfied)+len(e.Violated) > 0 {
		t.Rows = [][]string{{strings.Join(e.Satisfied, "\n"), strings.Join(e.Violated, "\n")}}
	}
	delays := checkers.Table{Title: "Delays", Columns: []string{"", "p50", "p95", "p99", "max"}}
	if d := e.Delays; d != nil {
		delays.Rows = [][]string{{d.Of + " after", duration(d.P50), duration(d.P95), duration(d.P99), duration(d.Max)}}
	}
	return tablesWithRows(t, delays)
}

func invariantsSection(e *checkers.InvariantsEvidence) (s Section) {
	var names []string
	for _, i := range e.NotTested {
		names = append(names, fmt.Sprintf("%s (%s)", i, i.Name()))
	}
	if len(names) > 0 {
		s.Undecided = append(s.Undecided, "not checked in this run: "+strings.Join(names, ", "))
	}
	for _, i := range e.Unsupported {
		s.Undecided = append(s.Undecided, fmt.Sprintf("%s (%s) not checked with this format of traces", i, i.Name()))
	}
	for _, u := range e.Report.Undecided {
		s.Undecided = append(s.Undecided, fmt.Sprintf("%s (%s) undecided %s: %s", u.Invariant, u.Invariant.Name(),
			plural(u.Times, "time"), u.Reason))
	}
	return s
}

func leadersSection(e *checkers.LeadersEvidence) (s Section) {
	const conflictsOfGroups = 5 // a bug that all groups share would otherwise add a table for each
	columns := []string{"term", "leader", "source"}
	for i, conflict := range e.Conflicts {
		if conflict.Group == "" || i < conflictsOfGroups {
			s.Tables = append(s.Tables, checkers.Table{
				Title: fmt.Sprintf("Term %d%s had %d leaders", conflict.Term, ofGroup(conflict.Group), len(conflict.Claims)),
				Text:  "Election safety is violated.", Columns: columns, Rows: lists.Map(conflict.Claims, rowOf),
			})
		}
	}
	all := checkers.Table{Columns: columns, Rows: lists.Map(e.Terms, rowOf)}
	if slices.ContainsFunc(e.Terms, func(claim checkers.Leadership) bool { return claim.Group != "" }) {
		all = leadersOfGroups(e)
	}
	all.Title, all.Text = "Leaders by term", strings.TrimSpace("Sources: "+strings.Join(e.Sources, ", ")+". "+all.Text)
	return tablesWithRows(append(s.Tables, all)...)
}

func rowOf(claim checkers.Leadership) []string {
	return []string{fmt.Sprint(claim.Term), claim.Node, claim.Source}
}

func logsSection(e *checkers.LogsEvidence) Section {
	t := checkers.Table{Title: "Forbidden lines in the logs", Columns: []string{"node", "line", "text", "excused"}}
	for _, line := range e.Found {
		text := strings.Join(append([]string{line.Text}, line.After...), "\n")
		t.Rows = append(t.Rows, []string{line.Node, fmt.Sprint(line.Number), short(text, 1000), line.Excused})
	}
	return tablesWithRows(t)
}

func servingSection(e *checkers.ServingEvidence) (s Section) {
	for _, silence := range e.Silent {
		faults := "No fault was active."
		if len(silence.Situation.Faults) > 0 {
			faults = "Active: " + strings.Join(silence.Situation.Faults, "; ") + "."
		}
		limit := duration(e.Bound)
		if silence.Leaderless != nil {
			_, limit = silence.Describe(e.Bound)
		}
		t := checkers.Table{
			Title: fmt.Sprintf("%s did not serve from %s to %s", strings.Join(silence.Quorum, " "), clock(silence.From),
				clock(silence.To)),
			Text: fmt.Sprintf("At least since %s these nodes were running and connected. %s %s did not succeed; these "+
				"are the first that were sent after the limit, %s.", clock(silence.Since), faults,
				plural(silence.Failed, "operation"), limit),
			Columns: []string{"node", "operation", "sent", "error"},
		}
		for _, op := range silence.Operations {
			t.Rows = append(t.Rows, []string{op.Node, strings.TrimSpace(op.F + " " + op.Key), clock(op.Call),
				short(oneLine(op.Error), 500)})
		}
		s.Tables = append(s.Tables, t)
	}
	return s
}

func availabilitySection(e *checkers.AvailabilityEvidence) Section {
	outages := checkers.Table{
		Title: "Outages",
		Text: fmt.Sprintf("Periods of more than %s in which clients sent operations and none succeeded, up to the end of "+
			"the workload.", duration(e.Bound)),
		Columns: []string{"from", "to", "active faults"},
	}
	for _, o := range e.Outages {
		outages.Rows = append(outages.Rows, []string{clock(o.From), clock(o.To), strings.Join(o.Faults, "; ")})
	}
	return tablesWithRows(outages)
}

func agreementSection(e *checkers.AgreementEvidence) Section {
	t := checkers.Table{
		Title: "Final state of each node", Text: "Nodes that have applied the same changes must have the same state.",
		Columns: []string{"node", "time", "last change", "state"},
	}
	for _, state := range e.States {
		var parts []string
		lastChange := fmt.Sprint(state.At)
		if state.Error != "" {
			parts = append(parts, short(oneLine(state.Error), 500))
			lastChange = "–"
		}
		for _, part := range slices.Sorted(maps.Keys(state.Parts)) {
			parts = append(parts, part+": "+short(oneLine(state.Parts[part]), 500))
		}
		t.Rows = append(t.Rows, []string{state.Node, clock(state.Time), lastChange, strings.Join(parts, "\n")})
	}
	return tablesWithRows(t)
}

func coverageSection(e *checkers.CoverageEvidence) Section {
	s := Section{Heading: faultsHeading}
	if len(e.Missed) > 0 {
		s.Tables = append(s.Tables, checkers.Table{
			Text: "⚠ Requirements of the schedule that the run did not meet:\n" + strings.Join(e.Missed, "\n"),
		})
	}
	t := checkers.Table{Title: "Coverage by kind of fault", Columns: []string{
		"fault", "took effect", "time until its healing began", "operations in that time",
	}}
	for _, f := range e.Faults {
		t.Rows = append(t.Rows, []string{f.Title(), grouped(f.Landed), duration(f.InForce), grouped(f.During)})
	}
	s.Tables = append(s.Tables, tablesWithRows(t).Tables...)
	return s
}

func statisticsSection(e *checkers.Statistics) Section {
	operations := checkers.Table{
		Title: "Outcomes and latency", Text: "Latencies are those of ok operations.", Columns: []string{
			"operation", "ok", "fail", "indeterminate", "p50", "p90", "p99", "max",
		},
	}
	for _, f := range slices.Sorted(maps.Keys(e.Operations)) {
		c, name := e.Operations[f], f
		if f == "" {
			name = "all"
		}
		row := []string{name, grouped(c.OK), grouped(c.Fail), grouped(c.Info), "–", "–", "–", "–"}
		if c.Refused > 0 {
			row[2] += " (" + grouped(c.Refused) + " with a false condition)"
			operations.Text = "Latencies are those of ok operations. A refused operation is no error: its condition was " +
				"false, as when a compare-and-swap finds another value."
		}
		if c.OK > 0 {
			row = append(row[:4], duration(c.P50), duration(c.P90), duration(c.P99), duration(c.Max))
		}
		operations.Rows = append(operations.Rows, row)
	}
	s := tablesWithRows(operations)
	s.Heading = "Operations"
	return s
}

func errorsSection(e *checkers.ErrorsEvidence) Section {
	t := checkers.Table{
		Text: "Errors that clients received. Those of one kind differ only in names and numbers. An unexpected error " +
			"is not documented. The times say when the operations began.",
		Columns: []string{"count", "first", "last", "first error of the kind"},
	}
	for _, kind := range e.Kinds {
		text := short(oneLine(kind.Text), 500)
		if kind.Unexpected {
			text = "⚠ unexpected: " + text
		}
		t.Rows = append(t.Rows, []string{grouped(kind.Count), clock(kind.First), clock(kind.Last), text})
	}
	s := tablesWithRows(t)
	s.Heading = "Errors"
	if e.More > 0 {
		s.Tables = append(s.Tables, checkers.Table{Text: plural(e.More, "further kind") + " omitted: see history.jsonl."})
	}
	return s
}

// tablesWithRows returns a section with the tables that are not empty.
func tablesWithRows(tables ...checkers.Table) Section {
	return Section{Tables: slices.DeleteFunc(tables, func(t checkers.Table) bool { return len(t.Rows) == 0 })}
}

// number matches numbers, also with a unit of time, and their substitutes.
var number = lazy.Compile(`^([-+−]?[\d.,]+( (ns|µs|ms|s|min|h)\b.{0,8})?|–|never)$`)

// tableView is a table as the template draws it.
type tableView struct {
	checkers.Table
	numbers []bool // columns
}

func viewTables(tables []checkers.Table) []tableView {
	views := make([]tableView, len(tables))
	for i, t := range tables {
		views[i].Table = t
		for _, row := range t.Rows {
			for column, cell := range row {
				if column == len(views[i].numbers) {
					views[i].numbers = append(views[i].numbers, true)
				}
				views[i].numbers[column] = views[i].numbers[column] && number.MatchString(cell)
			}
		}
	}
	return views
}

// Number reports whether a column has numbers only.
func (t tableView) Number(column int) bool { return column < len(t.numbers) && t.numbers[column] }
