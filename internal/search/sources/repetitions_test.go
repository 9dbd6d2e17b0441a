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

func TestTheRulesThatHeldAreRepeatedWithDrawnHabits(t *testing.T) {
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
	nextTest := nextOf(t, nil, s)
	played := make(map[string]bool)
	for range tests {
		next := nextTest()
		played[next.Rule()] = true
		seeds[next.Plan.Seed] = true
		if slices.Contains(next.Plan.Settings, "reads=barrier") {
			withHabit++
		}
	}
	if len(seeds) != tests || len(played) != len(held) {
		t.Errorf("the tests have %d seeds and %d rules, want %d and %d", len(seeds), len(played), tests, len(held))
	}
	if withHabit == 0 || withHabit == tests {
		t.Errorf("%d of %d tests have the habit, want only some", withHabit, tests)
	}
}

func TestARuleThatDidNotHoldIsNotRepeated(t *testing.T) {
	s := NewRepetitions(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	s.AddIfHeld(rules.All[0], results.RuleNotApplicable)
	s.AddIfHeld(rules.All[1], results.RuleNotReached)
	if got := s.Offers(); len(got) != 0 {
		t.Errorf("the offers are %v, want none", got)
	}
}
