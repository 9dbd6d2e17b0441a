package schedule

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Roles that a target can name. Any other target is a list of names, joined by commas.
const (
	One      = "one"      // a random node
	Leader   = "leader"   // the leader when the step begins
	Busiest  = "busiest"  // the node that leads the most Raft groups
	Follower = "follower" // a random node that does not lead
	Spare    = "spare"    // a random node without which a majority still works, given all active faults
	Minority = "minority" // a random minority, as large as possible
	Majority = "majority" // a random majority, as small as possible
	All      = "all"
	Removed  = "removed" // a random node that an active step has removed from the cluster
	Learner  = "learner" // a random node that has no vote because of an active step
	Origin   = "origin"  // the node of the event at which the step begins: see [Trigger]
)

// Roles are all roles.
var Roles = []string{One, Leader, Follower, Spare, Minority, Majority, All, Removed, Learner, Origin, Busiest}

// ErrNoLeader: the target depends on the leader, and there is none, or none is reported.
var ErrNoLeader = errors.New("no leader is known")

// ErrNoSpare: the majority that works needs each of its nodes.
var ErrNoSpare = errors.New("no node can be spared: because of the active faults a majority would be lost")

// errNoneRemoved, errNoLearner: such a target needs another step, which is not active.
var (
	errNoneRemoved = errors.New("no node is removed: let the step begin while a step of the fault remove is active")
	errNoLearner   = errors.New("no node is a learner: let the step begin while a step of the fault demote, or add as " +
		"learner, is active")
)

// errRepeats: a random step would have no effect of its own.
var errRepeats = errors.New("an active fault already does the same")

// IsTransient reports whether [Schedule.Plan] found no node for a target, but may find one soon: an election may be
// under way, or another fault about to begin or to end.
func IsTransient(err error) bool {
	transient := []error{ErrNoLeader, ErrNoSpare, errNoneRemoved, errNoLearner, errRepeats, errGroupChanges}
	return slices.ContainsFunc(transient, func(target error) bool { return errors.Is(err, target) })
}

// View is the cluster when a step begins. Targets are resolved against it.
type View struct {
	Nodes  []string
	Leader string      // empty: none is known
	Origin string      // the node of the event at which the step begins; empty: it begins at a time
	Active []Planned   // steps
	Groups *Leadership // replaces Leader, as soon as it knows a group; may be nil
}

// resolve returns the nodes of a target, in the order of the view's nodes.
func resolve(target string, view View, random *rand.Rand) ([]string, error) {
	nodes := view.Nodes
	switch target {
	case Follower:
		if view.Leader == "" {
			return nil, ErrNoLeader
		}
		return view.choose(Without(nodes, []string{view.Leader}), min(1, len(nodes)-1), random), nil
	case Spare:
		spare := lists.Filter(nodes, func(node string) bool { return canSpare(node, view) })
		if len(spare) == 0 {
			return nil, ErrNoSpare
		}
		return Choose(spare, 1, random), nil
	case One:
		return view.choose(nodes, 1, random), nil
	case Leader, Busiest:
		// a leader that is down leads no more, though no node has reported that
		if view.Leader == "" || view.isDown(view.Leader) {
			return nil, ErrNoLeader
		}
		return []string{view.Leader}, nil
	case Minority:
		return view.choose(nodes, (len(nodes)-1)/2, random), nil
	case Majority:
		return view.choose(nodes, len(nodes)/2+1, random), nil
	case All:
		return slices.Clone(nodes), nil
	case Origin:
		return []string{view.Origin}, nil
	case Removed:
		return chooseMarked(view, func(p Planned) []string { return p.Removed }, errNoneRemoved, random)
	case Learner:
		return chooseMarked(view, func(p Planned) []string { return p.Learners }, errNoLearner, random)
	}
	named := strings.Split(target, ",")
	return lists.Filter(nodes, func(node string) bool { return slices.Contains(named, node) }), nil
}

// chooseMarked returns a random node that an active step has marked, or the error none.
func chooseMarked(view View, marked func(Planned) []string, none error, random *rand.Rand) ([]string, error) {
	candidates := lists.Filter(view.Nodes, func(node string) bool {
		return slices.ContainsFunc(view.Active, func(p Planned) bool { return slices.Contains(marked(p), node) })
	})
	if len(candidates) == 0 {
		return nil, none
	}
	return Choose(candidates, 1, random), nil
}

// isDown reports whether an active step has killed or paused a node.
func (v View) isDown(node string) bool {
	return slices.ContainsFunc(v.Active, func(p Planned) bool { return slices.Contains(p.Down, node) })
}

// choose returns n random nodes. It takes nodes that are down only if there are no others, since most faults have no
// effect on them.
func (v View) choose(nodes []string, n int, random *rand.Rand) []string {
	up := lists.Filter(nodes, func(node string) bool { return !v.isDown(node) })
	chosen := Choose(up, min(n, len(up)), random)
	chosen = append(chosen, Choose(Without(nodes, up), n-len(chosen), random)...)
	return lists.Filter(nodes, func(node string) bool { return slices.Contains(chosen, node) })
}

// Choose returns n random nodes, in their order.
func Choose(nodes []string, n int, random *rand.Rand) []string {
	places := random.Perm(len(nodes))[:n]
	slices.Sort(places)
	chosen := make([]string, n)
	for i, at := range places {
		chosen[i] = nodes[at]
	}
	return chosen
}

// Without returns the nodes that are not among the others.
func Without(nodes, others []string) []string {
	return lists.Filter(nodes, func(node string) bool { return !slices.Contains(others, node) })
}

// validateTarget checks a target against the nodes. An empty target is the fault's default.
func validateTarget(target string, nodes []string) *Error {
	if len(nodes) == 0 {
		return &Error{Key: "target", Value: target, Allowed: "a cluster with nodes"}
	}
	if target == "" || slices.Contains(Roles, target) {
		if (target == Minority || target == Spare) && len(nodes) < 3 {
			return &Error{
				Key: "target", Value: target, Allowed: fmt.Sprintf("another target: %d nodes have no minority", len(nodes)),
			}
		}
		if target == Follower && len(nodes) < 2 {
			return &Error{Key: "target", Value: target, Allowed: "another target: a single node has no follower"}
		}
		return nil
	}
	seen := make(map[string]bool)
	for name := range strings.SplitSeq(target, ",") {
		if !slices.Contains(nodes, name) || seen[name] {
			return &Error{
				Key: "target", Value: target, Allowed: oneOf(Roles) + ", or names of " + strings.Join(nodes, ", ") +
					", each once, joined by commas",
			}
		}
		seen[name] = true
	}
	return nil
}
