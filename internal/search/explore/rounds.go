package explore

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// These are the lanes of the steps that accompany a round. The drawn faults count their lanes from 1, so these must
// stay above the largest value in faultsOfRound.
const (
	racesLane    = 4
	crashLane    = 5
	minorityLane = 6
)

// fewestNodesWithMinority is the size of the smallest cluster that keeps its quorum when it loses a node.
const fewestNodesWithMinority = 3

// drawRounds gives a test rounds of a few overlapping faults. Each round begins when the cluster has recovered from the
// one before.
//
// Lanes only repeat a few faults, and their next election or restart repairs a node that they have left stuck. Rounds
// try many combinations instead, and the faults end with the first round from which a node does not recover.
func (f *faults) drawRounds(t *Test, fixed Test, seed uint64) {
	sizes := nodesOfRounds
	if !slices.ContainsFunc(f.templates, template.endsProcess) {
		// A single node is drawn to see what it loses in a crash, which is pointless if nothing can end its process.
		sizes = lists.Filter(sizes, func(size int) bool { return size > 1 })
	}
	t.Nodes = cmp.Or(fixed.Nodes, f.pickNodes(sizes))
	const minClientsPerNode = 2
	t.Concurrency = cmp.Or(fixed.Concurrency, max(t.Concurrency, minClientsPerNode*t.Nodes))
	t.ProbeEachNode = true
	halvings := f.dice.pick(halvingsOfRounds)
	if t.Nodes == 1 {
		// A single node gets the full rate, because a crash loses a write only if one is under way.
		halvings = 0
	}
	t.Rate = cmp.Or(fixed.Rate, t.rate(f.system, halvings))
	if f.chance(waitingInRoundsOdds) {
		f.letClientsWait(t, fixed)
	}
	f.nodes = plans.NodeNames(t.Nodes)
	f.groups = weightedForRounds(f.groupsFor(t.Nodes))

	canLimit := f.works(templateOf(schedule.Step{Fault: "cpu", Target: schedule.All}))
	hasRaces := f.system.HidesRaces && canLimit && f.chance(racesOdds)
	if f.system.ServeWithin > 0 && t.Nodes >= fewestNodesWithMinority {
		t.Overtime = f.overtime(t)
	}

	t.Schedule = schedule.Schedule{Seed: seed}
	// The clients begin without faults for one election time, but for at most a tenth of the test.
	calmStart := min(f.election, f.timeLimit/10)
	// The clients also work without faults between two rounds. Longer gaps would leave time for fewer rounds.
	minGap, maxGap := f.election/8, f.election/2
	for at := calmStart; at < f.timeLimit && len(f.groups) > 0; {
		round := f.round()
		if hasRaces {
			round = f.withRaces(round)
		}
		round = f.withCrash(round)
		end := f.appendRound(t, round, at)
		if t.Overtime > 0 && f.chance(absentMinorityOdds) {
			f.addAbsentMinority(t, round, at, end)
		}
		at = end + f.duration(minGap, maxGap)
	}
	t.normalizeSchedule()
}

