package moves

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Nodes reads the statuses of the nodes. It also knows for which nodes of the cluster each node of the script stands,
// because the cluster may have more nodes than the script is written for.
type Nodes struct {
	core *core

	// These fields say what the statuses of this system contain. [Player.Begin] finds that out.
	hasRoles, hasTerms, hasLastIndex bool

	attempt nodeState
}

// nodeState is the part that each node has in one attempt.
type nodeState struct {
	groups []*group // groups is nil if each node of the script is a single one.
	spare  spare
	aside  []*Fault // aside has the faults that keep extra nodes out of the script. [Player.Heal] does not end them.
	leader string   // leader is the single node that was last seen to lead.
}

// All returns all nodes of the script.
func (s *Nodes) All() []string {
	standsForItself := func(node string) bool { return s.groupOf(node).members[0] == node && !s.isAside(node) }
	return lists.Filter(s.core.cluster.Nodes, standsForItself)
}

// Others returns all nodes of the script except the given ones.
func (s *Nodes) Others(nodes ...string) []string { return schedule.Without(s.All(), nodes) }

// Status returns what a node says about itself, if anything. For a group it returns the status of the leader, or else
// of a member with the highest term. A group is up when all of its members are.
func (s *Nodes) Status(node string) (status histories.Status) {
	isUp := true
	for i, member := range s.membersOf(node) {
		own := s.statusOf(member)
		isUp = isUp && own.Up
		leadsSameTerm := own.Term == status.Term && own.Role == "leader"
		if i == 0 || own.Term > status.Term || leadsSameTerm {
			status = own
		}
	}
	status.Up = isUp
	return status
}

// statusOf returns the status of a single node.
func (s *Nodes) statusOf(node string) histories.Status {
	if s.core.cluster.Status == nil || !s.core.isActive() {
		return histories.Status{}
	}
	return s.core.cluster.Status(s.core.ctx, node)
}

// Term returns the term of a node, or 0 if it reports none.
func (s *Nodes) Term(node string) uint64 { return s.Status(node).Term }

// ledTerm returns the term that a node leads, for a sentence about it. It returns 0 unless a new status shows the node
// as the leader, because a node may have answered a client in a later term than that of its last poll.
func (s *Nodes) ledTerm(node string) uint64 {
	status := s.Status(node)
	if status.Role != "leader" || !hasCurrentTerm(status) || s.core.cluster.StaleStatuses {
		return 0
	}
	return status.Term
}

// Leads reports whether a node says that it leads.
func (s *Nodes) Leads(node string) bool { return s.Status(node).Role == "leader" }

// IsUp reports whether a node answers. That is unknown unless the script can ask it for its status.
func (s *Nodes) IsUp(node string) follow.Answer {
	switch {
	case !s.core.cluster.AsksNodes:
		return follow.Unknown
	case s.Status(node).Up:
		return follow.Yes
	}
	return follow.No
}

// awaitUp waits for the time of some elections at most, as long as a node is known not to answer.
func (s *Nodes) awaitUp(node string, elections float64) {
	s.core.Watch(elections, func() bool { return s.IsUp(node) != follow.No })
}

// NeedRoles ends a script unless the nodes say who leads.
func (s *Nodes) NeedRoles() {
	s.core.require(s.core.cluster.Status != nil, s.adviceForRoles())
}

// adviceForRoles tells the user what would reveal the leader.
func (s *Nodes) adviceForRoles() string {
	return cmp.Or(s.core.cluster.StatusAdvice, "`status` or `leader-line` in the system file")
}

// NeedTerms ends a script unless the nodes report their terms. It waits for their first statuses, because a client
// program that reports them may still be starting.
func (s *Nodes) NeedTerms() {
	var statuses []histories.Status
	isDown := func(status histories.Status) bool { return !status.Up }
	if s.core.cluster.Status != nil {
		s.core.watchFor(s.core.cluster.Patience, func() bool {
			statuses = lists.Map(s.core.cluster.Nodes, s.Status)
			return !slices.ContainsFunc(statuses, isDown)
		})
	}
	reportsTerms := slices.ContainsFunc(statuses, hasCurrentTerm)
	if !reportsTerms && slices.ContainsFunc(statuses, isDown) {
		s.core.Expect(false, "the nodes did not report their statuses")
		s.core.giveUp(refused) // Further attempts would only wait as long.
	}
	s.core.require(reportsTerms, cmp.Or(s.core.cluster.StatusAdvice,
		"`status` with the current `term` in the system file, as a request or with `program: true`"))
}

// hasCurrentTerm reports whether a status has the node's current term, rather than none or the term of its last applied
// entry.
func hasCurrentTerm(status histories.Status) bool { return status.Term > 0 && !status.AppliedTerm }

