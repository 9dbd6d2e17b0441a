package schedule_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var nodesOfARun = []string{"n1", "n2", "n3", "n4", "n5"}

func expandedInTwoLanes(t *testing.T, entries string, seed uint64, limit time.Duration, stagger bool) []schedule.Step {
	t.Helper()
	asked := randomFrom(entries, seed)
	asked.Random[0].Overlap = 2
	got, err := asked.ExpandNamed(schedule.Circumstances{Nodes: nodesOfARun, TimeLimit: limit, Stagger: stagger})
	if err == nil {
		err = got.Validate(nodesOfARun, limit)
	}
	if err != nil {
		t.Fatalf("%s with seed %d: %v", entries, seed, err)
	}
	return got.Steps
}

// beginsAlone reports whether the first step of an entry overlaps no step of another one.
func beginsAlone(steps []schedule.Step, entry string) bool {
	first := steps[slices.IndexFunc(steps, func(s schedule.Step) bool { return s.Entry == entry })]
	return !slices.ContainsFunc(steps, func(other schedule.Step) bool {
		return other.Entry != entry && other.At < first.At+first.Duration && first.At < other.At+other.Duration
	})
}

func TestEachNamedEntryFirstHappensAlone(t *testing.T) {
	combinations := []string{"partition clock-pause kill", "pause term", "membership disk clock packet"}
	for _, scenario := range schedule.ScenarioNames() {
		combinations = append(combinations, scenario+" pause kill")
	}
	for _, entries := range combinations {
		for _, limit := range []time.Duration{12 * time.Second, 30 * time.Second, 2 * time.Minute} {
			for seed := range uint64(10) {
				steps := expandedInTwoLanes(t, entries, seed, limit, true)
				for entry := range strings.FieldsSeq(entries) {
					if !beginsAlone(steps, entry) {
						t.Fatalf("in %s with seed %d, %s does not begin alone: %+v", limit, seed, entry, steps)
					}
				}
			}
		}
	}
}

func TestFaultsOverlapAfterEachHasHappenedAlone(t *testing.T) {
	steps := expandedInTwoLanes(t, "partition clock-pause kill", 1, 30*time.Second, true)
	first := lists.Map(steps[:3], func(s schedule.Step) string { return s.Fault })
	if want := []string{"partition", "clock", "kill"}; !slices.Equal(first, want) {
		t.Errorf("the first faults are %q, want %q", first, want)
	}
	if steps[3].At == steps[4].At || steps[3].At+steps[3].Duration <= steps[4].At {
		t.Errorf("the next steps are %+v, want them to overlap without beginning together", steps[3:5])
	}
}

func TestAShortRunKeepsTimeForFaultsThatOverlap(t *testing.T) {
	for seed := range uint64(10) {
		if steps := expandedInTwoLanes(t, "partition pause kill", seed, 15*time.Second, true); len(steps) < 5 {
			t.Errorf("the seed %d gives only the steps %+v", seed, steps)
		}
	}
}

func TestARunThatIsTooShortForTurnsStillHasEachEntry(t *testing.T) {
	steps := expandedInTwoLanes(t, "partition clock-pause kill", 1, 3*time.Second, true)
	if beginsAlone(steps, "clock-pause") {
		t.Errorf("the steps %+v are staggered, so the test shows nothing", steps)
	}
}

// A stored plan has only its seed and its entries, so the steps that they give must not change.
func TestAPlanWithoutStaggerKeepsItsSteps(t *testing.T) {
	steps := expandedInTwoLanes(t, "partition clock-pause kill", 7, 10*time.Second, false)
	got := lists.Join(steps, ", ", func(s schedule.Step) string { return fmt.Sprint(s.At, " ", s.Fault, " ", s.Duration) })
	const want = "1s clock 2.11s, 1s partition 2.67s, 1s kill 2.7s, 4.08s kill 2.33s, 4.58s partition 2.43s, " +
		"4.63s clock 1.87s, 7.25s partition 1.75s"
	if got != want {
		t.Errorf("the steps are %q, want %q", got, want)
	}
}
