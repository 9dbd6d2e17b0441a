package checkers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// probeKinds describes each Key of a [histories.Probed] event. NODE stands for the node of the event.
var probeKinds = map[string]struct{ checker, met, unmet string }{
	histories.WriteHealed:  {writesChecker, "a write was accepted after healing", "no write was accepted after healing"},
	histories.WriteLeading: {writesChecker, "under the leader NODE", "no write was accepted under the leader NODE"},
	histories.WriteStopped: {writesChecker, "with NODE stopped in turn", "no write was accepted while NODE was stopped"},
	histories.WriteKept:    {writesChecker, "", "a write from before the faults was lost"},
	histories.GroupLed:     {writesChecker, "a leader was found", "no leader was found after healing"},
	histories.MembersChanged: {
		membersChecker, "each change of NODE had the requested result", "a change of NODE had the wrong result",
	},
	histories.MembersHealed:   {membersChecker, "the final members were right on NODE", "the members on NODE are wrong"},
	histories.MembersRestored: {membersChecker, "", "the members could not be changed to make NODE a voter again"},
	histories.LearnerCatchUp:  {membersChecker, "the learner NODE caught up", "the learner NODE does not catch up"},
	histories.RestoreServes: {
		emergencyChecker, "the cluster served after each restore from a backup of NODE",
		"the cluster did not serve after its restore from a backup of NODE",
	},
	histories.RestoreKept: {
		emergencyChecker, "each restore kept the last write", "the restore from a backup of NODE lost a write",
	},
	histories.RebuildServes: {
		emergencyChecker, "the cluster served after each rebuild from NODE",
		"the cluster did not serve after its rebuild from NODE",
	},
	histories.RebuildKept: {emergencyChecker, "each rebuild kept the last write", "the rebuild from NODE lost a write"},

	histories.IdleCatchUp: {
		progressChecker, "NODE caught up without further writes", "the node NODE does not catch up in an idle cluster",
	},
	histories.ReadsAgain: {
		progressChecker, "NODE answered the final reads again", "the node NODE no longer answers the final reads",
	},
	histories.WriteAbsent: {
		progressChecker, "writes were accepted without NODE", "no write was accepted while NODE was absent",
	},
	histories.WriteNeeding: {
		progressChecker, "quorums served that needed NODE", "no write was accepted by a quorum that needs NODE",
	},
	histories.WriteRestarted: {
		progressChecker, "the cluster served after its restart", "no write was accepted after a restart of all nodes",
	},
	histories.WriteChanged: {
		progressChecker, "writes were accepted after changes of NODE", "no write was accepted after a change of NODE",
	},
	histories.LeaderStays: {
		progressChecker, "no follower was seen to depose the leader", "a follower that returns deposes the leader",
	},
	histories.LimitServes: {
		limitsChecker, "requests were answered at the limits of NODE", "a request within the limit of NODE is not served",
	},
	histories.LimitKept: {
		limitsChecker, "the results were right for NODE", "a request at the limit of NODE has a wrong result",
	},
	histories.TransferEnds: {progressChecker, "transfers to NODE ended", "a transfer to NODE does not end"},
	histories.ChangeEnds:   {progressChecker, "changes of NODE ended", "a membership change of NODE does not end"},
}

const (
	writesChecker    = "writes-after-healing"
	membersChecker   = "membership"
	progressChecker  = "progress"
	limitsChecker    = "limits"
	emergencyChecker = "restore-and-rebuild"
)

// Probes returns the checkers for the [histories.Probed] events of a history: "writes-after-healing", "membership",
// "progress" and "limits", each only if it has any.
func Probes(events []histories.Event) []Checker {
	return probesIn(events, writesChecker, membersChecker, progressChecker, limitsChecker)
}

// EmergencyProbes is like [Probes] for the checker "restore-and-rebuild".
func EmergencyProbes(events []histories.Event) []Checker { return probesIn(events, emergencyChecker) }

func probesIn(events []histories.Event, candidates ...probes) (all []Checker) {
	for _, checker := range candidates {
		if len(checker.eventsIn(events)) > 0 {
			all = append(all, checker)
		}
	}
	return all
}

// probes is the name of a checker that judges what the harness has demanded of the cluster outside of the workload.
type probes string

func (p probes) Name() string { return string(p) }

// Timed is true: see [Result].
func (probes) Timed() bool { return true }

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
	failed := lists.Filter(events, func(e *histories.Event) bool { return e.Error != "" })
	if len(failed) == 0 {
		return Result{Verdict: Valid, Summary: describeProbes(events)}
	}
	e := failed[max(0, slices.IndexFunc(failed, func(e *histories.Event) bool { return e.Key != histories.GroupLed }))]
	unmet := strings.ReplaceAll(probeKinds[e.Key].unmet, "NODE", e.Node)
	title := strings.ToUpper(unmet[:1]) + unmet[1:]
	summary := fmt.Sprintf("%s, from %s to %s: %s", unmet, Clock(e.Since), Clock(e.Time), e.Error)
	if e.Group != "" {
		others := lists.Filter(failed, func(other *histories.Event) bool { return other != e && other.Group != "" })
		summary = inGroup(e.Group) + summary + andMore(len(others), "group")
	}
	if excuses := excusesForProbe(run, e); len(excuses) > 0 {
		return Result{Verdict: Unknown, Summary: summary + "; but " + strings.Join(excuses, ", "), Group: e.Group}
	}
	return Result{
		Verdict: Invalid, Title: title, Summary: summary, Evidence: &Table{Title: title, Text: summary}, Group: e.Group,
	}
}

func excusesForProbe(run *Run, e *histories.Event) []string {
	excuses := lists.Map(Losses(run.History), func(l Loss) string { return "the harness has lost " + l.String() })
	// Nodes have answered a change, which no fault explains. A fault that is not healed is itself what was demanded.
	if e.Key == histories.MembersChanged || e.Key == histories.MembersRestored {
		return excuses
	}
	if e.Key == histories.RestoreKept || e.Key == histories.RebuildKept {
		return nil // a node has answered, and the source was known to have the write
	}
	if e.Key == histories.LimitKept {
		return nil // a node has answered
	}
	if e.Key == histories.GroupLed {
		excuses = append(excuses, "it may elect one only for a request, and no key of it is known")
	}
	if slices.ContainsFunc(run.History, func(other histories.Event) bool {
		return other.F == histories.Probed && other.Key == histories.Overloaded && other.Since == e.Since
	}) {
		excuses = append(excuses, "the machine was overloaded")
	}
	stuck, pending := stuckFaults(run)
	alone := probeKinds[e.Key].checker == emergencyChecker // no other fault was active
	if !alone && (len(stuck) > 0 || len(pending) > 0 && e.Key != histories.LearnerCatchUp) {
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
	nodes, groups := make(map[string][]string), make(map[string]int)
	for _, e := range events {
		if e.Group != "" {
			groups[e.Key]++
		}
		if nodes[e.Key] == nil {
			keys = append(keys, e.Key)
		}
		nodes[e.Key] = append(nodes[e.Key], e.Node)
	}
	return lists.Join(keys, ", and ", func(key string) string {
		slices.Sort(nodes[key])
		met := strings.ReplaceAll(probeKinds[key].met, "NODE", strings.Join(slices.Compact(nodes[key]), ", "))
		if groups[key] > 0 {
			met += " in " + plural(groups[key], "group")
		}
		return met
	})
}
