package stages

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

func TestTheTableHasEachCombinationOnce(t *testing.T) {
	names := slices.Sorted(slices.Values(lists.Map(Table(), Cell.Name)))
	// Saved runs refer to cells by name, so these numbers are fixed here in order to notice a cell that disappears.
	const stageCount, interruptionCount = 35, 14
	const want = stageCount * interruptionCount
	if got := len(names); got != want {
		t.Errorf("the table has %d cells, want %d", got, want)
	}
	if got := len(slices.Compact(names)); got != want {
		t.Errorf("the cells have %d different names, want %d", got, want)
	}
}

func TestEachProcedureHasALikelyCell(t *testing.T) {
	for _, p := range procedures {
		if !slices.ContainsFunc(Table(), func(c Cell) bool { return c.Procedure == p.name && c.IsLikelyWithHabit }) {
			t.Errorf("%s has no likely cell, want one so that a short search plays it", p.name)
		}
	}
}

func TestAQuorumHasThePreferredNodeOnlyIfThatStillVotes(t *testing.T) {
	nodes := []string{"n1", "n2", "n3", "n4"}
	// Three voters remain, so a quorum has n3 and one more node, for which n4 is preferred.
	for _, c := range []struct {
		name, removed string
		want          []string
	}{
		{"the preferred node is removed", "n4", []string{"n3", "n1"}},
		{"another node is removed", "n2", []string{"n3", "n4"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			sc := &scene{Player: moves.New(moves.Cluster{Nodes: nodes}), nonvoters: only(c.removed)}
			if got := sc.quorumOf("n3", append(only("n4"), sc.voters()...)); !slices.Equal(got, c.want) {
				t.Errorf("without %s the quorum is %q, want %q", c.removed, got, c.want)
			}
		})
	}
}
