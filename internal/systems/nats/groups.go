package nats

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/systems"
)

// groupChanges returns the requests about one bucket. JetStream chooses the servers of its replicas.
func (s *System) groupChanges() systems.GroupChanges {
	return systems.GroupChanges{
		Members: s.bucketMembers, Resize: s.resize, Move: s.move, MaxVoters: MaxReplicas, Transfer: s.transferGroup,
		Scratch: scratchBucket.group(), Create: s.createScratch, Delete: s.deleteScratch,
	}
}

func bucketNamed(group string) bucket { return onlyBucket + bucket("-"+group) }

// bucketMembers returns the peers of a node's replica in its Raft group, which can differ from the servers that the
// meta group has assigned.
func (s *System) bucketMembers(ctx context.Context, c clusters.Cluster, name, node string) ([]systems.Member, error) {
	if name == metaGroup {
		return nil, errors.New("the meta group always has all servers")
	}
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	groups, err := s.bucketGroups(ctx, c, node)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(groups, func(g group) bool { return g.bucket == bucketNamed(name) })
	if at < 0 || groups[at].Paused || groups[at].CatchingUp {
		return nil, fmt.Errorf("%s has no complete replica of the bucket", node)
	}
	var list []systems.Member
	for _, server := range s.serversOf(groups[at]) {
		member, known := memberOf(c.Nodes(), server)
		if !known {
			return nil, fmt.Errorf("%s does not know the name of each peer", node)
		}
		list = append(list, member)
	}
	return list, nil
}

func (s *System) resize(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	b := bucketNamed(r.Group)
	return s.operate(ctx, c, r.Leader, b.api("STREAM.UPDATE"), b.config(r.Voters))
}

func (s *System) move(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	b := bucketNamed(r.Group)
	server := s.serverOn(r.Node)
	if r.RemoveFirst {
		return s.operate(ctx, c, r.Leader, b.api("STREAM.PEER.REMOVE"), map[string]string{"peer": server})
	}
	asOperator := nats.UserInfo(operator, operator)
	return s.operate(ctx, c, r.Leader, b.api("ACCOUNT.STREAM.MOVE.$G"), map[string]string{"server": server}, asOperator)
}

func (s *System) transferGroup(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	server := s.serverOn(r.Node)
	if r.Group == metaGroup {
		return s.operate(ctx, c, r.Leader, metaStepDownSubject, preferring(server), nats.UserInfo(operator, operator))
	}
	return s.handOver(ctx, c, r.Leader, server, []bucket{bucketNamed(r.Group)})
}

// preferring returns the body of a request to step down in favour of a server.
func preferring(server string) any {
	return map[string]any{"placement": map[string]string{"preferred": server}}
}

func (s *System) createScratch(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	return s.operate(ctx, c, r.Node, scratchBucket.api(makeRequest), scratchBucket.config(replicas(len(c.Nodes()))))
}

func (s *System) deleteScratch(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	err := s.operate(ctx, c, r.Node, scratchBucket.api("STREAM.DELETE"), struct{}{})
	if refusal, refused := errors.AsType[*apiError](err); refused && refusal.Code == noStream {
		attached.NoteMissing(ctx) // the answer to an earlier request was lost, or this server lags
		return nil
	}
	return err
}
