package explore

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// lifecycleKind is a kind of test for a promise of [System].Survives. It has no other faults, because a restart or an
// election would repair a node that has not joined.
type lifecycleKind struct {
	promise string
	// fault is the fault that the test needs besides kills and partitions.
	fault string
	steps func(lifecycle) []schedule.Step
}

var lifecycleKinds = []lifecycleKind{
	{traits.EarlyPartition, "partition", lifecycle.earlyPartition},
	{traits.EmptyNode, "amnesia", lifecycle.emptyNode},
	{traits.UnresolvedNames, faultspec.DNS, lifecycle.startWithoutNames},
	{traits.EarlyCrash, "kill-at", lifecycle.crashAtFirstWrites},
	{traits.LateNode, faultspec.LateStart, lifecycle.lateNodes},
	{traits.EmptyNode, "amnesia", lifecycle.isolatedEmptyNode},
	{traits.UnresolvedNames, faultspec.DNS, lifecycle.restartWithoutNames},
	{traits.EarlyCrash, "kill", lifecycle.earlyKill},
}

// A node gives up waiting for its peers after a time that has nothing to do with its elections. So every second test of
// a kind has a fault of at least fixedWait, and the others draw its length up to maxDrawnWait.
const fixedWait, maxDrawnWait = 15 * time.Second, 40 * time.Second

// A lifecycle draws the steps of one test for a promise.
type lifecycle struct {
	dice
	// repetition counts the earlier tests of the same kind.
	repetition int
	nodes      []string
	// node is the target. The nodes take turns, beginning with the first one, which often founds the cluster.
	node     string
	election time.Duration
	// wait is how long the node stays cut off or absent.
	wait time.Duration
}

// promisedKinds returns the kinds of test that the system promises to survive, and whose faults the cluster has.
func (s *System) promisedKinds() []lifecycleKind {
	return lists.Filter(lifecycleKinds, func(kind lifecycleKind) bool {
		fault := builtIn(kind.fault)
		isPromised := slices.Contains(s.Survives, kind.promise)
		return isPromised && (s.Works == nil || s.Works(fault, fault.About().WithDefaults(nil)))
	})
}

// LifecycleKinds returns the number of turns after which [System.DrawLifecycle] has drawn each kind of test.
func (s *System) LifecycleKinds() int { return len(s.promisedKinds()) }

// DrawLifecycle returns the faults of a test for the promises of Survives, and the time for its clients. There must be
// such a kind of test, and at least three nodes.
func (s *System) DrawLifecycle(seed uint64, turn, nodes int) (faults schedule.Schedule, timeLimit time.Duration) {
	kinds := s.promisedKinds()
	l := lifecycle{
		dice:       newDice(seed, lifecycleStream),
		repetition: turn / len(kinds),
		nodes:      NodeNames(nodes),
		election:   s.ElectionOf(seed).Round(time.Millisecond),
	}
	l.node = l.nodes[l.repetition%nodes]
	l.wait = max(fixedWait, 4*l.election)
	if l.repetition%2 == 1 {
		l.wait = l.duration(l.election, maxDrawnWait)
	}
	faults.Seed = seed
	for _, step := range kinds[turn%len(kinds)].steps(l) {
		step.Entry = schedule.AllGroups
		faults.Steps = append(faults.Steps, step)
		if !step.DuringStart {
			timeLimit = max(timeLimit, step.At+step.Duration)
		}
	}
	return faults, timeLimit + max(3*l.election, time.Second)
}

// duringStart returns a schedule whose only step happens during the first start of the cluster.
func duringStart(step schedule.Step) []schedule.Step {
	step.DuringStart = true
	return []schedule.Step{step}
}

// isolation returns a step that cuts the node off from all others.
func (l lifecycle) isolation(at time.Duration) schedule.Step {
	return schedule.Step{
		At:       at,
		Duration: l.wait,
		Fault:    "partition",
		Target:   l.node,
		Params:   schedule.Params{"kind": "isolate"},
	}
}

