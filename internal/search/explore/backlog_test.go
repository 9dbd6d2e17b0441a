package explore

import "testing"

const (
	// backlogSeeds is the number of tests that are drawn in each case.
	backlogSeeds = 200
	// At fastBacklogRate, in operations per second, the absence fits into maxBacklogTime. At slowBacklogRate it does not.
	fastBacklogRate = 1000
	slowBacklogRate = 300
)

// drawnWithBacklog draws backlogSeeds tests, and returns those that have enough operations for a backlog.
func drawnWithBacklog(system System, fixed Test) (tests []Test) {
	for seed := range uint64(backlogSeeds) {
		test := Draw(seed, system, fixed)
		if test.Rate*test.TimeLimit.Seconds() >= backlogOperations {
			tests = append(tests, test)
		}
	}
	return tests
}

func TestSomeTestsLetOneNodeMissEnoughWritesForASnapshot(t *testing.T) {
	tests := drawnWithBacklog(System{BacklogRate: fastBacklogRate}, Test{})
	// The bounds are wide, because the expected number is small and varies much with the seeds.
	most := 3 * backlogSeeds * backlogOdds.n / backlogOdds.m
	if len(tests) < 1 || len(tests) > most {
		t.Errorf("%d of %d tests have a backlog, want 1 to %d", len(tests), backlogSeeds, most)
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
		"no backlog rate":    {backlogRate: 0},
		"a slow system":      {backlogRate: slowBacklogRate},
		"a rate that is set": {backlogRate: fastBacklogRate, fixed: Test{Rate: 10}},
		"a single node":      {backlogRate: fastBacklogRate, fixed: Test{Nodes: 1}},
		"named faults":       {backlogRate: fastBacklogRate, fixed: Test{Nemesis: []string{"kill"}}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := len(drawnWithBacklog(System{BacklogRate: c.backlogRate}, c.fixed)); got != 0 {
				t.Errorf("%d of %d tests have a backlog, want 0", got, backlogSeeds)
			}
		})
	}
}
