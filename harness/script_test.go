package harness

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func scriptedPlan(rule rules.Rule, seed uint64) (Plan, RunOptions) {
	plan := DefaultPlan()
	plan.Nodes = rule.Sizes()[0]
	plan.Seed = seed
	plan.TimeLimit = 2 * time.Minute
	plan.RecoveryLimit = drawnRecoveryLimit
	plan.MinOK = 1
	script := &schedule.Script{Rule: rule.Name, Election: simulatedElection, Resets: true}
	return plan, RunOptions{Faults: &schedule.Schedule{Script: script}}
}

// unsimulatedRules need a fault or a statement that the simulator of the reference node lacks.
var unsimulatedRules = []string{
	"lease-ignores-wall-clock", "torn-write", "snapshot-is-sent-again", "removed-leader-retires",
	"crash-in-term-write", "crash-in-vote-write", "snapshot-under-load",
	"crash-during-snapshot", "one-change-at-a-time", "new-leader-commits-first",
	"repeat-at-new-leader", "repeat-after-restart", "repeat-after-snapshot",
}

func TestScriptsReachTheirSituationsAndDoNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Slow(t)
	for _, rule := range slices.Concat(rules.All, rules.Random, []rules.Rule{rules.Walk}) {
		t.Run(rule.Name, func(t *testing.T) {
			snapshots := rule.Snapshots
			rule.Snapshots = false // simulated nodes have no logs
			why := ""
			for seed := uint64(1); seed <= 10; seed++ { // the network of some seeds is too bad for a script
				plan, options := scriptedPlan(rule, seed)
				simulation, err := options.NewSimulation(plan)
				if (err != nil) != slices.Contains(unsimulatedRules, rule.Name) {
					t.Fatalf("only %q should be refused, but the error is %v", unsimulatedRules, err)
				}
				if err != nil {
					return
				}
				run := simulation.judge(t.Context())
				if run.Status == StatusInvalid || run.Status == StatusFailed {
					t.Fatalf("seed %d: %s", seed, run.Headline)
				}
				undeclared := func(e histories.Event) bool {
					uses := simulation.schedule.Uses // a rule that can make learners in two ways lists only their promotion
					return e.Fault != nil && !uses(e.Fault.Name) && (e.Fault.Name != "demote" || !uses("promote"))
				}
				if i := slices.IndexFunc(run.history, undeclared); i >= 0 {
					t.Fatalf("the rule does not list its fault %s", run.history[i].Fault.Name)
				}
				reach := rule.ReachIn(run.history)
				why = reach.Why
				if why == "" && rule.Situation != "" && rule.ReachAt(run.history, 2*time.Minute, true).Why != "" && !snapshots {
					t.Fatalf("seed %d: the script has not confirmed its situation", seed)
				}
				if why == "" {
					return
				}
				if run.Status == StatusValid {
					t.Fatalf("seed %d is valid, although %s", seed, why)
				}
			}
			t.Errorf("no seed reached the situation: %s", why)
		})
	}
}

func TestAScriptReachesItsSituationInLargerClusters(t *testing.T) {
	testenv.Slow(t)
	for _, name := range []string{
		"repair-survives-restart", "minority-elects-nobody", "half-commits-nothing", "members-survive-restart",
	} {
		rule, _ := rules.Named(name)
		for _, nodes := range rule.Sizes()[1:] {
			plan, options := scriptedPlan(rule, 1)
			plan.Nodes = nodes
			simulation, err := options.NewSimulation(plan)
			if err != nil {
				t.Fatal(err)
			}
			run := simulation.judge(t.Context())
			if reach := rule.ReachIn(run.history); run.Status != StatusValid || len(reach.Evidence) == 0 {
				t.Errorf("%s on %d nodes: %s; %+v", name, nodes, run.Headline, reach)
			}
		}
	}
}

func TestAScriptThatDoesNotSuitItsPlanIsRejected(t *testing.T) {
	for want, change := range map[string]func(*Plan, *schedule.Schedule){
		"--nodes 3 to 7":   func(p *Plan, _ *schedule.Schedule) { p.Nodes = 2 },
		"needs a workload": func(p *Plan, _ *schedule.Schedule) { p.Workload = "lock" },
		"script.rule":      func(_ *Plan, s *schedule.Schedule) { s.Script.Rule = "none" },
		"script.election":  func(_ *Plan, s *schedule.Schedule) { s.Script.Election = -1 },
		"beside steps":     func(_ *Plan, s *schedule.Schedule) { s.Steps = []schedule.Step{{Fault: "kill"}} },
	} {
		plan, options := scriptedPlan(rules.All[0], 1)
		if err := options.Validate(plan); err != nil {
			t.Fatal(err)
		}
		change(&plan, options.Faults)
		if err := options.Validate(plan); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
