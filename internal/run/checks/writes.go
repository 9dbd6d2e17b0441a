package checks

// This file demands that the healed cluster accepts a write, and that it still does so when it depends on each of
// its nodes.
//
// That catches a cluster that serves only reads, a node that cannot lead, and a follower that no longer acknowledges
// entries, which nobody notices until the quorum needs it. The check must not accuse a slow election, followers that
// refuse writes, a system that refuses to transfer its leadership, or a node that acknowledges entries but applies them
// late.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var writeStopped = demands.Demand{
	Key: histories.WriteStopped, Checker: demands.Writes, Class: demands.Liveness,
	Met:     "with NODE stopped in turn",
	Unmet:   "no write was accepted while NODE was stopped",
	Excuses: demands.NeedsEveryNode,
}

// Writes makes the demands. Its methods report whether they were met.
type Writes struct {
	*probe.Env
	Members *members.Check

	// hadLearners is true if the faults have left a learner.
	hadLearners bool
}

// IsDue reports whether it is worth writing to the cluster. It is not if nothing has disturbed it and the user has
// asked for no probes. Nor is it if a node has missed its final reads, because that decides the verdict, unless the
// node may be a learner.
func (c *Writes) IsDue(ctx context.Context) bool {
	c.hadLearners = len(c.Members.Requested.Learners()) > 0
	isWanted := c.Disturbed || c.ProbeEachNode || c.SeeksLatentDamage()
	return c.MayProbe(ctx) && isWanted && (c.Recovery.ReadsAnswered || c.hadLearners)
}

// AfterHealing demands that some node accepts a write.
func (c *Writes) AfterHealing(ctx context.Context) bool {
	return c.Demands.Write(ctx, probe.WriteHealed, "", c.Nodes)
}

// WithEachNode demands writes that depend on each node, if the user has asked for that or a node has stayed behind.
func (c *Writes) WithEachNode(ctx context.Context) bool {
	switch {
	case len(c.Nodes) == 1:
	case c.ProbeEachNode:
		return c.withoutEach(ctx) && c.underEach(ctx)
	case c.Recovery.NodeLags && c.CanSpareNode() && !c.hadLearners && !c.MembersMayDiffer:
		// A node may apply entries late, but it must acknowledge them when the quorum needs it.
		return c.withoutEach(ctx)
	}
	return true
}

// withoutEach demands a write while each node in turn is stopped. A new leader would repair a follower to which
// the present one no longer replicates, so the followers come first.
func (c *Writes) withoutEach(ctx context.Context) bool {
	if !c.CanSpareNode() {
		c.Note("no node was stopped for --probe-each-node: that takes three nodes, and a limit in --serve-within")
		return true
	}
	for _, node := range slices.Backward(c.LeaderFirst(c.Nodes)) {
		if !c.Demands.WriteWithout(ctx, writeStopped, node, node) {
			return false
		}
	}
	return true
}

// underEach demands a write while each node in turn leads.
func (c *Writes) underEach(ctx context.Context) bool {
	return lists.All(c.Traits.MayLead(c.Nodes), func(node string) bool {
		return !c.transfer(ctx, node) || c.Demands.Write(ctx, probe.WriteLeading, node, c.Nodes)
	})
}

// transfer makes a node the leader, if the system can. A system may refuse that, so a failure is no violation.
func (c *Writes) transfer(ctx context.Context, node string) bool {
	if c.Can.Membership == nil || c.Can.MemberLimits.NoTransfer {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, probe.TransferTimeout)
	defer cancel()
	c.Record(evidence.Request(evidence.TransferRequested, node))
	err := c.Members.Transfer(limited, node)
	c.NoteError(ctx, "--probe-each-node could not make "+node+" the leader", err)
	return err == nil
}

// FromQuorum is for a script whose connected quorum has been silent for some time. It asks each node of the quorum for
// a write once more, and records the result.
func (c *Writes) FromQuorum(ctx context.Context, needed string, quorum []string, silence time.Duration) {
	of := probe.Subject{Node: needed, Since: c.History.Elapsed() - silence}
	err := c.Requests.DemandWrite(ctx, quorum, 0)
	if err != nil {
		err = fmt.Errorf("only %s were connected: %w", lists.And(quorum), err)
	}
	c.Demands.RecordForQuorum(ctx, probe.WriteNeeding, of, err)
}
