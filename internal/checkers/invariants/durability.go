package invariants

import (
	"fmt"
	"slices"
)

// Durability (I12), and messages that depend on it (I13).

// cut is a truncated part of the log. Disk writes overlap with changes in memory, so a write that
// completes after a truncation may be an earlier one. It is certainly a later one if it ends with an
// entry that was not in the log before.
type cut struct {
	from      uint64
	removed   []id   // the removed entries
	first     uint64 // index of the first of them
	snapshot  uint64 // index of the snapshot that replaced them; 0: none
	permanent bool   // until the next start
}

// maxCuts bounds the number of cuts without a later write.
const maxCuts = 16

// cut truncates the log from an index on.
func (c *Checker) cut(n *node, from uint64) {
	if n.log.known() {
		n.truncated = max(n.truncated, n.log.last())
	}
	removed := n.log.truncate(from)
	n.cutAt(cut{from: from, first: from, removed: removed})
	n.durable = min(n.durable, from-1)
	n.dropConfEntries(from)
}

func (n *node) cutAt(k cut) {
	n.cuts = append(n.cuts, k)
	n.required.index = min(n.required.index, k.from-1)
	if len(n.cuts) <= maxCuts {
		return
	}
	n.cuts = []cut{{from: n.lowestCut(), permanent: true}}
}

func (n *node) lowestCut() uint64 {
	lowest := uint64(maxIndex)
	for _, k := range n.cuts {
		lowest = min(lowest, k.from)
	}
	return lowest
}

// dropCuts removes the cuts before a disk write, given the last index of the write and its version
// there.
func (n *node) dropCuts(upTo uint64, which id) {
	for len(n.cuts) > 0 {
		k := n.cuts[0]
		if k.permanent || upTo < max(k.from, k.snapshot) || k.had(upTo, which) {
			return
		}
		n.cuts = n.cuts[1:]
	}
	n.cuts = nil
}

func (k *cut) had(index uint64, which id) bool {
	return index >= k.first && index-k.first < uint64(len(k.removed)) && k.removed[index-k.first] == which
}

// mayContain reports whether the disk may have a version: it is in the log, or was there before a cut
// that the disk may not have.
func (n *node) mayContain(index uint64, which id) bool {
	return n.log.at(index) == which || slices.ContainsFunc(n.cuts, func(k cut) bool {
		return k.permanent || k.had(index, which)
	})
}

// require records that a crash must not remove entries up to an index.
func (n *node) require(index uint64, p eventRef) {
	n.required.raise(min(index, n.durable, n.lowestCut()-1), p)
}

func (c *Checker) boot(n *node, e *Event) {
	c.durableTerm(n, e)
	c.bootVote(n, e)
	c.followsLeader(n, e, max(e.Commit, e.SnapIndex))
	log := c.bootLog(n, e)
	c.bootRequired(n, e, &log)
	common := n.log.common(&log)
	fresh := node{
		name: n.name, number: n.number, incarnation: n.incarnation, seq: n.seq, reportsProgress: n.reportsProgress,
		term: n.term, termEvent: n.termEvent, log: log, compared: min(n.compared, common), durable: e.Last, upTo: e.Last,
		upToTerm: e.LastTerm, required: n.required,
		low: Position{e.LastTerm, e.Last}, commit: max(e.Commit, e.SnapIndex), applied: max(e.Applied, e.SnapIndex),
		snapshot: e.SnapIndex, conf: e.Conf, confEntries: n.confEntries,
	}
	*n = fresh
	n.dropConfEntries(common + 1)
	if e.Conf != nil {
		n.confs = []confAt{{n.applied, e.Conf}}
		if n.applied > 0 {
			c.next.snapshots = append(c.next.snapshots, snapshotMark{index: n.applied, conf: e.Conf, source: n.at(e)})
		}
	}
}

