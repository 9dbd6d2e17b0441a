package explore

import "testing"

// withBacklog returns those of 200 tests that have enough operations for a backlog.
func withBacklog(system System, fixed Test) (tests []Test) {
	for seed := range uint64(200) {
		test := Draw(seed, system, fixed)
		if test.Rate*test.TimeLimit.Seconds() >= backlogOperations {
			tests = append(tests, test)
		}
	}
	return tests
}

func TestSomeTestsLetOneNodeMissEnoughWritesForASnapshot(t *testing.T) {
	tests := withBacklog(System{BacklogRate: 1000}, Test{})
	// With backlogOdds, about 5 of 200 tests have a backlog.
	if len(tests) < 1 || len(tests) > 15 {
		t.Errorf("%d of 200 tests have a backlog, want 1 to 15", len(tests))
	}
	for _, test := range tests {
		checkValid(t, test, test.TimeLimit)
		seed, steps := test.Schedule.Seed, test.Schedule.Steps
		if len(steps) != 1 {
			t.Fatalf("seed %d: the steps are %+v, want one", seed, steps)
		}
		absence := steps[0]
		if missed := test.Rate * absence.Duration.Seconds(); missed < backlogOperations {
			t.Errorf("seed %d: the node misses %v operations, want at least %d", seed, missed, backlogOperations)
		}
		if end := absence.At + absence.Duration; end >= test.TimeLimit {
			t.Errorf("seed %d: the node returns at %s, want it back before %s", seed, end, test.TimeLimit)
		}
	}
}

func TestNoTestHasABacklogIfTheSystemOrTheUserRulesItOut(t *testing.T) {
	for name, c := range map[string]struct {
		backlogRate float64
		fixed       Test
	}{
		"no backlog rate": {backlogRate: 0},
		// At this rate the node would be absent for longer than maxBacklogTime.
		"a slow system":      {backlogRate: 300},
		"a rate that is set": {backlogRate: 1000, fixed: Test{Rate: 10}},
		"a single node":      {backlogRate: 1000, fixed: Test{Nodes: 1}},
		"named faults":       {backlogRate: 1000, fixed: Test{Nemesis: []string{"kill"}}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := len(withBacklog(System{BacklogRate: c.backlogRate}, c.fixed)); got != 0 {
				t.Errorf("%d of 200 tests have a backlog, want 0", got)
			}
		})
	}
}
