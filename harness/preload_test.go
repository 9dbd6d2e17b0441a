package harness

import (
	"fmt"
	"testing"
	"time"
)

func TestAPreloadRaisesOnlyTheDefaultLimitsAndOnlyOnce(t *testing.T) {
	plan := DefaultPlan()
	plan.Preload = 40 << 20
	plan.ReadyLimit = 7 * time.Second
	for range 2 { // the second time is the rerun of a saved plan
		p, err := resolve(plan)
		if err != nil {
			t.Fatal(err)
		}
		p.applyDefaults()
		got := fmt.Sprint(p.ReadyLimit, p.RecoveryLimit, p.system.promises.ServeWithin, p.preload().Keys)
		if got != "7s 20s 25s 1280" {
			t.Errorf("the limits and the keys are %s", got)
		}
		plan = p.Plan
	}
}

func TestASystemWithOnlyIntegersTakesASmallerPreload(t *testing.T) {
	for system, isValid := range map[string]bool{"etcd": true, "nats": true, "hashicorp-raft": false} {
		plan := DefaultPlan()
		plan.System = system
		plan.Preload = 500 << 20
		if err := Validate(&plan); (err == nil) != isValid {
			t.Errorf("%s: %v", system, err)
		}
	}
}
