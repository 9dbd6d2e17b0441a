package moves

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Links cuts and delays the messages between nodes. Clients always reach all nodes.
type Links struct {
	core   *core
	nodes  *Nodes
	faults *Faults

	attempt linkState
}

// linkState is the state of the links in one attempt.
type linkState struct {
	partition *Fault           // partition is nil while all nodes are connected.
	cuts      []faultspec.Pair // cuts has the links that the partition cuts.
	delay     time.Duration    // delay is the time that [Links.Delay] has added to all messages.
	tail      Writes           // tail has the writes that no quorum can commit with the current links.
	handicap  *Fault           // handicap is the active fault of [Links.handicapSpare], or nil.
}

// Connect connects exactly these nodes, and isolates each other one. Clients reach all nodes. As in any partition, TCP
// delivers what was sent over a cut link when the link returns, unless the connection has ended.
func (s *Links) Connect(nodes ...string) { s.Split(nodes) }

// IsolateAll cuts every link between the nodes of the script. It is [Links.Connect] without any node.
func (s *Links) IsolateAll() { s.Connect() }

// IsolateAllAndReset is like [Links.IsolateAll], but loses what is sent meanwhile, as [Links.ConnectAndReset] does.
func (s *Links) IsolateAllAndReset() { s.ConnectAndReset() }

// ConnectAndReset is like [Links.Connect], but what is sent over a cut link is lost, because the next move on the
// links resets its connection. On a cluster that cannot do that it is [Links.Connect], so a script that depends on the
// loss lists [Reset] among its faults.
func (s *Links) ConnectAndReset(nodes ...string) { s.split(Reset, [][]string{nodes}) }

// Split connects exactly the nodes within each set. There must be at least one set, and a node may be in several.
func (s *Links) Split(sets ...[]string) { s.split(Partition, sets) }

// split is [Links.Split] with a kind of cut, which is [Partition] or [Reset].
func (s *Links) split(kind Kind, sets [][]string) {
	isolated := s.nodes.All()
	for _, set := range sets {
		if len(set) > 1 {
			isolated = schedule.Without(isolated, set)
		}
	}
	resets := kind.Is(Reset)
	if s.core.announce(move{kind: changesLinks, nodes: isolated}).isReplaced {
		resets = !resets
	}
	s.nodes.placeSpareIn(sets...)
	if resets && s.core.cluster.Resets {
		s.loseBetween(sets)
	} else {
		s.holdBetween(sets)
	}
}

// loseBetween cuts the links between sets of nodes, so that what they carry is lost.
func (s *Links) loseBetween(sets [][]string) {
	s.replacePartition(Reset, s.nodes.pairsBetween(sets...))
	if len(sets[0]) == 0 {
		s.core.tell("all links are cut, and what they carry is lost")
	} else {
		s.tellConnected("only " + describeSets(sets) + " are connected, and what the other links carry is lost")
	}
}

// holdBetween cuts the links between sets of nodes, so that what they carry arrives when they return.
func (s *Links) holdBetween(sets [][]string) {
	cut := s.nodes.pairsBetween(sets...)
	wanted := Partition.With("pairs", pairList(cut))
	if active := s.attempt.partition; active != nil && maps.Equal(active.kind.params, wanted.params) {
		return // Exactly these links are cut already.
	}
	s.setCuts(cut)
	switch {
	case len(cut) == 0 && s.isBlocked():
		s.tellConnected("the partition ends")
	case len(cut) == 0:
		s.core.tell("all nodes are connected")
	case len(sets[0]) == 0:
		s.core.tell("all links are cut")
	default:
		s.tellConnected("only " + describeSets(sets) + " are connected")
	}
}

// tellConnected adds a sentence about connected nodes to the story, and mentions the links that are blocked anyway.
func (s *Links) tellConnected(sentence string) {
	if s.isBlocked() {
		sentence += ", but some messages are still held back or lost"
	}
	s.core.tell("%s", sentence)
}

// isBlocked reports whether a fault other than the partition cuts links, as one of [Links.Block] does.
func (s *Links) isBlocked() bool {
	return slices.ContainsFunc(s.faults.attempt.faults, func(f *Fault) bool {
		return f != s.attempt.partition && f.end != nil && f.kind.fault == Partition.fault
	})
}

func describeSets(sets [][]string) string { return lists.Join(sets, ", and ", lists.And) }

// Deafen holds back everything that is sent to a node, while its own messages arrive.
func (s *Links) Deafen(node string) {
	s.setCuts(schedule.Between(s.nodes.membersOf(s.nodes.Others(node)...), s.nodes.membersOf(node)))
	s.core.tell("the messages to %s are held back", node)
}

