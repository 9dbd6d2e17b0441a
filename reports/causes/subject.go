package causes

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Subject returns the operation that a violation is about: the one that its checker names, or else the one whose answer
// completed the violation.
func Subject(v checkers.Violation) (op histories.Operation, known bool) {
	i := slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Return == v.At })
	if v.Subject != nil {
		i = *v.Subject
	}
	if i < 0 || i >= len(v.Core) {
		return op, false
	}
	return v.Core[i], true
}

// Isolates reports whether cut links, as in [histories.Fault].Cut, keep a node from exchanging messages with a majority
// of the nodes, even through other nodes.
func Isolates(cut, nodes []string, node string) bool {
	reached := []string{node}
	for i := 0; i < len(reached); i++ {
		for _, other := range nodes {
			if !slices.Contains(reached, other) && !slices.Contains(cut, reached[i]+">"+other) &&
				!slices.Contains(cut, other+">"+reached[i]) {
				reached = append(reached, other)
			}
		}
	}
	return slices.Contains(nodes, node) && 2*len(reached) <= len(nodes)
}
