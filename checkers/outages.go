package checkers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// This file has the rows of the table of excuses that read the scope of a demand.

// keylessGroup covers a group that got no request, because a correct system may let an idle group sleep.
//
// A group that cannot elect a leader looks the same, so this is only a guess. It does not cover a group with a key.
func (*excuser) keylessGroup(f *Finding) string {
	if !f.demand.Has(demands.SendsNoRequest) {
		return ""
	}
	return "it may elect one only for a request, and no key of it is known"
}

// unaskedNode covers a change of the members that only the lost node may have listed.
//
// A change that the system has dropped looks the same, so this is only a guess. It covers nothing before the loss.
func (x *excuser) unaskedNode(f *Finding) string {
	if f.demand.Has(demands.MetByAnyNode) && len(x.losses) > 0 && x.losses[0].Since <= f.To {
		return "the harness has lost " + x.losses[0].String()
	}
	return ""
}

// lostHost covers the crashes and timeouts that follow when the harness has lost a host.
//
// A lost host cannot make another node crash or give a wrong answer, so those findings still count.
func (x *excuser) lostHost(f *Finding) string {
	for _, loss := range x.losses {
		isAffected := f.Class == ClassLiveness || f.isOn(loss.Node) // the other nodes may have needed the lost one
		if isAffected && loss.Since <= f.To {
			return "the harness has lost " + loss.String()
		}
	}
	return ""
}

// overload covers a timeout that began while the machine was overloaded.
//
// A deadlock that began at that time looks the same, so this is only a guess. It covers no crash and no wrong answer.
func (x *excuser) overload(f *Finding) string {
	for i := range x.run.History {
		e := &x.run.History[i]
		if e.F == histories.Probed && e.Key == histories.Overloaded && e.Since <= f.From && f.From <= e.Time {
			return "the machine was overloaded"
		}
	}
	return ""
}

// bypassedCut covers a demand that relies on a partition. If the old leader still reaches its followers, they are right
// to elect no other.
//
// A cluster that cannot elect a leader after a real cut is not covered, because its nodes have used the cut links.
func (x *excuser) bypassedCut(f *Finding) string {
	isRelied := func(step histories.FaultInterval) bool {
		cuts := slices.ContainsFunc(step.Events, func(e histories.FaultEvent) bool { return len(e.Fault.Cut) > 0 })
		return cuts && step.Events[0].Time <= f.To && f.From < step.First(histories.Healed).Time
	}
	if x.run.LinksUnused && (f.demand.Has(demands.MayCut) || slices.ContainsFunc(x.faults, isRelied)) {
		return "the nodes have bypassed the partition, because they do not connect to their .Dial addresses"
	}
	return ""
}

// knownOutage covers the timeouts of a node that exits with a known finding at every start.
//
// The other nodes must serve without it as long as they are a quorum, so their timeouts are not covered then.
func (x *excuser) knownOutage(f *Finding) string {
	healed, _ := lastHeal(x.run.History)
	down := x.downAfter(f, func(exit Finding) bool { return exit.IsExcusedBy(RuleKnown) && exit.To >= healed })
	if x.needs(f, down) {
		return "a known finding keeps " + lists.And(down) + " from running"
	}
	return ""
}

// stoppedNode covers the timeouts that follow from an exit which is undecided itself, if nothing restarted the node.
//
// A node that cannot start again after an injected error times out too. It is not covered, because healing restarts it.
func (x *excuser) stoppedNode(f *Finding) string {
	isNeeded := func(down []string) bool {
		return len(down) > 0 && (f.demand.Has(demands.NeedsEveryNode) || x.needs(f, down))
	}
	killed := x.downAfter(f, func(exit Finding) bool { return exit.IsExcusedBy(ruleMachine) })
	if isNeeded(killed) {
		return "the machine may have killed " + lists.And(killed)
	}
	stalled := x.downAfter(f, func(exit Finding) bool { return exit.IsExcusedBy(ruleUnclearStall) })
	if isNeeded(stalled) {
		return "a watchdog may have ended " + lists.And(stalled)
	}
	if damaged := x.downAfter(f, Finding.followsDamage); isNeeded(damaged) {
		return lists.And(damaged) + " exited after a fault that a correct system may not survive"
	}
	return ""
}

