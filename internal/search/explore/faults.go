package explore

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// A long test is divided into at most maxPhases phases with different faults. It has one phase for every
	// phaseElections election times, and at least one. Shorter phases would repeat their faults less often.
	phaseElections = 16
	maxPhases      = 16
	// maxTimedLanes bounds the lanes of a phase whose steps begin at fixed times. Lanes with higher numbers wait for
	// events.
	maxTimedLanes = 3
	// These bound the steps of one lane in a phase, because further steps would only wait for their turn.
	maxTimedSteps     = 100
	maxTriggeredSteps = 24
	// fewestNodesToChangeMembers is the size of the smallest cluster that can still lose a node after a removal or a
	// demotion.
	fewestNodesToChangeMembers = fewestNodesWithMinority + 1
)

// faults draws the schedule of a test: lanes of independent steps, of which some begin or end at events, and scenarios.
type faults struct {
	// dice is at first the main stream. A method that adds an optional part of the test replaces it with the stream of
	// that part, and does not restore it. So everything that draws from the main stream must come first.
	dice
	system   *System
	election time.Duration
	// timeLimit is the time limit of the test before [Test.extend] has made it longer.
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
	// isDense is true if the steps of the lanes are short, and follow each other quickly.
	isDense bool
	// corrupts is true if templates has only corruptions.
	corrupts bool
	// groups has the faults of the present phase, or of all rounds.
	groups    []group
	scenarios []schedule.Scenario
	nodes     []string
	// lowSettings has the settings of the test that make snapshots frequent.
	lowSettings []string

	// phaseStart and phaseEnd are the bounds of the present phase.
	phaseStart, phaseEnd time.Duration
	// triggeredLanes counts the lanes so far whose steps wait for events.
	triggeredLanes int
}

// A group has the templates of related faults, such as all faults of a disk. It has one list for each fault, and none
// of the lists is empty.
type group [][]template

// about describes the first fault of the group, which stands for all of them.
func (g group) about() *schedule.About { return g[0][0].about }

// isCommon reports whether a group is drawn more often than the others.
func (g group) isCommon() bool {
	name := g.about().Group
	return name == "partition" || name == "kill"
}

// isRequest reports whether the steps of a group are requests of an operator.
func (g group) isRequest() bool {
	return slices.ContainsFunc(g.about().Abilities(), func(ability string) bool {
		return ability == schedule.Membership || ability == schedule.Upgrades || ability == schedule.Maintenance
	})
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
		return slices.Contains(f.named, s.Name) || !s.OnlyByName && len(schedule.Without(s.Faults, names)) == 0
	})
	f.templates = f.templatesOf(names, func(about *schedule.About) []schedule.StepTemplate { return about.Cards })
	isEmergency := func(c template) bool { return c.about.IsEmergency() }
	f.emergencies = lists.Filter(f.templates, isEmergency)
	f.templates = slices.DeleteFunc(f.templates, isEmergency)
	if system.Checksums && len(f.named) == 0 && d.chance(corruptionsOdds) {
		own := f.templatesOf(names, func(about *schedule.About) []schedule.StepTemplate { return corruptions[about.Name] })
		if len(own) > 0 {
			f.templates = own
			f.scenarios = nil
			f.corrupts = true
		}
	}
	return f
}

// chooseNodes draws a number of nodes from least to most. It also sets f.groups to the faults of the first phase,
// because these may need a larger cluster than the one that was drawn first.
func (f *faults) chooseNodes(least, most int) int {
	isScenario := func(name string) bool { return slices.Contains(schedule.ScenarioNames(), name) }
	if slices.ContainsFunc(f.named, isScenario) {
		// A smaller cluster gets no scenario.
		least = max(least, fewestNodesWithMinority)
	}
	nodes := f.dice.pick(nodeChoices)
	staysSmall := nodes < fewestNodesWithMinority && nodes >= least && f.mayChooseFaults()
	if staysSmall {
		// Few faults are possible in such a cluster, so almost any choice would enlarge it.
		most = min(most, nodes)
	}
	needed := f.chooseFaults(most)
	if nodes < needed {
		// Some spare nodes keep these faults from always meeting the same size. More would make the test slower.
		const maxSpareNodes = 2
		nodes = needed + f.IntN(maxSpareNodes+1)
	}
	return min(max(nodes, least), most)
}

// pickNodes draws one of the sizes, and moves it into the range that the system supports.
func (f *faults) pickNodes(sizes []int) int {
	nodes := max(f.dice.pick(sizes), f.system.MinNodes)
	return min(nodes, cmp.Or(f.system.MaxNodes, defaultMaxNodes))
}

