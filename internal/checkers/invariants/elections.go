package invariants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Terms, votes and leaders: I1 to I5, I10, and the votes of I13.

// ballot is a durable vote.
type ballot struct {
	candidate string
	source    eventRef
	// second is the last other candidate for whom a vote was reported as a violation.
	second string
	// low is the lowest last position that the voter's log can have had when it decided.
	low      Position
	lowKnown bool
	// isPersisted is true if a [Persist] event has had the vote. cleared is a later one of its term without any.
	isPersisted bool
	cleared     *Event
}

func (c *Checker) durableTerm(n *node, e *Event) {
	c.checks[TermMonotone]++
	if e.Term < n.term {
		before := c.event(n.termEvent)
		before.Term = n.term
		c.violated(TermMonotone, []Event{*e, before}, "The term of %s fell from %d to %d, although it had to be durable.",
			n.name, n.term, e.Term)
	}
	if e.Term != n.term {
		n.term, n.termEvent = e.Term, n.at(e)
	}
}

// actsIn records that the node acted in a term, which need not be durable.
func (c *Checker) actsIn(n *node, e *Event) {
	c.checks[TermMonotone]++
	if e.Term < max(n.term, n.memoryTerm) {
		before := c.event(n.termEvent)
		before.Term = n.term
		c.violated(TermMonotone, []Event{*e, before}, "%s acted in term %d after it had been in term %d.",
			n.name, e.Term, max(n.term, n.memoryTerm))
	}
	n.memoryTerm = max(n.memoryTerm, e.Term)
}

func (c *Checker) durableVote(n *node, term uint64, candidate string, at eventRef) {
	key := nodeTerm{n.number, term}
	c.checks[OneVote]++
	before := c.ballots[key]
	if before == nil {
		c.ballots[key] = &ballot{candidate: candidate, source: at, low: n.low, lowKnown: n.gap == ""}
		return
	}
	if before.candidate != candidate {
		now := c.event(at)
		now.Term, now.Candidate = term, candidate
		c.votedTwice(n, now, candidate, before)
	}
}

func (c *Checker) votedTwice(n *node, now Event, candidate string, before *ballot) {
	if before.second == candidate {
		return // Several events repeat one vote.
	}
	before.second = candidate
	earlier := c.event(before.source)
	earlier.Term, earlier.Candidate = now.Term, before.candidate
	c.violated(OneVote, []Event{now, earlier}, "%s voted for both %s and %s in term %d.",
		n.name, before.candidate, candidate, now.Term)
}

func (c *Checker) voteSend(n *node, e *Event) {
	b := c.ballots[nodeTerm{n.number, e.Term}]
	switch {
	case n.gap != "":
		c.undecide(PersistBeforeSend, n.gap)
	case n.term < e.Term:
		c.checks[PersistBeforeSend]++
		before := c.event(n.termEvent)
		before.Term = n.term
		c.violated(PersistBeforeSend, []Event{*e, before},
			"%s answered the vote request of %s in term %d, but its durable term is %d.", n.name, e.To, e.Term, n.term)
	case e.Granted && b == nil && n.term == e.Term: // with a later durable term, it cannot vote in this one again
		c.checks[PersistBeforeSend]++
		c.violated(PersistBeforeSend, []Event{*e}, "%s sent %s its vote in term %d, but the vote is not durable.",
			n.name, e.To, e.Term)
	default:
		c.checks[PersistBeforeSend]++
	}
	if !e.Granted {
		return
	}
	key := link{n.number, e.To, e.Term}
	if _, known := c.granted[key]; !known {
		c.granted[key] = n.at(e)
	}
	if b == nil {
		c.durableVote(n, e.Term, e.To, n.at(e)) // or a second vote would not be detected
		// A later term replaced the vote before it was written: the log at the decision is unknown.
		c.ballots[nodeTerm{n.number, e.Term}].lowKnown = false
		return
	}
	c.checks[OneVote]++
	if b.candidate != e.To {
		c.votedTwice(n, *e, e.To, b)
		return
	}
	c.upToDate(n, e, b)
}