func (c *Checker) bootVote(n *node, e *Event) {
	before := c.ballots[nodeTerm{n.number, e.Term}]
	if before != nil {
		c.checks[Durability]++
	}
	switch {
	case before != nil && e.Vote != before.candidate && c.dataLost[e.owner()] != "": // see revertedByFault
	case before != nil && e.Vote != before.candidate:
		vote := c.event(before.source)
		vote.Term, vote.Candidate = e.Term, before.candidate
		c.lostVote(n, e, vote, before)
	case before == nil && e.Vote != "":
		c.durableVote(n, e.Term, e.Vote, n.at(e))
	}
}

// lostVote reports a start without the vote of its term, at the event that first shows the loss. Only that start proves
// it, because a trace may omit the vote from a write that does not change it.
func (c *Checker) lostVote(n *node, boot *Event, vote Event, b *ballot) {
	switch {
	case b.cleared != nil && boot.Vote == "":
		c.violated(Durability, []Event{*b.cleared, vote},
			"%s voted for %s in term %d, but then stored that term without a vote.", n.name, b.candidate, boot.Term)
	case b.isPersisted:
		c.violated(Durability, []Event{*boot, vote},
			"%s voted for %s in term %d, but lost the vote in a restart: its vote is %q.",
			n.name, b.candidate, boot.Term, boot.Vote)
	default:
		c.violated(Durability, []Event{*boot, vote},
			"%s voted for %s in term %d, but no longer had that vote after a restart.", n.name, b.candidate, boot.Term)
	}
}

// bootLog returns the log that the node found on its disk: some earlier state of its log.
func (c *Checker) bootLog(n *node, e *Event) nodeLog {
	if e.Last > 0 && e.Hash == 0 {
		c.Incomplete(n.name, "it does not contain the node's log at a start")
		return newLog(e.Last, unknown)
	}
	which := c.addEntry(n, e, e.Last, e.LastTerm, unknown)
	if c.dataLost[e.owner()] == "" && e.Last > e.SnapIndex && !n.mayContain(e.Last, which) {
		c.Incomplete(n.name, fmt.Sprintf("incarnation %d started with entries that no line contains", e.Incarnation))
	}
	log := nodeLog{floor: e.Last, entries: []id{which}}
	for log.floor > e.SnapIndex && which != unknown {
		which = c.versions.get(log.floor, which).parent
		log.floor--
		log.entries = append(log.entries, which)
	}
	if log.floor == 0 {
		log.entries[len(log.entries)-1] = empty
	}
	slices.Reverse(log.entries)
	return log
}

func (c *Checker) bootRequired(n *node, e *Event, log *nodeLog) {
	needed := n.required.index
	if needed == 0 {
		return
	}
	acknowledged := c.indexEvent(n.required)
	before, after := n.log.at(needed), log.at(needed)
	switch {
	case e.SnapIndex >= needed:
	case e.Last < needed:
		c.violated(Durability, []Event{*e, acknowledged},
			"%s had acknowledged entry %d as durable, but restarted with a log that ends at entry %d.",
			n.name, needed, e.Last)
		n.required = mark{}
	case before != unknown && after != unknown && before != after:
		c.violated(Durability, []Event{*e, acknowledged, c.versionEvent(needed, c.versions.get(needed, before))},
			"%s had acknowledged entry %d as durable, but restarted with a log that differs at or before it.",
			n.name, needed)
		n.required = mark{}
	case after == unknown:
		c.undecide(Durability, "the log of "+n.name+" at the start of an incarnation is unknown")
		return
	}
	c.checks[Durability]++
}

