package schedule

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Survey has the abilities of each node, as its agent reported them.
type Survey map[string][]faultspec.Ability

// Without returns the survey with one ability missing on all nodes, for that reason.
func (s Survey) Without(name, why string) Survey {
	lacking := make(Survey, len(s))
	for node, abilities := range s {
		for _, ability := range abilities {
			if ability.Name == name && ability.How != "" {
				ability = faultspec.Ability{Name: name, Why: why, Lack: faultspec.ClusterLacks}
			}
			lacking[node] = append(lacking[node], ability)
		}
	}
	return lacking
}

// Support is whether the surveyed nodes support a fault.
type Support struct {
	Works bool
	How   string         // the mechanisms; empty if the fault needs none
	Why   string         // it does not work, on which nodes, and what to do about it
	Lack  faultspec.Lack // the kind of that reason
}

// notSimulated is the reason for what a cluster in virtual time cannot do with any system.
const notSimulated = "it cannot be simulated: use checker run"

// Support returns whether all nodes support a step of a fault, and how. It is the only comparison of the needs of a
// fault with the abilities of a cluster and its system.
func (s Survey) Support(about About, params Params) Support {
	needs := about.Needs
	if _, isVirtual := s[faultspec.VirtualNode]; isVirtual {
		needs = about.NeedsInVirtualTime
		if needs == nil {
			return Support{Why: notSimulated, Lack: faultspec.ClusterLacks}
		}
	}
	var how, why []string
	var lack faultspec.Lack
	for _, need := range optional(needs, params) {
		mechanisms := make(map[string]bool)
		for _, node := range slices.Sorted(maps.Keys(s)) {
			ability := s.find(node, need)
			if ability.How == "" {
				why = append(why, fmt.Sprintf("%s: %s", node, ability.Why))
				lack = cmp.Or(lack, ability.Lack, faultspec.MachineLacks)
			} else {
				mechanisms[ability.How] = true
			}
		}
		if len(why) > 0 { // the first reason suffices, and the others often follow from it
			return Support{Why: abridge(why), Lack: lack}
		}
		for _, mechanism := range slices.Sorted(maps.Keys(mechanisms)) {
			how = lists.AppendNew(how, mechanism)
		}
	}
	return Support{Works: true, How: strings.Join(how, ", ")}
}

// Has reports whether all nodes have an ability.
func (s Survey) Has(ability string) bool {
	for node := range s {
		if s.find(node, ability).How == "" {
			return false
		}
	}
	return true
}

// abridge returns the reason only once if it is the same on all nodes.
func abridge(why []string) string {
	_, first, _ := strings.Cut(why[0], ": ")
	for _, one := range why {
		if _, reason, _ := strings.Cut(one, ": "); reason != first {
			return strings.Join(why, "; ")
		}
	}
	return first
}

// partOf has the abilities that a survey need not list, each with the one that then includes it.
var partOf = map[string]string{Removal: Membership, Learners: Membership, Transfers: Membership, Promotion: Demotion}

func (s Survey) find(node, name string) faultspec.Ability {
	for _, ability := range s[node] {
		if ability.Name == name {
			return ability
		}
	}
	if whole, isPart := partOf[name]; isPart {
		return s.find(node, whole)
	}
	if at := slices.IndexFunc(s[node], faultspec.Ability.IsAnyOther); at >= 0 {
		return s[node][at]
	}
	if node == faultspec.VirtualNode {
		return faultspec.Ability{Name: name, Why: notSimulated, Lack: faultspec.ClusterLacks}
	}
	if name == faultspec.Goroutines {
		return faultspec.Ability{Name: name, Why: "it needs virtual time: use checker simulate", Lack: faultspec.ClusterLacks}
	}
	return faultspec.Ability{Name: name, Why: fmt.Sprintf("its agent does not know the ability %q", name)}
}

// Check returns an [Error] for the first step that the surveyed nodes do not support.
func (s Survey) Check(schedule Schedule) error {
	for i, step := range schedule.PossibleSteps() {
		fault, known := Named(step.Fault)
		if !known {
			return &Error{Step: i + 1, Key: "fault", Value: step.Fault, Allowed: oneOf(FaultNames())}
		}
		about := fault.About()
		if support := s.Support(about, about.WithDefaults(step.Params)); !support.Works {
			return &Error{
				Step: i + 1, Key: "fault", Value: step.Fault,
				Allowed: "a fault that this cluster supports, see checker doctor; this one does not work: " + support.Why,
			}
		}
	}
	return nil
}

// Works is the filter for [Circumstances].
func (s Survey) Works(fault Fault, params Params) bool { return s.Support(fault.About(), params).Works }

// Missing returns the faults of a schedule's random parts that the surveyed nodes do not support, with the reason.
func (s Survey) Missing(schedule Schedule) []string {
	var missing []string
	for _, about := range schedule.randomAbouts() {
		works := func(c StepTemplate) bool { return s.Support(about, about.WithDefaults(c.Params)).Works }
		if !slices.ContainsFunc(about.Cards, works) {
			missing = append(missing, about.Name+": "+s.Support(about, about.WithDefaults(about.Cards[0].Params)).Why)
		}
	}
	slices.Sort(missing)
	return missing
}

// FaultSupport is a line of checker doctor.
type FaultSupport struct {
	Fault string `json:"fault"`
	With  string `json:"with,omitempty"` // a parameter that needs other abilities than the defaults
	Works bool   `json:"works"`
	How   string `json:"how,omitempty"`
	Why   string `json:"why,omitempty"`
	// Lack says who lacks something for a fault that does not work: "system", "machine" or "cluster".
	Lack faultspec.Lack `json:"lack,omitempty"`
}

// All returns the support for every fault. A choice of a parameter has a line of its own if it needs other abilities.
func (s Survey) All() []FaultSupport {
	var all []FaultSupport
	for _, about := range descriptions {
		seen := make(map[string]bool)
		for _, variant := range about.variants() {
			needs := strings.Join(optional(about.Needs, variant.params), " ")
			if seen[needs] {
				continue
			}
			seen[needs] = true
			support := s.Support(about, variant.params)
			all = append(all, FaultSupport{
				Fault: about.Name, With: variant.with, Works: support.Works, How: support.How, Why: support.Why,
				Lack: support.Lack,
			})
		}
	}
	return all
}
