package schedule

import (
	"cmp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Between returns all pairs from one group of nodes to another.
func Between(from, to []string) []faultspec.Pair {
	var pairs []faultspec.Pair
	for _, f := range from {
		for _, t := range to {
			pairs = append(pairs, faultspec.Pair{From: f, To: t})
		}
	}
	return pairs
}

// AllPairs returns all directed pairs of different nodes.
func AllPairs(nodes []string) []faultspec.Pair {
	return slices.DeleteFunc(Between(nodes, nodes), func(p faultspec.Pair) bool { return p.From == p.To })
}

// SortPairs sorts pairs by sender, then by receiver.
func SortPairs(pairs []faultspec.Pair) {
	slices.SortFunc(pairs, func(a, b faultspec.Pair) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
}

// DescribePairs lists sorted pairs for people, those of one sender together: "n1->n2,n3 n2->n1".
func DescribePairs(pairs []faultspec.Pair) string {
	var senders []string
	for from := 0; from < len(pairs); {
		to := from
		var receivers []string
		for ; to < len(pairs) && pairs[to].From == pairs[from].From; to++ {
			receivers = append(receivers, pairs[to].To)
		}
		senders = append(senders, pairs[from].From+"->"+strings.Join(receivers, ","))
		from = to
	}
	return strings.Join(senders, " ")
}

// PairNames returns pairs as the parameter pairs of a fault has them: n1>n2.
func PairNames(pairs []faultspec.Pair) []string {
	return lists.Map(pairs, func(pair faultspec.Pair) string { return pair.From + ">" + pair.To })
}
