package catalog

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// replicaChange is a fault that changes which nodes have a replica of one Raft group.
type replicaChange struct {
	name, meaning string
	target        string
	params        []schedule.Param
	cards         []schedule.StepTemplate
}

var (
	replicaCount = schedule.Param{
		Name: "replicas", Kind: Count, Default: "1", Least: "1", Most: "25",
		Meaning: "how many replicas are changed, as far as the nodes suffice and two voters are left",
	}
	twoReplicas = map[string]string{"replicas": "2"}
	removeFirst = map[string]string{"first": "remove"}

	shrinkGroup = replicaChange{
		name: "shrink-group", target: Follower, params: []schedule.Param{replicaCount},
		meaning: "removes a replica from the step's Raft group, preferably the replica on the target node. At the " +
			"end the group grows again",
		cards: []schedule.StepTemplate{
			template(Follower, nil, 3, 3), template(Leader, nil, 3, 3), template(Follower, twoReplicas, 3, 5),
		},
	}
	growGroup = replicaChange{
		name: "grow-group", target: One, params: []schedule.Param{replicaCount},
		meaning: "adds a replica to the step's Raft group, preferably on the target node. A group that is on all " +
			"nodes shrinks first. At the end the group has its former members",
		cards: []schedule.StepTemplate{template(One, nil, 3, 3), template(One, twoReplicas, 3, 5)},
	}
	moveGroup = replicaChange{
		name: "move-group", target: Follower,
		meaning: "moves a replica of the step's Raft group to another node, preferably away from the target node. A " +
			"group that is on all nodes shrinks first. At the end the group has its former members",
		params: []schedule.Param{replicaCount, {
			Name: "first", Default: "add", Allowed: []string{"add", "remove"},
			Meaning: "whether the new replica is added first, or the old one is removed first, which takes three voters",
		}},
		cards: []schedule.StepTemplate{
			template(Follower, nil, 1, 3), template(Leader, nil, 3, 3), template(Leader, twoReplicas, 3, 5),
			template(Follower, removeFirst, 3, 3), template(Leader, removeFirst, 3, 3),
		},
	}
)

func (c replicaChange) About() About {
	abilities := needs(schedule.GroupMembers, schedule.Membership)
	return About{
		Name: c.name, Group: members, Meaning: c.meaning, Params: c.params,
		Effect: histories.FaultEffect{MovesReplicas: true, Spreads: true}, // it is unknown which nodes are a quorum
		Target: schedule.Always(c.target),
		Needs:  abilities, NeedsInVirtualTime: abilities,
		Cards: c.cards,
	}
}

func (replicaChange) Plan(scene Scene) (Planned, error) {
	if len(scene.Nodes) < 3 {
		return Planned{}, &schedule.Error{Key: "target", Value: scene.Target, Allowed: "a cluster of at least 3 nodes"}
	}
	return Planned{Nodes: scene.Targets, Detail: scene.Group}, nil
}

type recreateGroup struct{}

func (recreateGroup) About() About {
	abilities := needs(schedule.GroupDeletion, schedule.Membership)
	return About{
		Name: "recreate-group", Group: members,
		Meaning: "deletes a Raft group that no workload uses, and creates it again at the end. It writes to the " +
			"group first, and the new group of the same name must be empty. The target gets the requests first",
		Target: schedule.Always(One),
		Needs:  abilities, NeedsInVirtualTime: abilities,
		Cards: []schedule.StepTemplate{template(One, nil, 3, 1)},
	}
}

func (recreateGroup) Plan(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Detail: "through " + scene.Targets[0]}, nil
}
