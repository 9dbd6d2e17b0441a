package invariants

import (
	"cmp"
	"maps"
	"slices"
)

// Membership changes: I15. A change is active once it is applied, as in etcd-raft. Three rules make that safe: a
// leader appends no change before it has applied the previous one; no node campaigns with a committed change that
// it has not applied; and the commit of the previous change must be durable on the leader that makes the next one
// (etcd issue 7625).
//
// With [ConfUse] a change may instead be active once it is appended, as in the dissertation. Its leader must then have
// committed an entry of its own term, because an earlier leader may have left another change that it does not know.

// confMark is a configuration with the event that reported it.
type confMark struct {
	conf   *Conf
	source eventRef
}

func (n *node) dropConfEntries(from uint64) {
	for i, m := range n.confEntries {
		if m.index >= from {
			n.confEntries = n.confEntries[:i]
			return
		}
	}
}

func (c *Checker) confAppend(n *node, e *Event) {
	if n.leadership != nil && n.gap == "" {
		c.checks[Membership]++
		if len(n.confEntries) > 0 {
			if before := n.confEntries[len(n.confEntries)-1]; before.index > n.applied && before.index < e.Index {
				c.violated(Membership, []Event{*e, c.indexEvent(before)},
					"%s, leader of term %d, appended the membership change %d before it had applied the change %d.",
					n.name, n.leadership.term, e.Index, before.index)
			}
		}
		if e.Old != nil && e.New != nil {
			if why := e.New.follows(e.Old); why != "" {
				c.violated(Membership, []Event{*e}, "%s, leader of term %d, appended a change from %v to %v: %s.",
					n.name, n.leadership.term, e.Old, e.New, why)
			}
		}
	}
	n.dropConfEntries(e.Index)
	n.confEntries = append(n.confEntries, mark{e.Index, n.at(e)})
}

func (c *Checker) campaign(n *node, e *Event) {
	c.actsIn(n, e)
	if n.gap != "" {
		c.undecide(Membership, n.gap)
		return
	}
	c.checks[Membership]++
	if n.conf != nil && !n.conf.votes(n.name) && n.conf.members(n.name) {
		c.violated(Membership, []Event{*e}, "%s campaigned in term %d, but is a learner in its configuration.",
			n.name, e.Term)
		return
	}
	applied := cmp.Or(e.Applied, n.applied) // a library can hand over entries long before they are applied
	for _, m := range n.confEntries {
		if m.index > applied && m.index <= n.commit {
			c.violated(Membership, []Event{*e, c.indexEvent(m)},
				"%s campaigned in term %d with the committed membership change %d, but had applied only entry %d.",
				n.name, e.Term, m.index, applied)
			return
		}
	}
}

// confEntriesPersisted checks the membership changes in the durable log if this node made the last one
// as the leader. Other nodes may lack the commit index: after a torn write, the disk may have entries
// without the commit index that came with them, and a leader elected afterwards replicates them in this
// state.
func (c *Checker) confEntriesPersisted(n *node, e *Event) {
	for len(n.confEntries) > 1 && n.confEntries[1].index <= min(e.Commit, n.applied, e.UpTo) {
		n.confEntries = n.confEntries[1:]
	}
	if n.leadership == nil {
		return
	}
	for i := len(n.confEntries) - 1; i > 0; i-- {
		later, before := n.confEntries[i], n.confEntries[i-1]
		if later.index > e.UpTo {
			continue
		}
		which := n.log.at(later.index)
		if which == unknown || c.versions.get(later.index, which).term != n.leadership.term {
			return
		}
		c.checks[Membership]++
		if before.index > max(e.Commit, n.snapshot) { // the content of a snapshot is committed
			c.violated(Membership, []Event{*e, c.indexEvent(later), c.indexEvent(before)},
				"The membership changes %d and %d are both durable on %s, which made the later one, but its durable commit "+
					"index is only %d.",
				before.index, later.index, n.name, e.Commit)
		}
		return
	}
}

func (c *Checker) confApply(n *node, e *Event) {
	c.checks[Membership]++
	if e.Logged != nil && !e.Conf.equal(e.Logged) {
		c.violated(Membership, []Event{*e}, "%s reports the members %v after the change %d, which has requested %v.",
			n.name, e.Conf, e.Index, e.Logged)
		c.wrongConf = n.name + " has reported other members than a change has requested"
	}
	known, had := c.confs[e.Index]
	switch {
	case !had:
		known = confMark{e.Conf, n.at(e)}
		c.confs[e.Index] = known
	case !known.conf.equal(e.Conf):
		c.violated(Membership, []Event{*e, c.confEvent(e.Index, known)},
			"%s and %s have different configurations after entry %d: %v and %v.",
			n.name, c.nodes[known.source.node].name, e.Index, e.Conf, known.conf)
		known.conf = e.Conf
	}
	if n.conf != nil && len(n.conf.Voters) > 0 && n.gap == "" {
		if why := known.conf.follows(n.conf); why != "" {
			c.violated(Membership, []Event{*e}, "%s went from configuration %v to %v: %s.", n.name, n.conf, e.Conf, why)
		}
	}
	if n.pending.index > 0 {
		c.finishCommit(n, known.conf)
	}
	n.conf = known.conf
	n.confs = append(n.confs, confAt{e.Index, known.conf})
	if n.leadership != nil {
		n.leadership.activate(known.conf, e)
		for peer := range n.leadership.views {
			if !known.conf.members(peer) {
				delete(n.leadership.views, peer) // if it is added again, its progress starts anew
			}
		}
	}
}

func (c *Checker) confUse(n *node, e *Event) {
	c.checks[Membership]++
	if e.Logged != nil && !e.Conf.equal(e.Logged) {
		c.violated(Membership, []Event{*e}, "%s uses the configuration %v, but its log or its snapshot has %v.",
			n.name, e.Conf, e.Logged)
	}
	if e.Old != nil && len(e.Old.Voters) > 0 {
		if why := e.Conf.follows(e.Old); why != "" {
			c.violated(Membership, []Event{*e}, "%s went from configuration %v to %v: %s.", n.name, e.Old, e.Conf, why)
		}
	}
	n.conf = e.Conf
	r := n.leadership
	if r == nil {
		return
	}
	r.activate(e.Conf, e)
	if e.Index == 0 {
		return
	}
	n.replaced = confAt{e.Index, e.Old}
	if r.commits.index == 0 {
		c.violated(Membership, []Event{*e, *r.event},
			"%s, leader of term %d, appended the membership change %d before it had committed an entry of its term.",
			n.name, r.term, e.Index)
	}
}

func (c *Checker) confEvent(index uint64, m confMark) Event {
	e := c.event(m.source)
	e.Index, e.Conf = index, m.conf
	return e
}

// changeBefore returns which of the changes, by index, made the active configuration at an index.
func changeBefore(changes []uint64, index uint64) (at uint64, known bool) {
	i, exact := slices.BinarySearch(changes, index)
	if exact {
		return index, true
	}
	if i == 0 {
		return 0, false
	}
	return changes[i-1], true
}

func (c *Checker) confChanges() []uint64 { return slices.Sorted(maps.Keys(c.confs)) }
