package moves

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Kind is an ordinary fault with the parameters that scripts give it.
type Kind struct {
	fault        string
	params       schedule.Params
	begins, ends string // for the story, with a verb for the nodes; empty: the move tells it
	requested    string // likewise, for [Player.Request]
}

// The faults of scripts.
var (
	Partition = Kind{fault: "partition", params: schedule.Params{"kind": "links"}}
	// Reset is what [Player.ConnectAndReset] needs.
	Reset            = Partition.With("connections", "reset")
	Delay            = Kind{fault: "packet", params: schedule.Params{"kind": "delay"}, ends: "the delay between %s ends"}
	BreakConnections = Kind{
		fault: "packet", params: schedule.Params{"kind": "reset", "share": "0.6", "direction": "in"},
		begins: "connections to %s break in the middle of their data", ends: "the connections to %s work again",
	}
	LimitRate = Kind{
		fault: "packet", params: schedule.Params{"kind": "rate", "direction": "in"},
		begins: "the links to %s carry little data", ends: "the links to %s are fast again",
	}
	LosePackets = Kind{
		fault: "packet", params: schedule.Params{"kind": "loss", "share": "0.2", "direction": "in"},
		begins: "some packets to %s are lost, and are sent again later", ends: "the late packets to %s arrive",
	}
	Pause     = Kind{fault: "pause", begins: "%s is paused", ends: "%s continues"}
	Kill      = Kind{fault: "kill", begins: "a crash ends %s", ends: "a restart of %s begins"}
	Stop      = Kind{fault: "term", begins: "%s is asked to stop, and exits", ends: Kill.ends}
	PowerLoss = Kind{fault: "power-failure", begins: "the power of %s fails", ends: "the power of %s returns"}
	TornWrite = Kind{
		fault: "disk", params: schedule.Params{"kind": "torn-last"},
		begins: "a write of %s fails after a part of it has reached the disk",
	}
	PowerLossAtSync = Kind{
		fault: "kill-at", params: schedule.Params{"lost": faultspec.PowerPrefix},
		begins: "the power of %s fails at an fsync", ends: "the power of %s returns",
	}
	CrashAtWrite = Kind{
		fault: "kill-at", params: schedule.Params{"fsyncs": "0", "lost": "none"},
		begins: "a crash ends %s between two of its writes", ends: Kill.ends,
	}
	FailedSync = Kind{
		fault: "disk", params: schedule.Params{"kind": "error", "on": "fsync"},
		begins: "the fsyncs of %s fail", ends: "the disk of %s works again",
	}
	SlowSync = Kind{
		fault: "disk", params: schedule.Params{"kind": "slow", "on": "fsync"},
		begins: "the fsyncs of %s become slow", ends: "the disk of %s is fast again",
	}
	ClockBack = Kind{
		fault: "clock", params: schedule.Params{"kind": "jump", "clock": "realtime", "by": "-1m"},
		begins: "the wall clock of %s is set back by a minute", ends: "the clock of %s is right again",
	}
	Remove = Kind{
		fault: "remove", params: schedule.Params{"voters": "2"},
		begins: "%s is removed from the cluster", ends: "%s joins again without data",
		requested: "the removal of %s is requested",
	}
	RemoveRunning = Kind{
		fault: "remove-running", begins: "%s is removed from the cluster, and keeps running", ends: Remove.ends,
		requested: Remove.requested,
	}
	AddVoter = Kind{
		fault: "add", params: schedule.Params{"as": "voter"},
		begins: "%s joins again without data, as a voter", requested: "the addition of %s as a voter is requested",
	}
	AddLearner = Kind{
		fault: "add", params: schedule.Params{"as": "learner"},
		begins: "%s joins again without data, as a learner", ends: Demote.ends,
		requested: "the addition of %s as a learner is requested",
	}
	Demote = Kind{
		fault: "demote", begins: "%s becomes a learner", ends: "%s is promoted",
		requested: "the demotion of %s is requested",
	}
	// Learners is what [Player.MakeLearners] needs of a system, which can promote a node if it has any way to make one.
	Learners = Kind{fault: "promote", begins: Demote.ends, requested: "the promotion of %s is requested"}
	// Transfer is what [Player.Transfer] needs of a system. That is a request and no step, because it may fail.
	Transfer = Kind{fault: "transfer"}
)

// Step returns a step of this kind that lasts until a script ends it.
func (k Kind) Step(nodes ...string) schedule.Step {
	return schedule.Step{Fault: k.fault, Params: k.params, Target: strings.Join(nodes, ","), Duration: 24 * time.Hour}
}

