package explore

// This file draws the dense tests. An ordinary test omits most faults and has many requests, so a minute has only a few
// changes of the members, for example. A dense test keeps its lanes busy with one kind of rare event, and has just
// enough requests to show the damage.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A Focus is the kind of event in which a test is dense. It is empty in an ordinary test.
type Focus string

// These are the kinds of dense tests.
const (
	// OnMembers changes the members and transfers the leadership, beside partitions and crashes.
	OnMembers Focus = "members"
	// OnCrashes ends processes in the middle of their work, and restarts them before their damage can be repaired.
	OnCrashes Focus = "crashes"
	// OnEvents begins most faults at a line of a log or at an election.
	OnEvents Focus = "events"
)

// Focuses lists all kinds of dense tests.
var Focuses = []Focus{OnMembers, OnCrashes, OnEvents}

// denseElections is about how long the clients of a dense test run, in election times.
const denseElections = 12

// isIn reports whether a fault is among those that a test with the focus repeats most.
func (c template) isIn(focus Focus) bool {
	switch focus {
	case OnMembers:
		return c.about.Group == "membership"
	case OnCrashes:
		return c.endsProcess() && !c.about.ChangesMembers() && !c.about.Effect.Rejoins && !c.about.Upgrades()
	default:
		return true
	}
}

// DrawDense returns the dense test of a seed. It has no steps if the system has no fault for its focus. The fields of
// fixed that are not zero stay, as for [Draw].
func DrawDense(seed uint64, system System, fixed Test) Test {
	d := newDice(seed, denseStream)
	t, focus := fixed, system.Focus
	var election time.Duration
	// With its few requests the test would otherwise seldom have a snapshot, and most rare events need one.
	system.Settings = lists.Map(system.Settings, func(s Setting) Setting {
		if s.Low != "" && d.chance(lowSettingInDenseOdds) {
			s.Values = []string{s.Low}
		}
		return s.withoutSlowValues()
	})
	t.Settings, election = d.settings(&system)
	t.TimeLimit = cmp.Or(t.TimeLimit, d.duration(2*denseElections*election/3, 4*denseElections*election/3))
	t.Workload = cmp.Or(t.Workload, d.pick(system.denseWorkloads()))
	if longest := min(system.MaxLinkDelay, election/linkDelaysPerElection); longest >= time.Millisecond {
		t.LinkDelay = cmp.Or(t.LinkDelay, d.duration(time.Millisecond, longest))
	}
	// The test has neither corruptions nor further groups, but its faults must suit the groups that the system has anyway.
	system.Checksums = false
	system.MaxGroups = 0
	groupDice := newDice(seed, groupsStream)
	groups := t.drawGroups(groupDice, &system)
	f := newFaults(d, &system, election, &t)
	t.Nodes = cmp.Or(t.Nodes, f.denseNodes(focus))
	t.drawLightClients(d, &system, election)
	f.nodes = plans.NodeNames(t.Nodes)
	f.lowSettings = system.LowSettings(t.Settings)
	t.Schedule = schedule.Schedule{Seed: seed, Steps: f.denseLanes(focus)}
	t.normalizeSchedule()
	if len(groups.Names) <= 1 {
		f.addJoins(&t, seed)
	} else if !system.Leaderless {
		aimAtGroups(groupDice, t.Schedule.Steps, groups)
	}
	return t
}

// withoutSlowValues returns the setting without the values that make elections longer, because all times follow them.
func (s Setting) withoutSlowValues() Setting {
	if s.Pace == nil {
		return s
	}
	quick := Setting{Name: s.Name}
	for i, pace := range s.Pace {
		if pace <= max(1, slices.Min(s.Pace)) {
			quick.Values = append(quick.Values, s.Values[i])
			quick.Pace = append(quick.Pace, pace)
		}
	}
	return quick
}

// denseWorkloads returns the workloads of the system that show a lost or a repeated write with few requests.
func (s *System) denseWorkloads() []string {
	revealing := lists.Filter(s.Workloads, func(name string) bool {
		return name == "register" || name == "list-append" || name == declared.Model
	})
	if len(revealing) > 0 {
		return revealing
	}
	if len(s.Workloads) > 0 {
		return s.Workloads
	}
	return []string{"register"}
}

// denseNodes draws the size of the cluster. A change of the members needs a spare node.
func (f *faults) denseNodes(focus Focus) int {
	sizes := []int{fewestNodesWithMinority}
	if focus == OnMembers {
		sizes = nodesOfDenseChanges
	}
	nodes := f.pickNodes(sizes)
	if declared := f.system.Sizes; len(declared) > 0 {
		atLeast, _ := slices.BinarySearch(declared, nodes)
		return declared[min(atLeast, len(declared)-1)]
	}
	return nodes
}

// drawLightClients gives each node two clients, which send few requests. They use many keys, so that a later write
// seldom covers a lost one.
func (t *Test) drawLightClients(d dice, system *System, election time.Duration) {
	t.Concurrency = cmp.Or(t.Concurrency, 2*t.Nodes)
	t.Keys = cmp.Or(t.Keys, d.pick(keysOfDense))
	t.KeyDistribution = cmp.Or(t.KeyDistribution, "uniform")
	const minTimeoutLatencies = 10
	t.OpTimeout = cmp.Or(t.OpTimeout, max(election, minTimeoutLatencies*(system.Latency+2*t.LinkDelay)))
	perSecond := time.Duration(d.pick(denseOperationsPerElection)) * time.Second / election
	t.Rate = cmp.Or(t.Rate, max(1, min(float64(perSecond), math.Floor(cmp.Or(system.Throughput, defaultThroughput)))))
}

// denseLanes returns the steps of a dense test, or none if the system has no fault for the focus.
func (f *faults) denseLanes(focus Focus) (steps []schedule.Step) {
	all := f.groupsFor(len(f.nodes))
	var focused group
	for _, templates := range slices.Concat(all...) {
		if templates[0].isIn(focus) {
			focused = append(focused, templates)
		}
	}
	if len(focused) == 0 {
		return nil
	}
	f.isDense = true
	// The clients work without faults at both ends, so that there are writes to lose, and answers that show the loss.
	f.phaseStart = f.election
	f.phaseEnd = max(f.phaseStart, f.timeLimit-f.election/2)
	// A rolling restart or a crash loop would keep its lane for most of the test.
	common := lists.Filter(slices.Concat(all...), func(templates []template) bool {
		return slices.Contains(lastingFaults, templates[0].about.Name)
	})
	if len(common) == 0 {
		common = focused
	}
	timed, triggered := []group{focused, common}, []group{focused}
	switch focus {
	case OnCrashes:
		// Two lanes of crashes would seldom leave a quorum.
		timed = timed[:1]
	case OnEvents:
		triggered = []group{common, common, focused}
	case OnMembers:
		// Only one change can be under way at a time, so the transfers have a lane of their own.
		isTransfer := func(templates []template) bool { return !templates[0].about.ChangesMembers() }
		if transfers := lists.Filter(focused, isTransfer); len(transfers) > 0 && len(transfers) < len(focused) {
			timed = []group{slices.DeleteFunc(slices.Clone(focused), isTransfer), transfers}
		}
		triggered = []group{common, focused}
	}
	for i, g := range timed {
		f.groups = []group{g}
		steps = append(steps, f.lane(1+i, g, nil)...)
	}
	events := f.eventsUnder(steps)
	for i := 0; i < len(triggered) && len(events) > 0; i++ {
		f.groups = triggered[i : i+1]
		steps = append(steps, f.lane(maxTimedLanes+1+i, triggered[i], events)...)
	}
	return steps
}
