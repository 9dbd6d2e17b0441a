package statistics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Availability measures outages, and the recovery time after each fault. It is never invalid, since a cluster without a
// majority may refuse to serve. It is unknown where no operation succeeded.
type Availability struct{}

// usualSilence is the longest time without a success that is no outage.
const usualSilence = 500 * time.Millisecond

// Name is "availability".
func (*Availability) Name() string { return "availability" }

// Check measures the clients' operations without the final reads.
func (*Availability) Check(_ context.Context, run *checkers.Run) checkers.Result {
	e := &checkers.AvailabilityEvidence{Bound: usualSilence, Nodes: make(map[string]float64)}
	all := slices.DeleteFunc(histories.Operations(run.History), func(op histories.Operation) bool { return op.Final })
	byNode := make(map[string][]histories.Operation)
	succeeded := false
	for _, op := range all {
		byNode[op.Node] = append(byNode[op.Node], op)
		succeeded = succeeded || op.Type == histories.OK
	}
	if !succeeded {
		return checkers.Result{Verdict: checkers.Unknown, Evidence: e, Summary: "no operation succeeded: nothing was tested"}
	}
	end := time.Duration(0)
	for _, op := range all {
		end = max(end, op.Call)
		if op.Type != histories.Info {
			end = max(end, op.Return)
		}
	}
	e.Outages, e.Share = outages(all, end, e.Bound)
	for i := range e.Outages {
		e.Outages[i].Faults = checkers.SituationOf(run, e.Outages[i].From, e.Outages[i].To).Faults
	}
	for _, node := range run.Nodes {
		if asked := byNode[node]; len(asked) > 0 {
			_, e.Nodes[node] = outages(asked, end, e.Bound)
		}
	}
	writes := writesAmong(all)
	_, e.WriteShare = outages(writes, end, e.Bound)
	measureRecoveries(e, run, writes)
	return checkers.Result{Verdict: checkers.Valid, Evidence: e, Summary: describeAvailability(e, writes[0])}
}

// writesAmong returns the operations that need a leader with a quorum, or all of them if the workload has no writes. It
// omits a write whose condition was false, which is neither a success nor a sign of an outage.
func writesAmong(all []histories.Operation) []histories.Operation {
	writes := lists.Filter(all, func(op histories.Operation) bool {
		return histories.IsUpdate(op.F, op.Input) && !op.Refused
	})
	if len(writes) == 0 {
		return all
	}
	return writes
}

// outages returns the times longer than bound in which clients sent operations and none succeeded, and the share of the
// remaining time. A time without operations is no outage.
func outages(operations []histories.Operation, end, bound time.Duration) (list []checkers.Outage, share float64) {
	var served []time.Duration
	for i := range operations {
		if operations[i].Type == histories.OK {
			served = append(served, operations[i].Return)
		}
	}
	slices.Sort(served)
	begin := operations[0].Call
	var out time.Duration
	// next is the first operation that was called after since.
	next := 0
	check := func(since, until time.Duration) {
		for ; next < len(operations) && operations[next].Call < since; next++ {
		}
		from := until
		if next < len(operations) {
			from = min(until, operations[next].Call)
		}
		if until-from > bound {
			list = append(list, checkers.Outage{From: from, To: until})
			out += until - from
		}
	}
	since := begin
	for _, at := range served {
		check(since, at)
		since = at
	}
	check(since, end)
	if end <= begin {
		return list, 1
	}
	return list, 1 - float64(out)/float64(end-begin)
}

