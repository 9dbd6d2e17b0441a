package kinds

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A fault says which abilities it needs, and a simulation which ones it has. Nothing but this test notices if the two
// fit although the simulation has no code for the fault. Package simulation has the same test for libraries.
func TestEveryFaultTakesEffectInASimulationThatClaimsIt(t *testing.T) {
	testenv.Slow(t)
	plan := harness.DefaultPlan()
	plan.Seed = 1
	plan.Nodes = 4
	plan.Rate = 20
	plan.TimeLimit = 10 * time.Second
	plan.Runs = t.TempDir()
	plan.System = "../../docs/examples/raftnode.yaml"
	plan.Cluster = plans.Virtual
	harness.ResolveSystem(&plan, "")
	t.Cleanup(session.EndSimulators)
	described, err := harness.RunOptions{Session: session}.Describe(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	injectEach(t, described.Works, func(o harness.RunOptions) ([]histories.Event, error) {
		result, err := o.Run(t.Context(), plan)
		if err != nil {
			return nil, err
		}
		return result.Report.History, nil
	})
}

// precededBy has the faults whose target another active step must provide.
var precededBy = map[string]string{"add": "remove", "promote": "demote"}

// injectEach runs one step of each fault that a simulation claims.
func injectEach(
	t *testing.T, claims func(schedule.Fault, schedule.Params) bool, run func(harness.RunOptions) ([]histories.Event, error),
) {
	claimed := 0
	for _, fault := range schedule.Faults() {
		about := fault.About()
		templates := append([]schedule.StepTemplate{{}}, about.Cards...)
		i := slices.IndexFunc(templates, func(c schedule.StepTemplate) bool {
			return claims(fault, about.WithDefaults(c.Params))
		})
		if i < 0 {
			continue
		}
		claimed++
		steps := []schedule.Step{{
			At: 6 * time.Second, Duration: 2 * time.Second, Fault: about.Name, Target: templates[i].Target,
			Params: templates[i].Params,
		}}
		if about.Name == faultspec.LateStart {
			steps[0].At = 0
			steps[0].DuringStart = true
		}
		if first := precededBy[about.Name]; first != "" {
			steps = slices.Insert(steps, 0, schedule.Step{At: 3 * time.Second, Duration: 6 * time.Second, Fault: first})
		}
		history, err := run(harness.RunOptions{Session: session, Faults: &schedule.Schedule{Steps: steps}, OmitReports: true})
		tookEffect := slices.ContainsFunc(history, func(e histories.Event) bool {
			return e.Fault != nil && e.Fault.Name == about.Name && e.Fault.Phase == histories.TookEffect
		})
		if !tookEffect {
			t.Errorf("%s has not taken effect (%v)", about.Name, err)
		}
	}
	if claimed < 15 {
		t.Errorf("only %d faults are claimed", claimed)
	}
}
