package checkers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/lists"
)

// probeKinds describes each Key of a [histories.Probed] event. The formats take the node of the event.
var probeKinds = map[string]struct{ checker, demand, title string }{
	histories.WriteHealed:  {writesChecker, "accept a write after healing%.0s", "No write accepted after healing%.0s"},
	histories.WriteLeading: {writesChecker, "accept a write after %s became the leader", "No write accepted under %s"},
	histories.WriteStopped: {writesChecker, "accept a write while %s was stopped", "No write accepted without %s"},
	histories.MembersChanged: {
		membersChecker, "have the requested members after a change of %s", "Wrong members after a change of %s",
	},
	histories.MembersHealed: {
		membersChecker, "list the requested members on %s after healing", "%s lists the wrong members",
	},
	histories.LearnerCatchUp: {membersChecker, "bring the learner %s up to date", "The learner %s does not catch up"},
}

const (
	writesChecker  = "writes-after-healing"
	membersChecker = "membership"
)

// Probes returns the checkers for the [histories.Probed] events of a history: "writes-after-healing" and "membership",
// each only if it has any.
func Probes(events []histories.Event) (all []Checker) {
	for _, checker := range []probes{writesChecker, membersChecker} {
		if len(checker.eventsIn(events)) > 0 {
			all = append(all, checker)
		}
	}
	return all
}

// probes is the name of a checker that judges what the harness has demanded of the cluster outside of the workload.
type probes string

func (p probes) Name() string { return string(p) }

func (p probes) eventsIn(events []histories.Event) (own []*histories.Event) {
	for i := range events {
		if e := &events[i]; e.Process == histories.Observer && e.F == histories.Probed &&
			probeKinds[e.Key].checker == string(p) {
			own = append(own, e)
		}
	}
	return own
}

// Check reports the first demand that was not met, unless something else than the system may be the cause.
func (p probes) Check(_ context.Context, run *Run) Result {
	events := p.eventsIn(run.History)
	at := slices.IndexFunc(events, func(e *histories.Event) bool { return e.Error != "" })
	if at < 0 {
		return Result{Verdict: Valid, Summary: describeProbes(events)}
	}
	e, kind := events[at], probeKinds[events[at].Key]
	title := fmt.Sprintf(kind.title, e.Node)
	summary := fmt.Sprintf("the cluster did not %s, for %s from %s on: %s", fmt.Sprintf(kind.demand, e.Node),
		seconds(e.Time-e.Since), Clock(e.Since), e.Error)
	if excuses := excusesForProbe(run, e); len(excuses) > 0 {
		return Result{Verdict: Unknown, Summary: summary + "; but " + strings.Join(excuses, ", ")}
	}
	return Result{Verdict: Invalid, Title: title, Summary: summary, Evidence: &Table{Title: title, Text: summary}}
}

func excusesForProbe(run *Run, e *histories.Event) []string {
	excuses := lists.Map(Losses(run.History), func(l Loss) string { return "the harness has lost " + l.String() })
	if e.Key == histories.MembersChanged { // nodes have answered it, which no fault explains
		return excuses
	}
	stuck, pending := stuckFaults(run)
	if len(stuck) > 0 || len(pending) > 0 && e.Key != histories.LearnerCatchUp {
		excuses = append(excuses, "not every fault was healed")
	}
	killed := endedFromOutside(run)
	for _, node := range slices.Sorted(maps.Keys(killed)) {
		if killed[node] {
			excuses = append(excuses, "the machine may have killed "+node)
		}
	}
	return excuses
}

// describeProbes lists the demands that were met, each with its nodes.
func describeProbes(events []*histories.Event) string {
	var keys []string
	nodes := make(map[string][]string)
	for _, e := range events {
		if nodes[e.Key] == nil {
			keys = append(keys, e.Key)
		}
		nodes[e.Key] = append(nodes[e.Key], e.Node)
	}
	return "the cluster did " + lists.Join(keys, ", and ", func(key string) string {
		slices.Sort(nodes[key])
		return fmt.Sprintf(probeKinds[key].demand, strings.Join(slices.Compact(nodes[key]), " or "))
	})
}