// Is reports whether two kinds are the same fault with the same parameters.
func (k Kind) Is(other Kind) bool {
	return k.fault == other.fault && maps.Equal(k.params, other.params)
}

// With returns the kind with a further parameter.
func (k Kind) With(name string, value any) Kind {
	params := schedule.Params{name: fmt.Sprint(value)}
	maps.Copy(params, k.params)
	k.params = params
	return k
}

// Fault is a fault that a script has injected. The zero value is none, so ending it does nothing.
type Fault struct {
	kind  Kind
	nodes []string
	end   func() // nil if it has not begun, or was called
	// ending tells the end of a fault whose kind has no text for it.
	ending string

	effective, over bool
	lingers         bool          // its injection has begun, and it is not yet healed, even if it has missed
	isStuck         bool          // its healing has failed
	since           time.Duration // when it took effect
	proof           []string      // of that
	problem         string        // why it did not take effect, or was not healed
}

func (f *Fault) isDecided() bool { return f.effective || f.over }

// stateOf returns a fault as it is now.
func (s *Player) stateOf(f *Fault) (state Fault) {
	s.locked(func() { state = *f })
	return state
}

// linkDelay returns the usual delay of [Player.Delay]. A cut fits into it, and elections still succeed. It has an upper
// bound, because a system with slow elections may have other timeouts of a second, which a round trip must not exceed.
func (s *Player) linkDelay() time.Duration { return min(s.timeOf(0.08), 200*time.Millisecond) }

// delayFactors change the delay after each attempt that has missed. The measured election includes more than one
// timeout in some systems, whose leaders then lose their lease under the usual delay.
var delayFactors = [maxMisses]float64{1, 0.5, 1, 0.25, 2}

// Inject injects a fault, and returns when it has taken effect.
func (s *Player) Inject(kind Kind, nodes ...string) *Fault {
	f := s.begin(kind, nodes)
	s.awaitEffect(f)
	return f
}

// Request begins a change of the members, which the nemesis gives up after the time of some elections. It does not
// wait, so that a later move can interrupt the change.
func (s *Player) Request(kind Kind, node string, elections float64) *Fault {
	s.tell(kind.requested, node)
	return s.begin(kind.With("give-up-after", s.timeOf(elections).Round(time.Millisecond)), []string{node})
}

// Settle waits until a change of [Player.Request] has taken effect, or was given up and undone, and reports which.
func (s *Player) Settle(f *Fault) (tookEffect bool) {
	settled := s.await(s.faultLimit(), func() bool { return f.effective || f.over && !f.lingers })
	state := s.stateOf(f)
	switch {
	case !s.isActive():
	case !settled || state.isStuck:
		s.Expect(false, "the fault %s neither took effect nor was undone", f.kind.fault)
		s.giveUp(stuck)
	case state.effective:
		s.tell(f.kind.begins, lists.And(f.nodes))
	default:
		s.tell("the change of %s was given up, and the members are as before", lists.And(f.nodes))
	}
	return state.effective
}

// InjectAtWrite is [Player.Inject] for a fault of a disk, which takes effect only while the leader gets writes.
func (s *Player) InjectAtWrite(kind Kind, node, leader string) *Fault {
	f := s.begin(kind, []string{node})
	s.writeUntilDecided(f, leader)
	s.awaitEffect(f)
	return f
}

// InjectAtConnect is [Player.InjectAtWrite] for a node that is isolated. It connects all nodes when the fault has
// begun, so that the fault meets the node while it catches up.
func (s *Player) InjectAtConnect(kind Kind, node, leader string) *Fault {
	f := s.begin(kind, []string{node})
	s.Wait(0.1)
	s.Connect(s.cluster.Nodes...)
	s.writeUntilDecided(f, leader)
	s.awaitEffect(f)
	return f
}

// InjectInElection is [Player.InjectAtWrite] for a kill at a write or an fsync of a node that is about to hold an
// election with another one. If the election has too few of them, the fault meets the entries that follow.
func (s *Player) InjectInElection(kind Kind, node, other string) *Fault {
	const patience = 4 * time.Second // the most that the fault allows
	s.Wait(max(0, 1-float64(patience/2)/float64(s.cluster.Election)))
	f := s.begin(kind.With("patience", patience), []string{node})
	end := s.now() + s.faultLimit()
	for s.isActive() && s.now() < end && !s.await(min(s.timeOf(0.25), patience/16), f.isDecided) {
		s.Offer(node, other)
	}
	s.awaitEffect(f)
	return f
}

