package causes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Subject returns the operation that a violation is about: the one that its checker names, or else the one whose answer
// completed the violation.
func Subject(v checkers.Violation) (op histories.Operation, known bool) {
	at := slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Return == v.At })
	if v.Subject != nil {
		at = *v.Subject
	}
	if at < 0 || at >= len(v.Core) {
		return op, false
	}
	return v.Core[at], true
}

// Isolates reports whether cut links, as in [histories.Fault].Cut, keep a node from exchanging messages with a majority
// of the nodes. If nodes is empty, they are those that the links name.
func Isolates(cut, nodes []string, node string) bool {
	var named, unreachable []string
	for _, link := range cut {
		from, to, _ := strings.Cut(link, ">")
		if from == "client" || to == "client" {
			continue
		}
		named = append(named, from, to)
		if from == node {
			unreachable = append(unreachable, to)
		} else if to == node {
			unreachable = append(unreachable, from)
		}
	}
	count := func(names []string) int { return len(slices.Compact(slices.Sorted(slices.Values(names)))) }
	return len(unreachable) > 0 && 2*count(unreachable) >= max(len(nodes), count(named))
}
