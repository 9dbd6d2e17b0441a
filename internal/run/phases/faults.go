package phases

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// LacksData is the reason why a system without a data directory cannot have a fault that needs one.
const LacksData = "does not say where a node keeps its data across a restart (`data` in a system file)"

// SystemAbility returns an ability of a system, or else the reason why it is missing.
func SystemAbility(name string, has bool, why string) faultspec.Ability {
	if has {
		return faultspec.Ability{Name: name, How: "the system's own interface"}
	}
	return faultspec.Ability{Name: name, Why: why, Lack: faultspec.SystemLacks}
}

// Abilities returns what faults can ask of a system through its own interface, in real runs and in virtual time.
func Abilities(system string, can *systems.Capabilities) []faultspec.Ability {
	members := can.Membership != nil
	limits := can.MemberLimits
	demotes := members && (!can.SingleChanges || can.Demotes) && !limits.NoDemotion
	removes := members && !limits.NoRemoval
	addsLearners := removes && !limits.NoLearners
	groups := can.GroupChanges
	changesGroups := groups.Members != nil || groups.Transfer != nil || groups.Delete != nil
	transfers := members && !limits.NoTransfer || groups.Transfer != nil
	ability := func(name string, has bool, lack, keys string) faultspec.Ability {
		return SystemAbility(name, has, system+" "+lack+keysInFile(keys, can))
	}
	emergency := func(name string) faultspec.Ability {
		lack := whyNoEmergency(name, can)
		return SystemAbility(name, lack == "", system+" "+lack)
	}
	removal := func(name string) faultspec.Ability {
		return ability(name, removes, "has no interface to remove a member", "`members` with `list` and `remove`")
	}
	running := removal(schedule.RunningRemoved)
	if removes {
		running = SystemAbility(schedule.RunningRemoved, can.RemovedMayRun, system+" needs a removed node to be stopped")
	}
	return []faultspec.Ability{
		emergency(schedule.Restores), emergency(schedule.Rebuilds),
		ability(schedule.AppliedStates, can.State != nil, "does not report its state", "`state`"),
		ability(schedule.Membership, members || changesGroups, "has no interface for membership changes", "`members`"),
		SystemAbility(schedule.JointMembership, members && !can.SingleChanges, system+" changes one member at a time"),
		ability(schedule.Demotion, demotes, "cannot demote a voter", "`members` with `demote` and `promote`"),
		removal(schedule.Removal), running,
		ability(schedule.Learners, addsLearners, "cannot add a learner", "`members.add-learner`"),
		ability(schedule.Promotion, demotes || addsLearners, "has no learners", "`members` with `promote`"),
		ability(schedule.Transfers, transfers, "has no interface to transfer its leadership", "`transfer`"),
		ability(schedule.GroupMembers, groups.Members != nil, "cannot change the members of one of several Raft groups",
			"`members` with `.Group`"),
		ability(schedule.GroupDeletion, groups.Delete != nil, "cannot delete a Raft group", "`recreate`"),
		ability(schedule.Maintenance, can.Maintain != nil || len(can.Maintenance) > 0, "has no interface for maintenance",
			"`maintenance`"),
		ability(schedule.CustomFaults, len(can.Faults) > 0, "describes no faults of its own", "`faults`"),
		ability(schedule.NewAddresses, can.PeersByName, "does not find its peers by name", "`peers-by-name`"),
		ability(faultspec.HiddenNames, can.PeersByName, "does not find its peers by name", "`peers-by-name`"),
	}
}

// whyNoEmergency returns why a system lacks [schedule.Restores] or [schedule.Rebuilds], or "" if it has the ability.
func whyNoEmergency(ability string, can *systems.Capabilities) string {
	switch {
	case ability == schedule.Restores && can.Restore == nil:
		return "has no interface for backups" + keysInFile("`restore`", can)
	case ability == schedule.Restores && can.Restore.Unavailable != nil:
		return "cannot be restored here: " + can.Restore.Unavailable.Error()
	case ability == schedule.Rebuilds && can.Rebuild == nil:
		return "has no interface to recover from a lost quorum" + keysInFile("`rebuild`", can)
	case ability == schedule.Rebuilds && (can.Membership == nil || can.MemberLimits.NoRemoval):
		return "has no interface for membership changes, by which the lost nodes would join again"
	case !can.ReportsLeader() && can.State == nil:
		return "reports neither status nor state, so no node is known to have every write"
	case can.Groups > 1:
		return "has several Raft groups, so no node is known to have every write"
	}
	return ""
}

// keysInFile names keys of a system file at the end of a reason, unless no such file could describe the system.
func keysInFile(keys string, can *systems.Capabilities) string {
	if can.StatusAdvice != "" {
		return ""
	}
	return " (" + keys + " in a system file)"
}

// Procedures returns the faults that change Raft groups, the system's own faults and the late start, by name.
func (r *Run) Procedures(deposit disturb.Deposit) map[string]schedule.Procedure {
	procedures := r.replicas.Procedures()
	if r.Env.Can.GroupChanges.Delete != nil {
		procedures["recreate-group"] = r.recreate.Procedure()
	}
	procedures[disturb.CustomFault] = disturb.CustomProcedure(r.Env, deposit)
	procedures[faultspec.LateStart] = r.FirstStart.LateStart()
	return procedures
}

// Stop prepares a node for an orderly exit, and returns how to end it. The system must have the capability Stopping. If
// the preparation fails, the node is stopped anyway, because it may be down or cut off.
func (r *Run) Stop(ctx context.Context, node string) clusters.Stop {
	stop, err := r.Env.Can.Stopping(ctx, r.Env.Hosts, node)
	if err != nil {
		r.Env.Note("%s was stopped by a signal alone: %s", node, probe.ShortText(err))
	}
	return stop
}

// WriteSize estimates the largest number of bytes that a node appends between two fsyncs: a record for each client.
func WriteSize(clients int, valueSize int64) int64 { return 4<<10 + int64(clients)*(512+2*valueSize) }
