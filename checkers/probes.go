package checkers

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// probeKind describes one kind of demand that a run makes of its cluster. In the sentences for a demand that was met
// and for one that was not, NODE stands for the node of the event.
type probeKind struct {
	class               Class
	checker, met, unmet string
}

// byDelay describes a demand that a node fails by being late, so an overloaded machine can excuse that.
func byDelay(checker, met, unmet string) probeKind {
	return probeKind{ClassLiveness, checker, met, unmet}
}

// byAnswer describes a demand that only a wrong answer fails, however long it takes.
func byAnswer(checker, met, unmet string) probeKind {
	return probeKind{ClassSafety, checker, met, unmet}
}

// probeKinds has a row for each Key of a [histories.Probed] event.
var probeKinds = map[string]probeKind{
	histories.WriteHealed: byDelay(writesChecker, "a write was accepted after healing",
		"no write was accepted after healing"),
	histories.WriteLeading: byDelay(writesChecker, "under the leader NODE",
		"no write was accepted under the leader NODE"),
	histories.WriteStopped: byDelay(writesChecker, "with NODE stopped in turn",
		"no write was accepted while NODE was stopped"),
	histories.WriteKept: byAnswer(writesChecker, "", "a write from before the faults was lost"),
	histories.GroupLed:  byDelay(writesChecker, "a leader was found", "no leader was found after healing"),
	histories.KeyWritable: byDelay(writesChecker, "each key whose last updates had failed accepted one",
		"a key accepts no write after healing"),
	histories.KeyReadable: byDelay(progressChecker, "each key whose final reads had failed answered",
		"a key cannot be read after healing"),
	histories.MembersChanged: byAnswer(membersChecker, "each change of NODE had the requested result",
		"a change of NODE had the wrong result"),
	histories.MembersLed: byDelay(membersChecker, "the members were right under the leader NODE",
		"the members are wrong under the leader NODE"),
	histories.MembersHealed: byDelay(membersChecker, "the final members were right on NODE",
		"the members on NODE are wrong"),
	histories.MembersRestored: byDelay(membersChecker, "",
		"the members could not be changed to make NODE a voter again"),
	histories.LearnerCatchUp: byDelay(membersChecker, "the learner NODE caught up",
		"the learner NODE does not catch up"),
	histories.ReplicasKept: byAnswer(membersChecker, "changes of the replicas lasted",
		"the members have changed without a request"),
	histories.GroupEmptied: byAnswer(membersChecker, "a deletion left no value behind",
		"a value from before the deletion is still there"),
	histories.RecreatedKept: byAnswer(membersChecker, "the writes after a deletion were kept",
		"a write from after the deletion was lost"),
	histories.RecreatedServes: byDelay(membersChecker, "", "no read was answered after healing"),
	histories.PreloadKept: byAnswer(preloadChecker, "a sample of the preloaded values was intact on NODE",
		"a preloaded value is lost or damaged on NODE"),
	histories.PreloadServes: byDelay(preloadChecker, "", "a preloaded value cannot be read from NODE"),
	histories.RestoreServes: byDelay(emergencyChecker, "the cluster served after each restore from a backup of NODE",
		"the cluster did not serve after its restore from a backup of NODE"),
	histories.RestoreKept: byAnswer(emergencyChecker, "each restore kept the last write",
		"the restore from a backup of NODE lost a write"),
	histories.RebuildServes: byDelay(emergencyChecker, "the cluster served after each rebuild from NODE",
		"the cluster did not serve after its rebuild from NODE"),
	histories.RebuildKept: byAnswer(emergencyChecker, "each rebuild kept the last write",
		"the rebuild from NODE lost a write"),
	histories.ClusterFormed: byDelay(clusterChecker, "the cluster formed after the faults of its first start",
		"the cluster did not form after the faults of its first start"),
	histories.OneCluster: byAnswer(clusterChecker, "the nodes had each other's writes",
		"the nodes have formed more than one cluster"),
	histories.NodeJoined: byDelay(clusterChecker, "NODE caught up",
		"the node NODE started empty and does not join the cluster"),
	histories.IdleCatchUp: byDelay(progressChecker, "NODE caught up without further writes",
		"the node NODE does not catch up in an idle cluster"),
	histories.ReadsAgain: byDelay(progressChecker, "NODE answered the final reads again",
		"the node NODE no longer answers the final reads"),
	histories.ReadsAnswered: byDelay(progressChecker, "the reads were answered after each failover",
		"a read gets no answer after a failover"),
	histories.WriteAbsent: byDelay(progressChecker, "writes were accepted without NODE",
		"no write was accepted while NODE was absent"),
	histories.WriteNeeding: byDelay(progressChecker, "quorums served that needed NODE",
		"no write was accepted by a quorum that needs NODE"),
	histories.WriteRestarted: byDelay(progressChecker, "the cluster served after its restart",
		"no write was accepted after a restart of all nodes"),
	histories.WriteChanged: byDelay(progressChecker, "writes were accepted after changes of NODE",
		"no write was accepted after a change of NODE"),
	histories.LeaderStays: byDelay(progressChecker, "no follower was seen to depose the leader",
		"a follower that returns deposes the leader"),
	histories.LimitServes: byDelay(limitsChecker, "requests were answered at the limits of NODE",
		"a request within the limit of NODE is not served"),
	histories.LimitKept: byAnswer(limitsChecker, "the results were right for NODE",
		"a request at the limit of NODE has a wrong result"),
	histories.QuorumServed: byDelay(progressChecker, "bare quorums served",
		"a quorum that can elect a leader does not serve"),
	histories.AnswerCurrent: byAnswer(progressChecker, "", "an answer of NODE is stale"),
	histories.CrashSurvived: byAnswer(progressChecker, "", "the node NODE would not recover from a crash"),
	histories.TransferEnds:  byDelay(progressChecker, "transfers to NODE ended", "a transfer to NODE does not end"),
	histories.ChangeEnds: byDelay(progressChecker, "changes of NODE ended",
		"a membership change of NODE does not end"),
}

