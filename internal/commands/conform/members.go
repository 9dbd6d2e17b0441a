package conform

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // It registers the faults.
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// changesOf returns the guarantees of the maintenance and of the changes of members and leader that a system describes.
func changesOf(target *target) (all []guarantee) {
	if !target.Described {
		return nil
	}
	can := systems.CapabilitiesOf(target.System)
	for _, action := range slices.Sorted(maps.Keys(can.Maintenance)) {
		all = append(all, guarantee{
			"maintenance-" + action, "the action succeeds, and does not change what clients see",
			keepsWrite(schedule.Step{Fault: "maintain", Params: map[string]string{"action": action}}),
		})
	}
	if can.Membership == nil {
		return all
	}
	add := func(has bool, name, meaning string, test func(context.Context, *bench) (Outcome, string)) {
		if has {
			all = append(all, guarantee{name, meaning, test})
		}
	}
	ofVoter := func(fault string) func(context.Context, *bench) (Outcome, string) {
		return keepsWrite(schedule.Step{Fault: fault, Params: map[string]string{"voters": "2"}})
	}
	limits := can.MemberLimits
	replaces := !can.SingleChanges
	demotes := (replaces || can.Demotes) && !limits.NoDemotion
	add(!limits.NoRemoval || replaces || demotes, listGuarantee, "every node lists all nodes as voters", membersAreListed)
	add(!limits.NoTransfer, "transfer", "the node to which the leadership is transferred becomes the leader",
		keepsWrite(schedule.Step{Fault: "transfer"}))
	add(demotes, "demote", "a voter becomes a learner, and a voter again", ofVoter("demote"))
	rejoins := "joins without data by add-learner, and is promoted"
	if limits.NoLearners {
		rejoins = "joins without data, and becomes a voter"
	}
	add(!limits.NoRemoval, "remove", "a node is removed, "+rejoins, ofVoter("remove"))
	add(!limits.NoRemoval && !limits.NoLearners, "add", "a removed node joins as a voter at once, instead of as a learner",
		ofVoter("add"))
	add(replaces, "replace", "a voter is replaced by a new one without data", ofVoter("replace"))
	return all
}

const listGuarantee = "members-are-listed"

func membersAreListed(ctx context.Context, b *bench) (Outcome, string) {
	members := systems.CapabilitiesOf(b.System).Membership
	nodes := b.Cluster.Nodes()
	return retry(ctx, func() (outcome Outcome, seen string, err error) {
		for _, node := range nodes {
			list, err := members.Members(ctx, b.Cluster, node)
			if err != nil {
				return "", "", err
			}
			seen = membership.Describe(list)
			ids := make(map[uint64]bool)
			for _, m := range list {
				if m.Voter && slices.Contains(nodes, m.Node) {
					ids[m.ID] = true
				}
			}
			if len(ids) != len(nodes) || len(list) != len(nodes) {
				return "", "", fmt.Errorf("%s lists %s, but each node must be one voter with an ID of its own", node, seen)
			}
		}
		return Kept, seen, nil
	})
}

// keepsWrite returns the test that a step takes effect and is healed, and that an earlier write is still there.
func keepsWrite(step schedule.Step) func(context.Context, *bench) (Outcome, string) {
	return func(ctx context.Context, b *bench) (Outcome, string) {
		if step.About().ChangesMembers() && len(b.Cluster.Nodes()) < 3 {
			return Untested, "the test needs three nodes"
		}
		var key string
		value := b.value()
		outcome, seen := b.onFirstNode(ctx, func(c client, unused string) (Outcome, string, error) {
			key = unused
			_, err := c.put(ctx, key, value)
			return Kept, "", err
		})
		if outcome != Kept {
			return outcome, seen
		}
		outcome, seen = b.tryStep(ctx, step)
		if outcome != Kept {
			return outcome, seen
		}
		return b.onFirstNode(ctx, func(c client, _ string) (Outcome, string, error) {
			found, got, err := c.find(ctx, key, value)
			if errors.Is(err, marks.ErrUnknown) { // the step itself has worked
				return Kept, seen, nil
			}
			if err == nil && !found {
				err = fmt.Errorf("after %s a read returns %s instead of the acknowledged %s", step.Fault, got,
					b.describePut(key, value))
			}
			return Kept, seen, err
		})
	}
}

// tryStep performs a step, on a follower unless it is maintenance, and returns its evidence.
func (b *bench) tryStep(ctx context.Context, step schedule.Step) (Outcome, string) {
	if step.About().ChangesMembers() {
		outcome, follower := retry(ctx, func() (Outcome, string, error) {
			leaders, err := b.leaders(ctx)
			if err != nil {
				return "", "", err
			}
			others := schedule.Without(b.Cluster.Nodes(), []string{leaders[0].node})
			return Kept, others[len(others)-1], nil
		})
		if outcome != Kept {
			return result(Untested, "the leader is not known: %s", follower)
		}
		step.Target = follower
	}
	if step.About().NeedsRemovedNode() { // It is tried as the end of a removal.
		return b.try(ctx, step, histories.Healed, nil)
	}
	return b.try(ctx, step, histories.TookEffect, nil)
}

// judgeStep reports the first failure among the events of one step, or else the evidence of one phase.
func judgeStep(events []histories.Event, telling histories.Phase) (Outcome, string) {
	outcome, seen := Broken, "the step did not begin"
	for _, e := range events {
		switch {
		case e.F == histories.Exited: // a removed node may exit, and a step that needs the node fails without it
		case e.Error != "":
			return Broken, e.Error
		case e.Fault != nil && e.Fault.Phase == telling && len(e.Fault.Proof) > 0:
			outcome, seen = Kept, e.Fault.Proof[0]
		}
	}
	return outcome, seen
}
