package traces

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

func TestADerivedTraceDoesNotShowThatANodeHasTruncatedItsLog(t *testing.T) {
	checker := invariants.New(invariants.Options{})
	for i, e := range []invariants.Event{
		{Kind: invariants.Boot},
		{Kind: invariants.Append, Index: 1, Term: 1, Hash: 1},
		{Kind: invariants.Commit, Index: 1, Term: 1, Role: "follower"},
		{Kind: invariants.Truncate, From: 1},
	} {
		e.Node, e.Incarnation, e.Seq = "n1", 1, uint64(i+1)
		checker.Add(e)
	}
	violations := checker.Finish().Violations
	if len(violations) == 0 {
		t.Fatal("there is no violation")
	}
	rewordTruncation(&violations[0])
	const want = "n1 acted as if its entries from 1 on had been replaced, although its commit index was 1."
	if got := violations[0].Explanation; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
