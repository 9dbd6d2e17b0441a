package moves

import (
	"cmp"
	"context"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Demands are the probes that a script can ask for. The checker of quorums demands nothing while a fault has changed
// the members, but a script knows which nodes vote. The probes record their results, and the checkers judge those.
type Demands struct {
	// Write demands a write of a quorum that needs a node, and has been silent for some time. Nil: none must serve.
	Write func(ctx context.Context, needed string, quorum []string, silence time.Duration)
	// Members demands that a leader lists the requested members, and that its followers agree. It may be nil.
	Members func(ctx context.Context, leader string, followers []string) (isMet bool)
	// CatchUp demands that a learner gets what the other nodes have. It may be nil.
	CatchUp func(ctx context.Context, learner string) (isMet bool)
	// IdleCatchUp demands the same of a follower, and sends no request of a client meanwhile.
	IdleCatchUp func(ctx context.Context, follower string) follow.Answer
}

// Need is like [Player.Serve] for a majority of the voters that needs one of its nodes. They must be running, and must
// reach each other and nobody else, because it is a violation if they commit nothing.
func (s *Player) Need(node string, quorum ...string) (leader string) {
	if s.cluster.Demands.Write == nil || !s.isActive() {
		leader = s.TryServe(winLimit, quorum...)
		s.Expect(leader != "", "no write succeeded at %s", lists.And(quorum))
		return cmp.Or(leader, quorum[0])
	}
	leader = s.Serve(quorum...)
	if s.attempt.silence > 0 {
		s.cluster.Demands.Write(s.ctx, node, quorum, s.attempt.silence)
	}
	return leader
}

// TryServe is like [Player.Serve] for nodes that may be unable to serve. It returns "" after the time of some
// elections.
func (s *Player) TryServe(elections float64, nodes ...string) string {
	first := s.repeat(write, nodes, s.newKey, s.timeOf(elections))
	if first == nil {
		s.tell("%s commit nothing", lists.And(nodes))
		return ""
	}
	return s.tellLeader(nodes, s.leaderAfter(first, nodes))
}

// TryVictory is like [Player.AwaitVictory] for nodes that may be unable to elect a leader. It returns "" after the time
// of some elections.
func (s *Player) TryVictory(elections float64, nodes ...string) string {
	s.NeedRoles()
	winner := s.awaitLeader(elections, nodes)
	if winner != "" {
		s.tell("%s wins an election%s", winner, histories.InTerm(" in term %d", s.Term(winner)))
	}
	return winner
}

// CompareMembers lets the probes compare the members of a leader that has just committed a write with those of the
// followers that it has needed for that. If they are wrong, the script ends, because each comparison would wait as
// long.
func (s *Player) CompareMembers(leader string, followers ...string) {
	if s.cluster.Demands.Members != nil && s.isActive() {
		s.endDelays()
		s.tell("the members are listed at %s", leader)
		if !s.cluster.Demands.Members(s.ctx, leader, followers) {
			s.Expect(false, "the members were wrong under %s", leader)
			s.giveUp(stuck)
		}
	}
}

// NeedCatchUp lets the probes demand that a learner of a connected cluster catches up. No quorum needs it, so nothing
// else would show that it is stuck before its promotion has repaired that.
func (s *Player) NeedCatchUp(learner string) {
	if s.cluster.Demands.CatchUp == nil || !s.isActive() {
		return
	}
	s.endDelays()
	s.tell("the learner %s has to catch up", learner)
	if !s.cluster.Demands.CatchUp(s.ctx, learner) {
		s.Wait(0.05) // so that a report does not take its promotion for the cause
		s.Expect(false, "the learner %s was not seen to catch up", learner)
		s.giveUp(refused) // further attempts would only wait as long
	}
}

// NeedIdleCatchUp lets the probes demand that a follower of a connected cluster catches up while nobody writes.
func (s *Player) NeedIdleCatchUp(follower string) Observation {
	if !s.isActive() {
		return Observation{}
	}
	s.tell("%s has to catch up while nobody writes", follower)
	answer := s.cluster.Demands.IdleCatchUp(s.ctx, follower)
	if answer == follow.Unknown {
		return Hidden("`state`, or `commit` in `status`, would show whether %s catches up while nobody writes", follower)
	}
	if answer == follow.No {
		s.Expect(false, "%s was not seen to catch up while nobody wrote", follower)
		s.giveUp(refused) // further attempts would only wait as long
	}
	return Seen("%s caught up while nobody wrote", follower)
}
