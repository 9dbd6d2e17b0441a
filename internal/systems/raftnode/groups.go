package raftnode

import (
	"context"
	"net/http"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/systems"
)

// groupChanges returns the requests about one of several groups. Their number is fixed, so none can be deleted.
func (s *System) groupChanges() systems.GroupChanges {
	return systems.GroupChanges{
		Members: s.groupMembers, Add: s.addReplica, Remove: s.removeReplica, Transfer: s.transferGroup,
	}
}

func (s *System) addReplica(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	if r.Listed.Node == "" {
		return s.changeGroup(ctx, c, r, systems.AddLearner)
	}
	return s.changeGroup(ctx, c, r, systems.PromoteMember)
}

func (s *System) removeReplica(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	return s.changeGroup(ctx, c, r, systems.RemoveMember)
}

func (s *System) changeGroup(
	ctx context.Context, c clusters.Cluster, r systems.GroupRequest, op systems.MemberOp,
) error {
	body := bodyOf(c, systems.MemberChange{Op: op, Node: r.Node})
	return s.call(ctx, c, r.Leader, http.MethodPost, "/v1/members?group="+r.Group, body, nil)
}

func (s *System) transferGroup(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	return s.call(ctx, c, r.Leader, http.MethodPost, "/v1/leader?group="+r.Group, map[string]string{"to": r.Node}, nil)
}
