package catalog

import (
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// ReaddressName is the name of [Readdress].
const ReaddressName = "readdress"

type Readdress struct{}

// LosesVolume reports whether a step of [Readdress] removes the data of its nodes.
func LosesVolume(p Params) bool { return p.Is("volume", "lost") }

func (Readdress) About() About {
	return About{
		Name: ReaddressName, Group: "address", Effect: staysDown, WipesData: LosesVolume,
		Meaning: "kills the process, gives the node another IP address under the same host name, and restarts it at the " +
			"end, like a pod that was replaced",
		Params: []schedule.Param{{
			Name: "volume", Default: "kept", Allowed: []string{"kept", "lost"},
			Meaning: "lost: the node also returns without its data, as after amnesia",
		}, {
			Name: "ttl", Kind: Duration, Default: "30s", Least: "0s", Most: "10m",
			Meaning: "how long peers may cache the former address, as Java does; healing waits up to that long for all " +
				"nodes to serve",
		}, rejoinParam},
		NeedsInVirtualTime: func(p Params) []string {
			if LosesVolume(p) {
				return []string{schedule.NewAddresses, faultspec.DataFiles, faultspec.DataDirectory}
			}
			return []string{schedule.NewAddresses}
		},
		Target: schedule.Always(One), Needs: schedule.Always([]string{schedule.NewAddresses}),
		MayEnd: func(p Params) bool { return LosesVolume(p) && !faultspec.MustRejoin(p) },
		Beyond: func(p Params) schedule.Assumption {
			if LosesVolume(p) {
				return schedule.Assumption{Why: "a node that comes back under its old name still has its volume, as for amnesia"}
			}
			return schedule.Assumption{}
		},
		Cards: []schedule.StepTemplate{
			template(Leader, nil, 1, 1), template(One, nil, 3, 1), template(Minority, nil, 3, 3), template(All, nil, 3, 1),
		},
	}
}

func (Readdress) Plan(scene Scene) (Planned, error) {
	planned, err := planDown(scene)
	if LosesVolume(scene.Params) {
		planned.Detail += " without its volume"
	}
	return planned, err
}

type HideNames struct{}

func (HideNames) About() About {
	return About{
		Name: faultspec.DNS, Group: "names", Effect: histories.FaultEffect{Spreads: true},
		Meaning: "keeps the node from resolving the host names of the other nodes. Its own name and its open " +
			"connections still work",
		NeedsInVirtualTime: needs(faultspec.HiddenNames),
		Target:             schedule.Always(One), Needs: needs(faultspec.HiddenNames),
	}
}

func (HideNames) Plan(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Detail: "fails on " + strings.Join(scene.Targets, " ")}, nil
}
