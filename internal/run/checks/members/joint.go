package members

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

var jointLeft = demands.Demand{
	Key: "joint-left", Checker: demands.Membership, Class: demands.Liveness,
	Met:     "NODE left its joint configuration",
	Unmet:   "the node NODE never leaves its joint configuration",
	Excuses: demands.NeedsEveryNode | demands.OfMembers,
}

// DemandJointLeft demands that no node stays in a joint configuration after healing. A write that is accepted there has
// both majorities, so the entry that ends the configuration could be committed too. The check sends no request unless
// the last list of some node was joint.
//
// In some correct systems an operator has to complete an interrupted change, so the demand needs the promise
// [declared.InterruptedChange].
func (c *Check) DemandJointLeft(ctx context.Context) {
	if !c.MayProbe(ctx) || c.Traits.IsSelfManaged() || max(c.Groups.Count, c.Can.Groups) > 1 {
		return
	}
	for _, node := range c.LeaderFirst(c.Nodes) {
		// If some change could not be undone, any other node may be removed, and nobody tells it how the change has ended.
		isMember := c.Recovery.Healed || node == c.Leader()
		if !isMember || !c.lists.wasJoint(node) {
			continue
		}
		if !c.Traits.Promises(declared.InterruptedChange) {
			c.noteJoint(node)
			return
		}
		if !c.demandJointLeftOn(ctx, node) {
			return
		}
	}
}

// noteJoint explains why a change of the members could not be healed.
func (c *Check) noteJoint(leader string) {
	if !c.Recovery.Healed {
		c.Note("the leader %s was still in a joint configuration after healing; add `survives: [%s]` to the system file if "+
			"it should leave that without a further request", leader, declared.InterruptedChange)
	}
}

// demandJointLeftOn reports whether the demand was met, or could not be made. It gives up if the node does not answer,
// because other checks accuse such a node.
func (c *Check) demandJointLeftOn(ctx context.Context, node string) bool {
	list := c.Peek(ctx, node)
	if !IsJoint(list) {
		return true
	}
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	return c.Demands.DuringWrites(ctx, jointLeft, node, "a joint configuration is not left", func() error {
		list = c.Peek(ctx, node)
		if list == nil || !c.Recovery.Healed && node != c.Leader() {
			giveUp()
		}
		if !IsJoint(list) {
			return nil
		}
		changing := lists.Filter(list, func(m clusters.Member) bool { return m.Joint })
		return fmt.Errorf("it still lists a change of %s", lists.And(Names(changing)))
	})
}