// writeUntilDecided writes at the leader until a fault has taken effect or has missed.
func (s *Player) writeUntilDecided(f *Fault, leader string) {
	end := s.now() + s.faultLimit()
	for s.isActive() && s.now() < end && !s.await(min(s.timeOf(0.1), 100*time.Millisecond), f.isDecided) {
		s.sendAll(write, leader, s.newKeys(window))
	}
}

// SlowDown makes the fsyncs of a node so slow that a power failure fits between an early answer and the fsync.
// The script also continues if the node calls no fsync, because any answer is early then.
func (s *Player) SlowDown(node, leader string) *Fault {
	f := s.slowDown(node)
	s.writeUntilDecided(f, leader)
	if s.await(0, func() bool { return f.effective }) {
		s.tell(f.kind.begins, node)
	} else {
		s.tell("%s gets writes, but no fsync of it is seen", node)
	}
	return f
}

// SlowDownSoon is like [Player.SlowDown], but makes no writes, so the fault takes effect at the next fsync.
func (s *Player) SlowDownSoon(node string) *Fault {
	f := s.slowDown(node)
	s.Wait(0.05) // for the disk to get the rule
	s.tell(f.kind.begins, node)
	return f
}

// Stall lets each further fsync of a node take the time of an election.
func (s *Player) Stall(node string) *Fault {
	f := s.begin(SlowSync.With("delay", min(s.timeOf(1), time.Minute)), []string{node})
	s.tell("each fsync of %s takes the time of an election", node)
	return f
}

// StallOnce lets a number of fsyncs of a node pass, and holds the next one until the fault is ended.
func (s *Player) StallOnce(node string, after int) *Fault {
	f := s.begin(SlowSync.With("delay", time.Minute).With("after", after).With("count", 1), []string{node})
	s.Wait(0.05) // for the disk to get the rule
	s.tell("one of the next fsyncs of %s stalls", node)
	return f
}

func (s *Player) slowDown(node string) *Fault {
	return s.begin(SlowSync.With("delay", s.SyncDelay()), []string{node})
}

// SyncDelay returns how much longer an fsync takes after [Player.SlowDown].
func (s *Player) SyncDelay() time.Duration { return min(s.timeOf(0.15), 200*time.Millisecond) }

// WaitForSyncs lets the time of a number of slow fsyncs pass.
func (s *Player) WaitForSyncs(count float64) {
	s.Wait(count * float64(s.SyncDelay()) / float64(s.cluster.Election))
}

// Delay delays all messages between nodes, so that a later move fits between two of them.
func (s *Player) Delay() *Fault {
	by := time.Duration(float64(s.linkDelay()) * delayFactors[s.misses]).Round(time.Millisecond)
	by = max(by, time.Millisecond)
	f := s.Inject(Delay.With("by", by).With("pairs", pairList(schedule.AllPairs(s.cluster.Nodes))), s.cluster.Nodes...)
	s.tell("all messages take %s longer", by)
	s.attempt.delay = by
	return f
}

// DelayLinks is like [Player.Delay] for the links of one node, with a share of the usual delay.
func (s *Player) DelayLinks(node string, share float64) *Fault {
	by := max(time.Duration(share*float64(s.linkDelay())).Round(time.Millisecond), time.Millisecond)
	own, others := []string{node}, s.Others(node)
	pairs := slices.Concat(schedule.Between(own, others), schedule.Between(others, own))
	kind := Delay.With("by", by).With("pairs", pairList(pairs))
	kind.ends = ""
	f := s.Inject(kind, s.cluster.Nodes...)
	s.tell("the messages of %s take %s longer", node, by)
	return f
}

// Throttle limits the rate of the links to a node, so that a small snapshot takes about half an election.
func (s *Player) Throttle(node string) *Fault {
	const bytesPerElection, leastRate = 8 << 10, 4 << 10
	rate := max(int(bytesPerElection/s.cluster.Election.Seconds()), leastRate)
	return s.Inject(LimitRate.With("rate", rate), node)
}

// Delays returns the time of some usual delays, in elections.
func (s *Player) Delays(count float64) float64 {
	return count * float64(s.linkDelay()) / float64(s.cluster.Election)
}

