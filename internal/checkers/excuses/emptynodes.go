package excuses

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// checkersOfStorage compare what a node has with what it had, so they find fault with any node that has lost its data.
var checkersOfStorage = []string{checkers.InvariantsName, checkers.FsyncsName}

// breaksPromise reports whether a finding counts although a node has lost its data, because the system has promised to
// take that node back. The node must then run and join in any case. Other findings count only if the other nodes have
// kept everything, since no system can return a write whose last copy is gone.
func (x *Excuser) breaksPromise(b checkers.BrokenAssumption, f *checkers.Finding) bool {
	if !IsPromised(x.Run, x.faults, b) {
		return false
	}
	mayHarm := func(step histories.FaultInterval) bool {
		return step.Fault.Beyond != "" && slices.Contains(step.Fault.Nodes, b.Node) && !x.isHarmless(step)
	}
	isAboutJoining := f.IsOn(b.Node) && (f.Class != checkers.ClassSafety || x.checker == demands.OneCluster)
	isAboutStorage := f.Damage != checkers.AnyDamage || slices.Contains(checkersOfStorage, x.checker)
	return isAboutJoining || !isAboutStorage && !slices.ContainsFunc(x.faults, mayHarm)
}

// isHarmless reports whether an update has succeeded after a node lost its data, and before its vote could elect a
// leader. A majority had the whole log again then.
func (x *Excuser) isHarmless(wipe histories.FaultInterval) bool {
	node := wipe.Fault.Nodes[0]
	began := wipe.Events[0].Time
	committed := x.nextUpdateWithout(node, wipe.First(histories.TookEffect).Time)
	if committed == histories.Forever {
		return false
	}
	isAlone := true
	for _, other := range x.faults {
		if other.Fault.ID == wipe.Fault.ID || other.Events[0].Time > committed || other.Last(histories.Healed).Time < began {
			continue
		}
		lasts := other.First(histories.TookEffect).Time <= began && other.First(histories.Heal).Time >= committed
		if lasts && x.silences(other.Fault, node) {
			return true
		}
		isAlone = false
	}
	leader := wipe.Fault.Leader
	keepsLeader := leader != "" && leader != node && x.leadAlone(began, committed, leader, node)
	return isAlone && keepsLeader
}

// nextUpdateWithout returns when another node first acknowledged an update that began after a time. With several Raft
// groups one update proves nothing, so the result is [histories.Forever].
func (x *Excuser) nextUpdateWithout(node string, since time.Duration) time.Duration {
	var pairs histories.Pairing
	for i := 0; i < len(x.Run.History) && x.Run.Groups <= 1; i++ {
		e := &x.Run.History[i]
		invoke := pairs.Add(e)
		isUpdate := invoke != nil && invoke.Time > since && histories.IsUpdate(invoke.F, invoke.Value)
		if isUpdate && e.Type == histories.OK && e.Node != node {
			return e.Time
		}
	}
	return histories.Forever
}

// silences reports whether a fault cuts all links from a node.
func (x *Excuser) silences(fault *histories.Fault, node string) bool {
	return !slices.ContainsFunc(x.Run.Nodes, func(other string) bool {
		return other != node && !slices.Contains(fault.Cut, node+">"+other)
	})
}

// leadAlone reports whether no status shows that a further node has led in a time.
func (x *Excuser) leadAlone(from, to time.Duration, nodes ...string) bool {
	const pollDelay = time.Second
	return !slices.ContainsFunc(x.Run.History, func(e histories.Event) bool {
		leads := e.Status != nil && e.Status.Role == "leader"
		return leads && from <= e.Time && e.Time <= to+pollDelay && !slices.Contains(nodes, e.Node)
	})
}

// IsPromised reports whether all steps of some damage demand that their nodes join again.
func IsPromised(run *checkers.Run, faults []histories.FaultInterval, b checkers.BrokenAssumption) bool {
	steps := lists.Filter(faults, func(step histories.FaultInterval) bool {
		return step.Fault.Name == b.Faults && step.Fault.Beyond != ""
	})
	isBeyond := func(step histories.FaultInterval) bool {
		return !faultspec.MustRejoin(step.Fault.Params) || len(step.Fault.Nodes) > 1
	}
	return len(run.Nodes) >= 3 && len(steps) > 0 && !slices.ContainsFunc(steps, isBeyond)
}
