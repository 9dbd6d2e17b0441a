package nats

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/systems/members"
	"github.com/capsize-raft/capsize/systems"
)

// A server that was removed joins again under another name: n3, n3-2, n3-3 … JetStream rejects the old name for
// five minutes, and a name stands for the votes of its server.

const (
	removeSubject       = "$JS.API.SERVER.REMOVE"
	stepDownRequest     = "STREAM.LEADER.STEPDOWN"
	metaStepDownSubject = "$JS.API.META.LEADER.STEPDOWN"

	operator = "capsize" // name and password of the operator in the system account (nats.conf)
	idsOfOne = 1000      // more than the number of nodes

	removalPoll = 50 * time.Millisecond
)

// serverName returns the name of a node's server that has joined that many times after the first.
func serverName(node string, joined int) string {
	if joined == 0 {
		return node
	}
	return node + "-" + strconv.Itoa(joined+1)
}

// serverOn returns the name of the latest server on a node.
func (s *System) serverOn(node string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return serverName(node, s.joined[node])
}

// memberOf returns the member that a server is, by its name.
func memberOf(nodes []string, server string) (systems.Member, bool) {
	for i, node := range nodes {
		joined := 0
		if suffix, again := strings.CutPrefix(server, node+"-"); again {
			number, err := strconv.Atoi(suffix)
			if err != nil {
				continue
			}
			joined = number - 1
		} else if server != node {
			continue
		}
		return systems.Member{Node: node, ID: uint64(joined*idsOfOne + i + 1), Voter: true}, true
	}
	return systems.Member{}, false
}