// Block cuts what some nodes send to others until the fault is ended, whatever other moves do to the links. The kind is
// [Partition], which delivers the messages then, or [Reset], which loses them with their connections.
func (s *Player) Block(kind Kind, from, to []string) *Fault {
	f := s.BlockSoon(kind, from, to)
	s.awaitEffect(f)
	return f
}

// BlockSoon is like [Player.Block], but does not wait for the proof of the cut, which takes longer than the cut does.
func (s *Player) BlockSoon(kind Kind, from, to []string) *Fault {
	route := "the messages from " + lists.And(from) + " to " + lists.And(to)
	f := s.begin(kind.With("pairs", pairList(schedule.Between(from, to))), nil)
	if kind.Is(Reset) {
		s.tell("%s are lost", route)
		f.ending = "their connections break, and new ones work"
	} else {
		s.tell("%s are held back", route)
		f.ending = route + " are released"
	}
	return f
}

// End begins to heal a fault. It does not wait, because a node that restarts may be unable to serve until a later move.
func (s *Player) End(f *Fault) {
	if f.end == nil || !s.isActive() {
		return
	}
	if f.kind.ends != "" {
		s.tell(f.kind.ends, lists.And(f.nodes))
	}
	if f.ending != "" {
		s.tell("%s", f.ending)
	}
	f.end()
	f.end = nil
}

// Restart crashes nodes in some way, and lets them start again.
func (s *Player) Restart(crash Kind, nodes ...string) { s.End(s.Inject(crash, nodes...)) }

// Crash crashes a node in some way, unless another fault has made it exit already.
func (s *Player) Crash(crash Kind, node string) *Fault {
	f := s.begin(crash, []string{node})
	s.await(s.faultLimit(), f.isDecided)
	s.tell(crash.begins+", unless it has exited", node)
	s.cluster.Callers.Close(f.nodes...)
	return f
}

// Heal ends all faults, and waits until they are healed.
func (s *Player) Heal() {
	if s.attempt.partition != nil {
		s.Connect(s.cluster.Nodes...)
	}
	for _, f := range s.attempt.faults {
		s.End(f)
	}
	for _, f := range s.attempt.faults {
		s.AwaitHealed(f)
	}
}

// Connect connects exactly these nodes, and isolates each other one. Clients reach all nodes. As in any partition, TCP
// delivers what was sent over a cut link when the link returns, unless the connection has ended.
func (s *Player) Connect(nodes ...string) { s.Split(nodes) }

// ConnectAndReset is like [Player.Connect], but what is sent over a cut link is lost, because the next move on the
// links resets its connection. On a cluster that cannot do that it is [Player.Connect], so a script that depends on the
// loss lists [Reset] among its faults.
func (s *Player) ConnectAndReset(nodes ...string) {
	if !s.cluster.Resets {
		s.Connect(nodes...)
		return
	}
	s.placeSpareIn(nodes)
	s.replacePartition(Reset, s.pairsBetween(nodes))
	if len(nodes) == 0 {
		s.tell("all links are cut, and what they carry is lost")
	} else {
		s.tell("only %s are connected, and what the other links carry is lost", lists.And(nodes))
	}
}

// CutsStopSentMessages reports whether a cut also stops the delayed messages that are on their way.
func (s *Player) CutsStopSentMessages() bool { return !s.cluster.IsReference }

// ResetsConnections reports whether [Player.ConnectAndReset] loses what is sent over a cut link.
func (s *Player) ResetsConnections() bool { return s.cluster.Resets }

// Split connects exactly the nodes within each group. A node may be in several groups.
func (s *Player) Split(groups ...[]string) {
	s.placeSpareIn(groups...)
	cut := s.pairsBetween(groups...)
	wanted := Partition.With("pairs", pairList(cut))
	if active := s.attempt.partition; active != nil && maps.Equal(active.kind.params, wanted.params) {
		return
	}
	s.setCuts(cut)
	switch {
	case len(cut) == 0:
		s.tell("all nodes are connected")
	case len(groups[0]) == 0:
		s.tell("all links are cut")
	default:
		s.tell("only %s are connected", lists.Join(groups, ", and ", lists.And))
	}
}

// Deafen holds back everything that is sent to a node, while its own messages arrive.
func (s *Player) Deafen(node string) {
	s.setCuts(schedule.Between(s.membersOf(s.Others(node)...), s.membersOf(node)))
	s.tell("the messages to %s are held back", node)
}

// Hold also holds back what one node sends to another one.
func (s *Player) Hold(from, to string) {
	s.setCuts(append(slices.Clone(s.attempt.cuts), faultspec.Pair{From: from, To: to}))
	s.tell("the messages from %s to %s are held back", from, to)
}

