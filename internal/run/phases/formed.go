package phases

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// listPause is the time between two questions for the members of a cluster that is still forming.
const listPause = 200 * time.Millisecond

// awaitVoters waits until every node is a voter, unless no node lists the members. Some systems let a node join as a
// learner and promote it seconds later. A fault before that could stop the only voter.
func (r *Run) awaitVoters(ctx context.Context) error {
	var lack error        // of the latest incomplete list
	formed := clock.Never // when a node first listed all as voters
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
		if !clock.Sleep(ctx, r.Clock, listPause) {
			return fmt.Errorf("%w (%w)", lack, ctx.Err())
		}
	}
}

// listVoters asks every node for the members. It reports whether one has listed a voter for each copy of the data,
// and returns an error if one has listed fewer.
func (r *Run) listVoters(ctx context.Context) (complete bool, incomplete error) {
	want := len(r.Nodes)
	if r.Copies > 0 {
		want = min(want, r.Copies)
	}
	describe := func(m clusters.Member) string { return faultspec.DescribeMember(m.Node, m.ID, m.Voter) }
	for _, node := range r.Nodes {
		limited, cancel := r.Clock.WithTimeout(ctx, maxAnswerTimeout)
		list, err := r.Members().List(limited, node)
		cancel()
		voters := lists.Filter(list, func(m clusters.Member) bool { return m.Voter })
		switch {
		case err != nil || len(list) == 0:
		case len(voters) >= want:
			complete = true
		default:
			incomplete = fmt.Errorf("not every node has become a voter: %s lists %s", node, lists.Join(list, ", ", describe))
		}
	}
	return complete, incomplete
}
