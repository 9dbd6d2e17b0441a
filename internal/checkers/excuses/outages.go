package excuses

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// This file has the rows of the table of excuses that read the scope of a demand.

// keylessGroup covers a group that got no request, because a correct system may let an idle group sleep.
//
// A group that cannot elect a leader looks the same, so this is only a guess. It does not cover a group with a key.
func (*Excuser) keylessGroup(f *checkers.Finding) string {
	if !f.Demand.Has(demands.SendsNoRequest) {
		return ""
	}
	return "it may elect one only for a request, and no key of it is known"
}

// unaskedNode covers a change of the members that only the lost node may have listed.
//
// A change that the system has dropped looks the same, so this is only a guess. It covers nothing before the loss.
func (x *Excuser) unaskedNode(f *checkers.Finding) string {
	if f.Demand.Has(demands.MetByAnyNode) && len(x.losses) > 0 && x.losses[0].Since <= f.To {
		return "the harness has lost " + x.losses[0].String()
	}
	return ""
}

// lostHost covers the crashes and timeouts that follow when the harness has lost a host.
//
// A lost host cannot make another node crash or give a wrong answer, so those findings still count.
func (x *Excuser) lostHost(f *checkers.Finding) string {
	for _, loss := range x.losses {
		// The other nodes may have needed the lost one.
		isAffected := f.Class == checkers.ClassLiveness || f.IsOn(loss.Node)
		if isAffected && loss.Since <= f.To {
			return "the harness has lost " + loss.String()
		}
	}
	return ""
}

// overload covers a timeout that began while the machine was overloaded. The load during the whole workload covers only
// the limits on elections, which are much shorter than the others.
//
// A deadlock that began at that time looks the same, so this is only a guess. It covers no crash and no wrong answer.
func (x *Excuser) overload(f *checkers.Finding) string {
	for i := range x.Run.History {
		e := &x.Run.History[i]
		isOfDemand := e.F == histories.Probed && e.Key == histories.Overloaded
		isOfElection := e.F == histories.Overloaded && f.Demand.Has(demands.OfElections)
		if (isOfDemand || isOfElection) && e.Since <= f.From && f.From <= e.Time {
			return "the machine was overloaded"
		}
	}
	return ""
}

// bypassedCut covers a demand that relies on a partition. If the old leader still reaches its followers, they are right
// to elect no other.
//
// A cluster that cannot elect a leader after a real cut is not covered, because its nodes have used the cut links.
func (x *Excuser) bypassedCut(f *checkers.Finding) string {
	isRelied := func(step histories.FaultInterval) bool {
		cuts := slices.ContainsFunc(step.Events, func(e histories.FaultEvent) bool { return len(e.Fault.Cut) > 0 })
		return cuts && step.Events[0].Time <= f.To && f.From < step.First(histories.Healed).Time
	}
	if x.Run.LinksUnused && (f.Demand.Has(demands.MayCut) || slices.ContainsFunc(x.faults, isRelied)) {
		return "the nodes have bypassed the partition, because they do not connect to their .Dial addresses"
	}
	return ""
}

// knownOutage covers the timeouts of a node that exits with a known finding at every start.
//
// The other nodes must serve without it as long as they are a quorum, so their timeouts are not covered then.
func (x *Excuser) knownOutage(f *checkers.Finding) string {
	healed, _ := windows.LastHeal(x.Run.History)
	down := x.downAfter(f, func(exit checkers.Finding) bool {
		return exit.IsExcusedBy(checkers.RuleKnown) && exit.To >= healed
	})
	if x.needs(f, down) {
		return "a known finding keeps " + lists.And(down) + " from running"
	}
	return ""
}

// stoppedNode covers the timeouts that follow from an exit which is undecided itself, if nothing restarted the node.
//
// A node that cannot start again after an injected error times out too. It is not covered, because healing restarts it.
func (x *Excuser) stoppedNode(f *checkers.Finding) string {
	isNeeded := func(down []string) bool {
		return len(down) > 0 && (f.Demand.Has(demands.NeedsEveryNode) || x.needs(f, down))
	}
	killed := x.downAfter(f, func(exit checkers.Finding) bool { return exit.IsExcusedBy(checkers.RuleMachine) })
	if isNeeded(killed) {
		return "the machine may have killed " + lists.And(killed)
	}
	stalled := x.downAfter(f, func(exit checkers.Finding) bool { return exit.IsExcusedBy(checkers.RuleUnclearStall) })
	if isNeeded(stalled) {
		return "a watchdog may have ended " + lists.And(stalled)
	}
	if late := x.downAfter(f, x.isAfterHealing); isNeeded(late) {
		return lists.And(late) + " stopped for an injected error only after the healing, so nothing has restarted it"
	}
	if damaged := x.downAfter(f, checkers.FollowsDamage); isNeeded(damaged) {
		return lists.And(damaged) + " exited after a fault that a correct system may not survive"
	}
	return ""
}