// Release lets arrive what one node has sent to another one. The opposite direction stays as it is.
func (s *Player) Release(from, to string) {
	released := faultspec.Pair{From: from, To: to}
	s.setCuts(lists.Filter(s.attempt.cuts, func(pair faultspec.Pair) bool { return pair != released }))
	s.tell("the messages from %s to %s arrive", from, to)
}

// pairsBetween returns the pairs of nodes that share no group.
func (s *Player) pairsBetween(groups ...[]string) []faultspec.Pair {
	return lists.Filter(schedule.AllPairs(s.cluster.Nodes), func(pair faultspec.Pair) bool {
		from, to := s.groupOf(pair.From).members[0], s.groupOf(pair.To).members[0]
		return s.cutsSpare(pair, groups) || from != to && !slices.ContainsFunc(groups, func(group []string) bool {
			return slices.Contains(group, from) && slices.Contains(group, to)
		})
	})
}

func pairList(pairs []faultspec.Pair) string { return strings.Join(schedule.PairNames(pairs), ",") }

func (s *Player) setCuts(pairs []faultspec.Pair) { s.replacePartition(Partition, pairs) }

// replacePartition begins the new partition first, so that a link which both cut is never open.
func (s *Player) replacePartition(kind Kind, pairs []faultspec.Pair) {
	if !s.isActive() {
		return
	}
	s.checkTail()
	former := s.attempt.partition
	s.attempt.partition = nil
	s.attempt.cuts = pairs
	if len(pairs) > 0 {
		s.attempt.partition = s.Inject(kind.With("pairs", pairList(pairs)))
	}
	if former != nil {
		s.End(former)
		s.AwaitHealed(former)
	}
	s.endHandicap()
}

func (s *Player) begin(kind Kind, nodes []string) *Fault {
	if len(nodes) == 1 {
		s.placeSpareFor(kind, nodes[0])
	}
	return s.beginOn(kind, s.membersOf(nodes...))
}

// beginOn begins a fault on single nodes.
func (s *Player) beginOn(kind Kind, nodes []string) *Fault {
	f := &Fault{kind: kind, nodes: nodes}
	if !s.isActive() {
		return f
	}
	s.attempt.faults = append(s.attempt.faults, f)
	f.end = s.cluster.Perform(kind.Step(f.nodes...), func(e histories.Event) {
		s.locked(func() { f.note(e, s.now()) })
	})
	return f
}

func (f *Fault) note(e histories.Event, now time.Duration) {
	phase := e.Fault.Phase
	f.lingers = phase == histories.Inject || f.lingers && phase != histories.Healed && phase != histories.Stuck
	f.isStuck = phase == histories.Stuck
	switch {
	case f.over:
	case phase == histories.TookEffect:
		f.effective = true
		f.since = now
		f.proof = e.Fault.Proof
	case phase == histories.Missed && f.effective: // it is still to be healed
	case phase == histories.Missed, phase == histories.Healed, phase == histories.Stuck:
		f.over = true
		f.problem = e.Error
	}
}

// faultLimit returns how long a fault may take to begin or to end. The nemesis has limits of its own, which are lower.
func (s *Player) faultLimit() time.Duration { return 4 * s.cluster.Patience }

func (s *Player) awaitEffect(f *Fault) {
	began := s.now()
	var state Fault
	s.await(s.faultLimit(), func() bool {
		state = *f
		return f.isDecided()
	})
	if s.isActive() && !state.effective && s.now()-began > s.cluster.Patience {
		s.giveUp(refused) // the system refuses it, so further attempts would only wait as long
	}
	s.Expect(state.effective, "the fault %s did not take effect: %s", f.kind.fault, state.problem)
	if f.kind.begins != "" {
		s.tell(f.kind.begins, lists.And(f.nodes))
	}
	if f.endsProcess() {
		s.cluster.Callers.Close(f.nodes...) // or each would lose a request on its dead connection
	}
}

// AwaitHealed waits until a fault that was ended is healed. A node that has restarted serves then.
func (s *Player) AwaitHealed(f *Fault) {
	if !s.isActive() {
		return
	}
	over := s.await(s.faultLimit(), func() bool { return f.over })
	if !over || (f.effective && f.problem != "") {
		s.Expect(false, "the fault %s was not healed", f.kind.fault)
		s.giveUp(stuck)
	}
}
