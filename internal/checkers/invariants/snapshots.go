package invariants

// Snapshots: I14.

import "slices"

// snapshotMark is the state at an index according to a snapshot or to a node's start.
type snapshotMark struct {
	index, term  uint64
	hash, digest Hash
	conf         *Conf
	source       eventRef
}

func (c *Checker) snapTake(n *node, e *Event) {
	c.addSnapshot(n, e)
	if n.gap != "" {
		c.undecide(Snapshots, n.gap)
		return
	}
	c.checks[Snapshots]++
	if e.Index > n.applied {
		c.violated(Snapshots, []Event{*e}, "%s took a snapshot at entry %d, but had applied only entry %d.",
			n.name, e.Index, n.applied)
	}
	if own := n.confAt(e.Index); own != nil && e.Conf != nil && !own.equal(e.Conf) {
		c.violated(Snapshots, []Event{*e},
			"The snapshot of %s at entry %d has configuration %v, but %v was active there.",
			n.name, e.Index, e.Conf, own)
	}
	n.snapshot = max(n.snapshot, e.Index)
}

// confAt returns the node's configuration after an index; nil if it is unknown.
func (n *node) confAt(index uint64) *Conf {
	for _, v := range slices.Backward(n.confs) {
		if v.index <= index {
			return v.conf
		}
	}
	return nil
}

func (c *Checker) addSnapshot(n *node, e *Event) {
	if e.Conf != nil && e.Logged != nil && !e.Conf.equal(e.Logged) {
		c.violated(Snapshots, []Event{*e}, "The snapshot of %s at entry %d has configuration %v, but its log has %v there.",
			n.name, e.Index, e.Conf, e.Logged)
	}
	c.next.snapshots = append(c.next.snapshots, snapshotMark{
		index: e.Index, term: e.Term, hash: e.Hash, digest: e.Digest, conf: e.Conf, source: n.at(e),
	})
}

func (c *Checker) snapInstall(n *node, e *Event) {
	c.addSnapshot(n, e)
	if n.leadership != nil {
		c.checks[LeaderAppendOnly]++
		c.violated(LeaderAppendOnly, []Event{*e, *n.leadership.event},
			"%s replaced its log by a snapshot as leader of term %d.", n.name, n.leadership.term)
	}
	if e.Last > 0 { // the node keeps its log
		c.checks[Snapshots]++
		n.commit = max(n.commit, e.Index)
		n.applied = max(n.applied, e.Index)
		n.snapshot = max(n.snapshot, e.Index)
		return
	}
	if n.gap != "" {
		c.undecide(Snapshots, n.gap)
	} else {
		c.checks[Snapshots]++
		if e.Index <= n.commit {
			c.violated(Snapshots, []Event{*e},
				"%s replaced its log by a snapshot at entry %d, although its commit index was %d.",
				n.name, e.Index, n.commit)
		}
	}
	if n.log.known() {
		n.truncated = max(n.truncated, n.log.last())
	}
	// Entries beyond the commit index may be missing from the snapshot, which may not be durable yet.
	n.cutAt(cut{from: n.commit + 1, first: n.log.floor, removed: n.log.entries, snapshot: e.Index})
	which, _ := c.versions.put(e.Index, e.Term, e.Hash, unknown, n.at(e))
	n.log = newLog(e.Index, which)
	n.compared, n.durable = e.Index, e.Index
	n.commit, n.applied = e.Index, e.Index
	n.snapshot = max(n.snapshot, e.Index)
	n.lower(Position{e.Term, e.Index})
	n.confEntries = nil
	if e.Conf != nil {
		n.conf = e.Conf
		n.confs = []confAt{{e.Index, e.Conf}}
	}
}

func (c *Checker) compact(n *node, e *Event) {
	if n.gap != "" {
		c.undecide(Snapshots, n.gap)
	} else {
		c.checks[Snapshots]++
		if e.Index > min(n.snapshot, n.applied) {
			c.violated(Snapshots, []Event{*e},
				"%s compacted its log up to entry %d, but its newest snapshot is at entry %d, and it has applied entry %d.",
				n.name, e.Index, n.snapshot, n.applied)
		}
	}
	n.log.compact(e.Index)
}

// finishSnapshots compares snapshots with the entries, states and configurations of the nodes.
func (c *Checker) finishSnapshots() {
	changes := c.confChanges()
	for i := range c.due.snapshots {
		s := &c.due.snapshots[i]
		e := c.event(s.source)
		e.Index, e.Term, e.Hash, e.Digest, e.Conf = s.index, s.term, s.hash, s.digest, s.conf
		if s.hash != 0 {
			c.snapshotState(s, e)
		}
		at, known := changeBefore(changes, s.index)
		if s.conf == nil || !known {
			continue
		}
		invariant := Snapshots
		if s.source.kind == Boot {
			invariant = Membership
		}
		c.checks[invariant]++
		if m := c.confs[at]; !m.conf.equal(s.conf) {
			if why := c.missingTraces(c.allNodes()...); why != "" {
				c.undecide(invariant, why)
				continue
			}
			c.violated(invariant, []Event{e, c.confEvent(at, m)},
				"The state of %s at entry %d has configuration %v, but %v was active there.",
				e.Node, s.index, s.conf, m.conf)
		}
	}
}

func (c *Checker) snapshotState(s *snapshotMark, e Event) {
	slot := c.versions.slot(s.index)
	if slot.committedAt.kind != Other && slot.committed != unknown {
		c.checks[Snapshots]++
		if v := c.versions.get(s.index, slot.committed); v.hash != s.hash || v.term != s.term {
			c.violated(Snapshots, []Event{e, c.versionEvent(s.index, v)},
				"The snapshot of %s at entry %d does not match the committed log.", e.Node, s.index)
		}
	}
	if slot.digestAt.kind != Other && !slot.disputed && s.digest != 0 {
		c.checks[Snapshots]++
		if slot.digest != s.digest {
			other := c.event(slot.digestAt)
			other.Index, other.Digest = s.index, slot.digest
			c.violated(Snapshots, []Event{e, other},
				"The snapshot of %s at entry %d has another state than %s had there.", e.Node, s.index, other.Node)
		}
	}
}
