package disturb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var (
	TransferEnds = demands.Demand{
		Key: histories.TransferEnds, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "transfers to NODE ended",
		Unmet:   "a transfer to NODE does not end",
		Excuses: demands.NeedsEveryNode,
	}
	ChangeEnds = demands.Demand{
		Key: histories.ChangeEnds, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "changes of NODE ended",
		Unmet:   "a membership change of NODE does not end",
		Excuses: demands.NeedsEveryNode,
	}
)

// AwaitLeader returns the leader among the nodes that are present. It waits for two polls, because the observer learns
// of a new leader only then, and returns "" if there is still none.
func (s *Session) AwaitLeader(ctx context.Context) (leader string) {
	isKnown := s.WaitUntil(ctx, 2*(s.Statuses.Interval+probe.PollInterval)+s.Statuses.Timeout, func() bool {
		leader = s.Leader()
		return slices.Contains(s.Present(), leader)
	})
	if !isKnown {
		return ""
	}
	return leader
}

// ForceElection takes away the leader and as many other unwanted nodes as the cluster can spare, so that one of the
// wanted nodes probably wins. It then calls await, which waits for the election, and brings the nodes back if that
// reports true.
func (s *Session) ForceElection(ctx context.Context, how Absence, wanted []string, await func() bool) bool {
	unwanted := s.LeaderFirst(schedule.Without(s.Nodes, wanted))
	unwanted = unwanted[:min(len(unwanted), s.Spare())]
	return s.TakeAway(ctx, how, unwanted...) && await() && s.BringBack(ctx, unwanted...)
}

// errUnfinished means that a request was neither completed nor refused in time.
var errUnfinished = errors.New("it was neither completed nor refused")

// Request sends a request of an operator, which the adapter repeats until it succeeds or is refused for good.
func (s *Session) Request(ctx context.Context, limit time.Duration, send func(context.Context) error) error {
	limited, cancel := s.Timeouts.WithTimeout(ctx, limit)
	defer cancel()
	err := send(limited)
	if err != nil && limited.Err() != nil && !errors.Is(err, startup.ErrUnfinished) {
		return fmt.Errorf("%w within %s: %w", errUnfinished, limit, err)
	}
	return err
}

// onlyUnfinished drops every error but errUnfinished, because a system may refuse an operator's request.
func onlyUnfinished(err error) error {
	if errors.Is(err, errUnfinished) {
		return err
	}
	return nil
}

// CanTransfer reports whether the user allows transfers of the leadership, and the system can make them.
func (s *Session) CanTransfer() bool {
	return s.May(faultspec.ProbeTransfer) && s.Can.Membership != nil && !s.Can.MemberLimits.NoTransfer
}

// Transfer tries for a limited time to make a node the leader.
func (s *Session) Transfer(ctx context.Context, node string, limit time.Duration) error {
	s.Record(evidence.Request(evidence.TransferRequested, node))
	err := s.Request(ctx, limit, func(ctx context.Context) error { return s.Members.Transfer(ctx, node) })
	if err != nil {
		s.failedTransfers[node] = true
	}
	return err
}

// TakeFailedTransfer reports whether a transfer to a node has failed, and forgets that. The leader's request to take
// over may still be on its way, because TCP repeats it for many seconds, and would then cause one election.
func (s *Session) TakeFailedTransfer(node string) bool {
	hasFailed := s.failedTransfers[node]
	delete(s.failedTransfers, node)
	return hasFailed
}

// DemandTransfer transfers the leadership. A system may keep some nodes from leading without saying so, so a result is
// demanded only for a node that has accepted a transfer before.
func (s *Session) DemandTransfer(ctx context.Context, node string) bool {
	var err error
	if s.hasLed[node] {
		ended := s.Demand(ctx, TransferEnds, node, "all nodes were up and connected", func() error {
			err = s.Transfer(ctx, node, s.Patience())
			return onlyUnfinished(err)
		})
		if !ended {
			return false
		}
	} else {
		err = s.Transfer(ctx, node, probe.TransferTimeout)
	}
	s.hasLed[node] = s.hasLed[node] || err == nil
	s.WaitUntil(ctx, time.Second, func() bool { return err != nil || s.AwaitLeader(ctx) == node })
	return s.MayProbe(ctx)
}

