package sources

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestTheRulesThatHeldAreRepeatedInTurnWithDrawnHabits(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	// The first value of a habit is its default, which the settings of a test omit.
	subj.System.Habits = []explore.Setting{{Name: "reads", Values: []string{"log", "barrier"}}}
	s := NewRepetitions(subj)
	held := rules.All[:2]
	for _, rule := range held {
		s.AddIfHeld(rule, results.RuleHeld)
	}
	// Each test draws one of the two values of the habit, so this many are practically certain to draw both.
	const tests = 40
	seeds := make(map[uint64]bool)
	withHabit := 0
	for i := range tests {
		next, err := s.Next()
		if next == nil || err != nil {
			t.Fatalf("call %d of Next returned %+v and the error %v, want a test and no error", i, next, err)
		}
		if want := held[i%len(held)].Name; next.Rule() != want {
			t.Fatalf("test %d has the rule %q, want %q", i, next.Rule(), want)
		}
		seeds[next.Plan.Seed] = true
		if slices.Contains(next.Plan.Settings, "reads=barrier") {
			withHabit++
		}
	}
	if len(seeds) != tests {
		t.Errorf("the tests have %d seeds, want %d", len(seeds), tests)
	}
	if withHabit == 0 || withHabit == tests {
		t.Errorf("%d of %d tests have the habit, want only some", withHabit, tests)
	}
}

func TestARuleThatDidNotHoldIsNotRepeated(t *testing.T) {
	s := NewRepetitions(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	s.AddIfHeld(rules.All[0], results.RuleNotApplicable)
	s.AddIfHeld(rules.All[1], results.RuleNotReached)
	if next, err := s.Next(); next != nil || err != nil {
		t.Errorf("got the test %+v and the error %v, want neither", next, err)
	}
}
