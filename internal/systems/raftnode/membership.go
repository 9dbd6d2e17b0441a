package raftnode

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/members"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// Joining returns the command line of a node that was added without data. It can join through every other
// node, since any of them may be down.
func (s *System) Joining(c clusters.Cluster, node, through string) clusters.Process {
	addresses := []string{announced(c, through, clientPort)}
	for _, other := range c.Nodes() {
		if other != node && other != through {
			addresses = append(addresses, announced(c, other, clientPort))
		}
	}
	return s.process(c, node, "--join", strings.Join(addresses, ","))
}

// Members returns the members that a node has applied.
func (s *System) Members(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error) {
	return s.groupMembers(ctx, c, "0", node)
}

func (s *System) groupMembers(ctx context.Context, c clusters.Cluster, group, node string) ([]systems.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	var body struct {
		Members []member `json:"members"`
	}
	if err := s.call(ctx, c, node, http.MethodGet, "/v1/members?group="+group, nil, &body); err != nil {
		return nil, fmt.Errorf("members according to %s: %w", node, err)
	}
	var members []systems.Member
	for _, m := range body.Members {
		members = append(members, systems.Member{Node: m.Name, ID: m.ID, Voter: m.Voter, Joint: m.Joint})
	}
	return members, nil
}

// member is a member in a node's answer.
type member struct {
	ID    uint64 `json:"id"`
	Name  string `json:"name"`
	Voter bool   `json:"voter"`
	Joint bool   `json:"joint"`
}

// String returns a description such as "n4#7 voter".
func (m member) String() string {
	s := fmt.Sprintf("%s#%d learner", m.Name, m.ID)
	if m.Voter {
		s = fmt.Sprintf("%s#%d voter", m.Name, m.ID)
	}
	if m.Joint {
		s += " (changing)"
	}
	return s
}

// Change asks the current leader.
func (s *System) Change(ctx context.Context, c clusters.Cluster, changes ...systems.MemberChange) error {
	body := bodyOf(c, changes...)
	return s.asked().Change(ctx, c, changes, func(ctx context.Context, leader string, _ []systems.Member) error {
		return s.call(ctx, c, leader, http.MethodPost, "/v1/members", body, nil)
	})
}

// bodyOf returns the body of the request for some changes.
func bodyOf(c clusters.Cluster, changes ...systems.MemberChange) any {
	type change struct {
		Op      systems.MemberOp `json:"op"`
		Name    string           `json:"name"`
		Address string           `json:"address,omitempty"`
	}
	var body struct {
		Changes []change `json:"changes"`
	}
	for _, wanted := range changes {
		one := change{Op: wanted.Op, Name: wanted.Node}
		if wanted.Op == systems.AddVoter || wanted.Op == systems.AddLearner {
			one.Address = announced(c, wanted.Node, peerPort)
		}
		body.Changes = append(body.Changes, one)
	}
	return body
}

// Transfer asks the current leader.
func (s *System) Transfer(ctx context.Context, c clusters.Cluster, to string) error {
	return s.asked().Transfer(ctx, c, to, func(ctx context.Context, leader string, _ systems.Member) error {
		return s.call(ctx, c, leader, http.MethodPost, "/v1/leader", map[string]string{"to": to}, nil)
	})
}

func (s *System) asked() members.System { return members.System{Status: s.Status, Members: s.Members} }

// call sends one request to one node. The error is definite if the node says so.
func (s *System) call(ctx context.Context, c clusters.Cluster, node, method, path string, body, into any) error {
	address := c.Dial(clusters.Client, node, clientPort)
	if slices.ContainsFunc(c.Links(node), func(l clusters.Link) bool { return l.From == clusters.Client }) {
		address = c.Listen(node, clientPort) // an operator's request bypasses the proxy of the clients
	}
	request, err := web.NewRequest(ctx, method, "http://"+address+path, body)
	if err != nil {
		return histories.Definite(err)
	}
	if end, bounded := ctx.Deadline(); bounded { // the node must answer before the deadline
		request.Header.Set("Capsize-Timeout", max(time.Until(end)*9/10, time.Millisecond).String())
	}
	response, data, err := s.web.Exchange(request)
	if err != nil {
		return err
	}
	if _, err := decodeAnswer(request, response, data); err != nil || into == nil {
		return err
	}
	return json.Unmarshal(data, into)
}
