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
		with := Draw(seed, described, Test{})
		without := Draw(seed, lacking, Test{})
		if slices.ContainsFunc(without.Schedule.Steps, schedule.Step.IsEmergency) {
			t.Fatalf("seed %d has an emergency, want none in a system that lacks them", seed)
		}
		at := slices.IndexFunc(with.Schedule.Steps, schedule.Step.IsEmergency)
		if at < 0 {
			continue
		}
		step := with.Schedule.Steps[at]
		seen[step.Fault]++
		if latest := without.TimeLimit / 3; step.At > latest {
			t.Errorf("seed %d: %s begins at %s, want at most %s", seed, step.Fault, step.At, latest)
		}
		if with.TimeLimit <= without.TimeLimit {
			t.Errorf("seed %d: the time limit is %s, want more than %s", seed, with.TimeLimit, without.TimeLimit)
		}
	}
	if seen["restore"] == 0 || seen["rebuild"] == 0 || seen["restore"]+seen["rebuild"] > 20 {
		t.Errorf("60 tests have the emergencies %v, want both kinds and at most 20 in all", seen)
	}
}

func TestEveryTestHasTheEmergencyThatTheUserHasNamed(t *testing.T) {
	for seed := range uint64(10) {
		steps := Draw(seed, described, Test{Nemesis: []string{"rebuild"}}).Schedule.Steps
		if len(steps) != 1 || steps[0].Fault != "rebuild" {
			t.Errorf("seed %d has the steps %+v, want only the named rebuild", seed, steps)
		}
	}
}
