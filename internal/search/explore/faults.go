package explore

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// A long test is divided into at most maxPhases phases with different faults. Each lasts at least phaseElections
	// election times.
	phaseElections = 16
	maxPhases      = 16
	// maxTimedLanes bounds the lanes of a phase whose steps begin at fixed times. Lanes with higher numbers wait for
	// events.
	maxTimedLanes = 3
	// These bound the steps of one lane in a phase, because further steps would only wait for their turn.
	maxTimedSteps     = 100
	maxTriggeredSteps = 24
)

// faults draws the schedule of a test: lanes of independent steps, of which some begin or end at events, and scenarios.
type faults struct {
	dice
	system    *System
	election  time.Duration
	timeLimit time.Duration
	// named has the groups, faults and scenarios that the user has named.
	named []string
	// allowed has the faults that named includes.
	allowed []string
	// entry is the value of Step.Entry for the steps in lanes.
	entry     string
	templates []template
	// emergencies has the restores and rebuilds. They are not among templates, because their steps run alone.
	emergencies []template
	// corrupts is true if templates has only corruptions.
	corrupts bool
	// groups has the faults of the present phase.
	groups    []group
	scenarios []schedule.Scenario
	nodes     []string
	// lowSettings has the settings of the test that make snapshots frequent.
	lowSettings []string

	// from and until are the bounds of the present phase.
	from, until time.Duration
	// triggeredLanes counts the lanes so far whose steps wait for events.
	triggeredLanes int
}

// A group has the templates of related faults, such as all faults of a disk. It has one list for each fault, and none
// of the lists is empty.
type group [][]template

// about describes the first fault of the group, which stands for all of them.
func (g group) about() *schedule.About { return g[0][0].about }

// template is a step without its time.
type template struct {
	schedule.StepTemplate
	fault schedule.Fault
	about *schedule.About
}

// newFaults collects the templates and the scenarios that a test may use.
func newFaults(d dice, system *System, election time.Duration, t *Test) *faults {
	f := &faults{dice: d, system: system, election: election, timeLimit: t.TimeLimit, named: t.Nemesis}
	var names, entries []string
	for _, entry := range t.Nemesis {
		if !slices.Contains(schedule.ScenarioNames(), entry) {
			names = append(names, schedule.FaultsIn(entry)...)
			entries = append(entries, entry)
		}
	}
	f.entry = strings.Join(entries, ",")
	if len(f.named) == 0 {
		f.entry = schedule.AllGroups
		names = schedule.FaultNames()
	}
	f.allowed = names
	f.scenarios = lists.Filter(schedule.Scenarios(), func(s schedule.Scenario) bool {
		return slices.Contains(f.named, s.Name) || len(schedule.Without(s.Faults, names)) == 0
	})
	f.templates = f.templatesOf(names, func(about *schedule.About) []schedule.StepTemplate { return about.Cards })
	isEmergency := func(c template) bool { return c.about.IsEmergency() }
	f.emergencies = lists.Filter(f.templates, isEmergency)
	f.templates = slices.DeleteFunc(f.templates, isEmergency)
	if system.Checksums && len(f.named) == 0 && d.chance(weights.corruptions) {
		own := f.templatesOf(names, func(about *schedule.About) []schedule.StepTemplate { return corruptions[about.Name] })
		if len(own) > 0 {
			f.templates = own
			f.scenarios = nil
			f.corrupts = true
		}
	}
	return f
}

// corruptions are the steps that checksums must detect, by fault. They excuse a node that crashes or does not serve,
// which would hide what other faults cause, so a test has either these or the others.
var corruptions = map[string][]schedule.StepTemplate{
	"file": {{Target: schedule.One, Params: map[string]string{"kind": "flip"}, Least: 3}},
	"packet": {
		{Target: schedule.One, Params: map[string]string{"kind": "garble", "share": "0.05"}, Least: 3},
		{Target: schedule.All, Params: map[string]string{"kind": "garble", "share": "0.005"}, Least: 3},
	},
}

// templatesOf returns the templates of the named faults that the system can take.
func (f *faults) templatesOf(names []string, of func(*schedule.About) []schedule.StepTemplate) (templates []template) {
	for _, fault := range schedule.Faults() {
		about := fault.About()
		for _, step := range of(&about) {
			c := template{StepTemplate: step, fault: fault, about: &about}
			if slices.Contains(names, about.Name) && f.works(c) {
				templates = append(templates, c)
			}
		}
	}
	return templates
}

