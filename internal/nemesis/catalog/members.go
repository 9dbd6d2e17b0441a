package catalog

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const members = "membership" // the group

var (
	needsRemoval  = needs(schedule.Membership, schedule.Removal)
	needsRunning  = needs(schedule.Membership, schedule.RunningRemoved)
	needsJoint    = needs(schedule.Membership, schedule.JointMembership)
	needsDemoted  = needs(schedule.Membership, schedule.Demotion)
	needsPromoted = needs(schedule.Membership, schedule.Promotion)
	minVoters     = schedule.Param{
		Name: "voters", Kind: Count, Default: "3", Least: "1", Most: "25",
		Meaning: "how many voters must be left; with fewer the step does not take effect",
	}
	giveUpAfter = schedule.Param{
		Name: "give-up-after", Kind: Duration, Default: "0s", Least: "0s", Most: "1h",
		Meaning: "how long the change is requested; after that the step is skipped, and whatever it has changed is " +
			"undone. 0s: it must take effect",
	}
)

// checkVotersLeft rejects a step that takes the vote of too many nodes.
func checkVotersLeft(scene Scene, taken int) error {
	least := int(scene.Params.Count("voters"))
	if left := len(scene.Nodes) - taken; left < least {
		return &schedule.Error{
			Key: "target", Value: scene.Target,
			Allowed: fmt.Sprintf("fewer nodes, or params.voters: %d (%d nodes would be left as voters, at least %d must be)",
				max(left, 1), left, least),
		}
	}
	return nil
}

type removeMember struct{}

func (removeMember) About() About {
	return About{
		Name: "remove", Group: members,
		Effect: histories.FaultEffect{
			Process: histories.ProcessEnded, TakesLeader: true, Rejoins: true, Silences: true, Removes: true,
		},
		Meaning: "removes the node from the cluster and ends its process. At the end the node joins without data, first " +
			"as a learner if the system has them, and becomes a voter again",
		Params: []schedule.Param{minVoters, giveUpAfter},
		Target: schedule.Always(Spare),
		Needs:  needsRemoval, NeedsInVirtualTime: withData(needsRemoval),
		OffersTarget: schedule.Always(Removed),
		Cards:        []schedule.StepTemplate{template(Spare, nil, 1, 4), template(Leader, nil, 3, 4)},
	}
}

func (removeMember) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, len(scene.Targets)); wrong != nil {
		return Planned{}, wrong
	}
	planned, err := planDown(scene)
	planned.Removed = scene.Targets
	return planned, err
}

type removeRunning struct{ removeMember }

func (removeRunning) About() About {
	return About{
		Name: "remove-running", Group: members,
		Effect: histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, Rejoins: true, Removes: true},
		Meaning: "removes the node from the cluster, and leaves its process running with its old data, so that it still " +
			"gets requests and sends messages. At the end it is killed, and joins as after the fault remove",
		Params: []schedule.Param{minVoters, giveUpAfter},
		Target: schedule.Always(Spare),
		Needs:  needsRunning, NeedsInVirtualTime: withData(needsRunning),
		Cards: []schedule.StepTemplate{template(Spare, nil, 3, 4), template(Leader, nil, 3, 4)},
	}
}

// What an added node joins as.
const (
	AsVoter   = "voter"
	asLearner = "learner"
)

type addMember struct{}

func (addMember) About() About {
	return About{
		Name: "add", Group: members, Effect: histories.FaultEffect{Rejoins: true},
		Meaning: "brings back a node that the fault `remove` is keeping out of the cluster. The node joins without " +
			"data, under load. At the end it is removed again, or stays if that step has ended before",
		Params: []schedule.Param{
			{
				Name: "as", Default: AsVoter, Allowed: []string{AsVoter, asLearner},
				Meaning: "voter: it counts for every majority at once, while it has no data; learner: it has no vote",
			},
			minVoters, giveUpAfter,
		},
		Target: schedule.Always(Removed),
		Needs:  needsToAdd, NeedsInVirtualTime: withData(needsToAdd),
		OffersTarget: func(p Params) string {
			if p.Is("as", asLearner) {
				return Learner
			}
			return ""
		},
	}
}

func needsToAdd(p schedule.Params) []string {
	if p["as"] == asLearner {
		return []string{schedule.Membership, schedule.Learners}
	}
	return needsRemoval(p)
}

func (addMember) Plan(scene Scene) (Planned, error) {
	planned := Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, " ") + " as " + scene.Params["as"]}
	if scene.Params["as"] == asLearner {
		planned.Learners = scene.Targets
	}
	return planned, nil
}

type demoteMember struct{}

func (demoteMember) About() About {
	return About{
		Name: "demote", Group: members, Effect: histories.FaultEffect{TakesLeader: true},
		Meaning: "turns a voter into a learner. At the end it is promoted",
		Params:  []schedule.Param{minVoters},
		Target:  schedule.Always(Spare),
		Needs:   needsDemoted, NeedsInVirtualTime: needsDemoted,
		OffersTarget: schedule.Always(Learner),
		Cards:        []schedule.StepTemplate{template(Spare, nil, 3, 4), template(Leader, nil, 3, 4)},
	}
}

func (demoteMember) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, len(scene.Targets)); wrong != nil {
		return Planned{}, wrong
	}
	return Planned{Nodes: scene.Targets, Learners: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}

type promoteMember struct{}

func (promoteMember) About() About {
	return About{
		Name: "promote", Group: members,
		Meaning: "promotes a node that the fault `demote` or `add` is keeping as a learner. The clients continue " +
			"meanwhile. At the end the node is a learner again, or stays a voter if that step has ended before",
		Params: []schedule.Param{minVoters, giveUpAfter},
		Target: schedule.Always(Learner),
		Needs:  needsPromoted, NeedsInVirtualTime: needsPromoted,
	}
}