func (c *Checker) persist(n *node, e *Event) {
	c.durableTerm(n, e)
	if e.Vote != "" {
		c.durableVote(n, e.Term, e.Vote, n.at(e))
	}
	switch b := c.ballots[nodeTerm{n.number, e.Term}]; {
	case b == nil:
	case e.Vote != "":
		b.isPersisted = true
		b.cleared = nil
	case b.isPersisted && b.cleared == nil:
		b.cleared = new(*e)
	}
	n.upTo, n.upToTerm = e.UpTo, e.UpToTerm
	c.keepsAcknowledged(n, e)
	if n.gap != "" || !n.log.known() {
		return
	}
	which := n.log.at(e.UpTo)
	if which == unknown || c.versions.get(e.UpTo, which).term != e.UpToTerm && e.UpTo > 0 {
		n.durable = max(n.durable, c.sharedWith(n, e.UpTo, e.UpToTerm))
		return
	}
	n.durable = max(n.durable, e.UpTo)
	n.dropCuts(e.UpTo, which)
	if n.leadership != nil && e.UpToTerm == n.leadership.term {
		// A leader counts its own entries, which cannot have been replaced and restored since.
		n.require(e.UpTo, n.at(e))
	}
	if p, known := c.lastPosition(n); known && len(n.cuts) == 0 && p.Index == e.UpTo {
		n.low = p
	}
	c.confEntriesPersisted(n, e)
}

// keepsAcknowledged checks that a write removes no entry that the node acknowledged in the term of the write. A leader
// never replaces its own entries, and counts an acknowledgement for its whole term. Only exact traces show which term
// belongs to a write.
func (c *Checker) keepsAcknowledged(n *node, e *Event) {
	if !c.options.OneClock || n.acked.term != e.Term {
		return
	}
	c.checks[Durability]++
	if a := c.acks[n.acked]; e.UpTo < a.index && c.dataLost[e.owner()] == "" {
		c.violated(Durability, []Event{*e, c.ackEvent(a, n.acked.to, e.Term)},
			"%s had acknowledged entry %d in term %d, but truncated its log after entry %d in the same term.",
			n.name, a.index, e.Term, e.UpTo)
	}
}

// sharedWith returns up to which index the log on the disk agrees with the one in memory, which has
// changed since.
func (c *Checker) sharedWith(n *node, index, term uint64) uint64 {
	which := c.versions.ofTerm(index, term)
	for ; which != unknown && index > n.log.floor; index-- {
		if n.log.at(index) == which {
			return index
		}
		which = c.versions.get(index, which).parent
	}
	return 0
}

// isOnDisk reports whether the disk has a version. Leaders may have replaced it in memory and put it back since.
func (c *Checker) isOnDisk(n *node, index uint64, which id) bool {
	last := c.versions.ofTerm(n.upTo, n.upToTerm)
	return last != unknown && index <= n.upTo && c.versions.ancestor(n.upTo, last, index) == which
}

// ackSend checks that an acknowledged entry is durable (I13; Raft paper 5.3). The log may have been
// truncated since the node decided to acknowledge: then the write for which the message waited contains
// the entries of a leader with a higher term, and that term.
func (c *Checker) ackSend(n *node, e *Event) {
	key := link{n.number, e.To, e.Term}
	n.acked = key
	if e.Index > c.acks[key].index {
		c.acks[key] = ack{e.Index, n.at(e)}
	}
	if n.gap != "" {
		c.undecide(PersistBeforeSend, n.gap)
		return
	}
	c.checks[PersistBeforeSend]++
	durable := max(n.durable, n.upTo)
	last, known := c.lastPosition(n)
	if which := n.log.at(e.Index); which != unknown && c.versions.get(e.Index, which).term == e.Term &&
		(!known || last.Term == e.Term) { // a later leader may have put the entry back after the message was written
		if !c.isOnDisk(n, e.Index, which) {
			durable = n.durable // the message is about this very entry of its leader
		}
	}
	truncated := e.Index <= n.truncated && e.Term < n.term
	switch {
	case n.term < e.Term:
		before := c.event(n.termEvent)
		before.Term = n.term
		c.violated(PersistBeforeSend, []Event{*e, before},
			"%s acknowledged entry %d in term %d, but its durable term is %d.", n.name, e.Index, e.Term, n.term)
	case e.Index > durable && !truncated:
		c.violated(PersistBeforeSend, []Event{*e},
			"%s acknowledged entry %d, but its log is only durable up to entry %d.", n.name, e.Index, durable)
		return
	}
	n.require(e.Index, n.at(e))
}
