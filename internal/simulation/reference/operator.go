package reference

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/systems"
)

// operator is the [systems.Membership] for the probes of the healed cluster. The faults of the schedule use
// [cluster.want] instead.
type operator struct {
	systems.Membership // the probes add no node
	cluster            *cluster
}

func (o operator) Members(_ context.Context, _ clusters.Cluster, node string) ([]systems.Member, error) {
	p := o.cluster.host(node).process
	if p == nil {
		return nil, errRefused
	}
	return lists.Map(p.replica.Members(), func(m replica.MemberStatus) systems.Member {
		return systems.Member{Node: m.Name, ID: m.ID, Voter: m.Voter, Joint: m.Joint}
	}), nil
}

// Change promotes and demotes nodes.
func (o operator) Change(ctx context.Context, _ clusters.Cluster, changes ...systems.MemberChange) error {
	request := replica.Request{Kind: replica.Reconfigure}
	for _, change := range changes {
		op := replica.Demote
		if change.Op == systems.PromoteMember {
			op = replica.Promote
		}
		request.Changes = append(request.Changes, replica.Change{Op: op, Name: change.Node})
	}
	return o.repeat(ctx, request, func(leader string) bool {
		list, _ := o.Members(ctx, nil, leader) // it is empty if the node is down
		return !slices.ContainsFunc(changes, func(change systems.MemberChange) bool {
			return !slices.ContainsFunc(list, func(m systems.Member) bool {
				return m.Node == change.Node && m.Voter == (change.Op == systems.PromoteMember) && !m.Joint
			})
		})
	})
}

func (o operator) Transfer(ctx context.Context, _ clusters.Cluster, to string) error {
	return o.repeat(ctx, replica.Request{Kind: replica.Transfer, To: to}, func(leader string) bool { return leader == to })
}

// repeat passes a request to the leader, again after each of its timeouts, until the request has had its effect.
func (o operator) repeat(ctx context.Context, request replica.Request, isDone func(leader string) bool) error {
	c := o.cluster
	due := c.now
	for {
		leader := c.leader()
		if leader != "" && isDone(leader) {
			return nil
		}
		if leader != "" && c.now >= due {
			c.host(leader).ask(request)
			due = c.now + electionTicks*tick
		}
		if !clock.Sleep(ctx, timelineClock{c}, memberPoll) {
			return fmt.Errorf("no leader has done it: %w", ctx.Err())
		}
	}
}
