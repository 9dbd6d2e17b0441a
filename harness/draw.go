package harness

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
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

// Space returns what a search can vary in the tests of a valid plan, as far as that is known without a run.
func (p *Plan) Space() (explore.System, error) {
	resolved, err := p.resolve()
	if err != nil {
		return explore.System{}, err
	}
	return resolved.space()
}

func (p *resolvedPlan) space() (explore.System, error) {
	s := explore.System{
		MaxValueSize: p.system.maxValueSize, MaxLinkDelay: maxLinkDelay, Deletes: p.canDelete(), ExtraClients: true,
		Groups: p.groupsToAimAt, Workloads: []string{p.Workload}, PreloadEntrySize: p.preloadEntrySize(),
		Survives: p.declaredTraits().Survives, ServeWithin: p.system.promises.ServeWithin,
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
			return workloads.Fits(w, client) == nil && !demandsMore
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

// minDrawnOK replaces the default of min-ok, since some drawn tests have few operations or many faults.
const minDrawnOK = 5

// Draw returns the test of a seed: the plan with drawn values for the keys that the user has not set, and its faults.
// The schedule has no steps if the plan itself determines the faults.
func (p Plan) Draw(seed uint64, s explore.System, set plankey.Set) (Plan, schedule.Schedule) {
	resolved, err := p.resolve()
	if err != nil {
		return p, schedule.Schedule{} // its run reports the error
	}
	return resolved.draw(seed, s, set)
}

// quorumPromises returns what the faults of a drawn test may demand of a quorum. If the user has turned overtime off,
// no fault can last long enough for such a demand.
func (p *resolvedPlan) quorumPromises(s explore.System, set plankey.Set) (serveWithin time.Duration, anyQuorum bool) {
	if set[plankey.Overtime] && p.Overtime <= 0 {
		return 0, s.AnyQuorum
	}
	return p.system.promises.ServeWithin, p.system.promises.AnyQuorum
}

func (p resolvedPlan) draw(seed uint64, s explore.System, set plankey.Set) (Plan, schedule.Schedule) {
	ownFaults := p.hasOwnFaults(set) // they are meant for the plan's nodes and time
	var t explore.Test
	valueSize := int64(p.ValueSize)
	keys := map[*plankey.Key]drawnKey{
		plankey.Nodes: keyOf(&p.Nodes, &t.Nodes), plankey.TimeLimit: keyOf(&p.TimeLimit, &t.TimeLimit),
		plankey.Workload: keyOf(&p.Workload, &t.Workload), plankey.Concurrency: keyOf(&p.Concurrency, &t.Clients),
		plankey.Rate: keyOf(&p.Rate, &t.Rate), plankey.Keys: keyOf(&p.Keys, &t.Keys), plankey.Idle: keyOf(&p.Idle, &t.Idle),
		plankey.KeyDistribution: keyOf(&p.KeyDistribution, &t.KeyDistribution),
		plankey.ValueSize:       keyOf(&valueSize, &t.ValueSize), plankey.LinkDelay: keyOf(&p.LinkDelay, &t.LinkDelay),
		plankey.OpTimeout: keyOf(&p.OpTimeout, &t.OpTimeout), plankey.RaftGroups: keyOf(&p.Groups, &t.Groups),
		plankey.Overtime: keyOf(&p.Overtime, &t.Overtime),
	}
	fixed := set
	if ownFaults {
		fixed = set.With(plankey.Nodes, plankey.TimeLimit, plankey.Overtime)
	}
	for key, value := range keys {
		if fixed[key] {
			value.fix()
			delete(keys, key)
		}
	}
	if set[plankey.Deletes] {
		s.Deletes = false // it is not drawn
	}
	if set[plankey.RaftGroups] {
		s.MaxGroups = 0
	}
	if set[plankey.Nemesis] {
		t.Nemesis = p.randomFaults()
	}
	if !set[plankey.RecoveryLimit] {
		p.RecoveryLimit = max(p.RecoveryLimit, 10*s.Election.Round(time.Second/10))
	}
	s.ServeWithin, s.AnyQuorum = p.quorumPromises(s, set)
	works := s.Works
	s.Works = func(fault schedule.Fault, params schedule.Params) bool {
		return (works == nil || works(fault, params)) && (p.UpgradeTo != "" || !fault.About().Upgrades())
	}
	t = explore.Draw(seed, s, t)
	for _, key := range keys {
		key.take()
	}
	p.Seed = seed
	if withGroups, err := p.resolve(); err == nil { // otherwise the run reports why the drawn values do not suit
		p = *withGroups
	}
	p.ValueSize = Bytes(valueSize)
	if t.Deletes && p.hasRegisters() {
		p.Deletes = true
	}
	drawsClients := !set[plankey.ExtraClients] && !set[plankey.Concurrency]
	if drawsClients && t.ExtraClients && p.suitsExtraClients() {
		p.ExtraClients = true
	}
	p.Settings = slices.Concat(p.Settings, t.Settings, s.DrawHabits(seed))
	if !set[plankey.ProbeEachNode] {
		p.ProbeEachNode = t.ProbeEachNode
	}
	if !set[plankey.MinOK] {
		p.MinOK = min(p.MinOK, minDrawnOK)
	}
	if !set[plankey.StrictNames] && p.system.isReference {
		p.StrictNames = true
	}
	if ownFaults {
		return p.Plan, schedule.Schedule{}
	}
	if !set[plankey.ProbeFaults] && len(t.ProbeFaults) > 0 {
		p.ProbeFaults = t.ProbeFaults
	}
	if len(t.Schedule.Steps) == 0 && !set[plankey.Nemesis] {
		p.Nemesis = []string{"none"}
	}
	t.Schedule.OutageLimit = p.OutageLimit
	return p.Plan, t.Schedule
}

// hasOwnFaults reports whether the user has set when faults happen.
func (p *Plan) hasOwnFaults(set plankey.Set) bool {
	return p.Schedule != "" || set[plankey.NemesisInterval] || set[plankey.NemesisOverlap] || set[plankey.Swarm]
}

// drawnKey copies a value from a plan to a test before it is drawn, or back afterwards.
type drawnKey struct{ fix, take func() }

func keyOf[V any](plan, test *V) drawnKey {
	return drawnKey{fix: func() { *test = *plan }, take: func() { *plan = *test }}
}
