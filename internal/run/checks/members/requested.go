package members

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Requested remembers what the changes so far have asked for. Every node is a voter until a change says otherwise. It
// is safe for concurrent use.
type Requested struct {
	// isSelfManaged is true if the system changes its members by itself, so that any node may be in any state.
	isSelfManaged bool
	// hadLearner is set once any node was made a learner, and hasBegun once any change was requested.
	hadLearner, hasBegun atomic.Bool

	mu     sync.Mutex
	byNode map[string]*nodeRequests
}

// nodeRequests holds what is known of the requests about one node.
type nodeRequests struct {
	// states are what the node may be after its last acknowledged change. They are nil if it has had none.
	states []faultspec.State
	// isUnsure is true if a request may have got no answer, and so can still take effect.
	isUnsure bool
	// open counts the requests that have not returned.
	open int
	// listedAt is when a list first showed the result of the last request, or [histories.Forever] if none has yet.
	listedAt time.Duration
}

// statesAfter says what a node may be after a change. A new voter may be a learner until it has caught up.
var statesAfter = map[clusters.MemberOp][]faultspec.State{
	clusters.AddVoter: {faultspec.Voter, faultspec.Learner}, clusters.PromoteMember: {faultspec.Voter},
	clusters.AddLearner: {faultspec.Learner}, clusters.DemoteMember: {faultspec.Learner},
	clusters.RemoveMember: {faultspec.Removed},
}

// with calls f with the entry of a node, while it holds the lock.
func (q *Requested) with(node string, f func(*nodeRequests)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byNode[node] == nil {
		q.byNode[node] = new(nodeRequests)
	}
	f(q.byNode[node])
}

// addOpen adds 1 to the open requests about a node before a request is sent, and -1 when its result has been noted.
func (q *Requested) addOpen(node string, delta int) {
	q.hasBegun.Store(true)
	q.with(node, func(n *nodeRequests) {
		n.open += delta
		n.listedAt = histories.Forever
	})
}

// Note records the result of a change. If wasRepeated is true, the adapter may have sent an earlier request for it that
// got no answer.
func (q *Requested) Note(change clusters.MemberChange, err error, wasRepeated bool) {
	q.with(change.Node, func(n *nodeRequests) {
		if err == nil {
			n.states = statesAfter[change.Op]
			q.hadLearner.CompareAndSwap(false, n.states[0] == faultspec.Learner)
		}
		if err == nil && wasRepeated || err != nil && histories.Outcome(err) != histories.Fail {
			n.isUnsure = true
		}
	})
}

// noteListed notes that a list shows a node as it was requested.
func (q *Requested) noteListed(node string, now time.Duration) {
	q.with(node, func(n *nodeRequests) {
		if n.open == 0 && n.listedAt == histories.Forever {
			n.listedAt = now
		}
	})
}

// Reset makes every node a voter, as in a new cluster. Requests without an answer are not forgotten, because they may
// still reach the new cluster.
func (q *Requested) Reset() {
	for _, node := range q.Changed() {
		q.with(node, func(n *nodeRequests) { n.states = nil })
	}
}

// Any reports whether any change was requested, whatever became of it.
func (q *Requested) Any() bool { return q.hasBegun.Load() }

// Changed returns the nodes that have had an acknowledged change, in the order of their names.
func (q *Requested) Changed() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return lists.Filter(slices.Sorted(maps.Keys(q.byNode)), func(node string) bool { return q.byNode[node].states != nil })
}

// States returns what a node may be, beginning with the requested state. It returns nil if the node may be anything.
func (q *Requested) States(node string) (states []faultspec.State) {
	q.with(node, func(n *nodeRequests) {
		switch {
		case n.isUnsure || q.isSelfManaged:
		case n.states != nil:
			states = n.states
		default:
			states = statesAfter[clusters.PromoteMember]
		}
	})
	return states
}

// Is reports whether a node must be in exactly this state.
func (q *Requested) Is(node string, state faultspec.State) bool {
	return slices.Equal(q.States(node), []faultspec.State{state})
}

// Learners returns the nodes that must be learners.
func (q *Requested) Learners() []string {
	return lists.Filter(q.Changed(), func(node string) bool { return q.Is(node, faultspec.Learner) })
}

// IsUnasked reports whether no request explains the state of a node, although a list has once shown it as requested. It
// also returns the time of that list.
func (q *Requested) IsUnasked(node string, state faultspec.State) (since time.Duration, is bool) {
	want := q.States(node)
	q.with(node, func(n *nodeRequests) { since = n.listedAt })
	return since, want != nil && !slices.Contains(want, state) && since != histories.Forever
}

// compare returns an error if a list contradicts the requests.
func (q *Requested) compare(nodes []string, list []clusters.Member) error {
	for _, node := range nodes {
		want := q.States(node)
		is := StateIn(list, node)
		own := lists.Filter(list, func(m clusters.Member) bool { return m.Node == node })
		switch {
		case want == nil, slices.ContainsFunc(own, func(m clusters.Member) bool { return m.Joint }):
		case len(own) > 1:
			return fmt.Errorf("%s is %d members", node, len(own))
		case !slices.Contains(want, is):
			return fmt.Errorf("%s is %s, but should be %s", node, is, want[0])
		}
	}
	return nil
}