// measureRecoveries measures the recovery time of each fault that took effect.
func measureRecoveries(e *checkers.AvailabilityEvidence, run *checkers.Run, all []histories.Operation) {
	// The earliest return among the operations from each one on, which are in order of call.
	earliest := make([]time.Duration, len(all)+1)
	earliest[len(all)] = -1
	for i := len(all) - 1; i >= 0; i-- {
		earliest[i] = earliest[i+1]
		if op := &all[i]; op.Type == histories.OK && (earliest[i] < 0 || op.Return < earliest[i]) {
			earliest[i] = op.Return
		}
	}
	after := func(at time.Duration) time.Duration {
		i, _ := slices.BinarySearchFunc(all, at, func(op histories.Operation, at time.Duration) int {
			return cmp.Compare(op.Call, at)
		})
		if earliest[i] < 0 {
			return -1
		}
		return earliest[i] - at
	}
	faults := histories.FaultIntervals(run.History)
	for _, fault := range faults {
		effect := fault.First(histories.TookEffect)
		precedesClients := len(all) > 0 && fault.Last(histories.Healed).Time < all[0].Call
		if !effect.Happened() || precedesClients {
			continue
		}
		f := effect.Fault
		isLoss := tookLeader(run.Faults.Of(f.Name), f) && !wasLeaderTaken(run, faults, effect)
		recovery := checkers.Recovery{
			ID: f.ID, Fault: f.Name, Leader: isLoss,
			Landed: effect.Time, AfterHit: after(effect.Time), Drawn: f.Drawn,
		}
		if healed := fault.Last(histories.Healed); healed.Happened() {
			recovery.Healed = healed.Time
			recovery.AfterAll = after(healed.Time)
		}
		e.Recoveries = append(e.Recoveries, recovery)
	}
}

// tookLeader reports whether a fault kept who led from leading on: it stopped that node, or cut it off
// from the majority.
func tookLeader(effect histories.FaultEffect, f *histories.Fault) bool {
	if effect.Links {
		return effect.TakesLeader && f.Side == "minority"
	}
	return effect.TakesLeader && f.Leader != "" && slices.Contains(f.Nodes, f.Leader)
}

// wasLeaderTaken reports whether another fault that was still active had already taken the leader at which a fault was
// aimed. The election is then under way or over, so the recovery would look faster than any election.
func wasLeaderTaken(run *checkers.Run, faults []histories.FaultInterval, effect histories.FaultEvent) bool {
	return slices.ContainsFunc(faults, func(other histories.FaultInterval) bool {
		began := other.First(histories.TookEffect)
		if !began.Happened() || began.Position >= effect.Position || began.Fault.Leader != effect.Fault.Leader {
			return false
		}
		healed := other.Last(histories.Healed)
		isActive := !healed.Happened() || healed.Position > effect.Position
		return isActive && tookLeader(run.Faults.Of(began.Fault.Name), began.Fault)
	})
}

// describeAvailability takes one of the operations by which the recoveries were measured. It speaks of those and not of
// the cluster, which may have recovered while the workload sent nothing.
func describeAvailability(e *checkers.AvailabilityEvidence, measured histories.Operation) string {
	success := "successful operation of the workload"
	if histories.IsUpdate(measured.F, measured.Input) {
		success = "successful write of the workload"
	}
	// A share of 100 % would also be claimed for a cluster that has failed while the clients sent nothing.
	parts := []string{"the workload met no outage over " + words.Duration(e.Bound)}
	if len(e.Outages) > 0 {
		longest := slices.MaxFunc(e.Outages, func(a, b checkers.Outage) int { return cmp.Compare(a.To-a.From, b.To-b.From) })
		parts[0] = fmt.Sprintf("available %.1f %% of the time; %s over %s, the longest %s", 100*e.Share,
			words.Plural(len(e.Outages), "outage"), words.Duration(e.Bound), words.Duration(longest.To-longest.From))
	}
	if len(e.Recoveries) > 0 {
		slowest := slices.MaxFunc(e.Recoveries, func(a, b checkers.Recovery) int {
			return cmp.Compare(a.AfterHit, b.AfterHit)
		})
		if slowest.AfterHit >= 0 {
			parts = append(parts, fmt.Sprintf("the longest time from a fault to a new %s was %s (fault %d, %s)", success,
				words.Duration(slowest.AfterHit), slowest.ID, slowest.Title()))
		}
		if open := lists.Filter(e.Recoveries, func(r checkers.Recovery) bool { return r.AfterHit < 0 }); len(open) > 0 {
			parts = append(parts, "no new "+success+" followed "+words.Plural(len(open), "fault"))
		}
	}
	return strings.Join(parts, "; ")
}