// works reports whether the system can take the step of a template.
func (f *faults) works(c template) bool {
	params := c.about.WithDefaults(c.Params)
	target := cmp.Or(c.Target, c.about.Target(params))
	if f.system.Leaderless && (target == schedule.Leader || target == schedule.Follower) {
		return false
	}
	return f.system.Works == nil || f.system.Works(c.fault, params)
}

// chooseNodes returns the number of nodes, after it has chosen faults that are possible with them.
func (f *faults) chooseNodes(least, most int) int {
	namesScenario := len(schedule.Without(f.named, schedule.ScenarioNames())) < len(f.named)
	if namesScenario {
		least = max(least, 3)
	}
	nodes := pick(f.dice, weights.nodes)
	staysSmall := nodes < 3 && nodes >= least && len(f.named) == 0 && !f.corrupts
	if staysSmall {
		// Few faults are possible in such a cluster, so almost any choice would enlarge it.
		most = min(most, nodes)
	}
	needed := f.chooseFaults(most)
	if nodes < needed {
		nodes = needed + f.IntN(3)
	}
	return min(max(nodes, least), most)
}

// pickNodes draws one of the sizes, and moves it into the range that the system supports.
func (f *faults) pickNodes(sizes []int) int {
	nodes := max(pick(f.dice, sizes), f.system.MinNodes)
	return min(nodes, cmp.Or(f.system.MaxNodes, maxNodes))
}

// schedule returns the faults of a test. A long test has several phases, each with other faults.
func (f *faults) schedule(seed uint64, nodes []string) schedule.Schedule {
	f.nodes = nodes
	s := schedule.Schedule{Seed: seed}
	// The clients begin without faults, and in some tests they also end without them.
	begin := f.duration(min(f.timeLimit/20, f.election), min(f.timeLimit/10, 2*f.election))
	end := f.timeLimit - f.duration(time.Millisecond, f.timeLimit/10)
	phases := min(max(1, f.timeLimit/(phaseElections*f.election)), maxPhases)
	length := ((end - begin) / phases).Truncate(time.Millisecond)
	for phase := range phases {
		if phase > 0 {
			f.chooseFaults(len(nodes))
		}
		f.from = begin + phase*length
		f.until = f.from + length
		s.Steps = append(s.Steps, f.phase(phase == phases-1)...)
	}
	// Expand sorts the steps, and limits their number.
	return s.Expand(schedule.Circumstances{})
}

// phase returns the steps of a phase. It has one scenario or none, besides one that ends the test.
func (f *faults) phase(last bool) (steps []schedule.Step) {
	timed := min(max(len(f.groups), 1+f.IntN(2)), maxTimedLanes)
	triggered := f.IntN(weights.triggeredLanes)
	for _, i := range f.Perm(len(f.scenarios)) {
		scenario := f.scenarios[i]
		named := slices.Contains(f.named, scenario.Name)
		if scenario.Last && !last {
			continue
		}
		if !named {
			isDrawn := f.chance(odds{1, len(f.scenarios) * weights.scenarioRarity})
			isSecond := len(steps) > 0 && !scenario.Last
			if !isDrawn || isSecond {
				continue
			}
		}
		own := f.scenario(scenario.Name)
		steps = append(steps, own...)
		if len(own) > 0 && !scenario.Last && !named {
			// More faults would disturb the scenario, so it gets a timed lane in only one of three cases.
			timed = f.IntN(3) / 2
			triggered = f.IntN(2)
		}
	}
	if f.corrupts {
		// A single lane keeps one step from restoring a file over the damage of another.
		timed = 1
		triggered = 0
	}
	for i := 0; i < timed+triggered && len(f.groups) > 0; i++ {
		lane := i + 1
		events := f.eventsUnder(steps)
		if i >= timed {
			if len(events) == 0 {
				break
			}
			// The lane gets a new number, so that a step which waits for its event does not hold up the next phase.
			f.triggeredLanes++
			lane = maxTimedLanes + f.triggeredLanes
		}
		// Each group has a lane, so that their faults overlap.
		steps = append(steps, f.lane(lane, f.groups[i%len(f.groups)], events)...)
	}
	return steps
}

