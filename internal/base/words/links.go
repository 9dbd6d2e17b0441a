package words

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Links says in a clause who cannot reach whom. cut has "n1>n2" if nothing that n1 sends arrives at n2. Links of other
// hosts than the nodes do not count.
func Links(nodes, cut []string) string {
	const maxClauses = 3
	var sides, senders [][]string // the nodes of senders[i] reach exactly those of sides[i]
	for _, node := range nodes {
		reached := lists.Filter(nodes, func(other string) bool { return !slices.Contains(cut, node+">"+other) })
		at := slices.IndexFunc(sides, func(side []string) bool { return slices.Equal(side, reached) })
		if at < 0 {
			at = len(sides)
			sides = append(sides, reached)
			senders = append(senders, nil)
		}
		senders[at] = append(senders[at], node)
	}
	if slices.EqualFunc(sides, senders, slices.Equal) {
		return describeSides(sides)
	}
	var clauses []string
	for i, side := range sides {
		unreached := lists.Filter(nodes, func(node string) bool { return !slices.Contains(side, node) })
		if len(unreached) > 0 {
			clauses = append(clauses, lists.And(senders[i])+" cannot reach "+strings.Join(unreached, " or "))
		}
	}
	if len(clauses) > maxClauses {
		return "most nodes reach only some of the others"
	}
	return strings.Join(clauses, ", and ")
}

// describeSides describes nodes that are split into sides, between which all links are cut in both directions.
func describeSides(sides [][]string) string {
	alone := slices.Concat(lists.Filter(sides, func(side []string) bool { return len(side) == 1 })...)
	joined := lists.Filter(sides, func(side []string) bool { return len(side) > 1 })
	switch {
	case len(sides) <= 1:
		return "no link between nodes is cut"
	case len(joined) == 0:
		return "all links are cut"
	case len(joined) == 1 && len(alone) == 1:
		return alone[0] + " is cut off"
	case len(joined) == 2 && len(alone) == 0:
		return lists.And(joined[0]) + " are cut off from " + lists.And(joined[1])
	}
	return "only " + lists.Join(joined, ", and ", lists.And) + " are connected"
}
