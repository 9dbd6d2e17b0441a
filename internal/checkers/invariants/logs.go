package invariants

// Entries of the logs, and their commit and application: I6 to I9, I11, I18.

// addEntry records that a node has an entry, and compares it with other entries of that index and term
// (I6).
func (c *Checker) addEntry(n *node, e *Event, index, term uint64, parent id) id {
	c.checks[LogMatching]++
	which, conflict := c.versions.put(index, term, e.Hash, parent, n.at(e))
	if conflict != nil {
		c.violated(LogMatching, []Event{*e, c.versionEvent(index, conflict)},
			"Two logs differ, although both have an entry %d of term %d.", index, term)
	}
	return which
}

func (c *Checker) append(n *node, e *Event) {
	if n.log.known() && e.Index > n.log.last()+1 {
		c.violated(LogMatching, []Event{*e}, "%s appended entry %d to a log that ended at entry %d.",
			n.name, e.Index, n.log.last())
		n.log = newLog(e.Index-1, unknown)
	}
	if n.leadership != nil {
		c.checks[LeaderAppendOnly]++
		switch {
		case n.log.known() && e.Index <= n.log.last():
			c.violated(LeaderAppendOnly, []Event{*e, *n.leadership.event},
				"%s replaced its entry %d as leader of term %d.", n.name, e.Index, n.leadership.term)
		case e.Term != n.leadership.term:
			c.violated(LeaderAppendOnly, []Event{*e, *n.leadership.event},
				"%s appended an entry of term %d as leader of term %d.", n.name, e.Term, n.leadership.term)
		}
	}
	switch {
	case !n.log.known():
		n.log = newLog(e.Index-1, unknown)
	case e.Index <= n.log.last():
		c.cut(n, e.Index)
	}
	n.log.push(c.addEntry(n, e, e.Index, e.Term, n.log.at(e.Index-1)))
}

func (c *Checker) truncate(n *node, e *Event) {
	if n.leadership != nil {
		c.checks[LeaderAppendOnly]++
		c.violated(LeaderAppendOnly, []Event{*e, *n.leadership.event},
			"%s truncated its log from entry %d on as leader of term %d.", n.name, e.From, n.leadership.term)
	}
	if n.gap == "" {
		c.checks[CommitSafety]++
		if e.From <= n.commit {
			c.violated(CommitSafety, []Event{*e},
				"%s truncated its log from entry %d on, although its commit index was %d.", n.name, e.From, n.commit)
		}
	}
	c.cut(n, e.From)
	if p, known := c.lastPosition(n); known {
		n.lower(p)
	} else {
		n.low = Position{}
	}
}

func (n *node) lower(p Position) {
	if p.Before(n.low) {
		n.low = p
	}
}

func (c *Checker) commit(n *node, e *Event) {
	c.actsIn(n, e)
	if n.gap == "" {
		c.checks[CommitSafety]++
		switch {
		case e.Index < n.commit:
			c.violated(CommitSafety, []Event{*e}, "The commit index of %s fell from %d to %d.",
				n.name, n.commit, e.Index)
		case n.log.known() && e.Index > n.log.last():
			c.violated(CommitSafety, []Event{*e}, "%s considers entry %d committed, but its log ends at entry %d.",
				n.name, e.Index, n.log.last())
		case e.Role != "leader" && e.Role != "bootstrap":
			c.followsLeader(n, e, e.Index)
		}
	}
	c.agree(n, e)
	n.commit = max(n.commit, e.Index)
	c.committed.raise(e.Index, n.at(e))
	switch e.Role {
	case "leader":
	case "bootstrap":
		return // the first entries of the cluster: every node has them, and no leader committed them
	default:
		c.next.followed.raise(e.Index, n.at(e))
		return
	}
	c.leaderCommits(n, e)
}

// agree compares the node's newly committed entries with those of other nodes (I8). It reports the first
// difference, since the later entries differ, too.
func (c *Checker) agree(n *node, e *Event) {
	if !n.log.known() {
		return
	}
	end := min(e.Index, n.log.last())
	for index := max(n.compared, n.log.floor) + 1; index <= end; index++ {
		if !c.committedAs(index, n.log.at(index), e, n) {
			break
		}
	}
	n.compared = max(n.compared, end)
}

func (c *Checker) committedAs(index uint64, which id, e *Event, n *node) bool {
	c.checks[CommitSafety]++
	s := c.versions.slot(index)
	if s.committedAt.kind == Other {
		s.committed, s.committedAt = which, n.at(e)
		return true
	}
	if s.committed == which {
		return true
	}
	later, earlier := *e, c.indexEvent(mark{index, s.committedAt})
	laterEntry := c.versionEvent(index, c.versions.get(index, which))
	earlierEntry := c.versionEvent(index, c.versions.get(index, s.committed))
	name := n.name
	// The traces are not always read in order of time, and the first commit has contradicted nothing.
	if !c.options.OneClock && earlier.Node != name && earlier.Time > later.Time {
		later, earlier = earlier, later
		laterEntry, earlierEntry = earlierEntry, laterEntry
		name = later.Node
	}
	c.violated(CommitSafety, []Event{later, earlier, laterEntry, earlierEntry},
		"%s committed a log that differs, at or before entry %d, from what %s committed in its start %d.",
		name, index, earlier.Node, earlier.Incarnation)
	return false
}

func (c *Checker) apply(n *node, e *Event) {
	if n.gap != "" {
		c.undecide(StateMachine, n.gap)
	} else {
		c.checks[StateMachine]++
		switch {
		case e.Index != n.applied+1:
			c.violated(StateMachine, []Event{*e}, "%s applied entry %d directly after entry %d.",
				n.name, e.Index, n.applied)
		case e.Index > n.commit:
			c.violated(StateMachine, []Event{*e}, "%s applied entry %d, but its commit index was %d.",
				n.name, e.Index, n.commit)
		}
	}
	n.applied = e.Index
	which, own := c.versions.find(e.Index, e.Term, e.Hash), n.log.at(e.Index)
	switch {
	case own == unknown:
		which, _ = c.versions.put(e.Index, e.Term, e.Hash, unknown, n.at(e))
		c.committedAs(e.Index, which, e, n)
	case own != which:
		c.violated(StateMachine, []Event{*e, c.versionEvent(e.Index, c.versions.get(e.Index, own))},
			"%s applied another entry %d than the one in its log.", n.name, e.Index)
	}
	c.digest(n, e, which)
}

// digest compares the state after an entry with that of other nodes.
func (c *Checker) digest(n *node, e *Event, which id) {
	if e.Digest == 0 {
		return
	}
	c.checks[StateMachine]++
	s := c.versions.slot(e.Index)
	if s.digestAt.kind == Other {
		s.digest, s.digestOf, s.digestAt = e.Digest, which, n.at(e)
		return
	}
	if s.digest != e.Digest {
		s.disputed = true
		other := c.event(s.digestAt)
		other.Index, other.Digest = e.Index, s.digest
		why := ""
		if s.digestOf == which {
			why = ", although both applied the same log: the effect of an entry seems to depend on something else, such as a " +
				"clock, randomness or the order of a map"
		}
		c.violated(StateMachine, []Event{*e, other}, "The states of %s and %s differ after entry %d%s.",
			n.name, other.Node, e.Index, why)
	}
}
