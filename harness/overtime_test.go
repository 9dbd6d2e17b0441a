package harness

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheOvertimeLastsOnlyUntilAWriteSucceeds(t *testing.T) {
	const limit, overtime = 3 * time.Second, 40 * time.Second
	for target, serves := range map[string]bool{"n1": true, "n1,n2": false} {
		plan := DefaultPlan()
		plan.Seed, plan.Nodes, plan.Rate, plan.TimeLimit, plan.Overtime = 2, 3, 50, limit, overtime
		plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
		step := schedule.Step{At: limit - time.Second, Duration: overtime + time.Second, Fault: "kill", Target: target}
		if err := (schedule.Schedule{Steps: []schedule.Step{step}}).Save(plan.Schedule); err != nil {
			t.Fatal(err)
		}
		simulation, err := NewSimulation(plan)
		if err != nil {
			t.Fatal(err)
		}
		if _, lasted := simulation.Judge(t.Context()); lasted < limit || (lasted < limit+overtime/2) != serves {
			t.Errorf("without %s the run took %s", target, lasted)
		}
		if plan.Overtime = 0; plan.Validate() == nil {
			t.Error("a step may last beyond the end of the clients")
		}
	}
}
