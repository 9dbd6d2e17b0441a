package etcd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/systems/members"
	"github.com/capsize-raft/capsize/systems"
)

// member is a member in answers of the gateway.
type member struct {
	ID       uint64   `json:"ID,string"`
	Name     string   `json:"name"` // empty until it has joined
	PeerURLs []string `json:"peerURLs"`
	Learner  bool     `json:"isLearner"`
}

// Members returns the members according to a node.
func (s *System) Members(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	api := client{web: s.web, base: baseOf(c, node)}
	list, err := api.members(ctx)
	if err != nil {
		return nil, fmt.Errorf("members according to %s: %w", node, err)
	}
	members := lists.Map(list, func(m member) systems.Member {
		return systems.Member{Node: nodeOf(c, m), ID: m.ID, Voter: !m.Learner}
	})
	slices.SortFunc(members, func(a, b systems.Member) int { return strings.Compare(a.Node, b.Node) })
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listed == nil {
		s.listed = make(map[string][]systems.Member)
	}
	s.listed[node] = members
	return members, nil
}

// members returns the members according to the client's node.
func (c *client) members(ctx context.Context) ([]member, error) {
	var answer struct {
		Members []member `json:"members"`
	}
	err := c.call(ctx, "/v3/cluster/member/list", struct{}{}, &answer)
	return answer.Members, err
}

// nodeOf finds the node of a member by its address, since a member has no name before it has joined.
func nodeOf(c clusters.Cluster, m member) string {
	for _, node := range c.Nodes() {
		if slices.Contains(m.PeerURLs, peerURL(c, node)) {
			return node
		}
	}
	return m.Name
}

func peerURL(c clusters.Cluster, node string) string { return "http://" + c.Listen(node, peerPort) }

// Change asks the leader for one change.
func (s *System) Change(ctx context.Context, c clusters.Cluster, changes ...systems.MemberChange) error {
	if len(changes) != 1 || changes[0].Op == systems.DemoteMember {
		return histories.Definite(fmt.Errorf("change the members %v: etcd makes one change at a time and cannot demote "+
			"a voter", changes))
	}
	return s.asked().Change(ctx, c, changes, func(ctx context.Context, leader string, now []systems.Member) error {
		return s.change(ctx, c, leader, now, changes[0])
	})
}

func (s *System) asked() members.System { return members.System{Status: s.Status, Members: s.Members} }

// change requests a change from a node, once.
func (s *System) change(
	ctx context.Context, c clusters.Cluster, leader string, now []systems.Member, change systems.MemberChange,
) error {
	api := client{web: s.web, base: baseOf(c, leader)}
	s.setLeaving(change.Node, change.Op == systems.RemoveMember)
	id := map[string]string{"ID": strconv.FormatUint(members.On(now, change.Node).ID, 10)}
	switch change.Op {
	case systems.AddVoter, systems.AddLearner:
		return api.call(ctx, "/v3/cluster/member/add", map[string]any{
			"peerURLs": []string{peerURL(c, change.Node)}, "isLearner": change.Op == systems.AddLearner,
		}, new(struct{}))
	case systems.PromoteMember:
		return api.call(ctx, "/v3/cluster/member/promote", id, new(struct{}))
	default:
		err := api.call(ctx, "/v3/cluster/member/remove", id, new(struct{}))
		if histories.Outcome(err) == histories.Fail {
			s.setLeaving(change.Node, false)
		}
		return err
	}
}

func (s *System) setLeaving(node string, leaving bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving[node] = leaving
}

// Joining returns the command line of a node that was added without data. It must name exactly the current
// members: those that the node to join through listed last.
func (s *System) Joining(c clusters.Cluster, node, through string) clusters.Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	members := lists.Map(s.listed[through], func(m systems.Member) string { return m.Node })
	return s.process(c, node, members, "existing")
}

// Transfer asks the leader to transfer its leadership.
func (s *System) Transfer(ctx context.Context, c clusters.Cluster, to string) error {
	return s.asked().Transfer(ctx, c, to, func(ctx context.Context, leader string, target systems.Member) error {
		api := client{web: s.web, base: baseOf(c, leader)}
		request := map[string]string{"targetID": strconv.FormatUint(target.ID, 10)}
		return api.call(ctx, "/v3/maintenance/transfer-leadership", request, new(struct{}))
	})
}
