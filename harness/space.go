package harness

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/virtual/libraries"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// paceNames begin the names of settings to which the time of an election is proportional, the likeliest first.
var paceNames = []string{"election-timeout", "tick"}

// addPace gives the first such setting the factor by which each of its values changes the time of an election.
func addPace(settings []explore.Setting) {
	for _, name := range paceNames {
		for i, s := range settings {
			if pace := ratios(s.Values); strings.HasPrefix(s.Name, name) && pace != nil {
				settings[i].Pace = pace
				return
			}
		}
	}
}

// ratios returns each value divided by the first; nil unless all are positive numbers, or all are positive durations.
func ratios(values []string) (ratios []float64) {
	unit := ""
	if _, err := time.ParseDuration(values[0]); err != nil {
		unit = "ms"
	}
	first, _ := time.ParseDuration(values[0] + unit)
	for _, value := range values {
		d, err := time.ParseDuration(value + unit)
		if err != nil || d <= 0 || first <= 0 {
			return nil
		}
		ratios = append(ratios, float64(d)/float64(first))
	}
	return ratios
}

// describeSpace adds to a description what a search can vary, as far as that is known without a run.
func (p *resolvedPlan) describeSpace(d *Description) (err error) {
	d.StrictNames = p.system.isReference
	d.BusyTime = deploy.BusyTime
	d.Judges = libraries.Judges
	d.Registers = lists.Map(p.fitting(isOfRegisters), workloads.Workload.Name)
	d.Space, err = p.space()
	if err != nil {
		return err
	}
	d.Faults, err = p.faults()
	return err
}

// Space returns what a search can vary in the tests of a valid plan.
func Space(plan *Plan) (explore.System, error) {
	p, err := resolve(*plan)
	if err != nil {
		return explore.System{}, err
	}
	return p.space()
}

func (p *resolvedPlan) space() (explore.System, error) {
	s := explore.System{
		MaxValueSize: p.system.maxValueSize, MaxLinkDelay: maxLinkDelay, Deletes: p.canDelete(), ExtraClients: true,
		Groups: p.groupsToAimAt, Workloads: []string{p.Workload}, PreloadEntrySize: p.preloadEntrySize(),
		Survives: p.declaredTraits().Survives, ServeWithin: p.system.promises.ServeWithin,
		AnyQuorum: p.system.promises.AnyQuorum, HasDefaultLimit: p.system.promises.ServeWithin > 0 && !p.statesServeWithin(),
	}
	for _, setting := range p.drawnSettings() {
		switch {
		case p.system.habits[setting.Name] == nil:
			s.Settings = append(s.Settings, setting)
		case hasOwnProgram(&p.Plan): // another one may lack their flags
			s.Habits = append(s.Habits, setting)
		}
	}
	if p.UpgradeTo == "" && p.Schedule == "" { // its steps may name groups
		s.MaxGroups = p.system.groups.Max
	}
	if p.Cluster == "ssh" {
		s.MinNodes, s.MaxNodes = p.Nodes, p.Nodes
	} else {
		s.Sizes = p.system.sizes
	}
	client, err := p.client()
	if err != nil {
		return s, err
	}
	if !p.system.isExercise && p.Consistency == "" { // a model is for one workload too
		s.Workloads = lists.Map(p.fitting(func(w workloads.Workload) bool {
			_, unpromised := p.modelFor(w.Name())
			demandsMore := unpromised != nil || w.Name() == register.LocalReads
			// Without reads, the workload application checks nothing that a model does not.
			own, isApplication := w.(*application.Workload)
			isWeaker := isApplication && !own.HasReads() && p.system.file.Model != nil
			return workloads.Fits(w, client) == nil && !demandsMore && !isWeaker
		}), workloads.Workload.Name)
	}
	return s, nil
}

// drawnSettings returns the settings of the system that the plan leaves to a search.
func (p *resolvedPlan) drawnSettings() (drawn []explore.Setting) {
	if p.UpgradeTo != "" { // another release may not have them
		return nil
	}
	var fixed []string
	if p.system.fixedSettings != nil {
		fixed = p.system.fixedSettings(&p.Plan)
	}
	for _, setting := range p.Settings {
		name, _, _ := strings.Cut(setting, "=")
		fixed = append(fixed, name)
	}
	for _, name := range schedule.Without(slices.Sorted(maps.Keys(p.system.settings)), fixed) {
		drawn = append(drawn, explore.Setting{Name: name, Values: p.system.settings[name]})
	}
	addPace(drawn)
	return drawn
}
