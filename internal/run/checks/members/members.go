// Package members changes the members of a cluster, and demands that each acknowledged change has the requested result.
//
// That catches a change that is ignored, a change that drops another member, a node that keeps an old configuration,
// a joint configuration that is never left, and a learner that never gets entries. The check must not accuse a follower
// that learns of a change late, or a learner that is slow but advances. It demands nothing about a node whose request
// got no answer, because that request may take effect at any later time, and nothing of a system that declares that it
// manages its members itself.
//
// # What is set aside
//
// The excuse learner-without-state (fact) covers a learner that reports its status but no state, so that nothing shows
// whether it catches up. A voter without a state, or a learner without a status, leaves the run unknown.
//
// If a change of a member has taken more than a second, that change is judged but later changes of the member are not,
// because the adapter may have repeated its request. A node need not list the members while faults are active. After
// healing, a voter must list them if other followers do. A joint configuration must be left only if the system promises
// to survive an interrupted change, but the run is unknown if a majority stays in it.
package members

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/systems/members"
)

// Check stands between the nemesis and the system's [systems.Membership], so that it knows which members were
// requested. It is safe for concurrent use.
type Check struct {
	*probe.Env
	Requested Requested
	// The check of the statuses must know who votes. OnRequest is called with 1 before each request about a node, and
	// with -1 after it. OnListed is called when a list shows a node as it was requested.
	OnRequest func(node string, delta int)
	OnListed  func(node string, state faultspec.State)

	lists listComparison
	// interception is nil unless a script waits for the next request.
	interception atomic.Pointer[interception]
}

// New returns the check for a cluster in which every node is a voter.
func New(env *probe.Env) *Check {
	return &Check{
		Env: env, OnRequest: func(string, int) {}, OnListed: func(string, faultspec.State) {},
		Requested: Requested{isSelfManaged: env.Traits.IsSelfManaged(), byNode: make(map[string]*nodeRequests)},
		lists:     listComparison{latest: make(map[string]memberList)},
	}
}

// List returns the members according to one node.
func (c *Check) List(ctx context.Context, node string) ([]clusters.Member, error) {
	list, err := c.Can.Membership.Members(ctx, c.Hosts, node)
	if err == nil && c.History != nil {
		c.lists.add(c.History, node, list)
		c.noteCompleted(list)
	}
	return list, err
}

// noteCompleted looks in a list for the requested changes that are complete.
func (c *Check) noteCompleted(list []clusters.Member) {
	if IsJoint(list) {
		return
	}
	for _, node := range c.Nodes {
		if state := StateIn(list, node); c.Requested.Is(node, state) {
			c.Requested.noteListed(node, c.History.Elapsed())
			c.OnListed(node, state)
		}
	}
}

// Peek is like [Check.List], but has a short timeout, draws no conclusions, and returns nil if there is no list. The
// timeout matters because many systems need a quorum to answer.
func (c *Check) Peek(ctx context.Context, node string) []clusters.Member {
	if c.Can.Membership == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, max(c.Statuses.Timeout, probe.PollTimeout))
	defer cancel()
	list, err := c.Can.Membership.Members(ctx, c.Hosts, node)
	if err != nil || len(list) == 0 {
		return nil
	}
	return list
}

// A change that takes longer than slowChange may have repeated its request after a timeout.
const slowChange = time.Second

// Change requests several changes at once. If the system acknowledges them, it demands their result.
func (c *Check) Change(ctx context.Context, changes ...clusters.MemberChange) error {
	ctx = c.passInterception(ctx)
	began := c.Clock.Now()
	watched, unanswered := attached.WatchMissing(ctx)
	for _, change := range changes {
		c.OnRequest(change.Node, 1)
		c.Requested.addOpen(change.Node, 1)
	}
	err := c.Can.Membership.Change(watched, c.Hosts, changes...)
	wasSlow := c.Clock.Now()-began > slowChange
	for _, change := range changes {
		c.Requested.Note(change, err, unanswered())
		c.Requested.addOpen(change.Node, -1)
		c.OnRequest(change.Node, -1)
	}
	if err == nil && !c.Traits.IsSelfManaged() {
		c.demandChange(ctx, changes, wasSlow)
	}
	if err == nil && wasSlow {
		// An earlier copy of the request could undo a later change.
		for _, change := range changes {
			c.Requested.Note(change, nil, true)
		}
	}
	return err
}

// Limits returns the changes that the system cannot make.
func (c *Check) Limits() clusters.MemberLimits {
	limits := c.Can.MemberLimits
	limits.NoDemotion = !c.CanDemote()
	return limits
}

// Transfer makes a node the leader.
func (c *Check) Transfer(ctx context.Context, to string) error {
	return c.Can.Membership.Transfer(c.passInterception(ctx), c.Hosts, to)
}

// interception is a script's wish to act just before the next request to a leader.
type interception struct {
	leader string
	before func(context.Context)
}

// Intercept makes the next change or transfer call before just before its request goes to the leader, unless end is
// called first.
func (c *Check) Intercept(leader string, before func(context.Context)) (end func()) {
	c.interception.Store(&interception{leader, before})
	return func() { c.interception.Store(nil) }
}

// passInterception returns the context for a request. If a script intercepts the request, the members are listed for
// the adapter in advance, because the script may cut the leader off.
func (c *Check) passInterception(ctx context.Context) context.Context {
	i := c.interception.Swap(nil)
	if i == nil {
		return ctx
	}
	known := c.listsOf(ctx, i.leader)
	i.before(ctx)
	return members.WithLists(ctx, known)
}

func (c *Check) listsOf(ctx context.Context, nodes ...string) members.Lists {
	known := make(members.Lists)
	for _, node := range nodes {
		// If this fails, the adapter asks for the list by itself.
		known[node], _ = c.List(ctx, node)
	}
	return known
}

// PrepareRemovals lists the members on some leaders now, so that a script can later request removals from them when
// they can no longer answer with a list.
func (c *Check) PrepareRemovals(ctx context.Context, leaders []string) (remove func(context.Context, string)) {
	known := c.listsOf(ctx, leaders...)
	return func(ctx context.Context, node string) {
		removal := clusters.MemberChange{Op: clusters.RemoveMember, Node: node}
		// A correct leader may refuse the removal.
		_ = c.Change(members.WithLists(ctx, known), removal)
	}
}