// groupsFor returns the templates that are possible in a cluster of at most that many nodes.
func (f *faults) groupsFor(most int) (groups []group) {
	for _, c := range lists.Filter(f.templates, func(c template) bool { return c.Least <= most }) {
		g := slices.IndexFunc(groups, func(g group) bool { return g.about().GroupName() == c.about.GroupName() })
		if g < 0 {
			groups = append(groups, group{{c}})
			continue
		}
		// The templates of one fault are adjacent, so only the last list of the group can be for this fault.
		last := len(groups[g]) - 1
		if groups[g][last][0].about == c.about {
			groups[g][last] = append(groups[g][last], c)
		} else {
			groups[g] = append(groups[g], []template{c})
		}
	}
	return groups
}

// isCommon reports whether a group is drawn twice as often as the others.
func (g group) isCommon() bool {
	name := g.about().GroupName()
	return name == "partition" || name == "kill"
}

// chooseFaults chooses the faults of a phase, for a cluster of at most that many nodes: some of the groups, and some
// faults of each. It returns how many nodes these faults need.
func (f *faults) chooseFaults(most int) (least int) {
	groups := f.groupsFor(most)
	f.groups = nil
	for len(f.groups) == 0 && len(groups) > 0 {
		for _, i := range f.Perm(len(groups)) {
			if f.chance(weights.group) || groups[i].isCommon() && f.chance(weights.commonGroup) {
				f.groups = append(f.groups, some(f.dice, groups[i]))
			}
		}
	}
	if f.system.Covered != nil && len(groups) > 0 && f.chance(weights.neglectedInPhase) {
		f.groups = slices.Insert(f.groups, 0, group{f.neglected(slices.Concat(groups...))})
	}
	for _, templates := range slices.Concat(f.groups...) {
		least = max(least, slices.MinFunc(templates, func(a, b template) int { return a.Least - b.Least }).Least)
	}
	return least
}

// neglected returns the templates of a fault that has had less than its share of the search. It compares only a few
// random faults, because otherwise a fault that seldom takes effect would get all tests.
func (f *faults) neglected(g group) []template {
	load := func(templates []template) int {
		name := templates[0].about.Name
		return f.system.Covered[name] / cmp.Or(weights.shares[name], 1)
	}
	best := pick(f.dice, g)
	for range weights.comparedFaults - 1 {
		if other := pick(f.dice, g); load(other) < load(best) {
			best = other
		}
	}
	return best
}

// scenario returns the steps of a scenario. It returns none unless the system can take all of them.
func (f *faults) scenario(name string) []schedule.Step {
	if len(f.nodes) < 3 {
		return nil
	}
	seed := f.Uint64()
	interval := f.scenarioInterval()
	random := schedule.RandomSteps{From: []string{name}, Interval: interval, At: f.from, Duration: f.until - f.from}
	s := schedule.Schedule{Seed: seed, Random: []schedule.RandomSteps{random}}
	s = s.Expand(schedule.Circumstances{Nodes: f.nodes, TimeLimit: f.timeLimit})
	if !f.takes(name, s.Steps) {
		return nil
	}
	return s.Steps
}

func (f *faults) scenarioInterval() time.Duration { return f.duration(3*f.election/2, 3*f.election) }

// takes reports whether the system can take all steps of a scenario.
func (f *faults) takes(scenario string, steps []schedule.Step) bool {
	return !slices.ContainsFunc(steps, func(step schedule.Step) bool {
		c := templateOf(step)
		// A demoted leader can leave the other one of two voters without a quorum for ever, if a further fault comes.
		twoVoters := c.about.ChangesMembers() && len(f.nodes) < 4 && !slices.Contains(f.named, scenario)
		return twoVoters || !f.works(c)
	})
}