// Members returns the replicas of the buckets according to a node, which must have one of each. A server that was
// added, but lacks a replica, is listed as a learner: JetStream itself has neither learners nor a request to add a
// server.
func (s *System) Members(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	groups, err := s.bucketGroups(ctx, c, node)
	if err != nil {
		return nil, err
	}
	groups = slices.DeleteFunc(groups, func(g group) bool { return g.bucket == scratchBucket })
	if len(groups) < int(s.buckets) {
		return nil, fmt.Errorf("%s has replicas of only %d of %d buckets", node, len(groups), s.buckets)
	}
	replicas := make(map[string]int) // by server
	for _, g := range groups {
		for _, server := range s.serversOf(g) {
			replicas[server]++
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []systems.Member
	for server, count := range replicas {
		m, known := memberOf(c.Nodes(), server)
		if m.Joint = count < len(groups); known && !(m.Joint && s.joining[m.Node]) { // Joint: it is being removed
			list = append(list, m)
		}
	}
	for node, joining := range s.joining {
		m, _ := memberOf(c.Nodes(), serverName(node, s.joined[node]))
		m.Voter = false
		if joining && !slices.ContainsFunc(list, func(other systems.Member) bool { return other.ID == m.ID }) {
			list = append(list, m)
		}
	}
	slices.SortFunc(list, func(a, b systems.Member) int { return strings.Compare(a.Node, b.Node) })
	return list, nil
}

var (
	errJoining     = histories.Definite(errors.New("the server has no replica yet"))
	errSteppedDown = histories.Definite(errors.New("the server has led until now"))
)

// Change removes a server, or lets one join when it is started. JetStream gives it a replica on its own.
func (s *System) Change(ctx context.Context, c clusters.Cluster, changes ...systems.MemberChange) error {
	if len(changes) != 1 || changes[0].Op == systems.DemoteMember {
		err := errors.New("JetStream makes one change at a time, and has no learners")
		return histories.Definite(fmt.Errorf("change the members %v: %w", changes, err))
	}
	node := changes[0].Node
	return s.asked().Change(ctx, c, changes, func(ctx context.Context, leader string, _ []systems.Member) error {
		switch changes[0].Op {
		case systems.PromoteMember:
			return errJoining
		case systems.RemoveMember:
			return s.remove(ctx, c, leader, node)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.joined[node]++
		s.joining[node] = true
		return nil
	})
}

func (s *System) asked() members.System {
	return members.System{Status: s.bucketStatus, Members: s.Members}
}

// remove removes a server from the cluster. The groups of the buckets follow. A server that leads any group
// steps down first: otherwise it would lead a bucket on without the cluster, and answer nothing.
func (s *System) remove(ctx context.Context, c clusters.Cluster, leader, node string) error {
	asOperator := nats.UserInfo(operator, operator)
	if led := s.ledBy(ctx, c, node); len(led) > 0 || leader == node {
		var errs []error
		for _, b := range led {
			errs = append(errs, s.operate(ctx, c, node, b.api(stepDownRequest), struct{}{}))
		}
		return cmp.Or(append(errs, errSteppedDown)...)
	}
	if meta, err := s.metaGroup(ctx, c, node); err == nil && meta.State == "LEADER" {
		err := s.operate(ctx, c, leader, metaStepDownSubject, struct{}{}, asOperator)
		return cmp.Or(err, errSteppedDown)
	}
	err := s.operate(ctx, c, leader, removeSubject, map[string]string{"peer": s.serverOn(node)}, asOperator)
	if apiErr := (*apiError)(nil); errors.As(err, &apiErr) && apiErr.Code == notMember {
		err = nil // the server never joined, or the answer to an earlier request was lost
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.joining[node] = false
	s.mu.Unlock()
	s.awaitRemoval(ctx, c, leader, node)
	return nil
}

// awaitRemoval waits until the buckets have dropped the replicas of a removed server. JetStream acknowledges a removal
// when the meta group has committed it, and promises no time within which the other groups follow.
func (s *System) awaitRemoval(ctx context.Context, c clusters.Cluster, leader, node string) {
	for {
		list, err := s.Members(ctx, c, leader)
		if err == nil && members.On(list, node).ID == 0 {
			return
		}
		if !wait.Sleep(ctx, removalPoll) {
			attached.NoteMissing(ctx)
			return
		}
	}
}

// ledBy returns the buckets that a node leads; none if it does not answer.
func (s *System) ledBy(ctx context.Context, c clusters.Cluster, node string) (led []bucket) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	groups, _ := s.bucketGroups(ctx, c, node)
	for _, g := range groups {
		if g.State == "LEADER" {
			led = append(led, g.bucket)
		}
	}
	return led
}

// Joining returns the command line of a server that was removed, under its new name.
func (s *System) Joining(c clusters.Cluster, node, _ string) clusters.Process {
	return s.process(c, node, s.serverOn(node))
}

// Transfer asks the leader of each bucket to step down in favour of another server. That one must have all
// messages: otherwise it loses the election, and each further attempt delays it more.
func (s *System) Transfer(ctx context.Context, c clusters.Cluster, to string) error {
	return s.asked().Transfer(ctx, c, to, func(ctx context.Context, _ string, _ systems.Member) error {
		var errs []error
		for _, node := range c.Nodes() {
			if node != to {
				errs = append(errs, s.handOver(ctx, c, node, s.serverOn(to), s.ledBy(ctx, c, node)))
			}
		}
		return cmp.Or(errs...)
	})
}

// handOver lets a server lead some buckets that a node leads.
func (s *System) handOver(ctx context.Context, c clusters.Cluster, node, server string, led []bucket) error {
	if len(led) == 0 {
		return nil
	}
	replicas, err := s.replicas(ctx, c, node)
	if err != nil {
		return err
	}
	for _, b := range led {
		if !slices.Contains(replicas[b].Cluster.Others, follower{Name: server, Current: true}) {
			err = fmt.Errorf("%s lacks messages", server)
			continue
		}
		err = cmp.Or(s.operate(ctx, c, node, b.api(stepDownRequest), preferring(server)), err)
	}
	return err
}

// operate sends one request of the operator through a node. A refusal is definite.
func (s *System) operate(
	ctx context.Context, c clusters.Cluster, through, subject string, body any, options ...nats.Option,
) error {
	data, err := json.Marshal(body)
	if err != nil {
		return histories.Definite(err)
	}
	conn, err := connect(c.Dial(clusters.Client, through, clientPort), options...)
	if err != nil {
		return histories.Definite(err)
	}
	defer conn.Close()
	answer, err := ask(ctx, conn, &nats.Msg{Subject: subject, Data: data})
	if err != nil {
		return fmt.Errorf("%s: %w", subject, err)
	}
	var result struct {
		Error *apiError `json:"error"`
	}
	if err := json.Unmarshal(answer.Data, &result); err != nil {
		return fmt.Errorf("%s: invalid answer: %w", subject, err)
	}
	if result.Error != nil {
		return histories.Definite(result.Error)
	}
	return nil
}
