package traces

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
)

// checkTerms checks, for nodes without traces, that the reported term never decreases (I5): a node that lost its term
// can vote twice in one. Role and term need not be of the same time for that. The checker one-leader-a-term checks
// their leaders (I1).
func checkTerms(e *checkers.InvariantsEvidence, run *checkers.Run, applied bool) checkers.Result {
	if applied {
		e.NotTested = invariants.All()
		return checkers.Skipped(checkers.NeedTraces, "the system writes no traces, and its nodes report the term of the "+
			"last applied entry, which may decrease at a restart", e)
	}
	nodes := make(map[string]*reportedTerms)
	delaying := lists.Filter(windows.Steps(run, histories.FaultIntervals(run.History), nil), func(w windows.Step) bool {
		effect := run.Faults.Of(w.Fault.Name)
		return effect.Rejoins || effect.SlowsStorage
	})
	delaying = append(delaying, blockedWrites(run)...)
	// leads is true once a status has had a role and a term of the same moment.
	leads := false
	for i := range run.History {
		event := &run.History[i]
		if event.Fault != nil {
			for _, node := range event.Fault.Nodes {
				termsOf(nodes, node).fault(run.Faults.Of(event.Fault.Name), event)
			}
		}
		if event.Process != histories.Observer {
			continue
		}
		if status := event.Status; status != nil && status.Up && status.Term > 0 {
			e.Events++
			leads = leads || !status.Loose
		}
		exempt := slices.ContainsFunc(delaying, func(w windows.Step) bool {
			return w.Node == event.Node && w.Includes(windows.MomentOf(run.History, i))
		})
		if before, fell := termsOf(nodes, event.Node).observe(event, exempt); fell {
			e.Report.Violations = append(e.Report.Violations, invariants.Violation{
				Invariant: invariants.TermMonotone, Name: invariants.TermMonotone.Name(), Node: event.Node, At: event.Time,
				Explanation: fmt.Sprintf("%s reported term %d at %s, and the lower term %d at %s.",
					event.Node, before.term, checkers.Clock(before.at), event.Status.Term, checkers.Clock(event.Time)),
			})
		}
	}
	for _, i := range invariants.All() {
		if i != invariants.TermMonotone && (i != invariants.ElectionSafety || !leads) {
			e.NotTested = append(e.NotTested, i)
		}
	}
	if len(e.Report.Violations) > 0 {
		return judgeInvariants(e, context.Background())
	}
	if e.Events == 0 {
		return checkers.Skipped(checkers.NeedTraces, "the system writes no traces, and its nodes report no term "+
			"(one-leader-a-term checks other sources of leaders)", e)
	}
	judged := ""
	if leads {
		judged = "; one-leader-a-term checks the leaders (I1)"
	}
	return checkers.Result{
		Verdict: checkers.Valid, Evidence: e, Needs: checkers.NeedTraces,
		Summary: fmt.Sprintf("the system writes no traces; in %d recorded statuses of the nodes no term decreased "+
			"(I5)%s; not checked: %s", e.Events, judged, listed(e.NotTested)),
	}
}

// blockedWrites returns the times in which a simulated kill-at waits for the last of several nodes. It blocks the disks
// of the others meanwhile, whose processes still report the terms that they cannot store.
func blockedWrites(run *checkers.Run) (blocked []windows.Step) {
	for _, step := range histories.FaultIntervals(run.History) {
		waitsForOthers := run.Virtual && run.Faults.Of(step.Fault.Name).WaitsForWrite && len(step.Fault.Nodes) > 1
		if !waitsForOthers || !step.Began() || len(step.Events) < 2 {
			continue
		}
		waiting := windows.Window{From: windows.MomentOfPhase(step.Events[0]), To: windows.MomentOfPhase(step.Events[1])}
		for _, node := range step.Fault.Nodes {
			blocked = append(blocked, windows.Step{Window: waiting, Node: node})
		}
	}
	return blocked
}

func termsOf(nodes map[string]*reportedTerms, node string) *reportedTerms {
	t := nodes[node]
	if t == nil {
		t = new(reportedTerms)
		nodes[node] = t
	}
	return t
}

// reportedTerms has the reported terms of a node that must be persistent.
//
// A status is no promise of Raft: etcd's library, for example, increments the term in memory first, and persists it
// only before the node sends a message in it. So a term counts only if the run has recorded that the node reported it
// for termStored, and that no fault delayed its disk meanwhile. A node that never stores its term is still caught,
// because it also loses the older terms. Only traces show the loss of a term that is younger.
type reportedTerms struct {
	// member is the ID of the node as a member, where the system has such.
	member uint64
	// generation is the generation of the cluster.
	generation uint64
	// reports is in order of increasing terms.
	reports []termReport
	// unkept is true if the node may have lost persisted data, or its host is lost.
	unkept bool
}

type termReport struct {
	term uint64
	// at is when it was first reported.
	at time.Duration
}

// termStored is the maximum time until a reported term is persisted, and until the exit of a node is detected.
const termStored = time.Second

// fault records a phase of a fault on the node.
func (t *reportedTerms) fault(effect histories.FaultEffect, event *histories.Event) {
	t.unkept = t.unkept || event.Fault.Beyond != ""
	if effect.Rejoins {
		t.reports = nil
	} else if effect.SlowsStorage {
		t.forgetSince(event.Time - termStored)
	}
}

// observe records an observer's event of the node. If the node reports a lower term than it must have, observe returns
// the latter. exempt is whether a fault allows the node to lose the term that it reports now.
func (t *reportedTerms) observe(event *histories.Event, exempt bool) (before termReport, fell bool) {
	t.unkept = t.unkept || event.F == histories.Lost
	status := event.Status
	if status == nil || t.unkept {
		return before, false
	}
	if !status.Up || status.Term == 0 { // It has exited, or is starting.
		t.forgetSince(event.Time - termStored)
		return before, false
	}
	if status.ID != 0 && status.ID != t.member {
		t.member, t.reports = status.ID, nil
	}
	if status.Generation != t.generation {
		t.generation = status.Generation
		t.reports = nil
	}
	for _, r := range t.reports {
		if r.term > status.Term && r.at <= event.Time-termStored {
			before, fell = r, true
		}
	}
	t.reports = slices.DeleteFunc(t.reports, func(r termReport) bool { return r.term > status.Term })
	if !exempt && (len(t.reports) == 0 || t.reports[len(t.reports)-1].term < status.Term) {
		t.reports = append(t.reports, termReport{status.Term, event.Time})
	}
	return before, fell
}

// forgetSince drops the terms that were first reported after a time.
func (t *reportedTerms) forgetSince(since time.Duration) {
	t.reports = slices.DeleteFunc(t.reports, func(r termReport) bool { return r.at > since })
}

// untilReplicasMove returns the run until a fault first changes the replicas of a group. A new replica begins with the
// first term, and the polls need not notice that it has replaced another one on the same node.
func untilReplicasMove(run *checkers.Run, group string) *checkers.Run {
	end := slices.IndexFunc(run.History, func(e histories.Event) bool {
		return e.Fault != nil && e.Fault.Group == histories.GroupName(group) && run.Faults[e.Fault.Name].MovesReplicas
	})
	if end < 0 {
		return run
	}
	before := *run
	before.History = run.History[:end]
	return &before
}
