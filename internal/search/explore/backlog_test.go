package explore

import "testing"

func TestSomeTestsLetOneNodeMissEnoughWritesForASnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		rate         float64
		fixed        Test
		wantsBacklog bool
	}{
		"a fast system":      {1000, Test{}, true},
		"no backlog rate":    {0, Test{}, false},
		"a slow system":      {300, Test{}, false},
		"a rate that is set": {1000, Test{Rate: 10}, false},
		"a single node":      {1000, Test{Nodes: 1}, false},
		"named faults":       {1000, Test{Nemesis: []string{"kill"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			found := 0
			for seed := range uint64(200) {
				test := Draw(seed, System{BacklogRate: c.rate}, c.fixed)
				if test.Rate*test.TimeLimit.Seconds() < backlogOperations {
					continue
				}
				found++
				steps := test.Schedule.Steps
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
				if err := test.Schedule.Validate(NodeNames(test.Nodes), test.TimeLimit); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			}
			if (found > 0) != c.wantsBacklog {
				t.Errorf("%d of 200 tests have a backlog, want any: %t", found, c.wantsBacklog)
			}
			if found > 15 {
				t.Errorf("%d of 200 tests have a backlog, want at most 15", found)
			}
		})
	}
}
