package library

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/members"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// system is a cluster of nodes on a library. Its members change by the requests that the nodes share
// (store/members.go).
type system struct {
	systems.System // as the file describes it
	library        Library
	version        string   // of the library; empty: the default
	habits         []string // flags of the node
	web            *web.Client

	mu     sync.Mutex
	joined map[string]addition // the last one of each node
}

// addition is a member that was added, or that may have been.
type addition struct {
	id uint64
	as string // voter or learner
	// isAcknowledged is true if the cluster has confirmed the addition.
	isAcknowledged bool
}

const (
	listLimit = 500 * time.Millisecond
	// idsPerChange is more than the number of nodes. A node that joins becomes a member with an ID made of the
	// index of the last change and its own number. Such an ID is never used again.
	idsPerChange = 1000
)

// Capabilities returns those that the file describes, and those of all libraries.
func (s *system) Capabilities() systems.Capabilities {
	can := systems.CapabilitiesOf(s.System)
	can.Membership, can.Maintain = s, s.Maintain
	can.SingleChanges, can.Demotes = s.library.SingleChanges, s.library.Demotes
	can.RemovedMayRun = true
	if old := s.library.WithoutLeaderLine; old != nil && old.MatchString(s.version) {
		can.LeaderLine = nil
	}
	return can
}

// list are the members according to a node. At is the index of the log entry that made them the members.
type list struct {
	At      uint64   `json:"at"`
	Members []member `json:"members"`
}

type member struct {
	ID    uint64 `json:"id"`
	Voter bool   `json:"voter"`
	Joint bool   `json:"joint"`
}

// on returns the members, sorted by node.
func (l list) on(nodes []string) []systems.Member {
	var sorted []systems.Member
	for _, m := range l.Members {
		if number := m.ID % idsPerChange; number >= 1 && number <= uint64(len(nodes)) {
			sorted = append(sorted, systems.Member{Node: nodes[number-1], ID: m.ID, Voter: m.Voter, Joint: m.Joint})
		}
	}
	slices.SortFunc(sorted, func(a, b systems.Member) int { return strings.Compare(a.Node, b.Node) })
	return sorted
}

// Members returns the members that a node has applied.
func (s *system) Members(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error) {
	l, err := s.list(ctx, c, node)
	return l.on(c.Nodes()), err
}

func (s *system) list(ctx context.Context, c clusters.Cluster, node string) (l list, err error) {
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	if err := s.call(ctx, c, node, http.MethodGet, "/members", nil, &l); err != nil {
		return l, fmt.Errorf("members according to %s: %w", node, err)
	}
	return l, nil
}

// change is a change of one member, as a node reads it.
type change struct {
	Op systems.MemberOp `json:"op"`
	ID uint64           `json:"id"`
}

var errJoint = histories.Definite(errors.New("the leader has not left its joint configuration yet"))

// Change asks the leader. The request names the members that it changes, by the index of their log entry. So an
// earlier request without an answer cannot take effect after a later one.
func (s *system) Change(ctx context.Context, c clusters.Cluster, changes ...systems.MemberChange) error {
	var at uint64
	list := func(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error) {
		l, err := s.list(ctx, c, node)
		if err != nil {
			return nil, err
		}
		now := l.on(c.Nodes())
		if err := s.checkNotReplaced(now, changes); err != nil {
			return nil, err
		}
		at = l.At
		return now, nil
	}
	asked := members.System{Status: s.Capabilities().Status, Members: list}
	err := asked.Change(ctx, c, changes, func(ctx context.Context, leader string, now []systems.Member) error {
		// An earlier request may have added the member. Another one would be dropped, but replace the noted ID.
		if slices.ContainsFunc(now, func(m systems.Member) bool { return m.Joint }) {
			return errJoint
		}
		body := map[string]any{"at": at, "changes": s.requested(c, at, now, changes)}
		return s.call(ctx, c, leader, http.MethodPost, "/members", body, new(struct{}))
	})
	if err == nil {
		s.noteAcknowledged(changes)
	}
	return err
}