// downAfter returns the nodes that had a certain kind of exit before the end of a finding, and never served again.
func (x *excuser) downAfter(f *Finding, counts func(exit Finding) bool) (down []string) {
	for _, exit := range x.exits {
		node := exit.Nodes[0]
		if !counts(exit) || exit.To > f.To || slices.Contains(down, node) {
			continue
		}
		if !servesIn(x.run.History[exit.position:], node) {
			down = append(down, node)
		}
	}
	return down
}

// servesIn reports whether a node has completed an operation that began within some events.
func servesIn(events []histories.Event, node string) bool {
	var pairing histories.Pairing
	for i := range events {
		e := &events[i]
		invoke := pairing.Add(e)
		if invoke != nil && e.Type == histories.OK && e.Node == node {
			return true
		}
	}
	return false
}

// needs reports whether a demand cannot be met without some nodes.
func (x *excuser) needs(f *Finding, down []string) bool {
	if len(down) == 0 || f.demand.Has(demands.DuringFaults) {
		return false
	}
	return slices.ContainsFunc(down, f.isOn) || 2*len(down) >= len(x.run.Nodes)
}

// unhealedFault covers every node if an agent has failed. If only the system has stalled the healing, it covers the
// nodes on which a part of the fault is left, and the others only if these are no minority.
//
// A healthy majority that waits for a node which cannot rejoin has a bug, and is therefore not covered.
func (x *excuser) unhealedFault(f *Finding) string {
	if f.demand.Has(demands.DuringFaults) {
		return ""
	}
	earlier := lists.Filter(x.faults, func(step histories.FaultInterval) bool {
		return step.Events[0].Time <= f.To && !x.failsToRestart(step) && !wasMeantToLast(step, f)
	})
	stuck, pending := unhealed(earlier)
	agentFailed := slices.ContainsFunc(stuck, func(fault *histories.Fault) bool { return !fault.Stalled })
	isNeeded := f.demand.Has(demands.NeedsEveryNode) || slices.ContainsFunc(pending, f.isOn)
	lacksNode := len(pending) > 0 && isNeeded && !f.demand.Has(demands.OfMembers)
	lacksQuorum := len(pending) > 0 && 2*len(pending) >= len(x.run.Nodes)
	if !agentFailed && !lacksNode && !lacksQuorum {
		return ""
	}
	return "not every fault was healed (" + lists.Join(stuck, ", ", func(fault *histories.Fault) string {
		return fmt.Sprintf("%s of %s", histories.FaultTitle(fault.Name), strings.Join(fault.Nodes, " "))
	}) + ")"
}

// wasMeantToLast reports whether the harness had chosen a quorum beside a step, whose healing the system stalled only
// after that quorum had failed. The same bug often causes both.
func wasMeantToLast(step histories.FaultInterval, f *Finding) bool {
	heal, stuck := step.First(histories.Heal), step.Last(histories.Stuck)
	stalledLater := heal.Happened() && heal.Time >= f.To && stuck.Happened() && stuck.Fault.Stalled
	return f.demand.Has(demands.ChoosesNodes) && stalledLater
}

// failsToRestart reports whether a step injects no more errors, and is unhealed only because its node then crashed.
func (x *excuser) failsToRestart(step histories.FaultInterval) bool {
	stuck := step.Last(histories.Stuck)
	if !stuck.Happened() || !stuck.Fault.Stalled || !injectsErrors(x.run, step.Fault) {
		return false
	}
	return slices.ContainsFunc(x.exits, func(exit Finding) bool {
		isAfterHeal := exit.position > step.First(histories.Heal).Position
		return exit.Excuse == nil && isAfterHeal && slices.ContainsFunc(step.Fault.Nodes, exit.isOn)
	})
}

// unhealed returns the faults whose healing has failed in the end, and the nodes on which a part of one is left.
func unhealed(steps []histories.FaultInterval) (stuck []*histories.Fault, pending []string) {
	for _, step := range steps {
		if end := step.Last(histories.Stuck, histories.Healed); end.Happened() && end.Fault.Phase == histories.Stuck {
			stuck = append(stuck, end.Fault)
			pending = append(pending, end.Fault.Pending...)
		}
	}
	slices.Sort(pending)
	return stuck, slices.Compact(pending)
}
