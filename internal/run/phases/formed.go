package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/membership"
)

// listPause is the time between two questions for the members of a cluster that is still forming.
const listPause = 200 * time.Millisecond

// awaitVoters waits until every node is a voter, unless no node lists the members. Some systems let a node join as a
// learner and promote it seconds later. A fault before that could stop the only voter. Others keep a few learners for
// good, so a minority may still be learners when the time is over.
func (r *Run) awaitVoters(ctx context.Context) error {
	var lack *incompleteList // the latest
	formed := clock.Never    // when a node first listed all as voters
	for {
		complete, incomplete := r.listVoters(ctx)
		if complete {
			formed = min(formed, r.Clock.Now())
		}
		switch {
		case incomplete == nil && (complete || lack == nil):
			return nil
		case complete && r.Clock.Now()-formed > changeGrace: // the list of a follower may stay out of date
			return nil
		case incomplete != nil:
			lack = incomplete
		}
		if clock.Sleep(ctx, r.Clock, listPause) {
			continue
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && r.acceptLearners(lack.members) {
			return nil
		}
		return fmt.Errorf("%w (%w)", lack, ctx.Err())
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
func (r *Run) acceptLearners(members []clusters.Member) bool {
	var learners []string
	for _, node := range r.Nodes {
		at := slices.IndexFunc(members, func(m clusters.Member) bool { return m.Node == node })
		if at < 0 {
			return false
		}
		if !members[at].Voter {
			learners = append(learners, node)
		}
	}
	if 2*len(learners) >= len(r.Nodes) {
		return false
	}
	r.Say("beginning although not every node has become a voter; learners: %s", lists.And(learners))
	r.initialLearners = learners
	r.Copies = len(r.Nodes) - len(learners)
	for _, node := range learners { // like a new voter, it may be promoted at any time
		r.requested.note([]clusters.MemberChange{{Op: clusters.AddVoter, Node: node}}, nil, false)
	}
	return true
}

// recordLearners tells the checkers which nodes count for no quorum.
func (r *Run) recordLearners() {
	for _, node := range r.initialLearners {
		Observed(r.History, histories.Event{F: histories.Learner, Node: node})
	}
}

// listVoters asks every node for the members. It reports whether one has listed a voter for each copy of the data,
// and returns an error if one has listed fewer.
func (r *Run) listVoters(ctx context.Context) (complete bool, incomplete *incompleteList) {
	want := len(r.Nodes)
	if r.Copies > 0 {
		want = min(want, r.Copies)
	}
	for _, node := range r.Nodes {
		limited, cancel := r.Clock.WithTimeout(ctx, max(maxAnswerTimeout, r.Can.MemberLimits.CallTimeout))
		list, err := r.Members().List(limited, node)
		cancel()
		voters := lists.Filter(list, func(m clusters.Member) bool { return m.Voter })
		switch {
		case err != nil || len(list) == 0:
		case len(voters) >= want:
			complete = true
		default:
			incomplete = &incompleteList{node, list}
		}
	}
	return complete, incomplete
}
