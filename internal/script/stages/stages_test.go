package stages

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

func TestTheTableHasEachCombinationOnce(t *testing.T) {
	names := slices.Sorted(slices.Values(lists.Map(Table(), Cell.Name)))
	if want := 27 * 12; len(slices.Compact(names)) != want || len(Table()) != want {
		t.Errorf("%d cells, want %d: %q", len(Table()), want, names)
	}
}

func TestEachProcedureHasALikelyCell(t *testing.T) {
	for _, p := range procedures {
		if !slices.ContainsFunc(Table(), func(c Cell) bool { return c.Procedure == p.name && c.IsLikely }) {
			t.Errorf("a short search would leave out %s", p.name)
		}
	}
}
