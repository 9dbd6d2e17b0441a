//go:build linux

package virtual_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func referencePlan(t *testing.T) harness.Plan {
	t.Cleanup(session.EndSimulators)
	plan := harness.DefaultPlan()
	plan.Cluster, plan.Seed, plan.Runs = plans.Virtual, 1, t.TempDir()
	return plan
}

func TestTheReferenceNodeRepeatsItsSeeds(t *testing.T) {
	testenv.Slow(t)
	for name, change := range map[string]func(*harness.Plan){
		"locks":   func(p *harness.Plan) { p.Workload = "lock" },
		"groups":  func(p *harness.Plan) { p.Groups = 3 },
		"members": func(p *harness.Plan) { p.Workload, p.Nemesis = "members-register", []string{"membership"} },
	} {
		t.Run(name, func(t *testing.T) {
			plan := referencePlan(t)
			plan.Rate, plan.TimeLimit, plan.MinOK = 30, 15*time.Second, 10
			change(&plan)
			runTwice(t, plan)
		})
	}
}

func TestAFaultBeginsOnlyAtTheEventOfATraceThatItWaitsFor(t *testing.T) {
	testenv.Slow(t)
	for event, occurs := range map[string]bool{"Leader": true, "snapInstall": false} {
		plan := referencePlan(t)
		plan.Nodes, plan.Rate, plan.TimeLimit, plan.MinOK = 3, 30, 5*time.Second, 10
		faults := &schedule.Schedule{Steps: []schedule.Step{
			{Duration: time.Second, Fault: "pause", Target: schedule.Origin, When: &schedule.Trigger{Trace: event}},
			{At: time.Second, Duration: 3 * time.Second, Fault: "kill", Target: schedule.Leader},
		}}
		result, err := harness.RunOptions{Session: session, Faults: faults, OmitReports: true}.Run(t.Context(), plan)
		if err != nil {
			t.Fatal(err)
		}
		isPause := func(e histories.Event) bool {
			return e.Fault != nil && e.Fault.Name == "pause" && e.Fault.Phase == histories.TookEffect
		}
		if slices.ContainsFunc(result.Report.History, isPause) != occurs || !result.Facts.SharedClock {
			t.Errorf("%s: %s", event, result.Judgement.Headline)
		}
	}
}

func TestASearchPlaysOnlyTheScriptThatItIsGiven(t *testing.T) {
	testenv.Slow(t)
	const rule = "vote-for-newer-log"
	o := search.Options{Plan: referencePlan(t), Budget: time.Hour, Tests: 2, Rule: rule}
	found, err := search.Run(t.Context(), harness.Runner{Session: session}, o)
	if err != nil {
		t.Fatal(err)
	}
	tests := slices.DeleteFunc(found.Coverage.Listed, func(test results.ListedTest) bool { return test.Calibrates })
	if found.Status != int(harness.StatusValid) || len(tests) != 2 || tests[0].Rule != rule || tests[1].Rule != rule {
		t.Errorf("%s: %+v", found.Headline, tests)
	}
	for name, want := range map[string]string{"late-voet": "checker rules --list", "one-change-at-a-time": "cannot run"} {
		o.Rule = name
		if _, err := search.Run(t.Context(), harness.Runner{Session: session}, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
