package launch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/membership"
)

// listPause is the time between two requests for the members of a cluster that is still forming.
const listPause = 200 * time.Millisecond

// awaitVoters waits until every node is a voter, unless no node lists the members. Some systems let a node join as a
// learner and promote it seconds later. A fault before that could stop the only voter. Others keep a few learners for
// good, so a minority may still be learners when the time is over.
func (s *Starter) awaitVoters(ctx context.Context) error {
	var lastIncomplete *incompleteList
	// This is when a node first listed all nodes as voters.
	formed := clock.Never
	for {
		complete, incomplete := s.listVoters(ctx)
		if complete {
			formed = min(formed, s.Clock.Now())
		}
		switch {
		case incomplete == nil && (complete || lastIncomplete == nil):
			return nil
		case complete && s.Clock.Now()-formed > members.ChangeGrace:
			// A follower's list may stay out of date, so it is not awaited for long.
			return nil
		case incomplete != nil:
			lastIncomplete = incomplete
		}
		if s.Sleep(ctx, listPause) {
			continue
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && s.acceptLearners(lastIncomplete.members) {
			return nil
		}
		return fmt.Errorf("%w (%w)", lastIncomplete, ctx.Err())
	}
}

// incompleteList is the answer of a node that lists too few voters.
type incompleteList struct {
	node    string
	members []clusters.Member
}

func (l *incompleteList) Error() string {
	return fmt.Sprintf("not every node has become a voter: %s lists %s", l.node, membership.Describe(l.members))
}

// acceptLearners lets the run begin with the learners of a list, if all nodes are members and most of them vote.
func (s *Starter) acceptLearners(list []clusters.Member) bool {
	var learners []string
	for _, node := range s.Nodes {
		switch members.StateIn(list, node) {
		case faultspec.Removed:
			return false
		case faultspec.Learner:
			learners = append(learners, node)
		}
	}
	if 2*len(learners) >= len(s.Nodes) {
		return false
	}
	s.Say("beginning although not every node has become a voter; learners: %s", lists.And(learners))
	s.InitialLearners = learners
	s.Copies = len(s.Nodes) - len(learners)
	// The system may promote these nodes at any time, as it would a node that was just added as a voter.
	for _, node := range learners {
		s.Members.Requested.Note(clusters.MemberChange{Op: clusters.AddVoter, Node: node}, nil, false)
	}
	return true
}

// listVoters asks every node for the members. It reports whether one has listed a voter for each copy of the data,
// and returns an error if one has listed fewer.
func (s *Starter) listVoters(ctx context.Context) (complete bool, incomplete *incompleteList) {
	want := len(s.Nodes)
	if s.Copies > 0 {
		want = min(want, s.Copies)
	}
	for _, node := range s.Nodes {
		limited, cancel := s.Clock.WithTimeout(ctx, max(probe.MaxAnswerTimeout, s.Can.MemberLimits.CallTimeout))
		list, err := s.Members.List(limited, node)
		cancel()
		switch {
		case err != nil || len(list) == 0:
		case len(members.Voters(list)) >= want:
			complete = true
		default:
			incomplete = &incompleteList{node, list}
		}
	}
	return complete, incomplete
}
