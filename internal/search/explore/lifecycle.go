package explore

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// lifecycleKind is a kind of test for a promise of [System].Survives. It has no other faults, because a restart or an
// election would repair a node that has not joined.
type lifecycleKind struct {
	// promise is an entry of System.Survives.
	promise string
	// fault is the fault that the test needs besides kills and partitions.
	fault string
	// steps draws the steps of the test, of which there is at least one.
	steps func(lifecycle) []schedule.Step
	// outlastsServeWithin is true if the test can fail only by an outage that is longer than System.ServeWithin.
	outlastsServeWithin bool
}

// lifecycleKinds has the kinds in the order of their turns. Each promise has one kind before any has a second, so that
// a short search tests all promises. Another order would give a turn another test.
var lifecycleKinds = []lifecycleKind{
	{promise: declared.EarlyPartition, fault: "partition", steps: lifecycle.earlyPartition},
	{promise: declared.EmptyNode, fault: "amnesia", steps: lifecycle.emptyNode},
	{promise: declared.UnresolvedNames, fault: faultspec.DNS, steps: lifecycle.startWithoutNames},
	{promise: declared.EarlyCrash, fault: "kill-at", steps: lifecycle.crashAtFirstWrites},
	{promise: declared.LateNode, fault: faultspec.LateStart, steps: lifecycle.lateNodes},
	{promise: declared.StalledDisk, fault: "disk", steps: lifecycle.stalledLeader, outlastsServeWithin: true},
	{promise: declared.EmptyNode, fault: "amnesia", steps: lifecycle.isolatedEmptyNode},
	{promise: declared.UnresolvedNames, fault: faultspec.DNS, steps: lifecycle.restartWithoutNames},
	{promise: declared.EarlyCrash, fault: "kill", steps: lifecycle.earlyKill},
}

// These decide how long a node stays cut off or absent. The time after which a node gives up waiting for its peers has
// nothing to do with its elections, so the main bounds are in seconds. Shorter waits would miss a node that gives up
// late, and longer ones make the tests slower.
const (
	// Even repetitions wait for fixedWait, or for minFixedWaitElections election times if that is longer.
	fixedWait             = 15 * time.Second
	minFixedWaitElections = 4
	// Odd repetitions draw a wait from one election time to maxDrawnWait.
	maxDrawnWait = 40 * time.Second
)

// After the last step, the clients run for lifecycleTailElections election times, and for at least minLifecycleTail.
// With less, the test might end before the node has rejoined and served them.
const (
	lifecycleTailElections = 3
	minLifecycleTail       = time.Second
)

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
	// serveWithin is the time in which a quorum must serve.
	serveWithin time.Duration
}

// promisedKinds returns the kinds of test that the system promises to survive, and whose faults the cluster has.
func (s *System) promisedKinds() []lifecycleKind {
	return lists.Filter(lifecycleKinds, func(kind lifecycleKind) bool {
		fault := builtIn(kind.fault)
		isJudged := !kind.outlastsServeWithin || s.ServeWithin > 0
		isPromised := isJudged && slices.Contains(s.Survives, kind.promise)
		return isPromised && (s.Works == nil || s.Works(fault, fault.About().WithDefaults(nil)))
	})
}

// LifecycleKinds returns the number of turns after which [System.DrawLifecycle] has drawn each kind of test.
func (s *System) LifecycleKinds() int { return len(s.promisedKinds()) }

// LifecycleOutlastsServeWithin reports whether the faults of a turn of [System.DrawLifecycle] last only a little longer
// than ServeWithin, so that a test with a higher limit could not judge them.
func (s *System) LifecycleOutlastsServeWithin(turn int) bool {
	kinds := s.promisedKinds()
	return kinds[turn%len(kinds)].outlastsServeWithin
}

// DrawLifecycle returns the faults of a test for the promises of Survives, and the time for its clients. turn counts
// the earlier tests of this sort. [System.LifecycleKinds] must be positive, and there must be at least three nodes.
func (s *System) DrawLifecycle(seed uint64, turn, nodes int) (faults schedule.Schedule, timeLimit time.Duration) {
	kinds := s.promisedKinds()
	l := lifecycle{
		dice:        newDice(seed, lifecycleStream),
		repetition:  turn / len(kinds),
		nodes:       plans.NodeNames(nodes),
		election:    s.ElectionOf(seed).Round(time.Millisecond),
		serveWithin: s.ServeWithin,
	}
	l.node = l.nodes[l.repetition%nodes]
	l.wait = max(fixedWait, minFixedWaitElections*l.election)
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
	return faults, timeLimit + max(lifecycleTailElections*l.election, minLifecycleTail)
}

// duringStart lets a step happen during the first start of the cluster, and returns it as the only step of a test.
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

// earlyPartition cuts all links between the nodes in the first repetition. The later ones isolate one node, sometimes
// only around the time of the first election, when it may have met the others.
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
	// points is the number of writes or fsyncs at which the crash is tried. With more, a search would need more turns
	// to try them all.
	const points = 8
	// Even repetitions crash at a write and odd ones at an fsync, so the sequence is the first write, the first fsync,
	// the second write, and so on.
	number := strconv.Itoa(1 + l.repetition/2%points)
	params := schedule.Params{"fsyncs": "0", "writes": number, "lost": "none"}
	if l.repetition%2 == 1 {
		params = schedule.Params{"fsyncs": number, "lost": l.dice.pick([]string{"none", faultspec.PowerPages})}
	}
	return duringStart(schedule.Step{Duration: l.downtime(), Fault: "kill-at", Target: l.node, Params: params})
}

// earlyKill kills a node around the time of the first election.
func (l lifecycle) earlyKill() []schedule.Step {
	at := l.duration(l.election/32, 2*l.election)
	return duringStart(schedule.Step{At: at, Duration: l.downtime(), Fault: "kill", Target: l.node})
}

// downtime draws how long a killed node stays down. The range lets it return before or after the others have
// elected a leader.
func (l lifecycle) downtime() time.Duration { return l.duration(l.election/8, 2*l.election) }

// startWithoutNames lets the names of the peers fail to resolve during the first start.
func (l lifecycle) startWithoutNames() []schedule.Step {
	target := l.dice.pick([]string{l.node, schedule.All})
	return duringStart(schedule.Step{Duration: l.wait, Fault: faultspec.DNS, Target: target})
}

// restartWithoutNames restarts a node while it cannot resolve the names of its peers.
func (l lifecycle) restartWithoutNames() []schedule.Step {
	// Both faults begin together, and the names stay unresolved for l.wait after the restart.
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
	// The isolation begins one election time before the loss, and both steps end together.
	isolation := l.isolation(l.election)
	isolation.Duration += l.election
	return []schedule.Step{isolation, {At: 2 * l.election, Duration: l.wait, Fault: "amnesia", Target: l.node}}
}

// stalledLeader blocks the disk of the leader for longer than the others may take to replace it. Even repetitions block
// only its fsyncs, and odd ones its writes.
func (l lifecycle) stalledLeader() []schedule.Step {
	// The margin lets requests begin and fail after the limit, which is the evidence of an outage.
	const margin = 5 * time.Second
	params := schedule.Params{"kind": faultspec.EffectStall, "on": faultspec.OnFsync}
	if l.repetition%2 == 1 {
		params["on"] = faultspec.OnWrite
	}
	return []schedule.Step{{
		At: l.election, Duration: l.serveWithin + margin, Fault: "disk", Target: schedule.Leader, Params: params,
	}}
}
