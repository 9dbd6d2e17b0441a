// Package membership changes the members of the cluster while steps of a schedule ask for it. It is a state machine:
// the cluster lists a node as a voter, as a learner, or not at all, and the latest active step decides what the node
// should be. Without one it is a voter.
//
//	        demote                remove
//	voter ─────────► learner      (and end the process)
//	  ▲ ◄───────────    │ ▲       voter or learner ─────► removed
//	  │     promote     ▼ │                                  │
//	  └──────────────────────────── add, without its data ◄──┘
//
// [Members.reconcile] makes one change at a time, until the node is what it should be. So it does not matter which
// changes an earlier step made, gave up, or never learned the outcome of.
package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// System is the system's own interface to the members of its cluster.
type System interface {
	// List returns the members as one node lists them.
	List(ctx context.Context, node string) ([]clusters.Member, error)
	// Change makes several changes at once, and returns when they have taken effect. It survives elections until ctx
	// ends.
	Change(ctx context.Context, changes ...clusters.MemberChange) error
	// Transfer makes a voter the leader, and returns when it leads.
	Transfer(ctx context.Context, to string) error
	// Joining returns the process of a node that was added without data: it joins through another node, and keeps its
	// data when it is restarted.
	Joining(node, through string) clusters.Process
}

// limitedSystem is a [System] that cannot make every change.
type limitedSystem interface {
	Limits() clusters.MemberLimits
}

// watchedSystem is a [System] that examines a learner before healing promotes it.
type watchedSystem interface {
	BeforePromotion(ctx context.Context, learner string)
}

// Processes ends and restarts the nodes' processes. Each function is that of package processes.
type Processes interface {
	TakeOver(ctx context.Context, node string, step int) (string, error)
	PutAside(ctx context.Context, node string, before func()) error
	Restart(ctx context.Context, node string, step int) error
	AwaitServing(ctx context.Context, node string) error
	AdoptExit(ctx context.Context, node string, step int) bool
	DownBy(node string) int
}

// ErrNoSystem: the system has no interface to change its members.
var ErrNoSystem = errors.New("the system has no interface to change its members")

// Members are the members of the cluster, and what the active steps want them to be.
type Members struct {
	system    System // nil: there is none
	limits    clusters.MemberLimits
	processes Processes
	names     []string
	ready     func(ctx context.Context, node string) error

	turn turn // to change the members. Its holder owns the next two fields
	// unsure: a change may have been made, or may still be made, without an answer.
	unsure, changed bool

	// restarted: a process was restarted since the members were known for certain. Until it has applied its log again,
	// a voter lists earlier members.
	restarted atomic.Bool

	mu    sync.Mutex // guards the nodes; never held while a process is locked or a request is sent
	nodes map[string]*node
}

// node is the state of one node.
type node struct {
	listed faultspec.State // by the cluster, when it was last asked
	id     uint64          // as which member
	// forgotten is the member whose data was put aside; 0 while the node has its first data. From then on it is started
	// to join, and must not run while the cluster lists it as that member: it would vote again in terms in which it has
	// voted.
	forgotten uint64
	// forgottenBy is the step that has put the data aside, and keeps the process down until the node is listed again.
	forgottenBy int
	// leftDownBy is a step that has ended while the node stayed removed. It still keeps the process down, but will never
	// start it.
	leftDownBy int
	// joinedAs is the member as which the node has last listed itself.
	joinedAs uint64
	// joining: it was started without data to ask the cluster to add it, and has not been removed since.
	joining bool
	claims  []claim
}

// claim is what an active step wants a node to be.
type claim struct {
	step int
	want faultspec.State
}

// unknownMember stands for a member that was never listed.
const unknownMember = math.MaxUint64

// New returns the members of a cluster of which every node is a voter. system is nil if it has no interface for
// members.
func New(
	system System, nodes []string, processes Processes, ready func(ctx context.Context, node string) error,
) *Members {
	m := &Members{
		system: system, processes: processes, names: nodes, ready: ready, turn: make(turn, 1), nodes: make(map[string]*node),
	}
	if limited, ok := system.(limitedSystem); ok {
		m.limits = limited.Limits()
	}
	for _, name := range nodes {
		m.nodes[name] = new(node)
	}
	return m
}

// Supported reports whether the system has an interface to change its members.
func (m *Members) Supported() bool { return m.system != nil }

// wanted returns what the node should be, and the step that decides it; 0 for none.
func (n *node) wanted() (faultspec.State, int) {
	if last := len(n.claims) - 1; last >= 0 {
		return n.claims[last].want, n.claims[last].step
	}
	return faultspec.Voter, 0
}

// hasJoined reports whether the node can take part in a majority as a member. One that was added without data may first
// need a cluster that serves.
func (n *node) hasJoined(id uint64) bool {
	return n.forgotten == 0 || id != n.forgotten && id == n.joinedAs
}

// claim adds the claim of a step, or changes it.
func (n *node) claim(step int, want faultspec.State) {
	for i := range n.claims {
		if n.claims[i].step == step {
			n.claims[i].want = want
			return
		}
	}
	n.claims = append(n.claims, claim{step, want})
}

func (n *node) copy() node {
	state := *n
	state.claims = slices.Clone(n.claims)
	return state
}

// node calls do with the state of a node.
func (m *Members) node(name string, do func(*node)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do(m.nodes[name])
}

// stateOf returns a copy of the state of a node.
func (m *Members) stateOf(name string) (state node) {
	m.node(name, func(n *node) { state = n.copy() })
	return state
}

// WantedRemoved reports whether the active steps want a node to be removed.
func (m *Members) WantedRemoved(name string) bool {
	state := m.stateOf(name)
	want, _ := state.wanted()
	return want == faultspec.Removed
}

// NoteRestart records that a process was restarted.
func (m *Members) NoteRestart() { m.restarted.Store(true) }

// Joins returns how to start a node that joins the cluster, and whether it does.
func (m *Members) Joins(ctx context.Context, name string) (clusters.Process, bool) {
	state := m.stateOf(name)
	if state.forgotten == 0 {
		return clusters.Process{}, false
	}
	return m.system.Joining(name, m.through(ctx, name, state.id)), true
}

// through returns the node to join through: one that answers, and lists the joining node as its present member if there
// is such a node.
func (m *Members) through(ctx context.Context, name string, id uint64) string {
	best, answers := "", false
	for _, view := range m.views(ctx) {
		if view.node == name {
			continue
		}
		if member, _ := memberOf(view.list, name); view.err == nil && member.ID == id {
			return view.node
		}
		if best == "" || view.err == nil && !answers {
			best, answers = view.node, view.err == nil
		}
	}
	return best
}

// forget ends a node's process for a step, and puts its data aside.
func (m *Members) forget(ctx context.Context, name string, step int) error {
	if _, err := m.processes.TakeOver(ctx, name, step); err != nil {
		return err
	}
	return m.processes.PutAside(ctx, name, func() {
		m.node(name, func(n *node) {
			n.forgotten = cmp.Or(n.id, unknownMember)
			n.forgottenBy = step
		})
	})
}

// turn is a lock that is waited for no longer than a context lasts.
type turn chan struct{}

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for another step that changes the members: %w", ctx.Err())
	}
}

func (t turn) pass() { <-t }
