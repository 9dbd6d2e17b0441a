package invariants

import (
	"cmp"
	"fmt"
	"slices"
)

// The commit rule (I9) and the leader's view of its followers (I18).

// claim is a leader's commit in a configuration, to be checked with the acknowledgements of the
// followers.
type claim struct {
	index      uint64
	source     eventRef
	first      mark // It is the earliest of the similar commits for which the claim stands.
	leadership *leadership
	conf       *Conf
	// alternative is the configuration that became active right after: a commit that a membership change
	// makes possible may be traced before the change. Or it is the one before a change that is active although it is
	// not committed, which may still commit the entries up to that change.
	alternative *Conf
	self        bool // the leader's own log was durable up to index
	early       bool // the leader did not know of a quorum yet
}

// ack is the highest index that a node acknowledged to a leader in a term.
type ack struct {
	index  uint64
	source eventRef
}

// leaderCommits checks a leader's commit as far as its own trace allows, and stores the claim for
// Finish.
func (c *Checker) leaderCommits(n *node, e *Event) {
	r := c.leadershipOf(n, e.Term)
	own := n.log.at(e.Index)
	if e.Index > r.commits.index {
		r.commits, r.version = mark{e.Index, n.at(e)}, own
	}
	switch {
	case n.gap != "":
		c.undecide(CommitRule, n.gap)
		return
	case n.leadership != r:
		c.undecide(CommitRule, "the trace does not contain the election of "+n.name+" in the term of its commit")
		return
	case n.conf == nil || len(n.conf.Voters) == 0:
		c.undecide(CommitRule, "the configuration of "+n.name+" as leader is unknown")
		return
	}
	if own != unknown {
		c.checks[CommitRule]++
		if v := c.versions.get(e.Index, own); v.term != e.Term {
			c.violated(CommitRule, []Event{*e, c.versionEvent(e.Index, v)},
				"%s, leader of term %d, committed up to entry %d, which is of term %d: only entries of its own term may be "+
					"committed by counting replicas.",
				n.name, e.Term, e.Index, v.term)
		}
	}
	n.pending = claim{index: e.Index, source: n.at(e), leadership: r, conf: n.conf, self: n.durable >= e.Index}
	if e.Index <= n.replaced.index {
		n.pending.alternative = n.replaced.conf
	}
}

// known reports whether the leader knew of a quorum for its commit.
func (k *claim) known(leader string) bool {
	matches := func(member string) bool {
		return member == leader && k.self || member != leader && k.leadership.views[member].index >= k.index
	}
	return k.quorum(matches)
}

// quorum reports whether the agreeing members are a quorum of one of the claim's configurations.
func (k *claim) quorum(agrees func(member string) bool) bool {
	return k.conf.quorum(agrees) || k.alternative != nil && k.alternative.quorum(agrees)
}

// ackOf returns the highest acknowledgement of a member to a leader.
func (c *Checker) ackOf(member string, r *leadership) ack {
	if n := c.byName[member]; n != nil {
		return c.acks[link{n.number, c.nodes[r.node].name, r.term}]
	}
	return ack{}
}

// finishCommit stores the pending commit with the configuration that became active right after it, if
// any. Of similar claims, the highest is enough.
func (c *Checker) finishCommit(n *node, next *Conf) {
	k := n.pending
	n.pending = claim{}
	k.alternative = cmp.Or(next, k.alternative)
	k.early = !k.known(n.name)
	k.first = mark{k.index, k.source}
	if c.options.OneClock {
		c.finishClaim(k.leadership, &k)
	}
	claims := k.leadership.claims
	for i := len(claims) - 1; i >= 0 && i >= len(claims)-maxSimilarClaims; i-- {
		o := &claims[i]
		if o.conf == k.conf && o.alternative == k.alternative && o.self == k.self && o.early == k.early {
			o.index, o.source = k.index, k.source
			return
		}
	}
	k.leadership.claims = append(claims, k)
}

// maxSimilarClaims is the number of last claims to compare with a new one.
const maxSimilarClaims = 4

func (c *Checker) finishCommits(leaderships []*leadership) {
	var highest mark // of all leaders
	for _, r := range leaderships {
		highest.raise(r.commits.index, r.commits.source)
	}
	for i := range c.due.claims {
		c.finishClaim(c.due.claims[i].leadership, &c.due.claims[i])
	}
	if c.due.followed.index == 0 || c.options.OneClock { // see followsLeader
		return
	}
	c.checks[CommitRule]++
	if c.due.followed.index <= highest.index {
		return
	}
	if why := c.missingTraces(c.allNodes()...); why != "" {
		c.undecide(CommitRule, why)
		return
	}
	e := c.indexEvent(c.due.followed)
	evidence := []Event{e}
	if highest.index > 0 {
		evidence = append(evidence, c.indexEvent(highest))
	}
	c.violated(CommitRule, evidence, "%s considers entry %d committed, but no leader committed more than entry %d.",
		e.Node, e.Index, highest.index)
}

