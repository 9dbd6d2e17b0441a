package catalog

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

type Hold struct{}

// HoldName is the name of the fault, and the value of its parameter clients that holds requests.
const HoldName = "hold"

func (Hold) About() About {
	return About{
		Name: HoldName, Group: HoldName, Effect: histories.FaultEffect{Links: true}, EndsAtElection: true,
		Meaning: "delays the target's messages and its clients' requests until just after the next election. It " +
			"releases them together, so that old messages meet new requests. A step with until ends at that event " +
			"instead. No message is held for more than a minute",
		Params: []schedule.Param{
			{
				Name: "direction", Default: bothWays, Allowed: []string{bothWays, outgoing, incoming},
				Meaning: "both; out: only what the target sends; in: only what it receives",
			},
			{Name: "pairs", Kind: Text, Meaning: "these links, as for packet. The nodes that receive them are the target"},
			{
				Name: "stagger", Kind: Duration, Default: "100ms", Least: "0s", Most: "5s",
				Meaning: "how much later what the target sends is held, so that answers to it are among the held messages",
			},
			{
				Name: "clients", Default: HoldName, Allowed: []string{HoldName, "keep"},
				Meaning: "hold: the clients of the target wait, and begin their operations just before the messages arrive; " +
					"keep: they continue",
			},
			{
				Name: "after", Kind: Duration, Default: "50ms", Least: "0s", Most: "5s",
				Meaning: "the time from the end of the step to the release, in which a new leader can commit writes",
			},
		},
		NeedsInVirtualTime: needs(faultspec.Holds),
		Target: func(params Params) string {
			if params["pairs"] != "" {
				return All
			}
			return Leader
		},
		Needs: schedule.Always([]string{faultspec.PacketDelay}),
		Cards: []schedule.StepTemplate{
			template(Leader, nil, 1, 3), template(Leader, map[string]string{"direction": outgoing, "after": "0s"}, 2, 3),
			template(Leader, map[string]string{"clients": "keep", "after": "300ms"}, 3, 3), template(Follower, nil, 3, 3),
		},
	}
}

func (Hold) Plan(scene Scene) (Planned, error) {
	pairs, err := pairsOf(scene, HoldName)
	nodes := scene.Targets
	if scene.Params["pairs"] != "" {
		nodes = lists.Filter(scene.Nodes, func(node string) bool {
			return slices.ContainsFunc(pairs, func(pair faultspec.Pair) bool { return pair.To == node })
		})
	}
	return Planned{
		Nodes: nodes, Shaped: pairs, Shape: faultspec.Shape{Delay: faultspec.MaxDelay},
		Detail: "messages " + describeLinks(scene, pairs),
	}, err
}
