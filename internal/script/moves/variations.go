package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Variation is one way to change any script. Most bugs that a script misses lie one step beside it, for example where
// a node is paused instead of killed. The seed chooses the move at which each attempt is changed, and the node.
//
// A changed script no longer produces the situation of its rule, so it confirms, demands and forbids nothing. Only
// the ordinary checkers judge its history.
type Variation struct {
	// Name is a part of the name of the varied script. Saved runs have it, so it must not change.
	Name string
	// Phrase says what is changed, and completes the sentence "The script is played with".
	Phrase string
	// Faults lists what the variation injects besides partitions.
	Faults []Kind
	// ChangesMembers is true if a node may lose its vote. The cluster then needs one node more than the script, so that
	// the quorums of the script still serve.
	ChangesMembers bool

	// prepare is called when the attempt has begun. It may be nil.
	prepare func(*variator)
	// fits reports whether the change can begin at a move. If it is nil, every move fits.
	fits func(move) bool
	// change makes the change just before that move.
	change func(*variator, *move)
}

// Variations has all ways to change a script.
var Variations = []Variation{
	restartBetweenMoves("restart", "a crash", Kill),
	restartBetweenMoves("power-failure", "a power failure", PowerLoss),
	restartBetweenMoves("stop", "an orderly stop", Stop),
	absenceInstead("pause-instead", "a pause", Pause),
	absenceInstead("crash-instead", "a crash", Kill),
	absenceInstead("power-failure-instead", "a power failure", PowerLoss),
	{
		Name:   "cut-instead",
		Phrase: "another kind of cut in place of a cut, a crash or a pause",
		fits:   func(m move) bool { return m.kind == stopsNodes || m.kind == changesLinks && len(m.nodes) > 0 },
		change: (*variator).cutInstead,
	},
	{
		Name:   "late-messages",
		Phrase: "delayed messages of one node",
		Faults: []Kind{Delay},
		change: (*variator).delayMessages,
	},
	{
		Name:   "held-messages",
		Phrase: "one link whose messages are held back for some moves",
		change: (*variator).holdMessages,
	},
	{
		Name:   "slow-disk",
		Phrase: "slow fsyncs of one node",
		Faults: []Kind{SlowSync},
		change: (*variator).slowDownDisk,
	},
	{
		Name:   "maintenance",
		Phrase: "the maintenance of one node, such as a compaction of its log",
		Faults: []Kind{maintain},
		change: (*variator).beginMaintenance,
	},
	{
		Name:   "no-writes",
		Phrase: "some of its writes left out",
		fits:   move.isWrite,
		change: (*variator).omitWrites,
	},
	{
		Name:           "learner",
		Phrase:         "a learner in place of a voter",
		Faults:         []Kind{Promote},
		ChangesMembers: true,
		fits:           func(m move) bool { return m.kind == begins },
		change:         func(v *variator, _ *move) { v.makeLearner() },
	},
	memberChangeInstead("promotion-instead", "a promotion", Promote),
	memberChangeInstead("demotion-instead", "a demotion", Demote),
	memberChangeInstead("removal-instead", "a removal", RemoveRunning),
}

// restartBetweenMoves returns the variation in which a node ends in some way, and starts again at once.
func restartBetweenMoves(name, what string, kind Kind) Variation {
	return Variation{
		Name:   name,
		Phrase: what + " and a restart between two moves",
		Faults: []Kind{kind},
		change: func(v *variator, _ *move) { v.restart(kind) },
	}
}

// absenceInstead returns the variation that takes a node away by a fault, where the script does so in another way.
func absenceInstead(name, what string, kind Kind) Variation {
	return Variation{
		Name:   name,
		Phrase: what + " in place of another way to take a node away",
		Faults: []Kind{kind},
		fits: func(m move) bool {
			return m.kind == stopsNodes && !m.fault.Is(kind) || m.kind == changesLinks && len(m.nodes) > 0
		},
		change: func(v *variator, m *move) { v.stopInstead(kind, m) },
	}
}

// memberChangeInstead returns the variation that requests a change of the members where the script writes.
func memberChangeInstead(name, what string, kind Kind) Variation {
	variation := Variation{
		Name:           name,
		Phrase:         what + " in place of a write",
		Faults:         []Kind{kind},
		ChangesMembers: true,
		fits:           move.isWrite,
		change:         func(v *variator, m *move) { v.changeMembers(kind, m) },
	}
	if kind.Is(Promote) {
		variation.prepare = (*variator).makeLearner
	}
	return variation
}

