package moves

import (
	"cmp"
	"context"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Leaders waits for elections and commits, lets a chosen node win, and transfers the leadership.
type Leaders struct {
	core    *core
	nodes   *Nodes
	links   *Links
	clients *Clients

	// hidesCampaigns is true if no campaign has shown in a status, although there was enough time.
	hidesCampaigns bool
}

// winLimit is how long a script waits for an election that it must see happen, in elections. It allows for
// several split votes in a row. A higher limit would only prolong the attempts in which nobody can win.
const winLimit = 10

// Serve waits until the nodes, which must be a connected quorum, have committed a write, and returns their leader. If
// nothing reveals the leader, then every node accepts writes, and Serve returns the first of the nodes.
func (s *Leaders) Serve(nodes ...string) string {
	if s.core.announce(move{kind: awaitsCommit}).isReplaced && s.core.cluster.Status != nil {
		if winner := s.TryVictory(winLimit, nodes...); winner != "" {
			return winner
		}
	}
	return s.tellLeader(nodes, s.awaitCommit(nodes))
}

// Gather connects the nodes, and is then like [Leaders.Serve].
func (s *Leaders) Gather(nodes ...string) string {
	s.links.Connect(nodes...)
	return s.Serve(nodes...)
}

// TryServe is like [Leaders.Serve] for nodes that may be unable to serve. It returns "" after the time of some
// elections.
func (s *Leaders) TryServe(elections float64, nodes ...string) string {
	first := s.clients.repeat(write, nodes, s.clients.newKey, s.core.timeOf(elections))
	if first == nil {
		s.core.tell("%s commit nothing", lists.And(nodes))
		return ""
	}
	return s.tellLeader(nodes, s.leaderAfter(first, nodes))
}

// Need is like [Leaders.Serve] for a quorum that is no majority without node. The nodes of the quorum must be running,
// and must reach each other and nobody else, because it is reported as a violation if they commit nothing.
func (s *Leaders) Need(node string, quorum ...string) (leader string) {
	if s.core.cluster.Demands.Write == nil || !s.core.isActive() {
		// Nothing can be demanded, so a quorum that does not serve only lets the attempt miss.
		leader = s.TryServe(winLimit, quorum...)
		s.core.Expect(leader != "", "no write succeeded at %s", lists.And(quorum))
		return cmp.Or(leader, quorum[0])
	}
	leader = s.Serve(quorum...)
	// Serve sets the silence only if it has given up on the quorum.
	if s.clients.attempt.silence > 0 {
		s.core.cluster.Demands.Write(s.core.ctx, node, quorum, s.clients.attempt.silence)
	}
	return leader
}

// tellLeader adds to the story who has committed the last write, and notes the term of that write. It returns leader,
// or the first of the nodes if leader is "".
func (s *Leaders) tellLeader(nodes []string, leader string) string {
	committed := keyName(s.clients.attempt.latest.key)
	if leader == "" {
		s.core.tell("%s commit %s", lists.And(nodes), committed)
		return nodes[0]
	}
	term := s.nodes.ledTerm(leader)
	s.clients.attempt.latest.term = term
	s.core.tell("%s leads%s, and commits %s", s.nodes.frontOf(leader), histories.InTerm(" in term %d", term), committed)
	return leader
}

// awaitCommit waits until the nodes have committed a write. It returns their leader, or "" if nothing reveals it
// or the attempt has ended.
func (s *Leaders) awaitCommit(nodes []string) string {
	first := s.clients.insist(write, nodes, s.clients.newKey)
	if first == nil {
		return ""
	}
	return s.leaderAfter(first, nodes)
}

// leaderAfter notes first as the latest acknowledged write, and returns the leader of the nodes that have committed it.
// It returns "" if nothing reveals the leader.
func (s *Leaders) leaderAfter(first *request, nodes []string) (leader string) {
	s.clients.keep(first.key)
	s.clients.noteAcknowledgement(first)
	// statusLag is how long the statuses may take to show the leader of a committed write, in elections.
	const statusLag = 2
	if s.core.cluster.OnlyLeaderWrites {
		leader = s.nodes.noteLeader(first.node)
	} else if s.core.cluster.Status != nil {
		leader = s.nodes.awaitLeader(statusLag, nodes)
	}
	return leader
}

// findLeader finds the leader of a system that reports no roles, by isolating each node in turn. The other nodes still
// commit a write at once unless the isolated node is the leader. If the result is ambiguous, the attempt ends.
func (s *Leaders) findLeader() string {
	// Both times are in elections. The cut is too short to cause an election.
	const cutTime, recoveryTime = 0.25, 0.5
	needed := lists.Filter(s.core.cluster.Nodes, func(node string) bool {
		others := s.nodes.Others(node)
		s.links.setCuts(s.nodes.pairsBetween(others))
		probe := s.clients.send(write, others[0], s.clients.newKey(), s.core.cluster.Election)
		committed := s.core.await(s.core.timeOf(cutTime), probe.succeeded)
		s.links.setCuts(nil)
		s.core.Wait(recoveryTime)
		return !committed
	})
	s.core.Expect(len(needed) == 1, "the leader was not found; %s would reveal it", s.nodes.adviceForRoles())
	if len(needed) == 0 {
		// The attempt has ended, but the rest of the script still needs the name of a node.
		return s.core.cluster.Nodes[0]
	}
	return needed[0]
}

// Elect connects the node with the voters, and waits until it leads and has committed a write. The logs of the voters
// must be older than the node's, so that none of them can win. The attempt ends if one does.
func (s *Leaders) Elect(node string, voters ...string) {
	s.links.Connect(append([]string{node}, voters...)...)
	s.AwaitElected(node, voters...)
}

// ElectAndRead is [Leaders.Elect], followed by a read of the keys at the new leader.
func (s *Leaders) ElectAndRead(node string, voters ...string) {
	s.Elect(node, voters...)
	s.clients.Read(node)
}

// AwaitElected is [Leaders.Elect] for nodes that an earlier move has connected.
func (s *Leaders) AwaitElected(node string, voters ...string) {
	s.clients.expectCandidate(node)
	s.outrunSpare(node, voters)
	leader := s.Serve(append([]string{node}, voters...)...)
	s.nodes.expectSpareDoesNotLead(s.nodes.attempt.leader)
	s.core.Expect(leader == node, "%s became the leader instead of %s", leader, node)
}

// outrunSpare keeps the [spare] away from the voters until the node has won, because the spare could otherwise win
// itself. The wait has a limit, because a spare with a longer log refuses its vote.
func (s *Leaders) outrunSpare(node string, voters []string) {
	if s.nodes.attempt.spare.node != "" && s.core.cluster.Status != nil {
		s.links.handicapSpare(node)
		s.nodes.awaitLeader(winLimit, append([]string{node}, voters...))
		s.links.endHandicap()
	}
}

// Inspect reads the keys from the state of one of three nodes, even if followers never answer from their own state. It
// commits a write on only that node and the helper, so that the third node lags and must elect it.
func (s *Leaders) Inspect(node, helper string) {
	s.Gather(helper, node)
	s.ElectAndRead(node, s.nodes.Others(node, helper)...)
}

// StopAtVictory waits until one of two nodes wins an election, and cuts all links before its first entry arrives. It
// needs [Links.Delay].
func (s *Leaders) StopAtVictory(one, other string) (winner, voter string) {
	winner, voter = one, other
	if s.AwaitVictory(one, other) == other {
		winner, voter = other, one
	}
	s.links.IsolateAll()
	return winner, voter
}

// AwaitVictory returns the first of some nodes that leads, without sending a request to them.
func (s *Leaders) AwaitVictory(nodes ...string) string {
	s.nodes.NeedRoles()
	s.clients.expectCandidate(nodes...)
	if len(nodes) == 1 {
		s.links.handicapSpare(nodes[0])
	}
	winner := s.nodes.awaitLeader(winLimit, nodes)
	s.core.Expect(winner != "", "%s elected no leader", lists.And(nodes))
	s.core.tell("%s wins an election", s.nodes.frontOf(winner))
	return cmp.Or(winner, nodes[0])
}

// TryVictory is like [Leaders.AwaitVictory] for nodes that may be unable to elect a leader. It returns "" after the
// time of some elections.
func (s *Leaders) TryVictory(elections float64, nodes ...string) string {
	s.nodes.NeedRoles()
	winner := s.nodes.awaitLeader(elections, nodes)
	if winner != "" {
		term := s.nodes.ledTerm(winner)
		s.core.tell("%s wins an election%s", s.nodes.frontOf(winner), histories.InTerm(" in term %d", term))
	}
	return winner
}

// campaignTime is the time within which a node without a leader campaigns, in elections. It is more than one, because a
// measured election ends with the shorter of two nodes' timeouts, and a single node may take longer.
const campaignTime = 3

// AwaitCampaign waits until one of the nodes campaigns, and observes that. The nodes must have followed the leader of
// the given term, and ago is the number of elections since they lost it. If the statuses of the system show no
// campaigns, it only waits until one is likely.
func (s *Leaders) AwaitCampaign(ago float64, term uint64, nodes ...string) Observation {
	// minWait leaves time to poll the statuses, even if the campaign is overdue.
	const minWait = 0.1
	// likelyTime is the number of elections after which a campaign is likely. It is not worth waiting longer for one
	// that cannot be seen.
	const likelyTime = 1
	limit := float64(campaignTime)
	if !s.nodes.hasTerms || s.hidesCampaigns {
		limit = likelyTime
	}
	o := Hidden("a node that campaigns keeps its term, as with PreVote, so its status shows no campaign")
	s.core.Watch(max(limit-ago, minWait), func() bool {
		node, status := s.findCandidate(term, nodes)
		if node == "" {
			return false
		}
		o = Seen("%s campaigns%s", node, histories.InTerm(" in term %d", status.Term))
		return true
	})
	s.hidesCampaigns = o.sight == hidden
	return s.nodes.WithTerms(o)
}

// findCandidate returns the first of the nodes that campaigns or has left the given term, with its status. It returns
// "" if there is none, or if the system reports no terms.
func (s *Leaders) findCandidate(term uint64, nodes []string) (string, histories.Status) {
	if !s.nodes.hasTerms {
		return "", histories.Status{}
	}
	for _, node := range nodes {
		status := s.nodes.Status(node)
		if status.Term > term || status.Role == "candidate" || status.Role == "precandidate" {
			return node, status
		}
	}
	return "", histories.Status{}
}

// Transfer requests a transfer of the leadership to a node, and returns without waiting. The request is given up after
// the given number of elections. The returned function observes that the request was not refused at once.
func (s *Leaders) Transfer(to string, elections float64) (accepted func() Observation) {
	s.core.require(s.core.cluster.Transfer != nil, "`transfer` in the system file")
	o := Seen("the request for a transfer to %s was not refused", to)
	accepted = func() (now Observation) {
		s.core.locked(func() { now = o })
		return now
	}
	if !s.core.isActive() {
		return accepted
	}
	// An error within refusalTime, which is in elections, counts as a refusal. A transfer that has begun is usually
	// given up only after an election timeout, so the value must be well below 1.
	const refusalTime = 0.25
	began := s.core.now()
	s.core.tell("a transfer of the leadership to %s is requested", to)
	s.core.cluster.Record(evidence.Request(evidence.TransferRequested, to))
	s.core.work.Go(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, s.core.timeOf(elections))
		defer cancel()
		// An error is no failure of the harness, because a system may refuse a transfer or give it up.
		err := s.core.cluster.Transfer(ctx, to)
		endedAtOnce := s.core.now()-began < s.core.timeOf(refusalTime)
		if err != nil && endedAtOnce {
			s.core.locked(func() { o = Hidden("the request for the transfer failed at once, so none may have begun") })
		}
		return nil
	})
	return accepted
}

