package catalog

import (
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

type customFault struct{}

func (customFault) About() About {
	return About{
		Name: "custom", Group: "custom",
		// Nothing is known about the fault, so it has the effects that excuse a system.
		Effect: histories.FaultEffect{SlowsStorage: true, Spreads: true},
		Meaning: "injects one of the faults that the system file describes, and heals it at the end. No node needs to " +
			"serve meanwhile, but none may exit",
		Params: []schedule.Param{{
			Name: "name", Kind: Text, Meaning: "the name of the fault in the system file. Default: the seed chooses one",
		}},
		NeedsInVirtualTime: needs(schedule.CustomFaults),
		Target:             schedule.Always(One),
		Needs:              schedule.Always([]string{schedule.CustomFaults}),
		Cards: []schedule.StepTemplate{
			template(Leader, nil, 1, 1), template(One, nil, 3, 1), template(Minority, nil, 3, 3),
		},
	}
}

func (customFault) Plan(scene Scene) (Planned, error) {
	detail := strings.Join(scene.Targets, " ")
	if name := scene.Params["name"]; name != "" {
		detail = name + " on " + detail
	}
	return Planned{Nodes: scene.Targets, Detail: detail}, nil
}
