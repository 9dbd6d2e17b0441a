package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var (
	membersChanged = demands.Demand{
		Key: histories.MembersChanged, Checker: demands.Membership, Class: demands.Safety,
		Met:     "each acknowledged change of NODE had the requested result",
		Unmet:   "a change of NODE had the wrong result",
		Excuses: demands.MetByAnyNode,
	}
	membersLed = demands.Demand{
		Key: histories.MembersLed, Checker: demands.Membership, Class: demands.Liveness,
		Met:     "the members were right under the leader NODE",
		Unmet:   "the members are wrong under the leader NODE",
		Excuses: demands.NeedsEveryNode | demands.ChoosesNodes,
	}
	membersHealed = demands.Demand{
		Key: histories.MembersHealed, Checker: demands.Membership, Class: demands.Liveness,
		Met:     "the final members were right in the answers of NODE",
		Unmet:   "the members on NODE are wrong",
		Excuses: demands.NeedsEveryNode,
	}
	learnerCatchUp = demands.Demand{
		Key: histories.LearnerCatchUp, Checker: demands.Membership, Class: demands.Liveness,
		Met:     "the learner NODE caught up",
		Unmet:   "the learner NODE does not catch up",
		Excuses: demands.NeedsEveryNode | demands.OfMembers,
	}
)

// ChangeGrace is how long the nodes get to list an acknowledged change, before a write is sent to prove that one of
// them must know it.
const ChangeGrace = 2 * time.Second

// checkList compares what one node lists about some nodes with the requests. Without an answer the result is undecided.
func (c *Check) checkList(ctx context.Context, node string, about []string) error {
	list, err := c.List(ctx, node)
	if err != nil {
		return fmt.Errorf("%w: %w", probe.ErrUndecided, err)
	}
	if err := c.Requested.compare(about, list); err != nil {
		described := cmp.Or(membership.Describe(list), "no members at all")
		return fmt.Errorf("on %s %w (it lists %s)", node, err, described)
	}
	return nil
}

// checkAnyList returns nil if any node lists the requested members. A node that the changes have added, or that is
// removed, cannot lead, so it need not answer.
func (c *Check) checkAnyList(ctx context.Context, changes []clusters.MemberChange) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := clock.Map(ctx, c.Clock, c.Nodes, func(ctx context.Context, node string) error {
		err := c.checkList(ctx, node, c.Nodes)
		if err == nil {
			cancel()
		}
		return err
	})
	if slices.Contains(results, nil) {
		return nil
	}
	mismatch := probe.ErrUndecided
	for i, node := range slices.Backward(c.Nodes) {
		added := slices.ContainsFunc(changes, func(c clusters.MemberChange) bool {
			return c.Node == node && (c.Op == clusters.AddVoter || c.Op == clusters.AddLearner)
		})
		switch {
		case added || c.Requested.Is(node, faultspec.Removed):
		case errors.Is(results[i], probe.ErrUndecided):
			return probe.ErrUndecided
		default:
			mismatch = results[i]
		}
	}
	return mismatch
}

// demandChange checks an acknowledged change before the nemesis can correct its result. Any node may lag, except a
// leader that has committed a later write. The write is tried twice, because a leader that restarts lags again.
//
// Faults may be active, so a node that does not answer leaves the demand open until [Check.AfterHealing]. If wasSlow is
// true, the adapter may have repeated its request, and the acknowledgement may then mean less than it says.
func (c *Check) demandChange(ctx context.Context, changes []clusters.MemberChange, wasSlow bool) {
	since := c.History.Elapsed()
	err := c.checkAnyList(ctx, changes)
	end := c.Clock.Now() + ChangeGrace
	for err != nil && c.Clock.Now() < end && c.Sleep(ctx, probe.RetryPause) {
		err = c.checkAnyList(ctx, changes)
	}
	for try := 0; try < 2 && err != nil && !errors.Is(err, probe.ErrUndecided); try++ {
		err = probe.ErrUndecided
		if c.Requests.DemandWrite(ctx, c.Nodes, 0) == nil {
			err = c.checkAnyList(ctx, changes)
		}
	}
	if wasSlow && err != nil && !errors.Is(err, probe.ErrUndecided) {
		guess := grounds.ByGuess("slow-change", "let the request in `members` succeed only when its change is committed")
		err = probe.Undecided(guess, "a change of the members that was acknowledged late has the wrong result", err.Error())
	}
	nodes := slices.Compact(lists.Map(changes, func(c clusters.MemberChange) string { return c.Node }))
	of := probe.Subject{Node: strings.Join(nodes, " and "), Since: since}
	c.Demands.RecordForQuorum(ctx, membersChanged, of, err)
}