// restart ends a running node, and starts it again.
func (v *variator) restart(kind Kind) {
	// startLimit is how long the next move waits for the node, in elections. A node that needs a quorum in order to
	// answer would otherwise hold up the script.
	const startLimit = 2
	node := v.pickRunning(v.player.Nodes.All())
	v.player.Faults.Restart(kind, node)
	v.player.Nodes.awaitUp(node, startLimit)
}

// stopInstead replaces the fault of a move that stops nodes. If the move isolates nodes, one of them is also stopped
// until a later move connects it again.
func (v *variator) stopInstead(kind Kind, m *move) {
	if m.kind == stopsNodes {
		m.replacement = v.player.Faults.Inject(kind, m.nodes...)
		return
	}
	node := v.pickRunning(m.nodes)
	v.attempt.fault = v.player.Faults.Inject(kind, node)
	v.attempt.lastsThrough = func(later *move) bool {
		return later.kind != changesLinks || slices.Contains(later.nodes, node)
	}
}

// cutInstead isolates the nodes that a move would stop. If the move is a cut itself, its links lose their data instead
// of delivering it late, or the other way round.
func (v *variator) cutInstead(m *move) {
	if m.kind == changesLinks {
		m.isReplaced = true
		return
	}
	kind := Partition
	if v.player.cluster.Resets && v.random.IntN(2) == 0 {
		kind = Reset
	}
	m.replacement = v.player.Links.isolate(kind, m.nodes)
}

// messageDelays are the delays of [variator.delayMessages], in elections. The longer ones let an answer arrive in a
// later term.
var messageDelays = []float64{0.1, 0.3, 1, 2}

// delayMessages delays everything that a node sends.
func (v *variator) delayMessages(*move) {
	node := pick(v.random, v.player.Nodes.All())
	v.keepForSomeMoves(v.player.Links.delayFrom(node, pick(v.random, messageDelays)))
}

// holdMessages holds back what one node sends to another.
func (v *variator) holdMessages(*move) {
	from := pick(v.random, v.player.cluster.Nodes)
	to := pick(v.random, schedule.Without(v.player.cluster.Nodes, []string{from}))
	v.keepForSomeMoves(v.player.Links.Block(Partition, []string{from}, []string{to}))
}

// slowDownDisk makes the fsyncs of a running node slow, or in half of the attempts very slow.
func (v *variator) slowDownDisk(*move) {
	slowDown := v.player.Disks.SlowDownSoon
	if v.random.IntN(2) == 0 {
		slowDown = v.player.Disks.Stall
	}
	v.keepForSomeMoves(slowDown(v.pickRunning(v.player.Nodes.All())))
}

// beginMaintenance lets a running node repeat its maintenance.
func (v *variator) beginMaintenance(*move) {
	v.keepForSomeMoves(v.player.Faults.Inject(maintain, v.pickRunning(v.player.Nodes.All())))
}

// omitWrites leaves out the writes of this move and of the next few.
func (v *variator) omitWrites(m *move) {
	m.isReplaced = true
	v.keepForSomeMoves(new(Fault))
	lasts := v.attempt.lastsThrough
	v.attempt.lastsThrough = func(later *move) bool {
		if !lasts(later) {
			return false
		}
		later.isReplaced = later.isWrite()
		return true
	}
}

// makeLearner turns a follower into a learner.
func (v *variator) makeLearner() {
	isFollower := func(node string) bool { return node != v.player.Nodes.attempt.leader }
	v.attempt.learner = pick(v.random, lists.Filter(v.player.cluster.Nodes, isFollower))
	v.player.Members.MakeLearners(v.attempt.learner)
}

// changeTimes say how long a change of the members is requested, in elections. The shorter time ends before a new
// leader can get the request, because a second request would hide a mistake in undoing the first.
var changeTimes = []float64{0.75, 20}

// changeMembers requests a change of the members, which takes the place of the move if that only writes.
func (v *variator) changeMembers(kind Kind, m *move) {
	// appendTime lets the leader get the request before the next move, in elections.
	const appendTime = 0.1
	node := v.attempt.learner
	if node == "" {
		node = pick(v.random, v.player.cluster.Nodes)
	}
	v.player.Members.Request(kind, node, pick(v.random, changeTimes))
	v.player.Wait(appendTime)
	m.isReplaced = m.kind == writes
}
