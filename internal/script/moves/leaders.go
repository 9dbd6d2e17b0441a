package moves

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// winLimit is how long a script waits for an election that it must see happen, in elections.
const winLimit = 10

// Begin waits until the whole cluster follows one leader. It returns the leader, and then the other nodes in a random
// order.
func (s *Player) Begin() []string {
	nodes := s.cluster.Nodes
	s.Watch(winLimit, func() bool {
		term := s.Term(nodes[0])
		return !slices.ContainsFunc(nodes[1:], func(node string) bool { return s.Term(node) != term })
	})
	leader := s.serve(nodes)
	if leader == "" {
		leader = s.findLeader()
	}
	s.tell("%s leads%s", leader, histories.InTerm(" in term %d", s.Term(leader)))
	s.writeFirst(leader)
	s.Wait(0.25) // for the followers to learn of the commit
	status := s.Status(leader)
	s.hasRoles = status.Term > 0 // a role without any term may come from an old line of a log
	s.hasTerms = hasCurrentTerm(status)
	s.hasLastIndex = status.Last > 0
	followers := s.Others(leader)
	s.Random.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	return s.formGroups(append([]string{leader}, s.placeWitnesses(followers)...))
}

// findLeader finds a leader that nothing reveals. The others commit at once without any node but the leader, and each
// cut is too short for an election.
func (s *Player) findLeader() string {
	needed := lists.Filter(s.cluster.Nodes, func(node string) bool {
		others := s.Others(node)
		s.setCuts(s.pairsBetween(others))
		probe := s.send(write, others[0], s.newKey(), s.cluster.Election)
		committed := s.await(s.timeOf(0.25), probe.succeeded)
		s.setCuts(nil)
		s.Wait(0.5)
		return !committed
	})
	s.Expect(len(needed) == 1, "the leader was not found; %s would reveal it", s.adviceForRoles())
	return append(needed, s.cluster.Nodes...)[0]
}

// Others returns all nodes of the script but these.
func (s *Player) Others(nodes ...string) []string {
	standsForItself := func(node string) bool { return s.groupOf(node).members[0] == node && !s.isAside(node) }
	return schedule.Without(lists.Filter(s.cluster.Nodes, standsForItself), nodes)
}

// Serve waits until a quorum has committed a write, and returns its leader. If nothing reveals that, any node serves
// like a leader, and Serve returns the first.
func (s *Player) Serve(nodes ...string) string {
	return s.tellLeader(nodes, s.serve(nodes))
}

// tellLeader tells who has committed the last write, and returns that leader, or else the first of the nodes.
func (s *Player) tellLeader(nodes []string, leader string) string {
	committed := keyName(s.attempt.latest.key)
	if leader == "" {
		s.tell("%s commit %s", lists.And(nodes), committed)
		return nodes[0]
	}
	s.attempt.latest.term = s.Term(leader)
	s.tell("%s leads%s, and commits %s", leader, histories.InTerm(" in term %d", s.attempt.latest.term), committed)
	return leader
}

// serve returns the leader, or "".
func (s *Player) serve(nodes []string) string {
	first := s.insist(write, nodes, s.newKey)
	if first == nil {
		return ""
	}
	return s.leaderAfter(first, nodes)
}

// leaderAfter notes the first write that some nodes have committed, and returns their leader, or "".
func (s *Player) leaderAfter(first *request, nodes []string) (leader string) {
	s.keep(first.key)
	s.noteAcknowledgement(first)
	if s.cluster.OnlyLeaderWrites {
		leader = s.noteLeader(first.node)
	} else if s.cluster.Status != nil {
		leader = s.awaitLeader(2, nodes)
	}
	return leader
}

// Elect connects a node only to voters whose logs are older, so that no other one can win, and waits for its commit.
func (s *Player) Elect(node string, voters ...string) {
	s.Connect(append([]string{node}, voters...)...)
	s.AwaitElected(node, voters...)
}

// AwaitElected is [Player.Elect] for nodes that an earlier move has connected.
func (s *Player) AwaitElected(node string, voters ...string) {
	s.expectCandidate(node)
	s.outrunSpare(node, voters)
	leader := s.Serve(append([]string{node}, voters...)...)
	s.expectNoSpare(s.attempt.leader)
	s.Expect(leader == node, "%s became the leader instead of %s", leader, node)
}

// Inspect reads the state of one of three nodes, even if followers never answer from their own. It commits a write on
// that node and a helper alone, and then lets the third node elect it.
func (s *Player) Inspect(node, helper string) {
	s.Connect(helper, node)
	s.Serve(helper, node)
	s.Elect(node, s.Others(node, helper)...)
	s.Read(node)
}

// StopAtVictory waits until one of two nodes wins an election, and cuts all links before its first entry arrives. It
// needs [Player.Delay].
func (s *Player) StopAtVictory(one, other string) (winner, voter string) {
	winner, voter = one, other
	if s.AwaitVictory(one, other) == other {
		winner, voter = other, one
	}
	s.Connect()
	return winner, voter
}

// AwaitVictory returns the first of some nodes that leads, without sending a request to them.
func (s *Player) AwaitVictory(nodes ...string) string {
	s.NeedRoles()
	s.expectCandidate(nodes...)
	if len(nodes) == 1 {
		s.handicapSpare(nodes[0])
	}
	winner := s.awaitLeader(winLimit, nodes)
	s.Expect(winner != "", "%s elected no leader", lists.And(nodes))
	s.tell("%s wins an election", winner)
	return cmp.Or(winner, nodes[0])
}

