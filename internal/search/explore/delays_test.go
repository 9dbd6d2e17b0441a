package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestSomeTestsDelayGoroutinesAfterACalmStartIfTheSystemHidesRaces(t *testing.T) {
	delayed := func(system System, fixed Test) []Test {
		return lists.Filter(drawn(system, fixed), func(test Test) bool {
			return slices.ContainsFunc(test.Schedule.Steps, func(s schedule.Step) bool {
				beginsEarly := 0 < s.At && s.At <= test.TimeLimit/10
				lastsToTheEnd := s.At+s.Duration == test.TimeLimit
				return s.DelaysGoroutines() && beginsEarly && lastsToTheEnd
			})
		})
	}
	if tests := delayed(System{HidesRaces: true}, Test{}); len(tests) < 25 || len(tests) > 75 {
		t.Errorf("%d of 200 tests have delays, want 25 to 75", len(tests))
	}
	if tests := delayed(System{}, Test{}); len(tests) > 0 {
		t.Errorf("%d tests of real processes have delays, want none", len(tests))
	}
	if tests := delayed(System{HidesRaces: true}, Test{Nemesis: []string{"kill"}}); len(tests) > 0 {
		t.Errorf("%d tests have delays, want none because only kills were named", len(tests))
	}
}