// Elections describes the elections that had happened when some nodes lost their majority.
type Elections struct {
	term uint64
	// leader is the node that was last seen to lead. Its status may lag and show its election only later, so that
	// election must not be taken for a new one.
	leader string
}

// Term returns the highest term of the elections.
func (e Elections) Term() uint64 { return e.term }

// ElectionsOf returns the elections that some nodes have seen so far.
func (s *Leaders) ElectionsOf(nodes ...string) Elections {
	return Elections{
		term:   slices.Max(lists.Map(nodes, s.nodes.Term)),
		leader: s.nodes.groupOf(s.nodes.attempt.leader).members[0],
	}
}

// ForbidLeaders records a finding for each of the nodes that has won an election after the earlier ones. None of the
// nodes may have been able to reach a majority since then.
func (s *Leaders) ForbidLeaders(earlier Elections, nodes ...string) {
	for _, node := range nodes {
		status := s.nodes.Status(node)
		leadsLaterTerm := status.Role == "leader" && status.Term > earlier.term
		if s.nodes.hasTerms && leadsLaterTerm && node != earlier.leader {
			s.core.expectMinority(node)
			s.core.forbid(evidence.ScriptForbidden, node, "%s was elected in term %d, although it could reach no majority", node,
				status.Term)
		}
	}
}