// Transfer asks for a transfer of the leadership, for the time of some elections at most. It does not wait.
// The result observes, when it is called, that the request was not refused at once.
func (s *Player) Transfer(to string, elections float64) (accepted func() Observation) {
	s.require(s.cluster.Transfer != nil, "`transfer` in the system file")
	o := Seen("the request for a transfer to %s was not refused", to)
	accepted = func() (now Observation) {
		s.locked(func() { now = o })
		return now
	}
	if !s.isActive() {
		return accepted
	}
	began := s.now()
	s.tell("a transfer of the leadership to %s is requested", to)
	s.cluster.Record(evidence.Request(evidence.TransferRequested, to))
	s.work.Go(func(ctx context.Context) error {
		ctx, cancel := s.cluster.Clock.WithTimeout(ctx, s.timeOf(elections))
		defer cancel()
		err := s.cluster.Transfer(ctx, to) // a system may refuse it, and the script observes who leads
		if err != nil && s.now()-began < s.timeOf(0.25) {
			s.locked(func() { o = Hidden("the request for the transfer failed at once, so none may have begun") })
		}
		return nil
	})
	return accepted
}

// NeedRoles ends a script unless the nodes say who leads.
func (s *Player) NeedRoles() {
	s.require(s.cluster.Status != nil, s.adviceForRoles())
}

func (s *Player) adviceForRoles() string {
	return cmp.Or(s.cluster.StatusAdvice, "`status` or `leader-line` in the system file")
}

// NeedReferenceNodes ends a script unless it runs in the simulation of reference nodes.
func (s *Player) NeedReferenceNodes() {
	s.require(s.cluster.IsReference, "`checker simulate` without a system")
}

// NeedTerms ends a script unless the nodes report their terms. It waits for their first statuses, because a client
// program that reports them may still be starting.
func (s *Player) NeedTerms() {
	var statuses []histories.Status
	isDown := func(status histories.Status) bool { return !status.Up }
	if s.cluster.Status != nil {
		s.watchFor(s.cluster.Patience, func() bool {
			statuses = lists.Map(s.cluster.Nodes, s.Status)
			return !slices.ContainsFunc(statuses, isDown)
		})
	}
	reports := slices.ContainsFunc(statuses, hasCurrentTerm)
	if !reports && slices.ContainsFunc(statuses, isDown) {
		s.Expect(false, "the nodes did not report their statuses")
		s.giveUp(refused) // further attempts would only wait as long
	}
	s.require(reports, cmp.Or(s.cluster.StatusAdvice,
		"`status` with the current `term` in the system file, as a request or with `program: true`"))
}

// TimeOutWithPreVote lets an isolated follower time out, and ends a script if that raises its term.
func (s *Player) TimeOutWithPreVote(node string) {
	const silence = 2 // elections
	term := s.Term(node)
	s.Expect(term > 0, "%s reported no term while it was isolated", node)
	hasCampaigned := s.Watch(silence, func() bool { return s.Term(node) > term })
	s.require(!hasCampaigned, "PreVote")
	s.tell("%s hears nothing for the time of %d elections, and stays in term %d", node, silence, term)
}

func hasCurrentTerm(status histories.Status) bool { return status.Term > 0 && !status.AppliedTerm }

// AwaitRecordedTerm returns the term of a node when the history has it too, so that the checkers can compare it with
// other ones. It returns 0 if the node reports none.
func (s *Player) AwaitRecordedTerm(node string) (term uint64) {
	s.Watch(1, func() bool {
		term = s.statusOf(node).Term
		return term == 0 || s.cluster.Recorded(node).Term == term
	})
	return term
}

// KeepTerm waits for so long that the checkers take the current term of a node to be stored.
func (s *Player) KeepTerm(node string) {
	const stored = 1200 * time.Millisecond
	if s.hasTerms && s.AwaitRecordedTerm(node) > 0 {
		clock.Sleep(s.ctx, s.cluster.Clock, stored)
	}
}

// Watch waits for a condition on the statuses, for the time of some elections at most, and reports whether it holds.
func (s *Player) Watch(elections float64, holds func() bool) bool {
	return s.watchFor(s.timeOf(elections), holds)
}

func (s *Player) watchFor(limit time.Duration, holds func() bool) bool {
	for end := s.now() + limit; s.isActive() && s.now() < end; {
		if holds() {
			return true
		}
		clock.Sleep(s.ctx, s.cluster.Clock, s.linkDelay()/4) // so that a move still fits before the next message
	}
	return false
}

// Term returns the term of a node; 0 if it reports none.
func (s *Player) Term(node string) uint64 { return s.Status(node).Term }

// Leads reports whether a node says that it leads.
func (s *Player) Leads(node string) bool { return s.Status(node).Role == "leader" }

func (s *Player) awaitLeader(elections float64, nodes []string) (leader string) {
	s.Watch(elections, func() bool {
		leader = s.leaderAmong(s.membersOf(nodes...))
		return leader != ""
	})
	return s.noteLeader(leader)
}

// leaderAmong returns the node that leads the highest term of some single nodes, or "".
func (s *Player) leaderAmong(nodes []string) (leader string) {
	var highest uint64
	for _, node := range nodes {
		status := s.statusOf(node)
		if status.Term > highest {
			highest = status.Term
			leader = ""
		}
		if status.Role == "leader" && status.Term == highest {
			leader = node
		}
	}
	return leader
}