// earlyPartition leaves every node alone in the first test, and later one node, which may have met the others.
func (l lifecycle) earlyPartition() []schedule.Step {
	step := l.isolation(0)
	if l.repetition == 0 {
		step.Target = ""
		step.Params = schedule.Params{
			"kind": "links", "pairs": strings.Join(schedule.PairNames(schedule.AllPairs(l.nodes)), ","),
		}
	} else if l.chance(partitionAfterContactOdds) {
		step.At = l.duration(l.election/16, 2*l.election)
	}
	return duringStart(step)
}

// lateNodes starts one node long before the others, or long after them.
func (l lifecycle) lateNodes() []schedule.Step {
	late := []string{l.node}
	// Even repetitions have the fixed wait, and odd ones a drawn one. So the node starts first with the fixed wait, last
	// with a drawn one, last with the fixed one, and first with a drawn one.
	startsFirst := []bool{true, false, false, true}
	if startsFirst[l.repetition%len(startsFirst)] {
		late = schedule.Without(l.nodes, late)
	}
	return duringStart(schedule.Step{Duration: l.wait, Fault: faultspec.LateStart, Target: strings.Join(late, ",")})
}

// crashAtFirstWrites goes through the writes and fsyncs with which a node creates its files.
func (l lifecycle) crashAtFirstWrites() []schedule.Step {
	// points is the number of writes or fsyncs at which the crash is tried.
	const points = 8
	// Even repetitions crash at a write and odd ones at an fsync, so the sequence is the first write, the first fsync,
	// the second write, and so on.
	number := strconv.Itoa(1 + l.repetition/2%points)
	params := schedule.Params{"fsyncs": "0", "writes": number, "lost": "none"}
	if l.repetition%2 == 1 {
		params = schedule.Params{"fsyncs": number, "lost": pick(l.dice, []string{"none", faultspec.PowerPages})}
	}
	return duringStart(schedule.Step{Duration: l.downtime(), Fault: "kill-at", Target: l.node, Params: params})
}

// earlyKill kills a node around the time of the first election.
func (l lifecycle) earlyKill() []schedule.Step {
	at := l.duration(l.election/32, 2*l.election)
	return duringStart(schedule.Step{At: at, Duration: l.downtime(), Fault: "kill", Target: l.node})
}

// downtime draws how long a killed node stays down.
func (l lifecycle) downtime() time.Duration { return l.duration(l.election/8, 2*l.election) }

// startWithoutNames lets the names of the peers fail to resolve during the first start.
func (l lifecycle) startWithoutNames() []schedule.Step {
	target := pick(l.dice, []string{l.node, schedule.All})
	return duringStart(schedule.Step{Duration: l.wait, Fault: faultspec.DNS, Target: target})
}

// restartWithoutNames restarts a node while it cannot resolve the names of its peers.
func (l lifecycle) restartWithoutNames() []schedule.Step {
	return []schedule.Step{
		{At: l.election, Duration: l.election + l.wait, Fault: faultspec.DNS, Target: l.node},
		{At: l.election, Duration: l.election, Fault: "kill", Target: l.node},
	}
}

// emptyNode lets a node lose its data. Every second test takes a follower, because its leader still believes that it
// has the log. The others take the nodes in turn, so the targets are a follower, n1, a follower, n2, and so on.
func (l lifecycle) emptyNode() []schedule.Step {
	target := schedule.Follower
	if l.repetition%2 == 1 {
		target = l.nodes[l.repetition/2%len(l.nodes)]
	}
	return []schedule.Step{{At: 2 * l.election, Duration: l.election, Fault: "amnesia", Target: target}}
}

// isolatedEmptyNode lets a node lose its data while it cannot reach the others.
func (l lifecycle) isolatedEmptyNode() []schedule.Step {
	isolation := l.isolation(l.election)
	isolation.Duration += l.election
	return []schedule.Step{isolation, {At: 2 * l.election, Duration: l.wait, Fault: "amnesia", Target: l.node}}
}