// CanChangeVotes reports whether the session may demote nodes. That needs a system in which any majority of the
// requested voters is a quorum.
func (s *Session) CanChangeVotes() bool {
	isOrdinary := s.NeverLeading() == 0 && !s.Traits.IsSelfManaged() && !s.Traits.FlexibleQuorums
	return s.May(faultspec.ProbeDemote) && s.CanDemote() && s.Groups.Count <= 1 && isOrdinary
}

// AllVote reports whether every node is a voter. Otherwise it is unknown which nodes are a quorum.
func (s *Session) AllVote(ctx context.Context) bool {
	if s.Can.Membership == nil || len(s.Members.Requested.Changed()) == 0 && !s.MembersMayDiffer {
		return true
	}
	return s.awaitLists(ctx, func(list []clusters.Member) bool {
		return len(list) == len(s.Nodes) && len(members.Voters(list)) == len(list)
	})
}

// NeedAllToVote is like [Session.AllVote] for a check that is left out otherwise, as a clause says. The run is then not
// valid, unless the followers never list the members, which no key of a system file promises.
func (s *Session) NeedAllToVote(ctx context.Context, omission string) bool {
	switch {
	case s.AllVote(ctx):
		return true
	case ctx.Err() != nil:
	case s.Members.DoesAnyFollowerList(ctx, s.Nodes):
		s.LeaveUnchecked("%s, because not every node is known to vote", omission)
	default:
		s.Note("%s, because only the leader lists the members", omission)
	}
	return false
}

// awaitLists waits until each node that is present lists the wanted members outside of a joint configuration. It
// reports whether that happened in time.
func (s *Session) awaitLists(ctx context.Context, isWanted func([]clusters.Member) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, s.Patience())
	defer cancel()
	for _, node := range s.Present() {
		for {
			list, err := s.Members.List(ctx, node)
			if err == nil && isWanted(list) && !members.IsJoint(list) {
				break
			}
			if !s.Sleep(ctx, probe.RetryPause) {
				return false
			}
		}
	}
	return true
}

// ChangeVote demotes or promotes a node, and reports whether all nodes that are present know the result. A system may
// keep refusing a change in a way that its adapter takes for temporary, for example to keep three voters. So a result
// is demanded only for the promotion of a node that is present, which restores the cluster as it was.
func (s *Session) ChangeVote(ctx context.Context, op clusters.MemberOp, node string) bool {
	change := func(ctx context.Context) error {
		return s.Members.Change(ctx, clusters.MemberChange{Op: op, Node: node})
	}
	request := evidence.PromotionRequested
	if op == clusters.DemoteMember {
		request = evidence.DemotionRequested
	}
	s.Record(evidence.Request(request, node))
	var err error
	if op == clusters.PromoteMember && len(s.absent) == 0 {
		ended := s.Demand(ctx, ChangeEnds, node, "it was demoted, and all nodes were up", func() error {
			err = s.Request(ctx, s.Patience(), change)
			return onlyUnfinished(err)
		})
		if !ended {
			return false
		}
	} else {
		err = s.Request(ctx, s.DemandLimit(), change)
	}
	if err == nil && s.Members.Requested.States(node) == nil {
		err = fmt.Errorf("a request to change %s may still take effect", node)
	}
	if !s.Continues(ctx, err) {
		return false
	}
	known := s.awaitLists(ctx, func(list []clusters.Member) bool {
		return slices.ContainsFunc(list, func(m clusters.Member) bool {
			return m.Node == node && m.Voter == (op == clusters.PromoteMember)
		})
	})
	if known {
		s.Record(evidence.Request(evidence.VoteChanged, node))
		return s.MayProbe(ctx)
	}
	// Some followers learn of a commit only with the next entry. After a write, a node with the old list is wrong.
	if s.MayProbe(ctx) && s.DemandWrite(ctx, probe.WriteHealed, "", "after a change of "+node) {
		s.Members.DemandLists(ctx, s.Present())
	}
	return s.Continues(ctx, fmt.Errorf("not every node lists the change of %s", node))
}
