package invariants

import "slices"

// Reads without log entries: I16 (dissertation 6.4).

// openRead is a round of reads that is not served yet.
type openRead struct {
	started   eventRef
	committed mark // the highest index committed on any node at the start
	confirmed mark // the index at its confirmation
}

func (c *Checker) readConfirm(n *node, e *Event) {
	if c.confirms == nil {
		c.confirms = make(map[link]int64)
	}
	c.confirms[link{n.number, e.To, e.Term}] = e.Time
}

// quorumSince reports whether a quorum of voters confirmed to one leader that they follow it, at a time or later.
// Otherwise another leader may have committed an entry before that time.
func (c *Checker) quorumSince(start int64) bool {
	for _, r := range slices.Backward(c.elected) {
		leader := c.nodes[r.node].name
		follows := func(voter string) bool {
			n := c.byName[voter]
			if n == nil || voter == leader {
				return voter == leader
			}
			at, confirmed := c.confirms[link{n.number, leader, r.term}]
			return confirmed && at >= start
		}
		for _, a := range slices.Backward(r.active) {
			if a.conf == nil || a.conf.quorum(follows) {
				return true
			}
			if a.since < start {
				break // the earlier ones had been replaced
			}
		}
	}
	return false
}

// maxReads is how many open rounds of a node are kept at least. A node abandons rounds without an event, so older ones
// are discarded.
const maxReads = 1 << 13

func (c *Checker) read(n *node, e *Event) {
	if e.Kind == ReadStart {
		if n.reads == nil || len(n.reads) >= maxReads {
			n.hasDiscardedReads = n.hasDiscardedReads || len(n.olderReads) > 0
			n.olderReads = n.reads
			n.reads = make(map[uint64]openRead)
		}
		n.reads[e.ID] = openRead{started: n.at(e), committed: c.committed}
		return
	}
	rounds := n.reads
	if _, isRecent := rounds[e.ID]; !isRecent {
		rounds = n.olderReads
	}
	r, open := rounds[e.ID]
	switch {
	case !open && n.hasDiscardedReads:
		c.Incomplete(n.name, "it has more open reads than can be checked")
	case !open:
		if n.gap != "" {
			c.undecide(LinearizableReads, n.gap)
		}
	case e.Kind == ReadIndex:
		r.confirmed = mark{e.Index, n.at(e)}
		rounds[e.ID] = r
		if !c.options.OneClock {
			return
		}
		c.checks[LinearizableReads]++
		if e.Index < r.committed.index {
			started := c.event(r.started)
			started.ID = e.ID
			c.violated(LinearizableReads, []Event{*e, c.indexEvent(r.committed), started},
				"A read on %s was confirmed at index %d, but entry %d was committed before it started.",
				n.name, e.Index, r.committed.index)
		} else if c.confirms != nil && !c.quorumSince(r.started.time) {
			started := c.event(r.started)
			started.ID = e.ID
			c.violated(LinearizableReads, []Event{*e, started},
				"A read on %s was confirmed at index %d, but no leader had heard from a quorum since the read started: another "+
					"leader may have committed more.",
				n.name, e.Index)
		}
	default:
		delete(rounds, e.ID)
		c.checks[LinearizableReads]++
		if r.confirmed.source.kind == Other {
			c.violated(LinearizableReads, []Event{*e}, "%s served a read that was not confirmed.", n.name)
			return
		}
		if e.Applied < r.confirmed.index {
			confirmed := c.indexEvent(r.confirmed)
			confirmed.ID = e.ID
			c.violated(LinearizableReads, []Event{*e, confirmed},
				"%s served a read that was confirmed at index %d, but had applied only entry %d.",
				n.name, r.confirmed.index, e.Applied)
		}
	}
}
