package harness

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheOvertimeLastsOnlyUntilAWriteSucceeds(t *testing.T) {
	const limit, overtime = 3 * time.Second, 40 * time.Second
	for target, serves := range map[string]bool{"n1": true, "n1,n2": false} {
		plan := virtualPlan(t, "register")
		plan.Seed, plan.Nodes, plan.Rate, plan.TimeLimit, plan.Overtime = 2, 3, 50, limit, overtime
		plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
		step := schedule.Step{At: limit - time.Second, Duration: overtime + time.Second, Fault: "kill", Target: target}
		if err := (schedule.Schedule{Steps: []schedule.Step{step}}).Save(plan.Schedule); err != nil {
			t.Fatal(err)
		}
		_, history := play(t, plan, RunOptions{})
		var lasted time.Duration
		for _, e := range history {
			if e.Type == histories.Invoke && !e.Final {
				lasted = e.Time
			}
		}
		if lasted < limit-time.Second || (lasted < limit+overtime/2) != serves {
			t.Errorf("without %s the run took %s", target, lasted)
		}
		if plan.Overtime = 0; Validate(&plan) == nil {
			t.Error("a step may last beyond the end of the clients")
		}
	}
}
