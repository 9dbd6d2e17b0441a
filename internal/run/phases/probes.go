package phases

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// transferTimeout limits a transfer of the leadership.
const transferTimeout = 5 * time.Second

// probe makes the demands on a healed cluster that the final reads do not make, until one is not met. It records the
// results for [checkers.Probes]. It writes, so it runs after the final reads and the states.
//
// healed: no fault is left. read: every node has answered its final reads; the verdict is known otherwise, unless that
// is because a learner has not caught up. lags: the state of a node has stayed behind those of the others.
func (r *Run) probe(ctx context.Context, healed, read, lags bool) {
	learners := r.requested.learners()
	searchesLatent := len(r.ProbeFaults) > 0 && healed && read
	isWanted := r.Disturbed || r.ProbeEachNode || searchesLatent
	isDecided := !read && len(learners) == 0
	if !isWanted || isDecided {
		return
	}
	if searchesLatent && !r.probeLatent(ctx, (*prober).probeIdle) {
		return
	}
	met := r.demandWrite(ctx, histories.WriteHealed, "", r.Nodes)
	met = met && r.probeJoining(ctx)
	for _, learner := range learners {
		met = met && r.demandCatchUp(ctx, learner)
	}
	met = met && healed && r.probeMembers(ctx)
	readsAgain := searchesLatent && r.ReadsAreLatest()
	if met && !readsAgain { // now, because a new leader may release a key that is stuck
		r.revisitKeys(ctx, healed)
		met = !r.hasUnmetDemand.Load()
	}
	switch {
	case !met || len(r.Nodes) == 1:
	case r.ProbeEachNode:
		met = r.probeEachNode(ctx)
	case lags && r.canSpareNode() && len(learners) == 0 && !r.MembersMayDiffer:
		// A node may apply late, but it must acknowledge entries when the quorum needs it.
		met = r.probeWithoutEach(ctx)
	}
	if met && searchesLatent {
		r.probeLatent(ctx, (*prober).probeAll)
	}
}

// probeEachNode demands a write while each node in turn is stopped, and then while it leads.
func (r *Run) probeEachNode(ctx context.Context) (met bool) {
	if !r.canSpareNode() {
		r.Note("no node was stopped for --probe-each-node: that takes three nodes, and a limit in --serve-within")
	} else if !r.probeWithoutEach(ctx) {
		return false
	}
	for _, node := range r.Traits.MayLead(r.Nodes) {
		if r.transfer(ctx, node) && !r.demandWrite(ctx, histories.WriteLeading, node, r.Nodes) {
			return false
		}
	}
	return true
}

// canSpareNode reports whether the system promises to serve while one of its nodes is stopped.
func (r *Run) canSpareNode() bool {
	tolerated := (len(r.Nodes) - len(r.initialLearners) - 1) / 2
	return tolerated > r.neverLeading() && r.ServeWithin > 0
}

// probeWithoutEach demands a write while each node in turn is stopped. A new leader would repair a follower to which
// the present one no longer replicates, so the followers come first.
func (r *Run) probeWithoutEach(ctx context.Context) (met bool) {
	for _, node := range slices.Backward(r.leaderFirst(r.Nodes)) {
		if !r.demandWriteWithout(ctx, histories.WriteStopped, node, node) {
			return false
		}
	}
	return true
}

// leaderFirst returns the nodes, beginning with the leader if that is known and among them.
func (r *Run) leaderFirst(nodes []string) []string {
	if leader, _ := r.Observer.Leader(); slices.Contains(nodes, leader) {
		return append([]string{leader}, schedule.Without(nodes, []string{leader})...)
	}
	return nodes
}

// probeLimit returns the time that a healed cluster has for each demand.
func (r *Run) probeLimit() time.Duration { return max(r.RecoveryLimit, r.ServeWithin) }

// transfer makes a node the leader, if the system can. A system may refuse that, so a failure is no violation.
func (r *Run) transfer(ctx context.Context, node string) bool {
	if r.Can.Membership == nil || r.Can.MemberLimits.NoTransfer {
		return false
	}
	limited, cancel := r.Clock.WithTimeout(ctx, transferTimeout)
	defer cancel()
	Observed(r.History, evidence.Request(evidence.TransferRequested, node))
	err := r.Members().Transfer(limited, node)
	if err != nil && ctx.Err() == nil {
		r.Note("--probe-each-node could not make %s the leader: %s", node, shortText(err))
	}
	return err == nil
}

// demandWriteWithout pauses some nodes. A kill would lose the data of a system without a disk.
func (r *Run) demandWriteWithout(ctx context.Context, key, subject string, absent ...string) (met bool) {
	var err error
	for _, node := range absent {
		Observed(r.History, evidence.Request(evidence.SilenceRequested, node))
		err = errors.Join(err, r.Cluster.SetPaused(ctx, node, true))
	}
	if err == nil {
		met = r.demandWrite(ctx, key, subject, schedule.Without(r.Nodes, absent))
	}
	for _, node := range absent {
		err = errors.Join(err, r.Cluster.SetPaused(ctx, node, false))
	}
	if err != nil && ctx.Err() == nil {
		r.Note("the probes of the nodes ended at %s: %s", subject, shortText(err))
	}
	return met && err == nil
}

// demandWrite reports whether one of the nodes accepts a write.
func (r *Run) demandWrite(ctx context.Context, key, subject string, nodes []string) bool {
	if followers, _ := r.followers.result(); followers.Refuse {
		nodes = r.leaderFirst(nodes)
	}
	demand := histories.Event{Key: key, Node: subject, Since: r.History.Elapsed()}
	err := r.demandAnyWrite(ctx, nodes, r.probeLimit())
	if errors.Is(err, errUndecided) && ctx.Err() == nil {
		r.Note("it is unknown whether the healed cluster accepts writes: %s", shortText(err))
	}
	return r.recordDemand(ctx, demand, err)
}

// recordDemand is [Run.recordProbe] for a demand that depends on who votes.
func (r *Run) recordDemand(ctx context.Context, demand histories.Event, err error) bool {
	met := r.recordProbe(demand, err)
	if !met && !errors.Is(err, errUndecided) {
		r.reviewMembers(ctx)
	}
	return met
}

// recordProbe records the result of a demand, unless it has none, and reports whether the demand was met.
func (r *Run) recordProbe(demand histories.Event, err error) bool {
	demand.F = histories.Probed
	if err != nil {
		demand.Error = shortText(err)
	}
	if errors.Is(err, errUndecided) {
		return false
	}
	Observed(r.History, demand)
	if err == nil {
		r.activity.Note()
		return true
	}
	if demand.Key != histories.GroupLed { // an idle group need not have a leader
		r.hasUnmetDemand.Store(true)
	}
	if r.AfterUnmetDemand != nil {
		r.AfterUnmetDemand()
	}
	return false
}