// TimeOutWithPreVote lets an isolated follower time out, and ends a script if that raises its term.
func (s *Nodes) TimeOutWithPreVote(node string) {
	// silence is how long the node hears nothing, in elections. It must outlast a randomized election timeout, or a
	// node without PreVote could keep its term too.
	const silence = 2
	term := s.Term(node)
	s.core.Expect(term > 0, "%s reported no term while it was isolated", node)
	hasCampaigned := s.core.Watch(silence, func() bool { return s.Term(node) > term })
	s.core.require(!hasCampaigned, "PreVote")
	s.core.tell("%s hears nothing for the time of %d elections, and stays in term %d", node, silence, term)
}

// AwaitRecordedTerm waits until the history has the current term of a node, so that the checkers can compare it with
// other terms. It returns that term, even if the wait has timed out, or 0 if the node reports none.
func (s *Nodes) AwaitRecordedTerm(node string) (term uint64) {
	// The history gets the term only with the next status that the run records. recordLimit, in elections, leaves time
	// for that, and keeps the script from waiting forever for a node whose term goes on rising.
	const recordLimit = 1
	s.core.Watch(recordLimit, func() bool {
		term = s.statusOf(node).Term
		return term == 0 || s.core.cluster.Recorded(node).Term == term
	})
	return term
}

// AwaitDurableTerm waits until the node has been in its current term for so long that the checkers expect the term to
// survive a crash.
func (s *Nodes) AwaitDurableTerm(node string) {
	// timeToStore must exceed termStored in internal/checkers/traces, which is one second. The checkers excuse the loss
	// of a term that a node has reported for less than that.
	const timeToStore = 1200 * time.Millisecond
	if s.hasTerms && s.AwaitRecordedTerm(node) > 0 {
		clock.Sleep(s.core.ctx, s.core.cluster.Clock, timeToStore)
	}
}

// WithTerms returns o if the nodes report their terms. Otherwise o means nothing, so WithTerms returns a hidden
// observation that says what the system would have to report.
func (s *Nodes) WithTerms(o Observation) Observation {
	if !s.hasTerms {
		return Hidden("%s would show the elections", cmp.Or(s.core.cluster.StatusAdvice, "`status` with the current `term`"))
	}
	return o
}

// SawUp observes that [Nodes.IsUp] returns want for the node. format describes that state, and has one verb for the
// name of the node.
func (s *Nodes) SawUp(node string, want follow.Answer, format string) Observation {
	answer := s.IsUp(node)
	if answer == follow.Unknown {
		advice := cmp.Or(s.core.cluster.StatusAdvice, "`status` as a request or with `program: true`")
		return Hidden("%s would show whether %s was up", advice, node)
	}
	return Saw(answer == want, format, node)
}

// StillLeads observes that a node which has lost its quorum says that it leads. The caller must have sent it a read
// before, because the text of the observation says so.
func (s *Nodes) StillLeads(node string) Observation {
	if !s.hasRoles {
		advice := cmp.Or(s.core.cluster.StatusAdvice, "`status` with a `term`")
		return Hidden("%s would show whether %s still led", advice, node)
	}
	return Saw(s.Leads(node), "%s still took itself for the leader after a read", node)
}

// ForbidLowerTerm records a finding if the current term of a node is below a term in which it has already voted or
// stored an entry.
func (s *Nodes) ForbidLowerTerm(node string, usedTerm, currentTerm uint64) {
	if s.hasTerms && currentTerm < usedTerm {
		s.core.forbid(evidence.ScriptForbidden, node, "%s is in term %d, although it had answered in term %d",
			node, currentTerm, usedTerm)
	}
}

// withoutLastIndex returns the observation of something that needs the last index of a node, which it has not reported.
func (s *Nodes) withoutLastIndex(node, what string) Observation {
	if s.hasLastIndex {
		return Hidden("%s reported no last index at that moment, which would show %s", node, what)
	}
	return Hidden("`last` in `status` would show %s", what)
}

// awaitLeader waits up to the given number of elections until one of the nodes says that it leads. It notes and returns
// that leader, or "" if there is none.
func (s *Nodes) awaitLeader(elections float64, nodes []string) (leader string) {
	s.core.Watch(elections, func() bool {
		leader = s.leaderAmong(s.membersOf(nodes...))
		return leader != ""
	})
	return s.noteLeader(leader)
}

// leaderAmong returns the node that leads in the highest term that any of the nodes reports, or "" if none does. It
// ignores groups.
func (s *Nodes) leaderAmong(nodes []string) (leader string) {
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