// upToDate compares the candidate's log with the voter's (Raft paper 5.4.1). The response is sent when
// the vote is durable, and by then another leader of the term may have appended to the voter's log. So
// the log at the time of the decision counts.
func (c *Checker) upToDate(n *node, e *Event, b *ballot) {
	if e.To == n.name || e.CandLast == (Position{}) {
		return
	}
	if !b.lowKnown {
		if n.gap != "" {
			c.undecide(UpToDateVotes, n.gap)
		}
		return
	}
	c.checks[UpToDateVotes]++
	if e.CandLast.Before(b.low) {
		vote := c.event(b.source)
		vote.Term, vote.Candidate = e.Term, b.candidate
		c.violated(UpToDateVotes, []Event{*e, vote},
			"%s voted for %s in term %d, whose log ended with entry %d of term %d, while its own log ended with entry %d of "+
				"term %d.",
			n.name, e.To, e.Term, e.CandLast.Index, e.CandLast.Term, b.low.Index, b.low.Term)
	}
}

// leadership is a node's leadership in a term.
type leadership struct {
	nodeTerm
	event *Event // nil: the line is missing
	// collected: the election is among the demands, or was checked; due: at the next checkpoint.
	collected, due bool

	last    id   // the version at event.Last
	commits mark // the highest index it committed
	version id   // at that index, in its log
	active  []activeConf
	claims  []claim
	views   map[string]mark // by follower: the match index
	matches map[string]mark // the highest match indexes, including removed members
}

// activeConf is a configuration of a leader, with the time from which on it was active.
type activeConf struct {
	conf  *Conf
	since int64
}

func (r *leadership) activate(conf *Conf, e *Event) {
	r.active = append(r.active, activeConf{conf, e.Time})
}

func (r *leadership) confs() []*Conf {
	var confs []*Conf
	if r.event != nil && r.event.Conf != nil {
		confs = append(confs, r.event.Conf)
	}
	for _, claim := range r.claims {
		if claim.conf != nil {
			confs = append(confs, claim.conf)
		}
	}
	return confs
}

func (c *Checker) leadershipOf(n *node, term uint64) *leadership {
	if n.leadership != nil && n.leadership.term == term {
		return n.leadership
	}
	key := nodeTerm{n.number, term}
	r := c.leaderships[key]
	if r == nil {
		r = &leadership{nodeTerm: key, last: unknown, version: unknown}
		c.leaderships[key] = r
	}
	return r
}

func (c *Checker) leadershipsByTerm() []*leadership {
	return slices.SortedFunc(maps.Values(c.leaderships), func(a, b *leadership) int {
		return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(c.nodes[a.node].name, c.nodes[b.node].name))
	})
}

func (c *Checker) leader(n *node, e *Event) {
	c.actsIn(n, e)
	c.checks[ElectionSafety]++
	if other, had := c.leaders[e.Term]; !had {
		c.leaders[e.Term] = *e
	} else if other.Node == e.Node {
		c.violated(ElectionSafety, []Event{*e, other}, "%s became leader of term %d twice.", n.name, e.Term)
	} else {
		c.violated(ElectionSafety, []Event{*e, other}, "%s and %s both became leader of term %d.",
			e.Node, other.Node, e.Term)
	}
	r := c.leadershipOf(n, e.Term)
	last := n.log.at(e.Last)
	if e.Hash != 0 || e.Last == 0 {
		last = c.addEntry(n, e, e.Last, e.LastTerm, n.log.at(max(e.Last, 1)-1))
	}
	if r.event == nil {
		event := *e
		r.event, r.last = &event, last
		c.elected = append(c.elected, r)
	}
	n.leadership = r
	r.activate(e.Conf, e)
	if c.options.OneClock {
		c.finishElection(r)
		c.leadsDurably(n, e)
	}
	if e.Conf != nil && (n.conf == nil || !n.conf.equal(e.Conf)) {
		n.conf = e.Conf
	}
}

// leadsDurably checks that the term of a new leader is durable (I13). Otherwise the node can lose the term in a crash,
// and the same votes elect it again.
func (c *Checker) leadsDurably(n *node, e *Event) {
	if n.gap != "" {
		return
	}
	c.checks[PersistBeforeSend]++
	if n.term < e.Term {
		c.violated(PersistBeforeSend, []Event{*e}, "%s became leader of term %d, but its durable term is %d.",
			n.name, e.Term, n.term)
	}
}

