package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// groups returns the Raft groups of the plan's system.
func (p *Plan) groups() (systems.Groups, error) {
	system, _ := systemsByName.find(p.System) // a run that another program has made can be judged without them
	if system.Groups == nil {
		return systems.Groups{}, nil
	}
	return system.Groups(p)
}

// placement returns where the keys of a valid plan are; nil if the system has one group, or does not say.
func (p *Plan) placement() *load.Placement {
	groups, _ := p.groups()
	return load.NewPlacement(groups, p.Seed, p.Workload, p.Keys)
}

// checkStepGroups rejects a step that names a group which the system is known not to have.
func (p *Plan) checkStepGroups(planned schedule.Schedule) error {
	groups, _ := p.groups()
	for i, step := range planned.Steps {
		if step.Group == "" || slices.Contains(groups.Names, step.Group) {
			continue
		}
		wrong := &schedule.Error{Step: i + 1, Key: "group", Value: step.Group, Allowed: "none, or --groups"}
		if len(groups.Names) > 0 {
			wrong.Allowed = "one of " + strings.Join(groups.Names[:min(len(groups.Names), 20)], ", ")
			if len(groups.Names) > 20 {
				wrong.Allowed += " … " + groups.Names[len(groups.Names)-1]
			}
		}
		if len(groups.Names) > 0 || groups.Max > 0 {
			return wrong
		}
	}
	return nil
}

// groupsToAimAt is [explore.System].Groups. A group without keys, such as one that places the others, is of its own
// kind, so it is listed more often.
func (p Plan) groupsToAimAt(count int, workload string) explore.Groups {
	var names []string
	p.Groups = count
	p.Workload = workload
	groups, err := p.groups()
	placed := p.placement()
	for _, name := range groups.Names {
		names = append(names, name)
		if placed != nil && placed.Keys[name] == "" {
			names = append(names, slices.Repeat([]string{name}, len(placed.Keys)/2)...)
		}
	}
	return explore.Groups{Names: names, Refused: err != nil || placed.Check() != nil, FixedMembers: groups.FixedMembers}
}

const maxGroups = 10_000

func (p *Plan) validateGroups() error {
	if p.Groups < 0 || p.Groups > maxGroups {
		return InvalidValue("groups", p.Groups, fmt.Sprintf("1 to %d Raft groups, or 0 for the system's default", maxGroups))
	}
	groups, err := p.groups()
	switch {
	case err != nil:
		return err
	case p.Groups > 0 && groups.Max == 0:
		return InvalidValue("groups", p.Groups,
			"none: "+p.systemTitle()+" has a fixed number of Raft groups (docs/groups.md)")
	case p.Groups > groups.Max:
		return InvalidValue("groups", p.Groups, fmt.Sprintf("at most %d for %s", groups.Max, p.systemTitle()))
	}
	if i := slices.IndexFunc(p.Nemesis, explore.AsksForMembers); i >= 0 && groups.FixedMembers {
		return InvalidValue("nemesis", p.Nemesis[i],
			"faults that do not change the members: those of "+p.systemTitle()+" are fixed with several Raft groups")
	}
	return nil
}