// appendRound sorts the steps of a round in place, and adds them to the test with their times counted from start. It
// cuts them off at the time limit, and returns when the round would end without that limit.
func (f *faults) appendRound(t *Test, round []schedule.Step, start time.Duration) (end time.Duration) {
	slices.SortStableFunc(round, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	round[0].AfterRecovery = len(t.Schedule.Steps) > 0
	end = start
	for _, step := range round {
		step.At += start
		end = max(end, step.At+step.Duration)
		step.Duration = min(step.Duration, f.timeLimit-step.At)
		if step.Duration > 0 {
			t.Schedule.Steps = append(t.Schedule.Steps, step)
		}
	}
	return end
}

// addAbsentMinority takes a minority away towards the end of a round, until an update succeeds. The quorum then needs
// the nodes that return from the round, so the next snapshot or election of the others cannot repair one that is stuck.
func (f *faults) addAbsentMinority(t *Test, round []schedule.Step, from, until time.Duration) {
	templates := lists.Filter(f.templates, func(c template) bool {
		return c.Target == schedule.Minority && f.leavesQuorum(c)
	})
	// A step that needs a quorum to finish must not meet an absent minority.
	needsQuorum := slices.ContainsFunc(round, func(s schedule.Step) bool {
		fault := builtIn(s.Fault)
		about := fault.About()
		return about.ChangesMembers() || about.Upgrades() || about.Effect.Rejoins
	})
	if len(templates) == 0 || needsQuorum || until >= f.timeLimit {
		return
	}
	step := f.dice.pick(templates).step()
	// The minority must be gone before the round ends, but the round should first have some time with a quorum. In a
	// very short round the bounds cross, and minOverlap applies.
	length := until - from
	minOverlap, maxOverlap := min(f.election/8, length), length*2/3
	step.At = until - f.duration(minOverlap, maxOverlap)
	step.Duration = t.Overtime
	step.Until = &schedule.Trigger{State: schedule.Acknowledged}
	step.Entry = f.entry
	step.Lane = minorityLane
	t.Schedule.Steps = append(t.Schedule.Steps, step)
}

// weightedForRounds returns the groups with copies of those that a round should draw more often. A common group is
// copied as a whole. Of any other group, only the faults that end a process are copied, such as power failures. The
// requests of an operator get no copies.
func weightedForRounds(groups []group) []group {
	more := slices.Clone(groups)
	endsProcess := func(templates []template) bool { return templates[0].endsProcess() }
	for _, g := range groups {
		if g.isCommon() {
			more = append(more, g)
		} else if ending := lists.Filter(g, endsProcess); len(ending) > 0 && !g.isRequest() {
			more = append(more, ending)
		}
	}
	return more
}

// templateAt draws the template for a position in a round, which is 0 for the first fault. Usually it draws a group,
// then one of its faults, and then a template of that. The reasons for the exceptions are given with their odds.
func (f *faults) templateAt(position int) template {
	groups := f.groups
	if position == 0 && f.chance(anyTemplateOdds) {
		return f.dice.pick(lists.Filter(f.templates, func(c template) bool { return c.Least <= len(f.nodes) }))
	}
	if f.system.Covered != nil && f.chance(neglectedInRoundOdds) {
		return f.dice.pick(f.neglected(slices.Concat(f.groupsFor(len(f.nodes))...)))
	}
	requests := lists.Filter(groups, group.isRequest)
	if position > 0 && len(requests) > 0 && f.chance(asOperatorOdds) {
		groups = requests
	}
	return f.dice.pick(f.dice.pick(f.dice.pick(groups)))
}

// round returns the steps of a round, with times from its start: those of a scenario, or one to three faults of which
// each begins during the one before or just after it. They often hit the same node.
func (f *faults) round() (steps []schedule.Step) {
	if len(f.scenarios) > 0 && len(f.nodes) >= fewestNodesWithMinority && f.chance(scenarioAsRoundOdds) {
		if own := f.scenarioRound(); len(own) > 0 {
			return own
		}
	}
	node := f.dice.pick(f.nodes)
	sameNode := f.chance(sameNodeOdds)
	var at time.Duration
	// Some faults end before the others can elect a leader, and some last through several elections.
	minDuration, maxDuration := f.election/3, 3*f.election
	for position := range f.dice.pick(faultsOfRound) {
		c := f.vary(f.templateAt(position), nil)
		if sameNode {
			c = f.aimedAt(node, c)
		}
		step := c.step()
		step.At = at
		step.Duration = f.durationOf(c, f.duration(minDuration, maxDuration))
		step.Entry = f.entry
		step.Lane = position + 1
		if c.about.Crashes && f.chance(crashAtAcknowledgementOdds) {
			step.When = &schedule.Trigger{State: schedule.Acknowledged}
		}
		steps = append(steps, step)
		// The next step begins during this one, or at most an eighth of its duration after its end.
		at += time.Duration(1+f.Int64N(step.Duration.Milliseconds()*9/8+1)) * time.Millisecond
	}
	return steps
}

// aimedAt returns the template with the given node as its target. It returns the template as it is if that hits all
// nodes, makes its node join again or needs more than three nodes, or if the new target is not valid.
func (f *faults) aimedAt(node string, c template) template {
	if c.Target == schedule.All || c.about.Effect.Rejoins || c.Least > 3 {
		return c
	}
	aimed := c
	aimed.Target = node
	if !f.isValid(aimed, nil) {
		return c
	}
	return aimed
}

// scenarioRound draws one of f.scenarios, which must not be empty, and returns the steps of one of its rounds. It
// returns none if the scenario has to end a test, or if the system cannot take its steps.
func (f *faults) scenarioRound() []schedule.Step {
	s := f.dice.pick(f.scenarios)
	// The length of the round is not needed, because the next round begins after the last of these steps has ended.
	steps, _ := s.Round(schedule.Round{Nodes: f.nodes, Interval: f.scenarioInterval(), Random: f.Rand})
	if s.Last || !f.canRunScenario(s.Name, steps) {
		return nil
	}
	return lists.Map(steps, func(step schedule.Step) schedule.Step {
		step.Entry = s.Name
		return step
	})
}

// withRaces limits the processors of all nodes, or of the leader, from a little before a round until its end. A race
// often does harm only if another fault hits the node in the middle of it, and two drawn faults are too seldom this
// pair.
func (f *faults) withRaces(round []schedule.Step) []schedule.Step {
	limit := schedule.Step{
		Fault:  "cpu",
		Target: schedule.All,
		Params: schedule.Params{"cores": f.dice.pick(coresInRaces)},
		Entry:  f.entry,
		Lane:   racesLane,
	}
	if !f.system.Leaderless && len(f.nodes) >= fewestNodesWithMinority && f.chance(racesOnLeaderOdds) {
		limit.Target = schedule.Leader
		limit.Params["cores"] = f.dice.pick(coresOfLeader)
	}
	// The round is postponed, so that the nodes are already slow when its first fault begins.
	headStart := f.duration(f.election/4, f.election)
	for i := range round {
		round[i].At += headStart
		limit.Duration = max(limit.Duration, round[i].At+round[i].Duration)
	}
	return append(round, limit)
}

// withCrash adds a crash at the end of the maintenance or the races of a round, if it has any. A node then has work
// that is only partly on its disk.
func (f *faults) withCrash(round []schedule.Step) []schedule.Step {
	i := slices.IndexFunc(round, func(s schedule.Step) bool {
		return schedule.Planned{Fault: s.Fault}.About().LeavesWorkUnfinished
	})
	templates := lists.Filter(f.templates, func(c template) bool { return c.about.Crashes && c.Least <= len(f.nodes) })
	if i < 0 || len(templates) == 0 || !f.chance(crashInWorkOdds) {
		return round
	}
	crash := f.dice.pick(templates).step()
	// The crash comes in the last millisecond of the step, when the node has had the most time to begin its work.
	crash.At = round[i].At + round[i].Duration - time.Millisecond
	crash.Duration = f.duration(time.Millisecond, f.election)
	crash.Entry = f.entry
	crash.Lane = crashLane
	return append(round, crash)
}
