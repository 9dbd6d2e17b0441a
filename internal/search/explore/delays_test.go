package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// drawnWithDelays returns the drawn tests that delay goroutines from shortly after their start until their end.
func drawnWithDelays(system System, fixed Test) []Test {
	return lists.Filter(drawn(system, fixed), func(test Test) bool {
		return slices.ContainsFunc(test.Schedule.Steps, func(s schedule.Step) bool {
			beginsEarly := 0 < s.At && s.At <= test.TimeLimit/10
			lastsToTheEnd := s.At+s.Duration == test.TimeLimit
			return s.DelaysGoroutines() && beginsEarly && lastsToTheEnd
		})
	})
}

func TestSomeTestsDelayGoroutinesAfterACalmStartIfTheSystemHidesRaces(t *testing.T) {
	if tests := drawnWithDelays(System{HidesRaces: true}, Test{}); len(tests) < 25 || len(tests) > 75 {
		t.Errorf("%d of 200 tests have delays, want 25 to 75", len(tests))
	}
}

func TestNoTestDelaysGoroutinesUnlessTheSystemHidesRaces(t *testing.T) {
	if tests := drawnWithDelays(System{}, Test{}); len(tests) > 0 {
		t.Errorf("%d tests have delays, want none", len(tests))
	}
}

func TestNoTestDelaysGoroutinesIfTheUserHasNamedOtherFaults(t *testing.T) {
	if tests := drawnWithDelays(System{HidesRaces: true}, Test{Nemesis: []string{"kill"}}); len(tests) > 0 {
		t.Errorf("%d tests have delays, want none because only kills were named", len(tests))
	}
}