// phases sets f.nodes, and returns the faults of a test. A long test has several phases, each with other faults. The
// faults of the first phase must have been chosen by [faults.chooseNodes].
func (f *faults) phases(seed uint64, nodes []string) schedule.Schedule {
	f.nodes = nodes
	s := schedule.Schedule{Seed: seed}
	// The phases leave out up to maxCalm at each end of the test. Longer calm times would leave less for the faults.
	maxCalm := f.timeLimit / 10
	// The first faults wait for one or two election times if maxCalm allows it, so that there are writes to lose.
	begin := f.duration(min(maxCalm/2, f.election), min(maxCalm, 2*f.election))
	end := f.timeLimit - f.duration(time.Millisecond, maxCalm)
	count := min(max(1, f.timeLimit/(phaseElections*f.election)), maxPhases)
	length := ((end - begin) / count).Truncate(time.Millisecond)
	for phase := range count {
		if phase > 0 {
			f.chooseFaults(len(nodes))
		}
		f.phaseStart = begin + phase*length
		f.phaseEnd = f.phaseStart + length
		s.Steps = append(s.Steps, f.phase(phase == count-1)...)
	}
	// Expand sorts the steps, and limits their number.
	return s.Expand(schedule.Circumstances{})
}

// phase returns the steps of the present phase: its scenarios, then its timed lanes, and then the lanes that wait for
// events. isLast is true for the last phase of the test.
func (f *faults) phase(isLast bool) []schedule.Step {
	// Each group gets a timed lane if possible, so that the faults of the groups overlap. A single group gets one
	// or two, so that its own faults sometimes overlap too.
	minTimed := 1 + f.IntN(2)
	lanes := laneCounts{timed: min(max(len(f.groups), minTimed), maxTimedLanes)}
	lanes.triggered = f.IntN(triggeredLanesBound)
	steps, lanes := f.phaseScenarios(isLast, lanes)
	if f.corrupts {
		// A single lane keeps one step from restoring a file over the damage of another.
		lanes = laneCounts{timed: 1}
	}
	if len(f.groups) == 0 {
		return steps
	}
	// The lanes take their main groups in turn.
	groupOf := func(lane int) group { return f.groups[lane%len(f.groups)] }
	for i := range lanes.timed {
		steps = append(steps, f.lane(i+1, groupOf(i), f.eventsUnder(steps))...)
	}
	for i := range lanes.triggered {
		events := f.eventsUnder(steps)
		if len(events) == 0 {
			break
		}
		// The lane gets a new number, so that a step which waits for its event does not hold up the next phase.
		f.triggeredLanes++
		steps = append(steps, f.lane(maxTimedLanes+f.triggeredLanes, groupOf(lanes.timed+i), events)...)
	}
	return steps
}

// laneCounts has the numbers of lanes in a phase whose steps begin at fixed times, and whose steps wait for events.
type laneCounts struct{ timed, triggered int }

// phaseScenarios returns the steps of the scenarios in the present phase, and how many of the planned lanes may run
// beside them. Besides the scenarios that the user has named, and those that end a test, it draws at most one.
func (f *faults) phaseScenarios(isLast bool, planned laneCounts) (steps []schedule.Step, lanes laneCounts) {
	lanes = planned
	for _, i := range f.Perm(len(f.scenarios)) {
		scenario := f.scenarios[i]
		if scenario.Last && !isLast {
			continue
		}
		if slices.Contains(f.named, scenario.Name) {
			steps = append(steps, f.scenario(scenario.Name)...)
			continue
		}
		// The chance is drawn even for a second scenario, because skipping it would change all later draws.
		isDrawn := f.chance(odds{1, len(f.scenarios) * scenarioRarity})
		isSecond := len(steps) > 0 && !scenario.Last
		if !isDrawn || isSecond {
			continue
		}
		own := f.scenario(scenario.Name)
		steps = append(steps, own...)
		if len(own) > 0 && !scenario.Last {
			lanes = f.lanesBesideScenario()
		}
	}
	return steps, lanes
}

// lanesBesideScenario draws the lanes of a phase that has a drawn scenario. They are few, because more faults would
// disturb the scenario.
func (f *faults) lanesBesideScenario() laneCounts {
	timed := f.dice.pick([]int{0, 0, 1})
	triggered := f.dice.pick([]int{0, 1})
	return laneCounts{timed: timed, triggered: triggered}
}