// isAfterHealing reports whether a process has met the error of a step, and has exited when that step was over.
func (x *Excuser) isAfterHealing(exit checkers.Finding) bool {
	step := x.lingeringStep(&exit)
	return step != nil && !step.Overlaps(windows.Of(&exit))
}

// downAfter returns the nodes that had a certain kind of exit before the end of a finding, and never served again.
func (x *Excuser) downAfter(f *checkers.Finding, counts func(exit checkers.Finding) bool) (down []string) {
	for _, exit := range x.Exits {
		node := exit.Nodes[0]
		if !counts(exit) || exit.To > f.To || slices.Contains(down, node) {
			continue
		}
		if !servesIn(x.Run.History[exit.Position:], node) {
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
func (x *Excuser) needs(f *checkers.Finding, down []string) bool {
	if len(down) == 0 || f.Demand.Has(demands.DuringFaults) {
		return false
	}
	return slices.ContainsFunc(down, f.IsOn) || 2*len(down) >= len(x.Run.Nodes)
}

// unhealedFault covers every node if an agent has failed. If only the system has stalled the healing, it covers the
// nodes on which a part of the fault is left, and the others only if these are no minority.
//
// A healthy majority that waits for a node which cannot rejoin has a bug, and is therefore not covered.
func (x *Excuser) unhealedFault(f *checkers.Finding) string {
	if f.Demand.Has(demands.DuringFaults) {
		return ""
	}
	earlier := lists.Filter(x.faults, func(step histories.FaultInterval) bool {
		return step.Events[0].Time <= f.To && !x.failsToRestart(step) && !wasMeantToLast(step, f)
	})
	stuck, pending := windows.Unhealed(earlier)
	agentFailed := slices.ContainsFunc(stuck, func(fault *histories.Fault) bool { return !fault.Stalled })
	isNeeded := f.Demand.Has(demands.NeedsEveryNode) || slices.ContainsFunc(pending, f.IsOn)
	lacksNode := len(pending) > 0 && isNeeded && !f.Demand.Has(demands.OfMembers)
	lacksQuorum := len(pending) > 0 && 2*len(pending) >= len(x.Run.Nodes)
	if !agentFailed && !lacksNode && !lacksQuorum {
		return ""
	}
	return "not every fault was healed (" + lists.Join(stuck, ", ", func(fault *histories.Fault) string {
		return fmt.Sprintf("%s of %s", fault.Title(), strings.Join(fault.Nodes, " "))
	}) + ")"
}

// wasMeantToLast reports whether the harness had chosen a quorum beside a step, whose healing the system stalled only
// after that quorum had failed. The same bug often causes both.
func wasMeantToLast(step histories.FaultInterval, f *checkers.Finding) bool {
	heal, stuck := step.First(histories.Heal), step.Last(histories.Stuck)
	stalledLater := heal.Happened() && heal.Time >= f.To && stuck.Happened() && stuck.Fault.Stalled
	return f.Demand.Has(demands.ChoosesNodes) && stalledLater
}

// failsToRestart reports whether a step injects no more errors, and is unhealed only because its node then crashed.
func (x *Excuser) failsToRestart(step histories.FaultInterval) bool {
	stuck := step.Last(histories.Stuck)
	if !stuck.Happened() || !stuck.Fault.Stalled || !windows.InjectsErrors(x.Run, step.Fault) {
		return false
	}
	return slices.ContainsFunc(x.Exits, func(exit checkers.Finding) bool {
		isAfterHeal := exit.Position > step.First(histories.Heal).Position
		return exit.Excuse == nil && isAfterHeal && slices.ContainsFunc(step.Fault.Nodes, exit.IsOn)
	})
}

// exactTrace covers what statuses suggest if the traces refute it, because a poll can mix the fields of two moments.
//
// A node whose trace is cut may have violated the invariant after its end, so the traces of all nodes must be complete.
func (x *Excuser) exactTrace(*checkers.Finding) string {
	if slices.Contains(x.Run.RefutedByTraces, x.checker) {
		return "the traces of all nodes satisfy this invariant"
	}
	return ""
}