// noteAcknowledged remembers which additions the cluster has confirmed.
func (s *system) noteAcknowledged(changes []systems.MemberChange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, change := range changes {
		if change.Op == systems.AddVoter || change.Op == systems.AddLearner {
			added := s.joined[change.Node]
			added.isAcknowledged = true
			s.joined[change.Node] = added
		}
	}
}

// checkNotReplaced returns an error if a list still has the former member of a node that is to be changed. A leader
// that has just restarted lists such members until it has applied its log. A request would then name a member that no
// longer exists, and hashicorp/raft acknowledges the removal of such a member without changing anything.
func (s *system) checkNotReplaced(now []systems.Member, changes []systems.MemberChange) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, change := range changes {
		listedID, added := members.On(now, change.Node).ID, s.joined[change.Node]
		if added.isAcknowledged && listedID != 0 && listedID < added.id {
			return fmt.Errorf("it still lists %s as member %d, which member %d has replaced", change.Node, listedID, added.id)
		}
	}
	return nil
}

// requested returns what a node reads as the changes, and notes the IDs of new members.
func (s *system) requested(
	c clusters.Cluster, at uint64, now []systems.Member, changes []systems.MemberChange,
) []change {
	s.mu.Lock()
	defer s.mu.Unlock()
	var requested []change
	for _, wanted := range changes {
		one := change{wanted.Op, members.On(now, wanted.Node).ID}
		if wanted.Op == systems.AddVoter || wanted.Op == systems.AddLearner {
			one.ID = at*idsPerChange + uint64(slices.Index(c.Nodes(), wanted.Node)) + 1
			added := addition{id: one.ID, as: "voter"}
			if wanted.Op == systems.AddLearner {
				added.as = "learner"
			}
			s.joined[wanted.Node] = added
		}
		requested = append(requested, one)
	}
	return requested
}

// Joining returns the command line of a node that was added without data.
func (s *system) Joining(c clusters.Cluster, node, _ string) clusters.Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	process, added := s.Process(c, node), s.joined[node]
	process.Argv = append(process.Argv, fmt.Sprintf("-id=%d", added.id), "-join="+added.as) // instead of the earlier -id
	return process
}

// Transfer asks the leader to transfer its leadership.
func (s *system) Transfer(ctx context.Context, c clusters.Cluster, to string) error {
	asked := members.System{Status: s.Capabilities().Status, Members: s.Members}
	return asked.Transfer(ctx, c, to, func(ctx context.Context, leader string, target systems.Member) error {
		return s.call(ctx, c, leader, http.MethodPost, "/leader", map[string]uint64{"id": target.ID}, new(struct{}))
	})
}

// Maintain makes a node take a snapshot and compact its log.
func (s *system) Maintain(ctx context.Context, c clusters.Cluster, node string) error {
	if err := s.call(ctx, c, node, http.MethodPost, "/maintain", nil, new(struct{})); err != nil {
		return fmt.Errorf("compact the log of %s: %w", node, err)
	}
	return nil
}

// call sends one request to one node. The error is definite if the node says so.
func (s *system) call(ctx context.Context, c clusters.Cluster, node, method, path string, body, into any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return histories.Definite(err)
	}
	url := "http://" + c.Dial(clusters.Client, node, "client") + path
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(data))
	if err != nil {
		return histories.Definite(err)
	}
	response, data, err := s.web.Exchange(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return refusal(response.Status, data)
	}
	return json.Unmarshal(data, into)
}

// refusal returns the error of an answer: store.Refusal.
func refusal(status string, data []byte) error {
	var refused struct {
		Why     string `json:"error"`
		Outcome string `json:"outcome"`
	}
	if err := json.Unmarshal(data, &refused); err != nil || refused.Why == "" {
		return fmt.Errorf("answer %s: %.200s", status, data)
	}
	err := errors.New(refused.Why)
	if refused.Outcome == "definite" {
		return histories.Definite(err)
	}
	return err
}
