package replicas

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
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

var replicasKept = demands.Demand{
	Key: histories.ReplicasKept, Checker: demands.Membership, Class: demands.Safety,
	Met:   "changes of the replicas lasted",
	Unmet: "the members have changed without a request",
}

// replicaSet changes the replicas of one Raft group. It always compares the listed members with its goal before it
// sends a request, so it does not matter what became of earlier requests. It is for one step at a time.
type replicaSet struct {
	*Check
	group string

	// original holds the voters before the first change, to which each step returns.
	original []string
	// learners holds the learners before the first change, which are left alone.
	learners []string
	// voters holds the voters as they were last listed.
	voters []string
	// size is the number of voters that a system which chooses the nodes itself has last accepted, or 0 if it is unknown.
	size int

	// isSettled is true if the last change has reached its goal. It ended at settledAt, on the history's clock.
	isSettled bool
	settledAt time.Duration
	// isUnsure is true if some request may still take effect, so that nothing can be demanded of the members any more.
	isUnsure bool
	// needsWrite is true if the group has accepted no write since such a request.
	needsWrite bool

	// accepted is the last acknowledged request of the current change.
	accepted   systems.GroupRequest
	acceptedAt time.Duration
}

// replicaGoal is the result of a change.
type replicaGoal struct {
	voters []string
	// leaving is the node whose replica must move. It is for a system that chooses the nodes itself, where only the
	// number of the voters counts.
	leaving     string
	removeFirst bool
}

// repeatAfter is how long a system may work on a change that it has acknowledged, before it is asked again.
const repeatAfter = 5 * time.Second

var errChanging = errors.New("the change is not complete")

func (c *Check) replicaSetOf(group string) *replicaSet {
	s, _ := c.sets.LoadOrStore(group, &replicaSet{Check: c, group: group})
	return s.(*replicaSet)
}

// begin finds the present voters.
func (s *replicaSet) begin(ctx context.Context) error {
	s.demandKept(ctx)
	return s.Retry(ctx, func() error {
		_, list, err := s.agreed(ctx)
		if err != nil {
			return fmt.Errorf("group %s: %w", s.group, err)
		}
		if s.original == nil {
			s.original = s.voters
			s.learners = schedule.Without(members.Names(list), s.original)
			s.size = len(s.original)
		}
		return nil
	})
}

// goalOf returns the goal for the next stage of a step.
func (s *replicaSet) goalOf(voters []string, step schedule.Planned) replicaGoal {
	goal := replicaGoal{voters: voters, removeFirst: step.Params["first"] == "remove" && len(voters) > minGroupVoters}
	if len(voters) == len(s.voters) {
		// The system may have chosen other nodes than the earlier stages have planned.
		candidates := slices.Concat(step.Nodes, schedule.Without(s.voters, voters), s.voters)
		goal.leaving = lists.Filter(candidates, func(node string) bool { return slices.Contains(s.voters, node) })[0]
	}
	return goal
}

// restore returns to the first voters, or to their number if the system chooses the nodes.
func (s *replicaSet) restore(ctx context.Context) error {
	s.demandKept(ctx)
	s.needsWrite = s.isUnsure
	return s.reach(ctx, replicaGoal{voters: s.original})
}

// reach sends one request after the other until the group has the members of a goal.
func (s *replicaSet) reach(ctx context.Context, goal replicaGoal) error {
	s.accepted = systems.GroupRequest{}
	err := s.Retry(ctx, func() error { return s.advance(ctx, goal) })
	s.isSettled = err == nil
	s.settledAt = s.History.Elapsed()
	if err != nil {
		s.isUnsure = true
		return fmt.Errorf("group %s, with the voters %s: %w", s.group, lists.And(s.voters), err)
	}
	return nil
}

// advance sends at most one request, and returns nil if none is needed any more.
func (s *replicaSet) advance(ctx context.Context, goal replicaGoal) error {
	leader, list, err := s.agreed(ctx)
	if err != nil {
		return err
	}
	call, request := s.next(list, goal)
	if call == nil && !s.needsWrite {
		return nil
	}
	// A change that is still in the log takes effect before a later write, so a write shows that none is pending.
	if call == nil {
		err := s.writeToGroup(ctx, s.group, s.voters)
		s.needsWrite = err != nil && !errors.Is(err, probe.ErrUndecided)
		return cmp.Or(err, errChanging)
	}
	request.Group = s.group
	isRepeated := request == s.accepted
	if isRepeated && s.Clock.Now() < s.acceptedAt+repeatAfter {
		return errChanging
	}
	addressed := request
	addressed.Leader = leader
	isOpen, err := s.Call(ctx, call, addressed)
	if isOpen || isRepeated && err == nil {
		s.isUnsure = true
		s.needsWrite = true
	}
	if isOpen && request.Voters > 0 {
		s.size = 0
	}
	if err != nil {
		return err
	}
	s.size = cmp.Or(request.Voters, s.size)
	s.accepted = request
	s.acceptedAt = s.Clock.Now()
	return errChanging
}

