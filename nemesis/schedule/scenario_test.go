package schedule_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAScenarioGivesValidStepsOfItsFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		scenario := rapid.SampledFrom(Scenarios()).Draw(t, "scenario")
		s := Schedule{Seed: rapid.Uint64().Draw(t, "seed"), Random: []RandomSteps{{
			From:     []string{scenario.Name},
			Interval: time.Duration(rapid.IntRange(50, 20_000).Draw(t, "interval")) * time.Millisecond,
		}}}
		c := Circumstances{Nodes: names(rapid.IntRange(3, 9).Draw(t, "nodes")), TimeLimit: 10 * time.Second}
		drawn := s.Expand(c)
		if err := drawn.Validate(c.Nodes, c.TimeLimit); err != nil || len(drawn.Steps) == 0 {
			t.Fatalf("%d steps: %v", len(drawn.Steps), err)
		}
		if !cmp.Equal(drawn, s.Expand(c)) {
			t.Fatal("another schedule from the same seed")
		}
		for _, step := range drawn.Steps {
			if step.Entry != scenario.Name || !slices.Contains(scenario.Faults, step.Fault) ||
				scenario.Last != (step.At+step.Duration == c.TimeLimit) {
				t.Fatalf("%+v", step)
			}
		}
	})
}

func TestAScenarioLeavesTheOtherStepsAsTheyAre(t *testing.T) {
	steps := func(from ...string) []Step {
		return Schedule{Seed: 1, Random: []RandomSteps{{From: from, Interval: time.Second}}}.Expand(minute).Steps
	}
	others := slices.DeleteFunc(steps("stale-leader", "pause"), func(s Step) bool { return s.Entry == "stale-leader" })
	if diff := cmp.Diff(steps("pause"), others); diff != "" {
		t.Error(diff)
	}
}

func TestAScenarioNeedsThreeNodes(t *testing.T) {
	s := Schedule{Random: []RandomSteps{{From: []string{"divergent-logs"}, Interval: time.Second}}}
	if two, three := s.Validate(names(2), time.Minute), s.Validate(names(3), time.Minute); two == nil || three != nil {
		t.Errorf("two nodes: %v; three nodes: %v", two, three)
	}
}