// Hold holds back what one node sends to another one, in addition to the links that are already cut. Unlike
// [Links.Deafen], it does not affect the other members of their groups.
func (s *Links) Hold(from, to string) {
	s.setCuts(append(slices.Clone(s.attempt.cuts), faultspec.Pair{From: from, To: to}))
	s.core.tell("the messages from %s to %s are held back", from, to)
}

// Release delivers what one node has sent to another one over a cut link. The opposite direction stays as it is,
// and so do the links of the other members of their groups.
func (s *Links) Release(from, to string) {
	released := faultspec.Pair{From: from, To: to}
	s.setCuts(lists.Filter(s.attempt.cuts, func(pair faultspec.Pair) bool { return pair != released }))
	s.core.tell("the messages from %s to %s arrive", from, to)
}

// Block cuts what some nodes send to others until the fault is ended, whatever other moves do to the links. The kind is
// [Partition], which delivers the messages then, or [Reset], which loses them with their connections. It cuts only
// the links of the given nodes, and not those of the other members of their groups.
func (s *Links) Block(kind Kind, from, to []string) *Fault {
	f := s.BlockSoon(kind, from, to)
	s.faults.awaitEffect(f)
	return f
}

// BlockSoon is like [Links.Block], but does not wait for the proof of the cut, which takes longer than the cut does.
func (s *Links) BlockSoon(kind Kind, from, to []string) *Fault {
	route := "the messages from " + lists.And(from) + " to " + lists.And(to)
	f := s.faults.begin(kind.With("pairs", pairList(schedule.Between(from, to))), nil)
	if kind.Is(Reset) {
		s.core.tell("%s are lost", route)
		f.ending = "their connections break, and new ones work"
	} else {
		s.core.tell("%s are held back", route)
		f.ending = route + " are released"
	}
	return f
}

// isolate cuts all links of some nodes until the fault is ended, whatever other moves do to the links. The kind is
// [Partition] or [Reset].
func (s *Links) isolate(kind Kind, nodes []string) *Fault {
	members := s.nodes.membersOf(nodes...)
	pairs := lists.Filter(schedule.AllPairs(s.core.cluster.Nodes), func(pair faultspec.Pair) bool {
		return slices.Contains(members, pair.From) || slices.Contains(members, pair.To)
	})
	kind = kind.With("pairs", pairList(pairs))
	kind.begins = "all links of %s are cut"
	kind.ends = "the separate cut of %s ends"
	f := s.faults.begin(kind, nil) // The pairs take the place of a target.
	f.nodes = members
	s.faults.awaitEffect(f)
	return f
}

// delayFactors scale the delay of [Links.Delay], indexed by the number of missed attempts. In some systems the measured
// election includes more than one timeout, so the usual delay is too long, and their leaders lose their lease under it.
// The retries therefore alternate between shorter delays and the usual one. The last one doubles the delay, in case the
// moves were too slow to fit between two messages.
var delayFactors = [maxMisses]float64{1, 0.5, 1, 0.25, 2}

// Delay delays all messages between nodes, so that a later move fits between two of them.
func (s *Links) Delay() *Fault {
	by := time.Duration(float64(s.core.linkDelay()) * delayFactors[s.core.misses]).Round(time.Millisecond)
	by = max(by, time.Millisecond)
	all := s.core.cluster.Nodes
	f := s.faults.Inject(Delay.With("by", by).With("pairs", pairList(schedule.AllPairs(all))), all...)
	s.core.tell("all messages take %s longer", by)
	s.attempt.delay = by
	return f
}

// DelayLinks is like [Links.Delay] for the links of one node, with a share of the usual delay. The delay is the
// same in every attempt, because [delayFactors] do not apply.
func (s *Links) DelayLinks(node string, share float64) *Fault {
	by := max(time.Duration(share*float64(s.core.linkDelay())).Round(time.Millisecond), time.Millisecond)
	pairs := linksBothWays(node, s.nodes.Others(node))
	kind := Delay.With("by", by).With("pairs", pairList(pairs))
	kind.ends = "" // The usual sentence would name all nodes, although only the links of one are delayed.
	f := s.faults.Inject(kind, s.core.cluster.Nodes...)
	s.core.tell("the messages of %s take %s longer", node, by)
	return f
}

// DelayTo delays the messages to a node by the time of some elections. Its own messages are not delayed, so a leader's
// followers still get its heartbeats in time.
func (s *Links) DelayTo(node string, elections float64) *Fault {
	pairs := schedule.Between(s.nodes.membersOf(s.nodes.Others(node)...), s.nodes.membersOf(node))
	return s.delayOneWay(pairs, "to "+node, elections)
}