// next returns the request that brings the members closer to a goal. The call is nil if they have reached it.
func (s *replicaSet) next(list []clusters.Member, goal replicaGoal) (systems.GroupCall, systems.GroupRequest) {
	can := s.Can.GroupChanges
	about := func(node string) systems.GroupRequest {
		request := systems.GroupRequest{Node: node, RemoveFirst: goal.removeFirst}
		if at := slices.Index(members.Names(list), node); at >= 0 {
			request.Listed = list[at]
		}
		return request
	}
	if can.Resize != nil {
		switch size := len(goal.voters); {
		case slices.Contains(s.voters, goal.leaving):
			return can.Move, about(goal.leaving)
		case s.size != size || len(s.voters) != size:
			return can.Resize, systems.GroupRequest{Voters: size}
		}
		return nil, systems.GroupRequest{}
	}
	missing := schedule.Without(goal.voters, s.voters)
	surplus := schedule.Without(members.Names(list), slices.Concat(goal.voters, s.learners))
	unpromoted := schedule.Without(surplus, s.voters)
	switch {
	case len(unpromoted) > 0:
		// These go first, because many systems allow only one learner at a time.
		return can.Remove, about(unpromoted[0])
	case len(surplus) > 0 && (len(missing) == 0 || goal.removeFirst):
		return can.Remove, about(surplus[0])
	case len(missing) > 0:
		return can.Add, about(missing[0])
	}
	return nil, systems.GroupRequest{}
}

// agreed returns the leader and its members, if a majority of the voters lists the same. It updates s.voters.
func (s *replicaSet) agreed(ctx context.Context) (leader string, list []clusters.Member, err error) {
	leader, err = s.groupLeader(ctx, s.group)
	if err != nil {
		return "", nil, err
	}
	list, err = s.Can.GroupChanges.Members(ctx, s.Hosts, s.group, leader)
	if err != nil {
		return "", nil, err
	}
	voters := slices.Sorted(slices.Values(members.Voters(list)))
	if members.IsJoint(list) || 2*s.countLists(ctx, voters).same <= len(voters) {
		return "", nil, fmt.Errorf("no majority confirms the members that %s lists: %s", leader, members.Describe(list))
	}
	s.voters = voters
	return leader, list, nil
}

// listCount says how many voters list the expected voters, and what the others list instead.
type listCount struct {
	same   int
	others []string
}

// countLists asks the voters at the same time, because a paused one takes long.
func (s *replicaSet) countLists(ctx context.Context, voters []string) (count listCount) {
	listed := clock.Map(ctx, s.Clock, voters, func(ctx context.Context, node string) []string {
		return s.listVoters(ctx, s.group, node)
	})
	for i, own := range listed {
		if slices.Equal(own, voters) {
			count.same++
		} else if own != nil {
			count.others = append(count.others, voters[i]+" lists "+lists.And(own))
		}
	}
	return count
}

// demandKept demands that the group still has the voters from the last change, before the next change hides a
// difference. Any voter may list earlier members after its restart, except a leader that has committed a later write.
// So it is a violation only if all of them keep listing other voters while the group accepts writes.
func (s *replicaSet) demandKept(ctx context.Context) {
	const writes = 3
	// If a whole node is removed, a correct system may move its replicas to other nodes.
	mayMove := s.Traits.IsSelfManaged() || s.Members.Requested.Any()
	if !s.isSettled || s.isUnsure || mayMove {
		return
	}
	of := probe.Subject{Group: s.group, Since: s.settledAt}
	for written := 0; ; written++ {
		count := s.countLists(ctx, s.voters)
		switch {
		case count.same > 0:
			s.Demands.Record(replicasKept, of, nil)
			return
		case len(count.others) < len(s.voters):
			return
		case written == writes:
			s.recordUnasked(of, count.others)
			return
		}
		if !s.Sleep(ctx, members.ChangeGrace) || s.writeToGroup(ctx, s.group, s.voters) != nil {
			return
		}
	}
}

// recordUnasked records that the voters have changed, and a doubt if the system may move its replicas by itself.
func (s *replicaSet) recordUnasked(of probe.Subject, listed []string) {
	s.isUnsure = true
	err := fmt.Errorf("the voters were %s after the last change, but %s", lists.And(s.voters), strings.Join(listed, "; "))
	s.Demands.Record(replicasKept, of, err)
	if s.MayManageMembers() {
		text := "nobody has asked for the change of group " + s.group
		s.Record(histories.Event{F: evidence.MembersUnasked, Since: of.Since, Error: text})
	}
}

func (s *replicaSet) describe() string {
	return fmt.Sprintf("in group %s a majority of the voters lists %s", s.group, lists.And(s.voters))
}
