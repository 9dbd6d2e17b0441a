package schedule

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// This file derives from the descriptions of the faults where each one works, and which assumptions it breaks.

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

// Supports reports whether a fault works in the place, and names the choices of its parameters with which it never
// does, such as "kind=reset".
func (p Place) Supports(fault Fault) (works bool, except []string) {
	variants := fault.About().variants()
	for _, v := range variants[1:] {
		name, value, _ := strings.Cut(v.with, "=")
		worksWith := func(other variant) bool {
			params := maps.Clone(other.params)
			params[name] = value
			return p.Works(fault, params)
		}
		if !slices.ContainsFunc(variants, worksWith) {
			except = append(except, v.with)
		}
	}
	return slices.ContainsFunc(variants, func(v variant) bool { return p.Works(fault, v.params) }), except
}

// describe puts the result of [Place.Supports] into words.
func (p Place) describe(fault Fault) string {
	switch works, except := p.Supports(fault); {
	case !works:
		return "no"
	case len(except) > 0:
		return "yes, except with " + strings.Join(except, ", ")
	}
	return "yes"
}

// mechanisms returns how the fault works on a kind of cluster.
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
		cells = lists.AppendNew(cells, cell)
	}
	return strings.Join(cells, "; ")
}

// Breach is the variants of a fault that break the same assumption.
type Breach struct {
	Fault string
	// Faults names these variants in Markdown, together with any later fault that they need.
	Faults string
	Assumption
}

// Breaches returns the faults that a correct system may not survive, with the parameters that make them so.
func Breaches() []Breach {
	var all []Breach
	for _, about := range descriptions {
		all = append(all, about.breaches(about.Beyond)...)
	}
	for _, about := range descriptions {
		for _, breach := range about.breaches(about.BeyondOnLoss) {
			breach.Faults += ", and later " + losingFaults() + " of the same node"
			all = append(all, breach)
		}
	}
	return all
}

// breaches returns the choices of the fault's parameters that have a property, [About].Beyond or BeyondOnLoss.
func (a About) breaches(property func(Params) Assumption) []Breach {
	var rows []Breach
	for _, v := range a.variants() {
		breaks := optional(property, v.params)
		if breaks == (Assumption{}) {
			continue
		}
		name := code(nameWithKind(a.Name, v.params))
		if v.params["kind"] == "" && breaks != optional(property, a.WithDefaults(nil)) {
			name += " with " + code(v.with)
		}
		if at := slices.IndexFunc(rows, func(r Breach) bool { return r.Assumption == breaks }); at < 0 {
			rows = append(rows, Breach{a.Name, name, breaks})
		} else if !strings.Contains(rows[at].Faults, name) {
			rows[at].Faults += ", " + name
		}
	}
	return rows
}

// losingFaults returns the faults that lose what was not synced, each with the choices for which it does not.
func losingFaults() string {
	var names []string
	for _, about := range descriptions {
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
