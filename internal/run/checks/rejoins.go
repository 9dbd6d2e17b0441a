package checks

// This file demands that a node which is behind the others in the healed cluster catches up.
//
// It catches a follower that gets no more entries, for example because it has returned with a higher term and nobody
// tells the leader. The check injects no fault, because an election would repair such a node. It must not accuse a
// follower that is slow, or one that learns of entries and commits only with later writes, so it keeps writing.
//
// The check exempts learners and witnesses. It is skipped if the system has several Raft groups or manages its members
// itself. If such a system reports its state, a node that stays behind still leaves the run unknown.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var nodeRejoins = demands.Demand{
	Key: "node-rejoins", Checker: demands.Progress, Class: demands.Liveness,
	Met:     "NODE rejoined the cluster",
	Unmet:   "the node NODE never rejoins the cluster",
	Excuses: demands.NeedsEveryNode,
}

// pollGrace is how long the ordinary polls may show a node behind the others before the demand is made. It covers a
// heartbeat and a poll, so that the check sends no request to a healthy cluster.
const pollGrace = time.Second

// Rejoins makes the demand on a cluster whose nodes are all connected.
type Rejoins struct {
	*probe.Env
	Members *members.Check
}

// IfStateLags makes the demand of every node if the comparison of the states has found one that no longer advances. It
// reports whether the later checks may run.
func (c Rejoins) IfStateLags(ctx context.Context) bool {
	return !c.Recovery.NodeLags || c.demandOfAll(ctx, c.Nodes)
}

// IfStatusLags is for a system without states. It makes the demand of the nodes whose statuses stay behind the others.
func (c Rejoins) IfStatusLags(ctx context.Context) bool {
	if c.Can.State != nil {
		return true
	}
	behind := lists.Filter(c.Nodes, c.mustRejoin)
	c.WaitUntil(ctx, pollGrace, func() bool {
		behind = lists.Filter(behind, c.isBehindInPolls)
		return len(behind) == 0
	})
	return c.demandOfAll(ctx, behind)
}

// demandOfAll reports whether none of the nodes has failed the demand. If the cluster has failed a demand before, the
// verdict is decided, and another long wait would add nothing.
func (c Rejoins) demandOfAll(ctx context.Context, nodes []string) bool {
	return lists.All(nodes, func(node string) bool {
		if !c.Demands.AnyUnmet() {
			c.Demand(ctx, node)
		}
		return !c.Demands.AnyUnmet()
	})
}

// mustRejoin reports whether a node is known to be an ordinary voter, to which the leader must send every entry.
func (c Rejoins) mustRejoin(node string) bool {
	hasOneGroup := max(c.Groups.Count, c.Can.Groups) <= 1
	hasKnownMembers := c.HasAllCopies() && !c.Traits.IsSelfManaged() && !c.MembersMayDiffer
	isVoter := c.Members.Requested.Is(node, faultspec.Voter) && !slices.Contains(c.InitialLearners, node)
	isWitness := slices.Contains(c.Traits.NeverLead, node)
	return c.ServeWithin > 0 && len(c.Nodes) >= 3 && hasOneGroup && hasKnownMembers && isVoter && !isWitness
}

// isBehindInPolls reports whether the last statuses show that a node has not rejoined. It sends no request.
func (c Rejoins) isBehindInPolls(node string) bool {
	own := c.Observer.Polled(node)
	others := lists.Map(probe.Except(c.Nodes, node), c.Observer.Polled)
	commits := lists.Map(others, func(s histories.Status) uint64 { return s.Commit })
	return own.Up && (own.Commit < probe.ReachedByTwo(commits) || isAboveAll(own, others))
}

// isAboveAll reports whether the other nodes agree on their current term, and a node is in a later one. Such a node
// rejects every append.
func isAboveAll(own histories.Status, others []histories.Status) bool {
	term := others[0].Term
	agree := lists.All(others, func(s histories.Status) bool { return s.Term == term && !s.AppliedTerm })
	return agree && term > 0 && own.Term > term
}

// Demand demands that a node reaches the others while the cluster accepts writes, and returns whether it was seen to.
// The answer is unknown if the node need not rejoin, or if neither the states nor the statuses can show that it has.
func (c Rejoins) Demand(ctx context.Context, node string) follow.Answer {
	if !c.mustRejoin(node) {
		return follow.Unknown
	}
	hasRejoined := c.testOf(ctx, node)
	if hasRejoined == nil {
		return follow.Unknown
	}
	isMet := c.Demands.DuringWrites(ctx, nodeRejoins, node, "a node stays behind", hasRejoined)
	if ctx.Err() != nil {
		return follow.Unknown
	}
	if isMet {
		return follow.Yes
	}
	return follow.No
}

// testOf returns a function that returns nil once a node has rejoined. It returns nil if nothing can show that.
func (c Rejoins) testOf(ctx context.Context, node string) (hasRejoined func() error) {
	others := probe.Except(c.Nodes, node)
	for _, indexOf := range []probe.IndexSource{c.Progress.AppliedByState, c.Progress.CommitByStatus} {
		if goal := probe.ReachedByTwo(indexOf.OfEach(ctx, others)); goal > 0 {
			return c.Progress.Toward(ctx, node, goal, indexOf)
		}
	}
	if own := c.Observer.Polled(node); own.Term == 0 || own.AppliedTerm {
		return nil
	}
	return func() error {
		own := c.Observer.Polled(node)
		statuses := lists.Map(others, c.Observer.Polled)
		if isAboveAll(own, statuses) {
			return fmt.Errorf("it is in term %d, and all other nodes stay in term %d", own.Term, statuses[0].Term)
		}
		return nil
	}
}