// finishClaim checks that a quorum had acknowledged a committed entry.
func (c *Checker) finishClaim(r *leadership, k *claim) {
	if c.wrongConf != "" {
		c.undecide(CommitRule, c.wrongConf)
		return
	}
	leader := c.nodes[r.node].name
	c.checks[CommitRule]++
	early := k.early && c.nodes[r.node].reportsProgress
	acknowledged := func(member string) bool {
		if member == leader {
			return k.self
		}
		return c.ackOf(member, r).index >= k.index
	}
	if !early && k.quorum(acknowledged) {
		return
	}
	commit := mark{k.index, k.source}
	if early { // All of the similar commits were early, and a reader looks for the cause before the first.
		commit = k.first
	}
	e := c.indexEvent(commit)
	e.Term, e.Role = r.term, "leader"
	evidence := []Event{e}
	if early {
		c.violated(CommitRule, evidence,
			"%s, leader of term %d, committed entry %d before it knew of a quorum of %v with the entry.",
			leader, r.term, commit.index, k.conf)
		return
	}
	var silent []string
	k.quorum(func(member string) bool {
		if member != leader && !acknowledged(member) && !slices.Contains(silent, member) {
			silent = append(silent, member)
			if a := c.ackOf(member, r); a.index > 0 {
				evidence = append(evidence, c.ackEvent(a, leader, r.term))
			}
		}
		return acknowledged(member)
	})
	if why := c.missingTraces(silent...); why != "" {
		c.undecide(CommitRule, why)
		return
	}
	own := ""
	if !k.self {
		own = ", and which was not durable on the leader itself"
	}
	earlier := ""
	if k.first.index < k.index { // Without one clock, an acknowledgement that came too late cannot be told from others.
		earlier = fmt.Sprintf(" Its earlier commits, from entry %d on, may have been too early as well.", k.first.index)
	}
	c.violated(CommitRule, evidence,
		"%s, leader of term %d, committed entry %d, which %v never acknowledged in that term%s: "+
			"the others are not a quorum of %v.%s",
		leader, r.term, k.index, silent, own, k.conf, earlier)
}

// followsLeader checks that a leader had committed what a node regards as committed.
func (c *Checker) followsLeader(n *node, e *Event, index uint64) {
	if !c.options.OneClock {
		return // see finishCommits
	}
	c.checks[CommitRule]++
	if index > c.committed.index {
		evidence := []Event{*e}
		if c.committed.index > 0 {
			evidence = append(evidence, c.indexEvent(c.committed))
		}
		c.violated(CommitRule, evidence, "%s considers entry %d committed, but no leader had committed more than entry %d.",
			n.name, index, c.committed.index)
	}
}

func (c *Checker) ackEvent(a ack, to string, term uint64) Event {
	e := c.event(a.source)
	e.To, e.Term, e.Index = to, term, a.index
	return e
}

func (c *Checker) progress(n *node, e *Event) {
	c.checks[ReplicationView]++
	if e.Match >= e.Next {
		c.violated(ReplicationView, []Event{*e}, "%s has match index %d and next index %d for %s.",
			n.name, e.Match, e.Next, e.Peer)
	}
	r := n.leadership
	if r == nil || r.term != e.Term {
		return
	}
	n.reportsProgress = true
	before := r.views[e.Peer]
	if e.Match < before.index {
		earlier := c.event(before.source)
		earlier.Peer, earlier.Match = e.Peer, before.index
		c.violated(ReplicationView, []Event{*e, earlier}, "The match index of %s on %s fell from %d to %d in term %d.",
			e.Peer, n.name, before.index, e.Match, e.Term)
	}
	if e.Peer == n.name && n.gap == "" && e.Match > n.durable {
		c.violated(ReplicationView, []Event{*e},
			"%s counts its own log as durable up to entry %d, but it is only durable up to entry %d.",
			n.name, e.Match, n.durable)
	}
	if e.Match <= before.index {
		return
	}
	if r.views == nil {
		r.views = make(map[string]mark)
	}
	if r.matches == nil {
		r.matches = make(map[string]mark)
	}
	known := mark{e.Match, n.at(e)}
	r.views[e.Peer] = known
	if c.options.OneClock && e.Peer != n.name {
		c.finishMatch(r, e.Peer, known)
		return
	}
	if known.index > r.matches[e.Peer].index {
		r.matches[e.Peer] = known
	}
}

// finishProgress checks that the match indexes of leaders do not exceed the acknowledgements.
func (c *Checker) finishProgress() {
	for _, m := range c.due.matches {
		if m.peer != c.nodes[m.leadership.node].name {
			c.finishMatch(m.leadership, m.peer, m.mark)
		}
	}
}

func (c *Checker) finishMatch(r *leadership, peer string, m mark) {
	leader := c.nodes[r.node].name
	c.checks[ReplicationView]++
	a := c.ackOf(peer, r)
	if m.index <= a.index {
		return
	}
	if why := c.missingTrace(peer); why != "" {
		c.undecide(ReplicationView, why)
		return
	}
	e := c.event(m.source)
	e.Term, e.Peer, e.Match = r.term, peer, m.index
	evidence := []Event{e}
	if a.index > 0 {
		evidence = append(evidence, c.ackEvent(a, leader, r.term))
	}
	c.violated(ReplicationView, evidence,
		"%s, leader of term %d, has match index %d for %s, which never acknowledged more than entry %d in that term.",
		leader, r.term, m.index, peer, a.index)
}
