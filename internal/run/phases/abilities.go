package phases

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/nemesis/maintenance"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Abilities returns what faults can ask of a system through its own interface, in real runs and in virtual time.
func Abilities(system string, can *systems.Capabilities) []faultspec.Ability {
	members := can.Membership != nil
	limits := can.MemberLimits
	demotes := members && (!can.SingleChanges || can.Demotes) && !limits.NoDemotion
	removes := members && !limits.NoRemoval
	ability := func(name string, has bool, lack string) faultspec.Ability {
		if has {
			return faultspec.Ability{Name: name, How: "the system's own interface"}
		}
		return faultspec.Ability{Name: name, Why: system + " " + lack}
	}
	ofMembers := func(name string, has bool, lack string) faultspec.Ability {
		if !members {
			return ability(name, false, "has no interface for membership changes")
		}
		return ability(name, has, lack)
	}
	emergency := func(name string) faultspec.Ability {
		lack := whyNoEmergency(name, can)
		return ability(name, lack == "", lack)
	}
	return []faultspec.Ability{
		emergency(schedule.Restores), emergency(schedule.Rebuilds),
		ability(schedule.AppliedStates, can.State != nil, "does not report its state (state in a system file)"),
		ofMembers(schedule.Membership, true, ""),
		ofMembers(schedule.JointMembership, !can.SingleChanges, "changes one member at a time"),
		ofMembers(schedule.Demotion, demotes, "cannot demote a voter"),
		ofMembers(schedule.Removal, removes, "has no interface to remove a member"),
		ofMembers(schedule.RunningRemoved, removes && can.RemovedMayRun, "needs a removed node to be stopped"),
		ofMembers(schedule.Learners, removes && !limits.NoLearners, "cannot add a learner"),
		ofMembers(schedule.Promotion, demotes || removes && !limits.NoLearners, "has no learners"),
		ability(schedule.Transfers, members && !limits.NoTransfer, "has no interface to transfer its leadership"),
		ability(schedule.Maintenance, can.Maintain != nil || len(can.Maintenance) > 0, "has no interface for maintenance"),
		ability(schedule.CustomFaults, len(can.Faults) > 0, "describes no faults of its own (faults in a system file)"),
	}
}

// Maintenance returns the actions of the fault maintain.
func (r *Run) Maintenance() maintenance.Actions {
	actions := make(maintenance.Actions)
	for name, action := range r.Can.Maintenance {
		actions[name] = func(ctx context.Context, node string) error { return action(ctx, r.Hosts, node) }
	}
	if len(actions) == 0 && r.Can.Maintain != nil {
		actions[""] = func(ctx context.Context, node string) error { return r.Can.Maintain(ctx, r.Hosts, node) }
	}
	return actions
}

// Stop returns how a node is asked to exit now, for a system with the capability Stopping. A step that fails before it
// does not keep the node from stopping, because the node may be down or cut off.
func (r *Run) Stop(ctx context.Context, node string) clusters.Stop {
	stop, err := r.Can.Stopping(ctx, r.Hosts, node)
	if err != nil {
		r.Note("%s was stopped by a signal alone: %s", node, shortText(err))
	}
	return stop
}