const (
	writesChecker    = "writes-after-healing"
	membersChecker   = "membership"
	progressChecker  = "progress"
	clusterChecker   = "one-cluster"
	limitsChecker    = "limits"
	preloadChecker   = "preload"
	emergencyChecker = "restore-and-rebuild"
)

// Probes returns the checkers for the [histories.Probed] events of a history: "writes-after-healing", "membership",
// "progress", "limits", "preload" and "one-cluster", each only if it has any.
func Probes(events []histories.Event) []Checker {
	return probesIn(events, clusterChecker, writesChecker, membersChecker, progressChecker, limitsChecker, preloadChecker)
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

// Check reports the demands that were not met.
func (p probes) Check(_ context.Context, run *Run) Result {
	events := p.eventsIn(run.History)
	unmet := lists.Filter(events, func(e *histories.Event) bool { return e.Error != "" })
	if len(unmet) == 0 {
		return Result{Verdict: Valid, Summary: describeProbes(events)}
	}
	findings := lists.Map(unmet, func(e *histories.Event) Finding { return probeFinding(run, e) })
	first := findings[0]
	result := Result{Verdict: Invalid, Title: first.Title, Summary: first.Text, Group: first.Group}
	if first.Group != "" {
		groups := lists.Set(lists.Map(findings, func(f Finding) string { return f.Group }))
		result.Summary += andMore(len(groups)-1, "group")
	}
	result = ApplyExcuses(run, result.WithFindings(findings...))
	if result.Verdict == Invalid {
		result.Evidence = &Table{Title: result.Title, Text: result.Summary}
	}
	return result
}

// probeFinding returns the finding of a demand that was not met. The harness may have made no further ones after it.
func probeFinding(run *Run, e *histories.Event) Finding {
	kind := probeKinds[e.Key]
	unmet := strings.ReplaceAll(kind.unmet, "NODE", e.Node)
	isHealing := e.Key == histories.MembersRestored // that a fault ends is itself what was demanded
	return Finding{
		Class: kind.class, Group: e.Group, From: e.Since, To: e.Time, Title: words.Capitalized(unmet),
		Nodes:     lists.Filter(strings.Fields(e.Node), func(word string) bool { return slices.Contains(run.Nodes, word) }),
		Text:      fmt.Sprintf("%s%s, from %s to %s: %s", inGroup(e.Group), unmet, Clock(e.Since), Clock(e.Time), e.Error),
		Signature: slices.MaxFunc(strings.Split(kind.unmet, "NODE"), func(a, b string) int { return len(a) - len(b) }),
		demand: demandScope{
			duringFaults:   isHealing || kind.checker == emergencyChecker,
			needsEveryNode: !isHealing,
			ofMembers:      e.Key == histories.LearnerCatchUp,
			mayCut:         e.Key == histories.WriteAbsent || e.Key == histories.WriteNeeding,
			choosesNodes:   e.Key == histories.WriteNeeding || e.Key == histories.MembersLed,
			sendsNoRequest: e.Key == histories.GroupLed,
			metByAnyNode:   e.Key == histories.MembersChanged,
		},
		mayHideOthers: true,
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
		met := strings.ReplaceAll(probeKinds[key].met, "NODE", strings.Join(slices.Compact(nodes[key]), ", "))
		if groups[key] != nil {
			met += " in " + plural(len(lists.Set(groups[key])), "group")
		}
		return met
	})
}