// delayFrom is like [Links.DelayTo] for the messages that the node sends.
func (s *Links) delayFrom(node string, elections float64) *Fault {
	pairs := schedule.Between(s.nodes.membersOf(node), s.nodes.membersOf(s.nodes.Others(node)...))
	return s.delayOneWay(pairs, "from "+node, elections)
}

// delayOneWay delays some links by the time of some elections. route describes them, as in "to n1".
func (s *Links) delayOneWay(pairs []faultspec.Pair, route string, elections float64) *Fault {
	by := max(s.core.timeOf(elections).Round(time.Millisecond), time.Millisecond)
	kind := Delay.With("by", by).With("pairs", pairList(pairs))
	kind.ends = "" // The usual sentence would name all nodes.
	f := s.faults.Inject(kind, s.core.cluster.Nodes...)
	f.ending = "the messages " + route + " are no longer delayed"
	s.core.tell("the messages %s take %s longer", route, by)
	return f
}

// Throttle limits the rate of the links to a node, so that a snapshot of 4 KiB takes half an election. Where an
// election takes more than two seconds, the rate stays at 4 KiB per second.
func (s *Links) Throttle(node string) *Fault {
	const bytesPerElection, leastRate = 8 << 10, 4 << 10
	rate := max(int(bytesPerElection/s.core.cluster.Election.Seconds()), leastRate)
	return s.faults.Inject(LimitRate.With("rate", rate), node)
}

// ResetsConnections reports whether [Links.ConnectAndReset] loses what is sent over a cut link.
func (s *Links) ResetsConnections() bool { return s.core.cluster.Resets }

// FollowedCut observes that a fault took effect within the time of some elections after the last move on the links,
// which must have cut some of them.
func (s *Links) FollowedCut(f *Fault, elections float64) Observation {
	if !s.core.isActive() {
		return Observation{}
	}
	after := s.faults.stateOf(f).since - s.faults.stateOf(s.attempt.partition).since
	if within := s.core.timeOf(elections); after >= within {
		return Saw(false, "the fault %s came within %s of the cut", f.kind.fault, words.Duration(within))
	}
	return Seen(f.kind.begins+" %s after the cut", lists.And(f.nodes), words.Duration(after))
}

// setCuts cuts exactly the given links, and restores all others.
func (s *Links) setCuts(pairs []faultspec.Pair) { s.replacePartition(Partition, pairs) }

// replacePartition replaces the active partition by one that cuts the given links. It begins the new partition before
// it ends the old one, so that a link which both of them cut is never open.
func (s *Links) replacePartition(kind Kind, pairs []faultspec.Pair) {
	if !s.core.isActive() {
		return
	}
	s.checkTail()
	former := s.attempt.partition
	s.attempt.partition = nil
	s.attempt.cuts = pairs
	if len(pairs) > 0 {
		s.attempt.partition = s.faults.Inject(kind.With("pairs", pairList(pairs)))
	}
	if former != nil {
		s.faults.End(former)
		s.faults.AwaitHealed(former)
	}
	s.endHandicap()
}

// checkTail reports the writes of a [Clients.Tail] that were acknowledged. It is called before the links change, and at
// the end of a script, because no quorum can commit them until then.
func (s *Links) checkTail() {
	s.core.forbidAcknowledgement(s.core.acknowledgedOf(s.attempt.tail))
	s.attempt.tail = Writes{}
}

// handicapSpare connects the [spare] only to the node that is to win an election. The spare's log is as good as that
// node's, so it could otherwise win itself. This lasts until [Links.endHandicap] or the next move on the links.
func (s *Links) handicapSpare(node string) {
	if s.nodes.attempt.spare.node == "" || s.attempt.handicap != nil {
		return
	}
	s.nodes.moveSpare(node)
	pairs := linksBothWays(s.nodes.attempt.spare.node, s.nodes.Others(node))
	s.attempt.handicap = s.faults.Inject(Partition.With("pairs", pairList(pairs)))
}

// endHandicap undoes [Links.handicapSpare], if that is in effect.
func (s *Links) endHandicap() {
	if handicap := s.attempt.handicap; handicap != nil {
		s.attempt.handicap = nil
		s.faults.End(handicap)
		s.faults.AwaitHealed(handicap)
	}
}

// linksBothWays returns the links from a node to the others, and then those back to it.
func linksBothWays(node string, others []string) []faultspec.Pair {
	own := []string{node}
	return slices.Concat(schedule.Between(own, others), schedule.Between(others, own))
}

// pairList formats links as the value of the parameter "pairs" of a fault.
func pairList(pairs []faultspec.Pair) string { return strings.Join(schedule.PairNames(pairs), ",") }
