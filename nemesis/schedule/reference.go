package schedule

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/template"
)

//go:embed reference.md.tmpl
var referenceText string

var referencePage = template.Must(template.New("faults.md").Funcs(template.FuncMap{
	"code": code,
	"cell": func(text string) string { return strings.ReplaceAll(text, "|", "\\|") },
}).Parse(referenceText))

// faultReference is a fault as the reference describes it.
type faultReference struct {
	About
	Title      string // Meaning as a sentence
	Target     string // the default
	Mechanisms []string
	Beyond     []beyondRow
	MayEnd     bool
}

// Reference returns docs/faults.md: how to write a schedule, and every fault with its parameters and mechanisms.
func Reference() string {
	var page struct {
		ClusterKinds [3]string
		Faults       []faultReference
		Beyond       []beyondRow
		Scenarios    []Scenario
	}
	page.ClusterKinds, page.Scenarios = clusterKinds, scenarios
	for _, fault := range registry {
		about := fault.About()
		defaults := about.WithDefaults(nil)
		f := faultReference{
			About: about, Title: strings.ToUpper(about.Meaning[:1]) + about.Meaning[1:] + ".", Target: about.Target(defaults),
			Beyond: about.beyondRows(about.Beyond), MayEnd: optional(about.MayEnd, defaults),
		}
		for kind := range clusterKinds {
			f.Mechanisms = append(f.Mechanisms, about.mechanisms(kind))
		}
		page.Faults = append(page.Faults, f)
		page.Beyond = append(page.Beyond, f.Beyond...)
	}
	for _, fault := range registry {
		about := fault.About()
		for _, row := range about.beyondRows(about.BeyondOnLoss) {
			row.Faults += ", and later " + losingFaults() + " of the same node"
			page.Beyond = append(page.Beyond, row)
		}
	}
	var b strings.Builder
	if err := referencePage.Execute(&b, page); err != nil {
		panic(err) // the template does not fit the data: a test reads the page
	}
	return b.String()
}

// mechanisms returns how the fault works on a kind of cluster, as a cell of a table.
func (a About) mechanisms(kind int) string {
	names := a.Abilities()
	if len(names) == 0 {
		return "signals of the parent process"
	}
	var cells []string
	for _, name := range names {
		m := mechanisms[name][kind]
		cell := m.how
		if m.needs != "" {
			cell += " (" + m.needs + ")"
		}
		if !slices.Contains(cells, cell) {
			cells = append(cells, cell)
		}
	}
	return strings.Join(cells, "; ")
}

// beyondRow is faults that break the same assumption.
type beyondRow struct {
	Faults string
	Beyond
}

// Follows returns what a checker may find after the faults although the system is correct.
func (r beyondRow) Follows() string {
	if r.Corrupts {
		return "anything"
	}
	return "the effects of lost votes and entries"
}

// beyondRows returns the choices of the fault's parameters that have a property, [About].Beyond or BeyondOnLoss.
func (a About) beyondRows(property func(Params) Beyond) []beyondRow {
	var rows []beyondRow
	for _, v := range a.variants() {
		beyond := optional(property, v.params)
		if beyond == (Beyond{}) {
			continue
		}
		name := code(nameWithKind(a.Name, v.params))
		if at := slices.IndexFunc(rows, func(r beyondRow) bool { return r.Beyond == beyond }); at < 0 {
			rows = append(rows, beyondRow{name, beyond})
		} else if !strings.Contains(rows[at].Faults, name) {
			rows[at].Faults += ", " + name
		}
	}
	return rows
}

// losingFaults returns the faults that lose what was not synced, each with the choices for which it does not.
func losingFaults() string {
	var names []string
	for _, fault := range registry {
		about := fault.About()
		var except []string
		variants := about.variants()
		for _, v := range variants {
			if !optional(about.LosesUnsynced, v.params) {
				except = append(except, code(v.with))
			}
		}
		switch {
		case len(except) == 0:
			names = append(names, code(about.Name))
		case len(except) < len(variants):
			names = append(names, fmt.Sprintf("%s (except with %s)", code(about.Name), strings.Join(except, ", ")))
		}
	}
	return strings.Join(names, " or ")
}

func code(text string) string {
	if text == "" {
		return "none"
	}
	return "`" + text + "`"
}
