package service

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// Probes returns the checkers for the [histories.Probed] events of a history, such as "writes-after-healing",
// "membership" and "progress", each only if it has any. If the history has a demand that this build does not know, a
// further checker names it, and is unknown. Another one does the same for what a check has left unchecked.
func Probes(events []histories.Event) []checkers.Checker {
	names := lists.Filter(demands.Checkers(), func(name string) bool { return name != demands.Emergencies })
	all := probesIn(events, names...)
	if len(undeclaredDemands{}.keysIn(events)) > 0 {
		all = append(all, undeclaredDemands{})
	}
	if len(completeness{}.gapsIn(events)) > 0 {
		all = append(all, completeness{})
	}
	return all
}

// EmergencyProbes is like [Probes] for the checker "restore-and-rebuild".
func EmergencyProbes(events []histories.Event) []checkers.Checker {
	return probesIn(events, demands.Emergencies)
}

func probesIn(events []histories.Event, names ...string) (all []checkers.Checker) {
	for _, name := range names {
		if len(probes(name).eventsIn(events)) > 0 {
			all = append(all, probes(name))
		}
	}
	return all
}

// isDemand reports whether an event is the result of a demand. The note about an overloaded machine is not.
func isDemand(e *histories.Event) bool {
	return e.Process == histories.Observer && e.F == histories.Probed && e.Key != histories.Overloaded
}

// declarationOf returns the demand with a key, or the zero value if this build does not know it.
func declarationOf(key string) demands.Demand {
	demand, _ := demands.ByKey(key)
	return demand
}

// undeclaredDemands is the checker for the demands of a newer build, and for those that the catalog lacks. Without
// their class and their excuses it cannot judge them, and to drop them could make a failed run valid.
type undeclaredDemands struct{}

func (undeclaredDemands) Name() string { return "demands" }

func (undeclaredDemands) keysIn(events []histories.Event) (keys []string) {
	for i := range events {
		if e := &events[i]; isDemand(e) && declarationOf(e.Key).Checker == "" {
			keys = append(keys, strconv.Quote(e.Key))
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (u undeclaredDemands) Check(_ context.Context, run *checkers.Run) checkers.Result {
	return checkers.Result{
		Verdict: checkers.Unknown,
		Summary: "this build cannot judge the demand " + lists.And(u.keysIn(run.History)) +
			", because it has no declaration of it; check the run with the build that has recorded it",
	}
}

// completeness is the checker of a run in which a check could not do all that it should. Such a gap is no sign of a
// bug, so unlike a guess it leaves only this run unknown, and not a whole search.
type completeness struct{}

func (completeness) Name() string { return demands.Completeness }

func (completeness) gapsIn(events []histories.Event) (gaps []string) {
	for i := range events {
		e := &events[i]
		if e.Process == histories.Observer && e.F == demands.Unchecked && !slices.Contains(gaps, e.Error) {
			gaps = append(gaps, e.Error)
		}
	}
	return gaps
}

func (c completeness) Check(_ context.Context, run *checkers.Run) checkers.Result {
	return checkers.Result{Verdict: checkers.Unknown, Summary: strings.Join(c.gapsIn(run.History), "; ")}
}

// probes is the name of a checker that judges what the harness has demanded of the cluster outside of the workload.
type probes string

func (p probes) Name() string { return string(p) }

// Timed is true: see [checkers.Result].
func (probes) Timed() bool { return true }

func (p probes) eventsIn(events []histories.Event) (own []*histories.Event) {
	for i := range events {
		if e := &events[i]; isDemand(e) && declarationOf(e.Key).Checker == string(p) {
			own = append(own, e)
		}
	}
	return own
}

// Check reports the demands that were not met.
func (p probes) Check(_ context.Context, run *checkers.Run) checkers.Result {
	events := p.eventsIn(run.History)
	unmet := lists.Filter(events, func(e *histories.Event) bool { return e.Error != "" })
	if len(unmet) == 0 {
		return checkers.Result{Verdict: checkers.Valid, Summary: describeProbes(events)}
	}
	findings := lists.Map(unmet, func(e *histories.Event) checkers.Finding { return probeFinding(run, e) })
	first := findings[0]
	result := checkers.Result{Verdict: checkers.Invalid, Title: first.Title, Summary: first.Text, Group: first.Group}
	if first.Group != "" {
		groups := lists.Set(lists.Map(findings, func(f checkers.Finding) string { return f.Group }))
		result.Summary += checkers.AndMore(len(groups)-1, "group")
	}
	result = excuses.ApplyExcuses(run, result.WithFindings(findings...))
	if result.Verdict == checkers.Invalid {
		result.Evidence = &checkers.Table{Title: result.Title, Text: result.Summary}
	}
	return result
}

// probeFinding returns the finding of a demand that was not met. The harness may have made no further ones after it.
func probeFinding(run *checkers.Run, e *histories.Event) checkers.Finding {
	kind := declarationOf(e.Key)
	unmet := strings.ReplaceAll(kind.Unmet, "NODE", e.Node)
	isNode := func(word string) bool { return slices.Contains(run.Nodes, word) }
	text := fmt.Sprintf("%s%s, from %s to %s: %s", checkers.InGroup(e.Group), unmet, checkers.Clock(e.Since),
		checkers.Clock(e.Time), e.Error)
	return checkers.Finding{
		Class: checkers.Class(kind.Class), Group: e.Group, From: e.Since, To: e.Time, Title: words.Capitalized(unmet),
		Nodes:     lists.Filter(strings.Fields(e.Node), isNode),
		Text:      text,
		Signature: slices.MaxFunc(strings.Split(kind.Unmet, "NODE"), func(a, b string) int { return len(a) - len(b) }),
		Demand:    kind.Excuses, MayHideOthers: true,
	}
}

// describeProbes lists the demands that were met, each with its nodes.
func describeProbes(events []*histories.Event) string {
	var keys []string
	nodes, groups := make(map[string][]string), make(map[string][]string)
	for _, e := range events {
		if e.Group != "" {
			groups[e.Key] = append(groups[e.Key], e.Group)
		}
		if nodes[e.Key] == nil {
			keys = append(keys, e.Key)
		}
		nodes[e.Key] = append(nodes[e.Key], e.Node)
	}
	return lists.Join(keys, ", and ", func(key string) string {
		slices.Sort(nodes[key])
		met := strings.ReplaceAll(declarationOf(key).Met, "NODE", strings.Join(slices.Compact(nodes[key]), ", "))
		if groups[key] != nil {
			met += " in " + words.Plural(len(lists.Set(groups[key])), "group")
		}
		return met
	})
}