// finishElection checks an election against the votes that were sent (I3).
func (c *Checker) finishElection(r *leadership) {
	conf, name := r.event.Conf, r.event.Node
	if conf == nil || len(conf.Voters) == 0 {
		c.undecide(VoteQuorum, "the configuration in which "+name+" was elected is unknown")
		return
	}
	if c.wrongConf != "" {
		c.undecide(VoteQuorum, c.wrongConf)
		return
	}
	// A node may lead until the change that takes its vote is committed (dissertation 4.2.2).
	wasVoter := r.event.Old != nil && r.event.Old.votes(name)
	if !conf.votes(name) && !wasVoter {
		c.checks[VoteQuorum]++
		c.violated(VoteQuorum, []Event{*r.event},
			"%s became leader of term %d, but is not a voter in its configuration.", name, r.term)
		return
	}
	evidence := []Event{*r.event}
	voted := func(voter string) bool {
		_, sent := c.vote(voter, name, r.term)
		return sent && slices.Contains(r.event.Voters, voter)
	}
	for _, voter := range r.event.Voters {
		if at, sent := c.vote(voter, name, r.term); sent {
			e := c.event(at)
			e.Term, e.To, e.Granted = r.term, name, true
			evidence = append(evidence, e)
		}
	}
	if !conf.quorum(voted) {
		silent := lists.Filter(r.event.Voters, func(voter string) bool { return !voted(voter) })
		if why := c.missingTraces(silent...); why != "" {
			c.undecide(VoteQuorum, why)
			return
		}
		c.violated(VoteQuorum, evidence, "%s became leader of term %d with the votes of %s, but %s.",
			name, r.term, lists.And(r.event.Voters), c.missingQuorum(r, silent))
	}
	c.checks[VoteQuorum]++
}

// missingQuorum returns why the votes that a leader counted did not elect it. silent are its voters that
// did not send it a vote.
func (c *Checker) missingQuorum(r *leadership, silent []string) string {
	conf := r.event.Conf
	if conf.quorum(func(voter string) bool { return slices.Contains(r.event.Voters, voter) }) {
		var why []string
		for _, voter := range silent {
			reason := voter + " never sent its vote"
			if voter == r.event.Node {
				reason = voter + " never voted for itself"
			}
			if ballot := c.ballots[nodeTerm{c.byName[voter].number, r.term}]; ballot != nil && ballot.candidate != r.event.Node {
				reason = voter + " voted for " + ballot.candidate
			}
			why = append(why, reason)
		}
		return strings.Join(why, ", ") + fmt.Sprintf(", and the others are not a quorum of %s", conf)
	}
	return fmt.Sprintf("that is not a quorum of %s", conf)
}

func (c *Checker) vote(voter, candidate string, term uint64) (at eventRef, sent bool) {
	n := c.byName[voter]
	if n == nil {
		return eventRef{}, false
	}
	at, sent = c.granted[link{n.number, candidate, term}]
	return at, sent
}

// finishCompleteness checks that each leader, at its election, had every entry that leaders of lower
// terms ever committed (I10; Raft paper 5.4.3). The term of the commit counts: an entry of term 2 that
// the leader of term 4 commits may be missing from the log of a leader of term 3 that was partitioned
// before the entry arrived.
func (c *Checker) finishCompleteness(leaderships []*leadership) {
	var highest *leadership // of lower terms, by its highest committed index
	for i := 0; i < len(leaderships); {
		end := i
		for end < len(leaderships) && leaderships[end].term == leaderships[i].term {
			end++
		}
		for _, r := range leaderships[i:end] {
			if highest != nil && r.due {
				c.complete(r, highest)
			}
		}
		for _, r := range leaderships[i:end] {
			if r.commits.index > 0 && (highest == nil || r.commits.index > highest.commits.index) {
				highest = r
			}
		}
		i = end
	}
}

func (c *Checker) complete(r, before *leadership) {
	at := before.commits.index
	committed := c.indexEvent(before.commits)
	committed.Term, committed.Role = before.term, "leader"
	evidence := []Event{*r.event, committed}
	if r.event.Last < at {
		c.checks[LeaderCompleteness]++
		c.violated(LeaderCompleteness, evidence,
			"%s became leader of term %d with a log that ends at entry %d, but %s committed entry %d in the earlier term %d.",
			r.event.Node, r.term, r.event.Last, committed.Node, at, before.term)
		return
	}
	own := unknown
	if r.last != unknown {
		own = c.versions.ancestor(r.event.Last, r.last, at)
	}
	if own == unknown || before.version == unknown {
		why := cmp.Or(c.missingTraces(r.event.Node, committed.Node),
			"the log of "+r.event.Node+" at its election is unknown")
		c.undecide(LeaderCompleteness, why)
		return
	}
	c.checks[LeaderCompleteness]++
	if own != before.version {
		evidence = append(evidence, c.versionEvent(at, c.versions.get(at, own)),
			c.versionEvent(at, c.versions.get(at, before.version)))
		c.violated(LeaderCompleteness, evidence,
			"%s became leader of term %d with a log that differs, at or before entry %d, from what %s committed in term %d.",
			r.event.Node, r.term, at, committed.Node, before.term)
	}
}
