package harness

import (
	"context"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// counted is a checker without a property.
type counted struct{}

func (counted) Name() string { return "counted" }

func (counted) Check(_ context.Context, run *checkers.Run) checkers.Result {
	return checkers.Result{Checker: "counted", Verdict: checkers.Valid}
}

func TestRegisteredSystemsWorkloadsAndCheckersAreUsed(t *testing.T) {
	plan := DefaultPlan()
	plan.System, plan.Workload = "mine", "my-clients"
	if err := Validate(&plan); err == nil {
		t.Error("a system is accepted that is not registered")
	}
	defer func() {
		delete(systemsByName.byName, "mine")
		delete(workloadsByName.byName, "my-clients")
		addedCheckers.make = nil
	}()
	RegisterSystem("mine", Adapter(new(raftnode.System), raftnode.Client()))
	RegisterWorkload("my-clients", func(p *Plan) (workloads.Workload, error) {
		return workloadsByName.get(register.Usual)(mustResolve(t, *p))
	})
	RegisterChecker(func(p *Plan) checkers.Checker {
		if p.System != "mine" {
			return nil
		}
		return counted{}
	})
	if err := Validate(&plan); err != nil {
		t.Error(err)
	}
	if all := registeredCheckers(&plan); len(all) != 1 || all[0].Name() != "counted" {
		t.Errorf("the run of a registered system is judged by %v too", all)
	}
	other := DefaultPlan()
	if all := registeredCheckers(&other); len(all) != 0 {
		t.Errorf("another run is judged by %v too", all)
	}
	defer func() {
		if why, _ := recover().(string); !strings.Contains(why, `workload "register"`) {
			t.Errorf("a name that is taken: %q", why)
		}
	}()
	RegisterWorkload("register", func(*Plan) (workloads.Workload, error) { return nil, nil })
}
