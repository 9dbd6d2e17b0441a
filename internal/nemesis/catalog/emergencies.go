package catalog

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// emergency describes a fault of the group emergency. source is what the parameter from chooses.
func emergency(name, ability, source string) About {
	ofSource := func(p Params) []string {
		if p.Is("from", Follower) {
			return []string{ability, schedule.AppliedStates}
		}
		return []string{ability}
	}
	return About{
		Name: name, Group: schedule.EmergencyGroup,
		Effect: histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true},
		Params: []schedule.Param{{
			Name: "from", Default: Leader, Allowed: []string{Leader, Follower},
			Meaning: source + ". Only the states of the nodes can show that a follower has every write",
		}},
		Target: schedule.Always(All),
		Needs:  ofSource, NeedsInVirtualTime: withData(ofSource),
		Cards: []schedule.StepTemplate{template(All, nil, 1, 1), template(All, map[string]string{"from": Follower}, 3, 2)},
	}
}

func planEmergency(scene Scene) (Planned, error) {
	if len(scene.Targets) != len(scene.Nodes) {
		return Planned{}, &schedule.Error{Key: "target", Value: scene.Target, Allowed: "all: the whole cluster is affected"}
	}
	if !scene.Params.Is("from", Follower) {
		return Planned{Nodes: scene.Nodes, Detail: "from the leader"}, nil
	}
	if len(scene.Nodes) == 1 {
		return Planned{}, &schedule.Error{Key: "params.from", Value: Follower, Allowed: "leader: there is only one node"}
	}
	return Planned{Nodes: scene.Nodes, Detail: "from a follower"}, nil
}

type restoreBackup struct{}

func (restoreBackup) About() About {
	about := emergency("restore", schedule.Restores, "the node of which the backup is taken")
	about.Meaning = "restores the whole cluster from a backup. It pauses the clients, takes the backup, and kills " +
		"all nodes. At the end their data is removed, the cluster is restored from the backup, and the clients continue"
	return about
}

func (restoreBackup) Plan(scene Scene) (Planned, error) { return planEmergency(scene) }

type rebuildCluster struct{}

func (rebuildCluster) About() About {
	about := emergency("rebuild", schedule.Rebuilds, "the survivor")
	about.Effect.Rejoins = true
	about.Meaning = "rebuilds the cluster from one surviving node. It pauses the clients, and kills all other nodes. " +
		"At the end the survivor is restarted as the only member, the clients continue, and the other nodes join " +
		"without data"
	return about
}

func (rebuildCluster) Plan(scene Scene) (Planned, error) { return planEmergency(scene) }
