package search

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheRulesThatHeldAreRepeatedInTurnWithDrawnHabits(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	s.Plan.Seed = 1
	s.system.Habits = []explore.Setting{{Name: "reads", Values: []string{"log", "barrier"}}}
	held := rules.All[:2]
	for _, rule := range held {
		s.repeatIfHeld(rule, reports.RuleHeld)
	}
	const tests = 40
	seeds := make(map[uint64]bool)
	withHabit := 0
	for i := range tests {
		next, exists := s.nextRepetition()
		if want := held[i%len(held)].Name; !exists || next.rule() != want {
			t.Fatalf("test %d has the rule %q, want %q", i, next.rule(), want)
		}
		seeds[next.plan.Seed] = true
		if slices.Contains(next.plan.Settings, "reads=barrier") {
			withHabit++
		}
	}
	if len(seeds) != tests || withHabit == 0 || withHabit == tests {
		t.Errorf("%d tests have %d seeds, and %d have the habit", tests, len(seeds), withHabit)
	}
}

func TestARuleThatDidNotHoldIsNotRepeated(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	s.repeatIfHeld(rules.All[0], reports.RuleNotApplicable)
	s.repeatIfHeld(rules.All[1], reports.RuleNotReached)
	if next, exists := s.nextRepetition(); exists {
		t.Errorf("%s is repeated", next.rule())
	}
}
