package moves

import (
	"cmp"
	"context"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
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

// winLimit is how long a script waits for an election that it must see happen, in elections.
const winLimit = 10

// Serve waits until a quorum has committed a write, and returns its leader. If nothing reveals that, any node serves
// like a leader, and Serve returns the first.
func (s *Leaders) Serve(nodes ...string) string {
	return s.tellLeader(nodes, s.serve(nodes))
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

// Need is like [Leaders.Serve] for a majority of the voters that needs one of its nodes. They must be running, and must
// reach each other and nobody else, because it is a violation if they commit nothing.
func (s *Leaders) Need(node string, quorum ...string) (leader string) {
	if s.core.cluster.Demands.Write == nil || !s.core.isActive() {
		leader = s.TryServe(winLimit, quorum...)
		s.core.Expect(leader != "", "no write succeeded at %s", lists.And(quorum))
		return cmp.Or(leader, quorum[0])
	}
	leader = s.Serve(quorum...)
	if s.clients.attempt.silence > 0 {
		s.core.cluster.Demands.Write(s.core.ctx, node, quorum, s.clients.attempt.silence)
	}
	return leader
}

// tellLeader tells who has committed the last write, and returns that leader, or else the first of the nodes.
func (s *Leaders) tellLeader(nodes []string, leader string) string {
	committed := keyName(s.clients.attempt.latest.key)
	if leader == "" {
		s.core.tell("%s commit %s", lists.And(nodes), committed)
		return nodes[0]
	}
	term := s.nodes.Term(leader)
	s.clients.attempt.latest.term = term
	s.core.tell("%s leads%s, and commits %s", leader, histories.InTerm(" in term %d", term), committed)
	return leader
}

// serve waits until some nodes have committed a write. It returns their leader, or "" if nothing reveals it.
func (s *Leaders) serve(nodes []string) string {
	first := s.clients.insist(write, nodes, s.clients.newKey)
	if first == nil {
		return ""
	}
	return s.leaderAfter(first, nodes)
}

// leaderAfter notes the first write that some nodes have committed, and returns their leader, or "".
func (s *Leaders) leaderAfter(first *request, nodes []string) (leader string) {
	s.clients.keep(first.key)
	s.clients.noteAcknowledgement(first)
	if s.core.cluster.OnlyLeaderWrites {
		leader = s.nodes.noteLeader(first.node)
	} else if s.core.cluster.Status != nil {
		leader = s.nodes.awaitLeader(2, nodes)
	}
	return leader
}

// findLeader finds a leader that nothing reveals. The others commit at once without any node but the leader, and each
// cut is too short for an election.
func (s *Leaders) findLeader() string {
	needed := lists.Filter(s.core.cluster.Nodes, func(node string) bool {
		others := s.nodes.Others(node)
		s.links.setCuts(s.nodes.pairsBetween(others))
		probe := s.clients.send(write, others[0], s.clients.newKey(), s.core.cluster.Election)
		committed := s.core.await(s.core.timeOf(0.25), probe.succeeded)
		s.links.setCuts(nil)
		s.core.Wait(0.5)
		return !committed
	})
	s.core.Expect(len(needed) == 1, "the leader was not found; %s would reveal it", s.nodes.adviceForRoles())
	return append(needed, s.core.cluster.Nodes...)[0]
}

// Elect connects a node only to voters whose logs are older, so that no other one can win, and waits for its commit.
func (s *Leaders) Elect(node string, voters ...string) {
	s.links.Connect(append([]string{node}, voters...)...)
	s.AwaitElected(node, voters...)
}

// AwaitElected is [Leaders.Elect] for nodes that an earlier move has connected.
func (s *Leaders) AwaitElected(node string, voters ...string) {
	s.clients.expectCandidate(node)
	s.outrunSpare(node, voters)
	leader := s.Serve(append([]string{node}, voters...)...)
	s.nodes.expectNoSpare(s.nodes.attempt.leader)
	s.core.Expect(leader == node, "%s became the leader instead of %s", leader, node)
}

// outrunSpare waits until a node has won before the spare could. The wait has a limit, because the spare refuses its
// vote if it has a further entry.
func (s *Leaders) outrunSpare(node string, voters []string) {
	if s.nodes.attempt.spare.node != "" && s.core.cluster.Status != nil {
		s.links.handicapSpare(node)
		s.nodes.awaitLeader(winLimit, append([]string{node}, voters...))
		s.links.endHandicap()
	}
}

// Inspect reads the state of one of three nodes, even if followers never answer from their own. It commits a write on
// that node and a helper alone, and then lets the third node elect it.
func (s *Leaders) Inspect(node, helper string) {
	s.links.Connect(helper, node)
	s.Serve(helper, node)
	s.Elect(node, s.nodes.Others(node, helper)...)
	s.clients.Read(node)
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
	s.core.tell("%s wins an election", winner)
	return cmp.Or(winner, nodes[0])
}

// TryVictory is like [Leaders.AwaitVictory] for nodes that may be unable to elect a leader. It returns "" after the
// time of some elections.
func (s *Leaders) TryVictory(elections float64, nodes ...string) string {
	s.nodes.NeedRoles()
	winner := s.nodes.awaitLeader(elections, nodes)
	if winner != "" {
		s.core.tell("%s wins an election%s", winner, histories.InTerm(" in term %d", s.nodes.Term(winner)))
	}
	return winner
}

// campaignTime is the time within which a node without a leader campaigns, in elections. A measured election ends with
// the shorter of two timeouts.
const campaignTime = 3

// AwaitCampaign waits until one of some nodes, which had followed the leader of a term and have lost it some elections
// ago, campaigns. If the statuses do not show that, it waits until that is likely.
func (s *Leaders) AwaitCampaign(ago float64, term uint64, nodes ...string) Observation {
	limit := float64(campaignTime)
	if !s.nodes.hasTerms || s.hidesCampaigns {
		limit = 1
	}
	o := Hidden("a node that campaigns keeps its term, as with PreVote, so its status shows no campaign")
	campaigns := func(node string) bool {
		status := s.nodes.Status(node)
		does := status.Term > term || status.Role == "candidate" || status.Role == "precandidate"
		if does {
			o = Seen("%s campaigns%s", node, histories.InTerm(" in term %d", status.Term))
		}
		return does
	}
	s.core.Watch(max(limit-ago, 0.1), func() bool { return s.nodes.hasTerms && slices.ContainsFunc(nodes, campaigns) })
	s.hidesCampaigns = o.sight == hidden
	return s.nodes.WithTerms(o)
}

// Transfer asks for a transfer of the leadership, for the time of some elections at most. It does not wait.
// The result observes, when it is called, that the request was not refused at once.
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
	began := s.core.now()
	s.core.tell("a transfer of the leadership to %s is requested", to)
	s.core.cluster.Record(evidence.Request(evidence.TransferRequested, to))
	s.core.work.Go(func(ctx context.Context) error {
		ctx, cancel := s.core.cluster.Clock.WithTimeout(ctx, s.core.timeOf(elections))
		defer cancel()
		err := s.core.cluster.Transfer(ctx, to) // A system may refuse it, and the script observes who leads.
		if err != nil && s.core.now()-began < s.core.timeOf(0.25) {
			s.core.locked(func() { o = Hidden("the request for the transfer failed at once, so none may have begun") })
		}
		return nil
	})
	return accepted
}

// Elections describes the elections that had happened when some nodes lost their majority.
type Elections struct {
	term uint64
	// leader has committed last. Its status may lag, and then shows that election only later.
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

// ForbidLeaders reports a further election of one of some nodes, which have reached no majority since.
func (s *Leaders) ForbidLeaders(earlier Elections, nodes ...string) {
	for _, node := range nodes {
		status := s.nodes.Status(node)
		if s.nodes.hasTerms && status.Role == "leader" && status.Term > earlier.term && node != earlier.leader {
			s.core.expectMinority(node)
			s.core.forbid(evidence.ScriptForbidden, node, "%s was elected in term %d, although it could reach no majority", node,
				status.Term)
		}
	}
}
