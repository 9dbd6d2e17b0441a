package explore

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// drawRounds gives a test rounds of a few overlapping faults, each of which begins when the cluster has recovered from
// the one before. Lanes repeat a few faults, and the next election or restart repairs a node that they have left stuck.
// Rounds try many combinations, and end the faults at the first one from which a node does not recover.
func (f *faults) drawRounds(t *Test, fixed Test, seed uint64) {
	// A single node is fast, and no other node hides what it loses in a crash.
	sizes := []int{1, 1, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5}
	if !slices.ContainsFunc(f.cards, func(c card) bool { return c.endsProcess() }) {
		sizes = lists.Filter(sizes, func(size int) bool { return size > 1 })
	}
	t.Nodes = cmp.Or(fixed.Nodes, min(max(pick(f.dice, sizes), f.system.MinNodes), cmp.Or(f.system.MaxNodes, maxNodes)))
	t.Clients, t.ProbeEachNode = cmp.Or(fixed.Clients, max(t.Clients, 2*t.Nodes)), true
	// Requests take most of the processor time, which further tests can use for more rounds. But a crash loses a write
	// only if one is under way.
	halvings := pick(f.dice, []int{0, 1, 2, 3, 3, 4})
	if t.Nodes == 1 {
		halvings = 0
	}
	t.Rate = cmp.Or(fixed.Rate, t.rate(f.system, halvings))
	if f.chance(1, 3) {
		f.letClientsWait(t, fixed)
	}
	f.nodes, f.groups = NodeNames(t.Nodes), weighted(f.groupsFor(t.Nodes))

	t.Schedule = schedule.Schedule{Seed: seed}
	for at := min(f.election, f.timeLimit/10); at < f.timeLimit && len(f.groups) > 0; {
		round := f.round()
		slices.SortStableFunc(round, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
		round[0].AfterRecovery = len(t.Schedule.Steps) > 0
		end := at
		for _, step := range round {
			step.At += at
			end = max(end, step.At+step.Duration)
			if step.Duration = min(step.Duration, f.timeLimit-step.At); step.Duration > 0 {
				t.Schedule.Steps = append(t.Schedule.Steps, step)
			}
		}
		at = end + f.duration(f.election/8, f.election/2)
	}
	t.Schedule = t.Schedule.Expand(schedule.Circumstances{}) // limits the number of steps
}

// weighted lists some groups again, so that they are drawn more often: the common ones, power failures, and the requests
// of operators, which most systems are tested with only on a healthy cluster.
func weighted(groups []group) []group {
	more := slices.Clone(groups)
	for _, g := range groups {
		about := g[0][0].about
		if g.isCommon() || about.ChangesMembers() || slices.Contains(about.Abilities(), schedule.Maintenance) {
			more = append(more, g)
		} else if crashes := lists.Filter(g, func(cards []card) bool { return cards[0].endsProcess() }); len(crashes) > 0 {
			more = append(more, crashes)
		}
	}
	return more
}

// round returns the steps of a round, with times from its start: those of a scenario, or one to three faults of which
// each begins during the one before or just after it. In half of the rounds these hit the same node.
func (f *faults) round() (steps []schedule.Step) {
	if len(f.scenarios) > 0 && len(f.nodes) >= 3 && f.chance(1, 5) {
		s := pick(f.dice, f.scenarios)
		own, _ := s.Round(schedule.Round{Nodes: f.nodes, Interval: f.scenarioInterval(), Random: f.Rand})
		if !s.Last && len(own) > 0 && f.takes(s.Name, own) {
			return lists.Map(own, func(step schedule.Step) schedule.Step { step.Entry = s.Name; return step })
		}
	}
	node := pick(f.dice, []string{"", pick(f.dice, f.nodes)})
	var at time.Duration
	for lane := range pick(f.dice, []int{1, 2, 2, 2, 3}) {
		of := pick(f.dice, pick(f.dice, f.groups))
		if lane == 0 && f.chance(1, 2) { // a fault with many kinds needs more rounds
			of = lists.Filter(f.cards, func(c card) bool { return c.Least <= len(f.nodes) })
		}
		c := f.vary(pick(f.dice, of), nil)
		if aimed := c; node != "" && c.Target != schedule.All && !c.about.Effect.Rejoins && c.Least <= 3 {
			if aimed.Target = node; f.allows(aimed, nil) {
				c = aimed
			}
		}
		step := c.step()
		step.At, step.Duration = at, f.adapt(c, f.duration(f.election/3, 3*f.election))
		step.Entry, step.Lane = f.entry, lane+1
		steps = append(steps, step)
		at += time.Duration(1+f.Int64N(step.Duration.Milliseconds()*9/8+1)) * time.Millisecond
	}
	return steps
}

func (c card) endsProcess() bool { return c.about.Effect.Process == histories.ProcessEnded }
