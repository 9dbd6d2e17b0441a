package plans

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// UpgradeFault is the fault that replaces the release of a node.
const UpgradeFault = "upgrade"

// Faultless reports whether the plan injects no faults.
func (p *Plan) Faultless() bool {
	return p.Schedule == "" && (len(p.Nemesis) == 0 || p.Nemesis[0] == "none")
}

// DescribeFaults says in a few words which faults the plan asks for.
func (p *Plan) DescribeFaults() string {
	switch {
	case p.Schedule != "":
		return "faults of " + p.Schedule
	case p.Faultless():
		return "no faults"
	}
	return "faults " + strings.Join(p.Nemesis, ", ")
}

// RequireFaults makes a run demand each entry of Nemesis that is not in OptionalFaults, also if these are the default
// faults.
func (p *Plan) RequireFaults() {
	if p.hasDefaultFaults() && len(p.OptionalFaults) == 0 {
		p.OptionalFaults = []string{"none"}
	}
}

func (p *Plan) hasDefaultFaults() bool {
	return p.Schedule == "" && slices.Equal(p.Nemesis, Default().Nemesis)
}

// Circumstances returns what the random steps of the plan depend on, if works says which steps are possible.
func (p *Plan) Circumstances(works func(schedule.Fault, schedule.Params) bool) schedule.Circumstances {
	c := schedule.Circumstances{
		Nodes: p.NodeNames(), TimeLimit: p.TimeLimit, Works: works, Optional: p.OptionalFaults, Stagger: p.Stagger,
	}
	if p.hasDefaultFaults() && len(p.OptionalFaults) == 0 {
		c.Optional = p.Nemesis
	}
	return c
}

// RandomFaults returns what random schedules choose from. A release to upgrade to adds the fault upgrade.
func (p *Plan) RandomFaults() []string {
	if p.UpgradeTo == "" || p.FinalUpgrade() != "" || slices.ContainsFunc(p.Nemesis, func(name string) bool {
		return slices.Contains(schedule.FaultsIn(name), UpgradeFault)
	}) {
		return p.Nemesis
	}
	return append(slices.Clone(p.Nemesis), UpgradeFault)
}

// FinalUpgrade returns the release to which the nodes of an application are upgraded when the clients have stopped, or
// "". The answers before and after an earlier upgrade could not be compared. Without reads there is no
// comparison, so the upgrade is an ordinary fault.
func (p *Plan) FinalUpgrade() string {
	if p.Workload != declared.Application || !p.File().HasDurableReads {
		return ""
	}
	return p.UpgradeTo
}
