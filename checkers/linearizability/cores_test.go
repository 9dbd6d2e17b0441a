package linearizability

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// spare returns an operation without which a core is impossible still, though nothing in it can rest
// on that operation.
func spare(core []histories.Operation) (histories.Operation, bool) {
	for i, op := range core {
		if rest := slices.Delete(slices.Clone(core), i, i+1); !slices.ContainsFunc(core, foundUnreported) && !builtOn(core, op) && !plainly(rest) {
			return op, true
		}
	}
	return histories.Operation{}, false
}

// Where values repeat a core may be long, but it has nothing that it does not need.
func TestCoresOfRepeatedValuesNeedAllTheyHave(t *testing.T) {
	budget := newBudget(context.Background(), checkers.Limits{})
	defer budget.close()
	sizes := make(map[int]int)
	for seed := range uint64(3000 / share) {
		random := rand.New(rand.NewPCG(seed, 12))
		events := simulate(random, 2+random.IntN(3), 1, 20+random.IntN(40))
		for i := range events {
			if value, is := events[i].Value.Int(); is {
				events[i].Value = histories.Int(value % 3)
			} else if pair, is := events[i].Value.Ints(); is {
				events[i].Value = histories.Ints(pair[0]%3, pair[1]%3)
			}
		}
		corrupt(random, events)
		keys := new(Checker).byKey(histories.Operations(events))
		if len(keys) == 0 || plainly(keys[0].operations) {
			continue
		}
		s := &shrinker{checker: ofRegisters(), budget: budget}
		core, _ := s.contradiction(s.earliest(keys[0]))
		if op, is := spare(core); is || plainly(core) {
			t.Fatalf("seed %d: the core needs no %s\n%s\nof\n%s", seed, describe(op), dump(core), dump(keys[0].operations))
		}
		sizes[min(len(core), smallCore+1)]++
	}
	t.Logf("cores by size: %v", sizes)
	if sizes[smallCore+1] < 20/share {
		t.Errorf("cores by size: %v: the mix proves little", sizes)
	}
}
