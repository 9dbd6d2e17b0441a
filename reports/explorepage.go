package reports

import (
	"cmp"
	"fmt"
	"html/template"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
)

// reportAddress returns the address of a report on the page of a search or a comparison. All of these are two
// directories below the runs, so the address also works in a copy of the runs.
func reportAddress(report string) string {
	if report == "" {
		return ""
	}
	run := filepath.Dir(report)
	test := filepath.Base(filepath.Dir(run))
	address := url.URL{Path: path.Join("../..", test, filepath.Base(run), filepath.Base(report))}
	return address.EscapedPath()
}

// page needs no script, and uses only what explore.json has.
func (e search) page() (page, error) {
	return page{
		Title: sign(e.Verdict) + " " + e.Name + ": " + words.ShortAtWord(oneLine(e.Headline), 500),
		Class: "search", View: e, templates: []string{"search"},
		functions: template.FuncMap{
			"glance": func(s string) string { return words.ShortAtWord(oneLine(s), 220) },
			"quoted": func(s string) []string { return strings.Split(s, "`") }, // every second part is code
			"odd":    func(i int) bool { return i%2 == 1 },
			"report": reportAddress, "label": ruleLabel, "byCount": byCount, "lost": describeLostChecks,
			"knownRows": knownRows, "remarks": remarksOf,
			"changed": viewChanged,
		},
	}, nil
}

// Origin says when the search ran, and at which commit.
func (e search) Origin() string { return dateAndCommit(e.Started, cmp.Or(e.Commit, e.Job.Commit)) }

// RulesThat returns the rules that were tried, or the others, because a short search tries only a few.
func (e search) RulesThat(wereTried bool) results.Checklist {
	return lists.Filter(e.Rules, func(r results.Rule) bool { return isUntried(r) != wereTried })
}

// Tables returns the counts of the faults and of the workloads.
func (e search) Tables() []countTable {
	c := e.Coverage
	return []countTable{newCountTable("fault", "took effect", c.Faults), newCountTable("workload", "tests", c.Workloads)}
}

// dateAndCommit says when something was tested, and at which commit if that is known.
func dateAndCommit(at time.Time, commit string) string {
	date := at.UTC().Format("2 January 2006")
	if commit == "" {
		return date
	}
	return fmt.Sprintf("%s at commit %.12s", date, commit)
}

// Facts returns the numbers below the heading.
func (e search) Facts() []Field {
	c := e.Coverage
	facts := []Field{
		{"decided tests", grouped(e.Decided) + " of " + grouped(e.Tests)},
		{"duration", duration(e.Spent)},
	}
	if e.Virtual > 0 {
		facts = append(facts, Field{"virtual time", duration(e.Virtual)})
	}
	if len(c.Nodes) == 0 && c.Operations == 0 {
		return facts // The tests of a lab count nothing else.
	}
	return append(facts, []Field{
		{"successful operations", grouped(c.Operations)},
		{"faults", grouped(c.FaultCount())},
		{"observed elections", grouped(c.Elections)},
		{"cluster sizes", cmp.Or(lists.Join(c.Nodes, ", ", grouped), "none")},
	}...)
}

// Details returns the facts at the end of the page.
func (e search) Details() []Field {
	details := []Field{
		{"system", e.System},
		{"started", e.Started.UTC().Format("2006-01-02 15:04 UTC")},
		{"seed", fmt.Sprint(e.Seed)},
		{"shard", e.Shard},
		{"commit", cmp.Or(e.Commit, e.Job.Commit)},
	}
	if c := e.Coverage.Changed; c != nil && !isNotable(c) {
		details = append(details, Field{"changed code", changedSummary(c)})
	}
	if e.Calibration != nil {
		details = append(details, Field{"calibration", e.Calibration.String()})
	}
	if c := e.Coverage; c.Templates > 0 {
		details = append(details, Field{"log lines", fmt.Sprintf("%s, %s about snapshots", plural(c.Templates, "kind"),
			plural(c.Snapshots, "line"))})
	}
	return lists.Filter(details, func(f Field) bool { return f.Value != "" })
}

// countTable shows names with their counts as bars.
type countTable struct {
	Name, Unit string // of its two columns
	Rows       []countRow
}

type countRow struct {
	Name    string
	Count   int
	Percent int // of the largest count
}

func newCountTable(name, unit string, counts map[string]int) countTable {
	table := countTable{Name: name, Unit: unit}
	names := namesByCount(counts)
	for _, name := range names {
		percent := 100 * counts[name] / max(1, counts[names[0]])
		table.Rows = append(table.Rows, countRow{Name: name, Count: counts[name], Percent: max(1, percent)})
	}
	return table
}

// statesCurve shows the number of distinct states over time. Coordinates are percentages, from the upper left corner.
type statesCurve struct {
	Path     string
	Failures []curveMark
	Half     time.Duration // of the time
	Late     int           // the states that were first reached in the last quarter of the time
}

// curveMark is the moment at which a failure was found.
type curveMark struct {
	X      string
	Number int
}

// Curve returns nil for a search without states.
func (e search) Curve() *statesCurve {
	c := e.Coverage
	if c.States == 0 || e.OnlyRules || e.Spent <= 0 {
		return nil
	}
	x := func(at time.Duration) string {
		return fmt.Sprintf("%.2f", min(100, 100*at.Seconds()/e.Spent.Seconds()))
	}
	var line strings.Builder
	line.WriteString("M0 100")
	for _, point := range c.Growth {
		fmt.Fprintf(&line, "H%sV%.2f", x(point.At), 100-100*float64(point.States)/float64(c.States))
	}
	line.WriteString("H100")
	curve := &statesCurve{Path: line.String(), Half: e.Spent / 2, Late: c.States - c.StatesBy(e.Spent*3/4)}
	for i, f := range e.Failures {
		if f.After > 0 {
			curve.Failures = append(curve.Failures, curveMark{X: x(f.After), Number: i + 1})
		}
	}
	return curve
}

// untestedRow has the things of one kind that were not tested for the same reason.
type untestedRow struct {
	Kind, Why string
	Names     []string
}

// Untested groups what no test has had.
func (e search) Untested() []untestedRow {
	var rows []untestedRow
	for _, u := range e.Coverage.Untested {
		i := slices.IndexFunc(rows, func(row untestedRow) bool { return row.Kind == u.Kind && row.Why == u.Why })
		if i < 0 {
			i = len(rows)
			rows = append(rows, untestedRow{Kind: u.Kind, Why: u.Why})
		}
		rows[i].Names = append(rows[i].Names, u.Name)
	}
	return rows
}
