// Package members requests changes of the members from the leader of a cluster, for the adapters whose systems
// have such requests.
package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/systems"
)

const (
	attemptLimit = 2 * time.Second       // for the leader to make a change or reject it
	retryPause   = 50 * time.Millisecond // between two attempts
)

// On returns the member on a node, or none: a member without an ID.
func On(members []systems.Member, node string) systems.Member {
	i := slices.IndexFunc(members, func(m systems.Member) bool { return m.Node == node })
	if i < 0 {
		return systems.Member{}
	}
	return members[i]
}

// applied reports whether changes have taken effect since the members were as before.
func applied(before, now []systems.Member, changes []systems.MemberChange) bool {
	last := make(map[string]systems.MemberOp)
	for _, change := range changes {
		last[change.Node] = change.Op
	}
	for node, op := range last {
		was, is := On(before, node), On(now, node)
		var made bool
		switch op {
		case systems.RemoveMember:
			made = is.ID != was.ID
		case systems.AddVoter, systems.AddLearner:
			made = is.ID != 0 && is.ID != was.ID
		case systems.PromoteMember:
			made = is.Voter
		case systems.DemoteMember:
			made = is.ID != 0 && !is.Voter
		}
		if !made || is.Joint {
			return false
		}
	}
	return true
}

// System is what the requests need of an adapter.
type System struct {
	// Status is that of [systems.Capabilities].
	Status func(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error)
	// Members is that of [systems.Membership].
	Members func(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error)
	// AttemptLimit is how long the leader may take to list its members and to answer a request; 0: 2 s.
	AttemptLimit time.Duration
}

// Change calls request with the current leader and its members until the changes have taken effect, or ctx
// ends. A change that took effect is not requested again: it would be refused, or even be applied to the member
// that was just added.
func (s System) Change(
	ctx context.Context, c clusters.Cluster, changes []systems.MemberChange,
	request func(ctx context.Context, leader string, now []systems.Member) error,
) error {
	var before []systems.Member
	err := s.askLeader(ctx, c, func(ctx context.Context, leader string) error {
		if before == nil {
			var err error
			if before, err = s.firstList(ctx, c, leader); err != nil {
				return histories.Definite(err)
			}
			return request(ctx, leader, before)
		}
		now, err := s.Members(ctx, c, leader)
		if err != nil {
			return histories.Definite(err)
		}
		if applied(before, now, changes) {
			attached.NoteMissing(ctx) // a leader that has just restarted lists earlier members
			return nil
		}
		return request(ctx, leader, now)
	})
	if err != nil {
		return fmt.Errorf("change the members %v: %w", changes, err)
	}
	return nil
}

// firstList returns the members of a leader before any change. It asks the leader only if the caller has not.
func (s System) firstList(ctx context.Context, c clusters.Cluster, leader string) ([]systems.Member, error) {
	if members := listedBy(ctx, leader); members != nil {
		return members, nil
	}
	return s.Members(ctx, c, leader)
}

var errNotYet = histories.Definite(errors.New("it leads still"))

// Transfer calls request with the current leader until another member leads all Raft groups, or ctx ends.
func (s System) Transfer(
	ctx context.Context, c clusters.Cluster, to string,
	request func(ctx context.Context, leader string, to systems.Member) error,
) error {
	err := s.askLeader(ctx, c, func(ctx context.Context, leader string) error {
		if leader == to && s.leadsAll(ctx, c, to) {
			return nil
		}
		now, err := s.firstList(ctx, c, leader)
		if err == nil {
			err = request(ctx, leader, On(now, to))
		}
		return cmp.Or(err, errNotYet)
	})
	if err != nil {
		return fmt.Errorf("transfer leadership to %s: %w", to, err)
	}
	return nil
}

// leadsAll reports whether the leader of the first Raft group leads all others too. Any node can tell that there is
// only one group, which is needed while the leader is being removed and cannot be asked.
func (s System) leadsAll(ctx context.Context, c clusters.Cluster, leader string) bool {
	follows := func(g histories.GroupStatus) bool { return g.Role != "leader" }
	for _, node := range c.Nodes() {
		switch status, err := s.Status(ctx, c, node); {
		case err != nil:
		case status.Groups == nil:
			return true
		case node == leader:
			return !slices.ContainsFunc(status.EachGroup(), follows)
		}
	}
	return false
}

// askLeader calls ask with the current leader until it succeeds or ctx ends. The cause of a refusal can be
// temporary: an election, another change, a learner that lags behind. The error is definite only if that of
// every attempt was.
func (s System) askLeader(
	ctx context.Context, c clusters.Cluster, ask func(ctx context.Context, leader string) error,
) error {
	var last error
	indeterminate := false // the outcome of an attempt
	for {
		leader, err := s.leader(ctx, c)
		if err == nil {
			attemptCtx, cancel := context.WithTimeout(ctx, cmp.Or(s.AttemptLimit, attemptLimit))
			err = ask(attemptCtx, leader)
			cancel()
			if err == nil {
				return nil
			}
			indeterminate = indeterminate || histories.Outcome(err) != histories.Fail
			last = fmt.Errorf("%s: %w", leader, err)
		} else if last == nil {
			last = err
		}
		if wait.Sleep(ctx, retryPause) {
			continue
		}
		// %v drops the mark of the last error, which says nothing about earlier attempts.
		err = fmt.Errorf("%v (%w)", last, ctx.Err())
		if indeterminate {
			return err
		}
		return histories.Definite(err)
	}
}

// leader returns the leader of the first Raft group with the highest term. A node's report about itself takes
// precedence over that of another node, which is needed while the leader is being removed and cannot be asked.
func (s System) leader(ctx context.Context, c clusters.Cluster) (string, error) {
	leader, term, itself := "", uint64(0), false
	var problems []error
	for _, node := range c.Nodes() {
		status, err := s.Status(ctx, c, node)
		problems = append(problems, err)
		if groups := status.EachGroup(); len(groups) > 0 {
			status = groups[0].Status
		}
		leads := status.Role == "leader"
		if leads {
			status.Leader = node
		}
		isHearsay := status.Term == term && itself && !leads // the leader of that term has already named itself
		if err != nil || status.Leader == "" || status.Term < term || isHearsay {
			continue
		}
		leader, term, itself = status.Leader, status.Term, leads
	}
	if leader == "" {
		return "", fmt.Errorf("no node leads: %w", errors.Join(problems...))
	}
	return leader, nil
}

// Lists has the members as some nodes have just listed them, by node. Many systems need a quorum for that list, so a
// leader that has lost its quorum would never get a request if the adapter listed the members first. The lists travel
// in the context for the reason that package attached gives, which cannot import their type.
type Lists map[string][]clusters.Member

type listsKey struct{}

// WithLists returns a context that has some lists.
func WithLists(ctx context.Context, lists Lists) context.Context {
	return context.WithValue(ctx, listsKey{}, lists)
}

// listedBy returns the list of a node that [WithLists] was given, or nil.
func listedBy(ctx context.Context, node string) []clusters.Member {
	lists, _ := ctx.Value(listsKey{}).(Lists)
	return lists[node]
}