// lane returns steps that follow one another. They repeat a few templates at a pace of their own, since a bug that
// needs a fault at the right moment needs many attempts.
func (f *faults) lane(number int, main group, events []Event) (steps []schedule.Step) {
	var when, until *schedule.Trigger
	limit := maxTimedSteps
	triggered := number > maxTimedLanes
	if triggered {
		when = f.event(events)
		limit = maxTriggeredSteps
	}
	if f.chance(weights.endAtEvent) && len(events) > 0 {
		until = f.event(events)
	}
	var templates []template
	for i := range 1 + f.IntN(3) {
		g := main
		if i > 0 && f.chance(weights.otherGroup) {
			g = pick(f.dice, f.groups)
		}
		possible := lists.Filter(pick(f.dice, g), func(c template) bool { return c.Least <= len(f.nodes) })
		for range 1 + f.IntN(2) {
			templates = append(templates, f.vary(pick(f.dice, possible), when))
		}
	}
	lasts := f.duration(f.election/4, 4*f.election)
	gap := f.duration(f.election/16, 2*f.election)
	near := func(usual time.Duration) time.Duration {
		if f.chance(weights.unusualTime) {
			return f.duration(time.Millisecond, min(16*f.election, f.timeLimit/2))
		}
		return f.duration(usual/2, 2*usual)
	}
	at := f.from + f.duration(time.Millisecond, min(gap, (f.until-f.from)/4))
	for at < f.until && len(steps) < limit {
		c := pick(f.dice, templates)
		step := c.step()
		step.At = at
		step.Duration = min(f.adapt(c, near(lasts)), f.until-at)
		step.When = when
		step.Until = until
		if triggered && f.chance(weights.delayAfterEvent) {
			step.Delay = f.duration(time.Millisecond, f.election/2)
		}
		step.Entry = f.entry
		step.Lane = number
		steps = append(steps, step)
		at += step.Duration + near(gap)
	}
	return steps
}

// adapt returns the duration of a template's step, given the usual one.
func (f *faults) adapt(c template, usual time.Duration) time.Duration {
	switch {
	case c.about.Effect.Process != histories.ProcessRuns && !c.about.ChangesMembers() && f.chance(weights.quickRestart):
		return f.duration(time.Millisecond, f.election)
	case c.about.EndsAtElection:
		// The step must last long enough for that election.
		return max(usual, 3*f.election)
	}
	return usual
}

func (c template) step() schedule.Step {
	return schedule.Step{Fault: c.about.Name, Target: c.Target, Params: maps.Clone(c.Params)}
}

func templateOf(step schedule.Step) template {
	fault, _ := schedule.Named(step.Fault)
	about := fault.About()
	return template{schedule.StepTemplate{Target: step.Target, Params: step.Params}, fault, &about}
}

// freeParams are the parameters of faults with which a correct system is correct whatever their values are.
var freeParams = []string{"direction", "clients", "lost", "up", "down"}

// vary returns a template with some other parameters, and possibly another target: that of the event when, or several
// nodes instead of one. It omits the changes that the fault or the system rejects.
func (f *faults) vary(c template, when *schedule.Trigger) template {
	try := func(changed template) {
		if f.allows(changed, when) {
			c = changed
		}
	}
	for _, param := range c.about.Params {
		if !slices.Contains(freeParams, param.Name) || !f.chance(weights.otherParameter) {
			continue
		}
		changed := c
		changed.Params = map[string]string{}
		maps.Copy(changed.Params, c.Params)
		changed.Params[param.Name] = f.duration(f.election/16, 2*f.election).String()
		if param.Kind == schedule.Choice {
			changed.Params[param.Name] = pick(f.dice, param.Allowed)
		}
		try(changed)
	}
	changed := c
	single := []string{schedule.One, schedule.Leader, schedule.Follower, schedule.Spare}
	switch {
	case c.about.Effect.Rejoins || f.corrupts:
		// The target stays, because several nodes that lose their data may have had the only copies.
	case when != nil && c.Target != schedule.All && f.chance(weights.atOrigin):
		changed.Target = schedule.Origin
	case slices.Contains(single, c.Target) && f.chance(weights.atMinority):
		changed.Target = schedule.Minority
	}
	try(changed)
	return c
}

// allows reports whether the fault and the system accept the step of a template.
func (f *faults) allows(c template, when *schedule.Trigger) bool {
	step := c.step()
	step.Duration = time.Second
	step.When = when
	return f.works(c) && (schedule.Schedule{Steps: []schedule.Step{step}}).Validate(f.nodes, 0) == nil
}
