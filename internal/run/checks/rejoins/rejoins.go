// Package rejoins demands that a node which is behind the others in the healed cluster catches up.
//
// It catches a follower that gets no more entries, for example because it has returned with a higher term and nobody
// tells the leader. The check injects no fault, because an election would repair such a node. It must not accuse a
// follower that is slow, or one that learns of entries and commits only with later writes, so it keeps writing.
package rejoins

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var nodeRejoins = demands.Demand{
	Key: "node-rejoins", Checker: demands.Progress, Class: demands.Liveness,
	Met:     "NODE rejoined the cluster",
	Unmet:   "the node NODE never rejoins the cluster",
	Excuses: demands.NeedsEveryNode,
}

const (
	// writePause is the time between two writes while a node has to catch up.
	writePause = 200 * time.Millisecond
	// pollGrace is how long the ordinary polls may show a node behind the others before the demand is made. It covers a
	// heartbeat and a poll, so that the check sends no request to a healthy cluster.
	pollGrace = time.Second
)

// Check makes the demand on a cluster whose nodes are all connected.
type Check struct {
	*probe.Env
	Members *members.Check
}

// IfStateLags makes the demand of every node if the comparison of the states has found one that no longer advances. It
// reports whether the later checks may run.
func (c Check) IfStateLags(ctx context.Context) bool {
	return !c.Recovery.NodeLags || c.demandOfAll(ctx, c.Nodes)
}

// IfStatusLags is for a system without states. It makes the demand of the nodes whose statuses stay behind the others.
func (c Check) IfStatusLags(ctx context.Context) bool {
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
func (c Check) demandOfAll(ctx context.Context, nodes []string) bool {
	return lists.All(nodes, func(node string) bool {
		if !c.Demands.AnyUnmet() {
			c.Demand(ctx, node)
		}
		return !c.Demands.AnyUnmet()
	})
}

// mustRejoin reports whether a node is known to be an ordinary voter, to which the leader must send every entry.
func (c Check) mustRejoin(node string) bool {
	hasOneGroup := max(c.Groups.Count, c.Can.Groups) <= 1
	hasKnownMembers := c.HasAllCopies() && !c.Traits.IsSelfManaged() && !c.MembersMayDiffer
	isVoter := c.Members.Requested.Is(node, faultspec.Voter) && !slices.Contains(c.InitialLearners, node)
	isWitness := slices.Contains(c.Traits.NeverLead, node)
	return c.ServeWithin > 0 && len(c.Nodes) >= 3 && hasOneGroup && hasKnownMembers && isVoter && !isWitness
}

// isBehindInPolls reports whether the last statuses show that a node has not rejoined. It sends no request.
func (c Check) isBehindInPolls(node string) bool {
	own := c.Observer.Polled(node)
	others := lists.Map(probe.Except(c.Nodes, node), c.Observer.Polled)
	commits := lists.Map(others, func(s histories.Status) uint64 { return s.Commit })
	return own.Up && (own.Commit < reachedByTwo(commits) || isAboveAll(own, others))
}

// reachedByTwo returns the highest index that two nodes have reached. A single one would not do, because some systems
// report an index only at the leader.
func reachedByTwo(indexes []uint64) uint64 {
	return slices.Sorted(slices.Values(indexes))[len(indexes)-2]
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
func (c Check) Demand(ctx context.Context, node string) follow.Answer {
	if !c.mustRejoin(node) {
		return follow.Unknown
	}
	hasRejoined := c.testOf(ctx, node)
	if hasRejoined == nil {
		return follow.Unknown
	}
	stalls := clock.StallMeter{Clock: c.Clock}
	stopMeasuring := stalls.Start()
	defer stopMeasuring()
	wasOverloaded := stalls.Watch()
	of := probe.Subject{Node: node, Since: c.History.Elapsed()}

	writes, err := c.awaitDuringWrites(ctx, hasRejoined)
	if ctx.Err() != nil {
		return follow.Unknown
	}
	if err != nil {
		err = fmt.Errorf("%w, although all nodes were connected, and the cluster has since accepted %d writes in %s", err,
			writes, c.DemandLimit())
	}
	if err != nil && writes == 0 {
		guess := grounds.ByGuess("lag-without-writes", "raise --recovery-limit")
		err = probe.Undecided(guess, "a node stays behind while no write succeeds", node)
	}
	if err != nil && wasOverloaded() {
		c.Record(histories.Event{F: histories.Probed, Key: histories.Overloaded, Since: of.Since})
	}
	if c.Demands.RecordForQuorum(ctx, nodeRejoins, of, err) {
		return follow.Yes
	}
	return follow.No
}

// testOf returns a function that returns nil once a node has rejoined. It returns nil if nothing can show that.
func (c Check) testOf(ctx context.Context, node string) (hasRejoined func() error) {
	others := probe.Except(c.Nodes, node)
	for _, indexOf := range []probe.IndexSource{c.Progress.AppliedByState, c.Progress.CommitByStatus} {
		if goal := reachedByTwo(indexOf.OfEach(ctx, others)); goal > 0 {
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

// awaitDuringWrites keeps writing until a test succeeds or the time of a demand is over. It returns the number of
// writes that have succeeded, and the last result of the test.
func (c Check) awaitDuringWrites(ctx context.Context, test func() error) (writes int64, err error) {
	var accepted atomic.Int64
	writer := c.Requests.StartClients(ctx, 1, func(ctx context.Context, _ int, sender *probe.Client) error {
		for c.Sleep(ctx, writePause) {
			if sender.Offer(ctx, c.LeaderFirst(c.Nodes), c.DemandLimit(), c.Requests.Write(1)) == nil {
				accepted.Add(1)
			}
		}
		return nil
	})
	c.WaitUntil(ctx, c.DemandLimit(), func() bool {
		err = test()
		return err == nil
	})
	writer.Stop()
	writer.AwaitWithin(ctx, probe.ReturnLimit)
	return accepted.Load(), err
}
