package registers

import (
	"slices"
	"testing"
)

// withDeletes replaces some values that no swap has by Nothing, so that their writes become deletes. A legal history
// stays legal.
func withDeletes(seed uint64, ops []Op) []Op {
	ops = slices.Clone(ops)
	for i := range ops {
		value := ops[i].Value
		swapped := slices.ContainsFunc(ops, func(op Op) bool {
			return op.Kind == Swap && op.Value == value || op.Kind >= Swap && op.Expected == value
		})
		if !swapped && (uint64(value)+seed)%3 != 0 {
			ops[i].Value = Nothing
		}
	}
	return ops
}

func TestEachVerdictWithDeletesAgreesWithPorcupine(t *testing.T) {
	outcomes := make(map[Outcome]int)
	for seed := range uint64(40_000) {
		ops := withDeletes(seed, randomHistory(seeded(seed), 14))
		outcome := CheckDeletes(ops)
		outcomes[outcome]++
		refused := slices.ContainsFunc(ops, func(op Op) bool { return op.Kind == Refused })
		if outcome == Ambiguous || outcome == Undecided && refused {
			continue
		}
		if legal := porcupineAccepts(ops); outcome == Undecided || legal != (outcome == Linearizable) {
			t.Fatalf("seed %d: %s, but Porcupine says %v:\n%s", seed, outcome, legal, show(ops))
		}
	}
	if outcomes[Linearizable] < 5000 || outcomes[Violation] < 2000 {
		t.Errorf("too few of some outcome: %v", outcomes)
	}
	t.Log(outcomes)
}