// AfterHealing demands that the remaining learners catch up, and that every node lists the requested members. The
// learners of a schedule are usually too short-lived to catch up, so it then demotes a node for a while. It reports
// whether all demands were met and no fault is left.
func (c *Check) AfterHealing(ctx context.Context) bool {
	catchesUp := func(learner string) bool { return c.DemandCatchUp(ctx, learner) }
	if !lists.All(c.Requested.Learners(), catchesUp) || !c.Recovery.Healed {
		return false
	}
	if c.Traits.IsSelfManaged() {
		return true
	}
	nodes := c.Nodes
	if len(c.Requested.Changed()) > 0 && !c.DemandLists(ctx, nodes) {
		return false
	}
	leader := c.Leader()
	at := slices.IndexFunc(nodes, func(node string) bool { return node != leader && c.Requested.States(node) != nil })
	wantsLearner := c.Requested.hadLearner.Load() || c.ProbeEachNode
	if !wantsLearner || !c.CanDemote() || len(nodes) < 3 || at < 0 {
		return true
	}
	return c.demote(ctx, nodes[at]) && c.Demands.Write(ctx, probe.WriteHealed, "", nodes) &&
		c.DemandCatchUp(ctx, nodes[at]) && c.promote(ctx, nodes[at])
}

// demote reports whether a demotion was acknowledged. No system promises that, because it may want to keep its voters.
func (c *Check) demote(ctx context.Context, node string) bool {
	limited, cancel := context.WithTimeout(ctx, c.DemandLimit())
	defer cancel()
	c.Record(evidence.Request(evidence.DemotionRequested, node))
	return c.Change(limited, clusters.MemberChange{Op: clusters.DemoteMember, Node: node}) == nil
}

// promote reports whether the promotion of a learner that has caught up was acknowledged. A system may refuse it, but
// one that neither completes nor refuses it is either very slow or stuck.
func (c *Check) promote(ctx context.Context, node string) bool {
	limited, cancel := c.Timeouts.WithTimeout(ctx, max(c.DemandLimit(), c.ReadyLimit))
	defer cancel()
	c.Record(evidence.Request(evidence.PromotionRequested, node))
	err := c.Change(limited, clusters.MemberChange{Op: clusters.PromoteMember, Node: node})
	if err == nil {
		c.Record(evidence.Request(evidence.VoteChanged, node))
	}
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		guess := grounds.ByGuess("unfinished-promotion", "if a promotion can take that long, raise --ready-limit")
		c.SetAside(guess, "the promotion of a learner that has caught up does not end", node+": "+err.Error())
	}
	return err == nil
}

// DemandLists demands that each of some nodes of the healed cluster lists the requested members, and reports whether
// all of them did.
func (c *Check) DemandLists(ctx context.Context, nodes []string) bool {
	allMet := true
	for _, node := range nodes {
		var last error
		isMet := c.Demands.Eventually(ctx, membersHealed, node, c.DemandLimit(), func() error {
			last = c.checkList(ctx, node, c.Nodes)
			return last
		})
		if isMet {
			continue
		}
		if !errors.Is(last, probe.ErrUndecided) || ctx.Err() != nil {
			return false
		}
		allMet = false
		// A learner or a witness need not serve requests.
		isOrdinary := c.Requested.Is(node, faultspec.Voter) && !slices.Contains(c.Traits.NeverLead, node)
		if isOrdinary && c.DoesAnyFollowerList(ctx, nodes) {
			c.SetAsideUndecided(probe.SilentNode(node, "`members.list`", last))
			return false
		}
	}
	return allMet
}

// DoesAnyFollowerList reports whether several nodes answer with their members. In some systems only the leader does.
func (c *Check) DoesAnyFollowerList(ctx context.Context, nodes []string) bool {
	return len(lists.Filter(nodes, func(node string) bool { return c.Peek(ctx, node) != nil })) > 1
}

// DescribeList returns the members that a node lists, in the order of their names. It returns "" if the node does not
// answer.
func (c *Check) DescribeList(ctx context.Context, node string) string {
	list, err := c.List(ctx, node)
	if err != nil {
		return ""
	}
	return Describe(list)
}

// DemandUnder demands that a leader lists the requested members, and that the given followers list the same. They must
// agree even about a change that got no answer, because they have the same log. A node that does not answer is not
// accused.
func (c *Check) DemandUnder(ctx context.Context, leader string, followers []string) bool {
	if c.Traits.IsSelfManaged() {
		return true
	}
	isTracked := func(node string) bool { return c.HasUntrackedChange == nil || !c.HasUntrackedChange(node) }
	known := lists.Filter(c.Nodes, isTracked)
	return c.Demands.Eventually(ctx, membersLed, leader, c.RecoveryLimit, func() error {
		if err := c.checkList(ctx, leader, known); err != nil && !errors.Is(err, probe.ErrUndecided) {
			return err
		}
		own := c.DescribeList(ctx, leader)
		for _, follower := range followers {
			if other := c.DescribeList(ctx, follower); own != "" && other != "" && other != own {
				return fmt.Errorf("%s lists %s, but its follower %s lists %s", leader, own, follower, other)
			}
		}
		return nil
	})
}
