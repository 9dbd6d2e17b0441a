package phases

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// requestedMembers has the members that the acknowledged changes have asked for.
type requestedMembers struct {
	mu   sync.Mutex
	last map[string]clusters.MemberOp // the last acknowledged change of a node; without one it is a voter
	// unsure has the nodes with a request that may have had no answer. It can take effect at any later time, so nothing
	// is demanded of them.
	unsure     map[string]bool
	hadLearner bool
	// open counts the requests about a node that have not returned. listedAt is when a list first showed the result of
	// its last one, or [histories.Forever] if none has.
	open     map[string]int
	listedAt map[string]time.Duration

	isSelfManaged bool // so any node may be anything
}

const (
	slowChange  = time.Second     // a change that takes longer may have repeated a request after a timeout
	changeGrace = 2 * time.Second // for any node to list an acknowledged change, before a write shows that one must
)

// statesAfter has what a node may be after a change. A new voter may begin as a learner, until it has caught up.
var statesAfter = map[clusters.MemberOp][]faultspec.State{
	clusters.AddVoter: {faultspec.Voter, faultspec.Learner}, clusters.PromoteMember: {faultspec.Voter},
	clusters.AddLearner: {faultspec.Learner}, clusters.DemoteMember: {faultspec.Learner},
	clusters.RemoveMember: {faultspec.Removed},
}

// begin notes that some changes are about to be requested. The caller calls end after [requestedMembers.note].
func (r *requestedMembers) begin(changes []clusters.MemberChange) (end func()) {
	count := func(delta int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.open == nil {
			r.open = make(map[string]int)
			r.listedAt = make(map[string]time.Duration)
		}
		for _, change := range changes {
			r.open[change.Node] += delta
			r.listedAt[change.Node] = histories.Forever
		}
	}
	count(1)
	return func() { count(-1) }
}

// noteListed notes that a list has a node as it was requested.
func (r *requestedMembers) noteListed(node string, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open[node] == 0 && r.listedAt[node] == histories.Forever {
		r.listedAt[node] = now
	}
}

// isUnasked reports whether no request explains the state of a node, although it was as requested at some time.
func (r *requestedMembers) isUnasked(node string, state faultspec.State) (since time.Duration, is bool) {
	want := r.states(node)
	r.mu.Lock()
	defer r.mu.Unlock()
	since = r.listedAt[node]
	return since, want != nil && !slices.Contains(want, state) && since != histories.Forever
}

// note records the result of a change. repeated: it may have had a request without an answer.
func (r *requestedMembers) note(changes []clusters.MemberChange, err error, repeated bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = make(map[string]clusters.MemberOp)
		r.unsure = make(map[string]bool)
	}
	for _, change := range changes {
		if err == nil {
			r.last[change.Node] = change.Op
			r.hadLearner = r.hadLearner || statesAfter[change.Op][0] == faultspec.Learner
		}
		if err == nil && repeated || err != nil && histories.Outcome(err) != histories.Fail {
			r.unsure[change.Node] = true
		}
	}
}

// startAgain makes every node a voter, as in a new cluster. A request without an answer may still reach that.
func (r *requestedMembers) startAgain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.last)
}

// states returns what a node may be, the requested state first; nil if it may be anything.
func (r *requestedMembers) states(node string) []faultspec.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch op, changed := r.last[node]; {
	case r.unsure[node] || r.isSelfManaged:
		return nil
	case changed:
		return statesAfter[op]
	}
	return statesAfter[clusters.PromoteMember]
}

// summary returns the nodes that were changed, and whether any was a learner at some time.
func (r *requestedMembers) summary() (changed []string, hadLearner bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.last)), r.hadLearner
}

// hasBegun reports whether any change was requested, whatever became of it.
func (r *requestedMembers) hasBegun() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.open != nil
}

func (r *requestedMembers) is(node string, state faultspec.State) bool {
	return slices.Equal(r.states(node), []faultspec.State{state})
}

func (r *requestedMembers) learners() []string {
	changed, _ := r.summary()
	return lists.Filter(changed, func(node string) bool { return r.is(node, faultspec.Learner) })
}

// compare returns an error if a list contradicts the requests.
func (r *requestedMembers) compare(nodes []string, list []clusters.Member) error {
	for _, node := range nodes {
		want := r.states(node)
		is := stateIn(list, node)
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

// stateIn returns what a node is according to a list of the members.
func stateIn(list []clusters.Member, node string) faultspec.State {
	at := slices.IndexFunc(list, func(m clusters.Member) bool { return m.Node == node })
	switch {
	case at < 0:
		return faultspec.Removed
	case list[at].Voter:
		return faultspec.Voter
	}
	return faultspec.Learner
}
