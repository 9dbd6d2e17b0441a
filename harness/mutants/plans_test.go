package mutants

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheVariationsAreValidAndUseEveryScenario(t *testing.T) {
	unused := schedule.ScenarioNames()
	for _, plan := range variations(harness.DefaultPlan()) {
		if err := plan.Validate(); err != nil {
			t.Errorf("%v: %v", plan.Nemesis, err)
		}
		unused = slices.DeleteFunc(unused, func(name string) bool { return slices.Contains(plan.Nemesis, name) })
	}
	if len(unused) > 0 {
		t.Errorf("no variation has %v", unused)
	}
}

func TestAVariationReplacesNoValueOfTheUser(t *testing.T) {
	for name, set := range map[string]func(*harness.Plan){
		"cluster":    func(p *harness.Plan) { p.Cluster = "docker" },
		"nodes":      func(p *harness.Plan) { p.Nodes = 7 },
		"time-limit": func(p *harness.Plan) { p.TimeLimit = time.Minute },
		"node-args":  func(p *harness.Plan) { p.NodeArgs = []string{"--tick=1ms"} },
	} {
		plan := harness.DefaultPlan()
		set(&plan)
		if plans := variations(plan); len(plans) != 1 || plans[0].TimeLimit != plan.TimeLimit {
			t.Errorf("--%s: %d plans, the first of %s", name, len(plans), plans[0].TimeLimit)
		}
	}
}