// groupsFor returns the templates that need no more than maxNodes nodes, arranged by their groups and faults.
func (f *faults) groupsFor(maxNodes int) (groups []group) {
	for _, c := range lists.Filter(f.templates, func(c template) bool { return c.Least <= maxNodes }) {
		i := slices.IndexFunc(groups, func(g group) bool { return g.about().Group == c.about.Group })
		if i < 0 {
			groups = append(groups, group{{c}})
			continue
		}
		// The templates of one fault are adjacent, so only the last list of the group can be for this fault.
		last := len(groups[i]) - 1
		if groups[i][last][0].about == c.about {
			groups[i][last] = append(groups[i][last], c)
		} else {
			groups[i] = append(groups[i], []template{c})
		}
	}
	return groups
}

// chooseFaults sets f.groups to the faults of a phase: some of the groups, and some faults of each. It considers only
// faults that are possible with maxNodes nodes, and returns how many nodes the chosen ones need.
func (f *faults) chooseFaults(maxNodes int) (needed int) {
	groups := f.groupsFor(maxNodes)
	f.groups = nil
	for len(f.groups) == 0 && len(groups) > 0 {
		// The draw is repeated until it has chosen a group.
		f.groups = f.someGroups(groups)
	}
	if f.system.Covered != nil && len(groups) > 0 && f.chance(neglectedInPhaseOdds) {
		f.groups = slices.Insert(f.groups, 0, group{f.neglected(slices.Concat(groups...))})
	}
	for _, templates := range slices.Concat(f.groups...) {
		// A fault is possible as soon as one of its templates is.
		smallest := slices.MinFunc(templates, func(a, b template) int { return a.Least - b.Least })
		needed = max(needed, smallest.Least)
	}
	return needed
}

// someGroups draws some of the groups in a random order, and some faults of each. It may return none.
func (f *faults) someGroups(groups []group) (chosen []group) {
	for _, i := range f.Perm(len(groups)) {
		isChosen := f.chance(faultGroupOdds)
		if !isChosen && groups[i].isCommon() {
			// A common group gets a second chance.
			isChosen = f.chance(commonGroupOdds)
		}
		if isChosen {
			chosen = append(chosen, f.dice.some(groups[i]))
		}
	}
	return chosen
}

// neglected returns the templates of a fault that has had less than its share of the search. It compares only a few
// random faults, because otherwise a fault that seldom takes effect would get all tests.
func (f *faults) neglected(g group) []template {
	// countPerShare returns how often a fault has taken effect, relative to its share.
	countPerShare := func(templates []template) int {
		name := templates[0].about.Name
		return f.system.Covered[name] / cmp.Or(faultShares[name], 1)
	}
	best := f.dice.pick(g)
	for range comparedFaults - 1 {
		if other := f.dice.pick(g); countPerShare(other) < countPerShare(best) {
			best = other
		}
	}
	return best
}

// scenario returns the steps of a scenario. It returns none unless the system can take all of them.
func (f *faults) scenario(name string) []schedule.Step {
	if len(f.nodes) < fewestNodesWithMinority {
		return nil
	}
	seed := f.Uint64()
	interval := f.scenarioInterval()
	length := f.phaseEnd - f.phaseStart
	random := schedule.RandomSteps{From: []string{name}, Interval: interval, At: f.phaseStart, Duration: length}
	s := schedule.Schedule{Seed: seed, Random: []schedule.RandomSteps{random}}
	s = s.Expand(schedule.Circumstances{Nodes: f.nodes, TimeLimit: f.timeLimit})
	if !f.canRunScenario(name, s.Steps) {
		return nil
	}
	return s.Steps
}

// scenarioInterval draws the interval of a scenario. It is longer than an election, so that the cluster can react to
// one step before the next. With a much longer one, fewer scenarios would fit into a phase.
func (f *faults) scenarioInterval() time.Duration { return f.duration(3*f.election/2, 3*f.election) }

// canRunScenario reports whether the system can take all steps of a scenario.
func (f *faults) canRunScenario(scenario string, steps []schedule.Step) bool {
	// A demoted leader can leave the other one of two voters without a quorum for ever, if a further fault comes. So a
	// small cluster changes its members only in a scenario that the user has named.
	mayChangeMembers := len(f.nodes) >= fewestNodesToChangeMembers || slices.Contains(f.named, scenario)
	return !slices.ContainsFunc(steps, func(step schedule.Step) bool {
		c := templateOf(step)
		return (c.about.ChangesMembers() && !mayChangeMembers) || !f.works(c)
	})
}
