package schedule

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/template"

	"github.com/capsize-raft/capsize/internal/base/words"
)

//go:embed reference.md.tmpl
var referenceText string

func referencePage() *template.Template {
	return template.Must(template.New("faults.md").Funcs(template.FuncMap{
		"code":     code,
		"join":     strings.Join,
		"sentence": sentence,
	}).Parse(referenceText))
}

// referenceData is the input of the template.
type referenceData struct {
	Places      []string
	others      []Place
	Groups      []groupReference
	Mechanisms  []mechanismRow
	Assumptions []assumptionRow
	MayEnd      []string // the faults under which a correct process may exit
	Scenarios   []Scenario
}

// groupReference is a group with its faults.
type groupReference struct {
	Name   string
	Faults []faultReference
}

// faultReference is a fault as the reference describes it.
type faultReference struct {
	About
	Target string // the default
}

// mechanismRow is faults that have the same mechanisms.
type mechanismRow struct {
	Faults []string
	Cells  []string
}

// ReferenceWith returns docs/faults.md: how to write a schedule, and every fault with its meaning and mechanisms.
// The table of mechanisms has a column for each kind of cluster, and for each of the other places.
func ReferenceWith(others ...Place) string {
	page := referenceData{others: others, Scenarios: scenarios}
	for _, kind := range clusterKinds {
		page.Places = append(page.Places, code(kind))
	}
	for _, place := range others {
		page.Places = append(page.Places, place.Name)
	}
	for _, fault := range registry {
		page.add(fault)
	}
	for _, fault := range registry {
		about := fault.About()
		for _, row := range about.assumptionRows(about.BeyondOnLoss) {
			row.Faults += ", and later " + losingFaults() + " of the same node"
			page.Assumptions = append(page.Assumptions, row)
		}
	}
	var b strings.Builder
	if err := referencePage().Execute(&b, page); err != nil {
		panic(err) // the template does not fit the data: a test reads the page
	}
	return b.String()
}

// add enters a fault in its group and in each table that concerns it.
func (d *referenceData) add(fault Fault) {
	about := fault.About()
	defaults := about.WithDefaults(nil)
	f := faultReference{About: about, Target: about.Target(defaults)}
	if at := slices.IndexFunc(d.Groups, func(g groupReference) bool { return g.Name == about.Group }); at < 0 {
		d.Groups = append(d.Groups, groupReference{about.Group, []faultReference{f}})
	} else {
		d.Groups[at].Faults = append(d.Groups[at].Faults, f)
	}
	var cells []string
	for i, where := range Where(fault, d.others...) {
		if i > 0 && i < len(clusterKinds) && where.How == cells[0] {
			where.How = "as " + code(clusterKinds[0])
		}
		cells = append(cells, where.How)
	}
	if at := slices.IndexFunc(d.Mechanisms, func(r mechanismRow) bool { return slices.Equal(r.Cells, cells) }); at < 0 {
		d.Mechanisms = append(d.Mechanisms, mechanismRow{[]string{code(about.Name)}, cells})
	} else {
		d.Mechanisms[at].Faults = append(d.Mechanisms[at].Faults, code(about.Name))
	}
	d.Assumptions = append(d.Assumptions, about.assumptionRows(about.Beyond)...)
	if optional(about.MayEnd, defaults) {
		d.MayEnd = append(d.MayEnd, code(about.Name))
	}
}

// Place is where faults run besides the kinds of cluster, such as a simulation.
type Place struct {
	Name  string
	Works func(Fault, Params) bool
}

// Availability says how a fault works in a place, or why it does not.
type Availability struct{ Place, How string }

// Where returns how a fault works on each kind of cluster, and in further places.
func Where(fault Fault, others ...Place) []Availability {
	var all []Availability
	for kind, name := range clusterKinds {
		all = append(all, Availability{name, fault.About().mechanisms(kind)})
	}
	for _, place := range others {
		all = append(all, Availability{place.Name, place.describe(fault)})
	}
	return all
}

// describe says whether a fault works in the place, and names the choices of its parameters with which it never does.
func (p Place) describe(fault Fault) string {
	variants := fault.About().variants()
	var exceptions []string
	for _, v := range variants[1:] {
		name, value, _ := strings.Cut(v.with, "=")
		worksWith := func(other variant) bool {
			params := maps.Clone(other.params)
			params[name] = value
			return p.Works(fault, params)
		}
		if !slices.ContainsFunc(variants, worksWith) {
			exceptions = append(exceptions, code(v.with))
		}
	}
	switch {
	case !slices.ContainsFunc(variants, func(v variant) bool { return p.Works(fault, v.params) }):
		return "no"
	case len(exceptions) > 0:
		return "yes, except with " + strings.Join(exceptions, ", ")
	}
	return "yes"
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

// assumptionRow is faults that break the same assumption.
type assumptionRow struct {
	Faults string
	Assumption
}

// Follows returns what a checker may find after the faults although the system is correct.
func (r assumptionRow) Follows() string {
	if r.Corrupts {
		return "anything"
	}
	return "the effects of lost votes and entries"
}

// assumptionRows returns the choices of the fault's parameters that have a property, [About].Beyond or BeyondOnLoss.
func (a About) assumptionRows(property func(Params) Assumption) []assumptionRow {
	var rows []assumptionRow
	for _, v := range a.variants() {
		breaks := optional(property, v.params)
		if breaks == (Assumption{}) {
			continue
		}
		name := code(nameWithKind(a.Name, v.params))
		if v.params["kind"] == "" && breaks != optional(property, a.WithDefaults(nil)) {
			name += " with " + code(v.with)
		}
		if at := slices.IndexFunc(rows, func(r assumptionRow) bool { return r.Assumption == breaks }); at < 0 {
			rows = append(rows, assumptionRow{name, breaks})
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

func code(text string) string { return "`" + text + "`" }

// sentence returns a meaning with a capital letter and a full stop.
func sentence(meaning string) string {
	if meaning == "" {
		return ""
	}
	return words.Capitalized(meaning) + "."
}
