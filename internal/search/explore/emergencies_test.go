package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestSomeTestsHaveAnEarlyEmergencyAndMoreTime(t *testing.T) {
	lacking := described
	lacking.Works = func(fault schedule.Fault, _ schedule.Params) bool { return !fault.About().IsEmergency() }
	seen := make(map[string]int)
	for seed := range uint64(60) {
		with, without := Draw(seed, described, Test{}), Draw(seed, lacking, Test{})
		if slices.ContainsFunc(without.Schedule.Steps, schedule.Step.IsEmergency) {
			t.Fatalf("seed %d has an emergency that the system lacks", seed)
		}
		at := slices.IndexFunc(with.Schedule.Steps, schedule.Step.IsEmergency)
		if at < 0 {
			continue
		}
		step := with.Schedule.Steps[at]
		seen[step.Fault]++
		if step.At > without.TimeLimit/3 || with.TimeLimit <= without.TimeLimit {
			t.Errorf("seed %d: %s at %s of %s, which were %s", seed, step.Fault, step.At, with.TimeLimit, without.TimeLimit)
		}
	}
	if seen["restore"] == 0 || seen["rebuild"] == 0 || seen["restore"]+seen["rebuild"] > 20 {
		t.Errorf("of 60 tests: %v", seen)
	}
	for seed := range uint64(10) {
		steps := Draw(seed, described, Test{Nemesis: []string{"rebuild"}}).Schedule.Steps
		if len(steps) != 1 || steps[0].Fault != "rebuild" {
			t.Errorf("seed %d with the named fault has %+v", seed, steps)
		}
	}
}
