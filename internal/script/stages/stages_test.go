package stages

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

func TestTheTableHasEachCombinationOnce(t *testing.T) {
	names := slices.Sorted(slices.Values(lists.Map(Table(), Cell.Name)))
	const stageCount, interruptionCount = 35, 12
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

func TestAQuorumHasTheFormerLeaderOnlyIfThatStillVotes(t *testing.T) {
	nodes := []string{"n1", "n2", "n3", "n4"}
	for removed, want := range map[string][]string{"n4": {"n3", "n1"}, "n2": {"n3", "n4"}} {
		t.Run("without "+removed, func(t *testing.T) {
			sc := &scene{Player: moves.New(moves.Cluster{Nodes: nodes}), nonvoters: only(removed)}
			if got := sc.quorumOf("n3", append(only("n4"), sc.voters()...)); !slices.Equal(got, want) {
				t.Errorf("without %s the quorum is %q, want %q", removed, got, want)
			}
		})
	}
}
