package invariants

import (
	"slices"
	"testing"
)

func TestOfTwoCommitsThatDifferTheLaterOneIsAccusedInAnyOrderOfReading(t *testing.T) {
	times := map[string]int64{"n1": 20, "n2": 10}
	terms := map[string]uint64{"n1": 1, "n2": 2}
	for _, nodes := range [][]string{{"n1", "n2"}, {"n2", "n1"}} {
		checker := New(Options{})
		for _, node := range nodes {
			for i, e := range []Event{
				{Kind: Boot},
				{Kind: Append, Index: 1, Term: terms[node], Hash: Hash(terms[node])},
				{Kind: Commit, Index: 1, Term: terms[node], Role: "follower"},
			} {
				e.Node, e.Incarnation, e.Seq, e.Time = node, 1, uint64(i+1), times[node]
				checker.Add(e)
			}
		}
		found := checker.Finish().Violations
		at := slices.IndexFunc(found, func(v Violation) bool { return v.Invariant == CommitSafety })
		if at < 0 || found[at].Events[0].Node != "n1" {
			t.Errorf("in the order %v the violations are %+v", nodes, found)
		}
	}
}
