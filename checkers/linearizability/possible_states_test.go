package linearizability

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Of an object of which nothing is known, a person is shown few operations all the same, and
// what Porcupine says of the state that they met.
func TestViolationsOfAnyModelAreExplainedByItsStates(t *testing.T) {
	testenv.Slow(t)
	budget := newBudget(context.Background(), checkers.Limits{})
	defer budget.close()
	c := ofAnything()
	violations, explained := 0, 0
	for seed := range uint64(3000 / share) {
		random := rand.New(rand.NewPCG(seed, 9))
		events := simulate(random, 2+random.IntN(4), 1, 20+random.IntN(60))
		corrupt(random, events)
		keys := new(Checker).byKey(histories.Operations(events))
		if len(keys) == 0 || plainly(keys[0].operations) {
			continue
		}
		violations++
		s := &shrinker{checker: c, budget: budget}
		core, text, verified := s.explain(s.earliest(keys[0]))
		if text == "" || strings.Contains(verified, "bug in the checker") {
			t.Fatalf("seed %d: %s: %s\n%s", seed, text, verified, dump(keys[0].operations))
		}
		if len(core) > 0 && len(core) <= smallCore && strings.HasPrefix(verified, "Porcupine ") {
			explained++
		}
	}
	t.Logf("%d violations, %d explained by at most %d operations", violations, explained, smallCore)
	if violations < 300/share || explained < violations*9/10 {
		t.Errorf("of %d violations %d are explained by few operations", violations, explained)
	}
}

func TestAnExplanationNamesThePossibleStates(t *testing.T) {
	c := ofAnything()
	c.Model.DescribeState = func(state any) string { return "the value " + state.(string) }
	var l strings.Builder
	for _, value := range []string{"11", "12", "13", "14", "15", "16"} {
		l.WriteString("p1 n1 write " + value + "\np1 ok\n")
	}
	l.WriteString("p2 n2 write 20\np8 n3 read\np8 ok 14\np2 ok")
	events := script(t, l.String())
	result := judged(t, c, events)
	v := checkers.Find[*checkers.LinearizabilityEvidence](result).Violations[0]
	if !strings.Contains(v.Explanation, "the value 16 or the value 20") ||
		!strings.HasPrefix(v.Verified, "Porcupine confirms") || len(v.Core) != smallCore {
		t.Errorf("%s\n%s\n%d operations", v.Explanation, v.Verified, len(v.Core))
	}
	// Porcupine detects a wrong state.
	budget := newBudget(context.Background(), checkers.Limits{})
	defer budget.close()
	s := &shrinker{checker: c, budget: budget}
	prefix := s.earliest(new(Checker).byKey(histories.Operations(events))[0])
	if verified := s.verifyStates(prefix, possibleStates{states: []any{"14"}}); !s.disputed {
		t.Error(verified)
	}
}