func (promoteMember) Plan(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}

type replaceMember struct{}

func (replaceMember) About() About {
	return About{
		Name: "replace", Group: members,
		Effect: histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, Rejoins: true},
		Meaning: "replaces the node by an empty voter of the same name in one joint change, like a machine that was " +
			"replaced correctly. The old node is killed first, and its data is moved away",
		Params: []schedule.Param{minVoters},
		Target: schedule.Always(Spare),
		Needs:  needsJoint, NeedsInVirtualTime: withData(needsJoint),
		Cards: []schedule.StepTemplate{template(Spare, nil, 3, 4), template(Leader, nil, 3, 4)},
	}
}

func (replaceMember) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, len(scene.Targets)); wrong != nil {
		return Planned{}, wrong
	}
	return planDown(scene)
}

type transferLeadership struct{}

func (transferLeadership) About() About {
	return About{
		Name: "transfer", Group: members, Effect: histories.FaultEffect{TransfersLeadership: true}, BeginsWithRequest: true,
		Meaning:            "transfers leadership to the target, through the system's own interface",
		NeedsInVirtualTime: needs(schedule.Transfers), NeedsProcess: true,
		Target: schedule.Always(Follower),
		Needs:  needs(schedule.Transfers, schedule.Membership),
		Cards:  []schedule.StepTemplate{template(Follower, nil, 3, 2)},
	}
}

func (transferLeadership) Plan(scene Scene) (Planned, error) {
	if len(scene.Targets) != 1 {
		return Planned{}, &schedule.Error{Key: "target", Value: scene.Target, Allowed: "a single node: there is one leader"}
	}
	return Planned{Nodes: scene.Targets, Detail: "to " + scene.Targets[0]}, nil
}

type churnMembers struct{}

func (churnMembers) About() About {
	return About{
		Name: "churn", Group: members,
		Effect:  histories.FaultEffect{Process: histories.ProcessEnded, Rejoins: true}, // the leader may be the last target
		Meaning: "removes the targets in turn and lets each join again without data, for as long as the step lasts",
		Params: []schedule.Param{minVoters, {
			Name: "out", Kind: Duration, Default: "200ms", Least: "0s", Most: "10m",
			Meaning: "how long each node stays removed",
		}},
		Target: schedule.Always(All),
		Needs:  needsRemoval, NeedsInVirtualTime: withData(needsRemoval),
		Cards: []schedule.StepTemplate{template(All, nil, 3, 4)},
	}
}

func (churnMembers) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, 1); wrong != nil {
		return Planned{}, wrong
	}
	return Planned{Nodes: scene.Targets, Down: scene.Targets[:1], Detail: strings.Join(scene.Targets, ", then ")}, nil
}

// Whether nodes return to the release from which they were upgraded.
const (
	BackIfSupported = "if-supported"
	backAlways      = "always"
	BackNever       = "never"
)

type Upgrade struct{}

func (Upgrade) About() About {
	return About{
		Name: "upgrade", Group: "upgrade",
		Effect: histories.FaultEffect{Process: histories.ProcessEnded}, // the leader may be the last target
		Meaning: "restarts the targets in turn in another release, with the same data. It ends each target " +
			"(SIGTERM), starts it, and waits until it serves. The step lasts until all targets were upgraded, or " +
			"longer. At its end they return to the first release in the same way",
		Params: []schedule.Param{
			{
				Name: "to", Kind: Text,
				Meaning: "the release: a version as in --system-version, the name of a release in a system file, a git revision " +
					"of Capsize for the reference node, or the path of a program, with a slash. " +
					"Default: --upgrade-to, without which random schedules upgrade nothing",
			},
			{
				Name: "pause", Kind: Duration, Default: "500ms", Least: "0s", Most: "10m",
				Meaning: "the time between two nodes, in which the cluster has both releases",
			},
			{
				Name: "back", Default: BackIfSupported, Allowed: []string{BackIfSupported, backAlways, BackNever},
				Meaning: "whether the nodes return to the first release; if-supported: if the system supports a downgrade",
			},
		},
		Target: schedule.Always(All),
		Needs:  schedule.Always([]string{schedule.Upgrades}),
		Cards:  []schedule.StepTemplate{template(All, nil, 1, 1)},
	}
}

func (Upgrade) Plan(scene Scene) (Planned, error) {
	planned := Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, ", then ")}
	if to := scene.Params["to"]; to != "" {
		planned.Detail += " to " + to
	}
	planned.Down = planned.Nodes[:1] // one at a time, though not always this one
	return planned, nil
}

type maintainNodes struct{}

func (maintainNodes) About() About {
	return About{
		Name: "maintain", Group: "maintenance", LeavesWorkUnfinished: true,
		Meaning: "runs the node's own maintenance, such as compaction or defragmentation, again and again for as long as " +
			"the step lasts",
		Params: []schedule.Param{{
			Name: "pause", Kind: Duration, Default: "100ms", Least: "0s", Most: "10m", Meaning: "the time between repetitions",
		}, {
			Name: "action", Kind: Text,
			Meaning: "the name of an action under maintenance in the system file. Default: all of them, in turn",
		}},
		NeedsInVirtualTime: needs(schedule.Maintenance),
		Target:             schedule.Always(All),
		Needs:              schedule.Always([]string{schedule.Maintenance}),
		Cards:              []schedule.StepTemplate{template(All, nil, 1, 1), template(Leader, nil, 3, 1)},
	}
}

func (maintainNodes) Plan(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}
