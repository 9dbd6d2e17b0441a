package schedule

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// MajorityWorks reports whether some majority of the nodes can work together under the active steps: there is a node
// that is up, and exchanges messages in both directions with enough others that are up. That node could lead them.
func MajorityWorks(nodes []string, active []Planned) bool {
	down := make(map[string]bool)
	cut := make(map[faultspec.Pair]bool)
	for _, planned := range active {
		for _, node := range planned.Down {
			down[node] = true
		}
		for _, pair := range planned.Pairs {
			cut[pair] = true
		}
	}
	return slices.ContainsFunc(nodes, func(node string) bool {
		return !down[node] && len(reached(node, nodes, cut, down)) > len(nodes)/2
	})
}

// reached returns the nodes that are up and exchange messages with a node, itself included.
func reached(node string, nodes []string, cut map[faultspec.Pair]bool, down map[string]bool) []string {
	return lists.Filter(nodes, func(other string) bool {
		return other == node || !down[other] &&
			!cut[faultspec.Pair{From: node, To: other}] && !cut[faultspec.Pair{From: other, To: node}]
	})
}

// canSpare reports whether a majority still works without a node.
func canSpare(node string, view View) bool {
	return !view.isDown(node) &&
		MajorityWorks(view.Nodes, append(slices.Clone(view.Active), Planned{Down: []string{node}}))
}

// Sides of a partition on which the leader may be.
const (
	InMinority = "minority" // it exchanges messages with fewer nodes than a majority
	InMajority = "majority"
)

// LeaderSide returns on which side of a partition the leader is; nothing without a partition or a leader.
func (p Planned) LeaderSide(nodes []string) string {
	if len(p.Pairs) == 0 || !slices.Contains(nodes, p.Leader) {
		return ""
	}
	cut := lists.Set(p.Pairs)
	if len(reached(p.Leader, nodes, cut, nil)) > len(nodes)/2 {
		return InMajority
	}
	return InMinority
}
