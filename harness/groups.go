package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// placement returns where the keys of a valid plan are; nil if the system has one group, or does not say.
func (p *resolvedPlan) placement() *load.Placement {
	return load.NewPlacement(p.system.groups, p.Seed, p.Workload, p.Keys)
}

// checkStepGroups rejects a step that names a group which the system is known not to have.
func (p *resolvedPlan) checkStepGroups(planned schedule.Schedule) error {
	groups := p.system.groups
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
func (p *resolvedPlan) groupsToAimAt(count int, workload string) explore.Groups {
	plan := p.Plan
	plan.Groups = count
	plan.Workload = workload
	resolved, err := resolve(plan)
	if err != nil {
		return explore.Groups{Refused: true}
	}
	groups := resolved.system.groups
	placed := resolved.placement()
	var names, keyless []string
	for _, name := range groups.Names {
		names = append(names, name)
		if placed != nil && placed.Keys[name] == "" {
			keyless = append(keyless, name)
			names = append(names, slices.Repeat([]string{name}, len(placed.Keys)/2)...)
		}
	}
	return explore.Groups{
		Names: names, Keyless: keyless, Refused: placed.Check() != nil, FixedMembers: groups.FixedMembers,
	}
}

func (p *resolvedPlan) validateGroups() error {
	groups := p.system.groups
	switch {
	case p.Groups > 0 && groups.Max == 0:
		return InvalidValue("groups", p.Groups,
			"none: "+p.system.title+" has a fixed number of Raft groups (docs/administration.md)")
	case p.Groups > groups.Max:
		return InvalidValue("groups", p.Groups, fmt.Sprintf("at most %d for %s", groups.Max, p.system.title))
	}
	if i := slices.IndexFunc(p.Nemesis, explore.AsksForNodes); i >= 0 && groups.FixedMembers {
		return InvalidValue("nemesis", p.Nemesis[i],
			"faults that do not change the members of the cluster: those of "+p.system.title+
				" are fixed with several Raft groups")
	}
	return nil
}
