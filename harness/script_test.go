package harness

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func scriptedPlan(rule rules.Rule, seed uint64) (Plan, RunOptions) {
	plan := DefaultPlan()
	plan.Nodes = rule.Sizes()[0]
	plan.Seed = seed
	plan.TimeLimit = 2 * time.Minute
	plan.Cluster = plans.Virtual
	if rule.Snapshots {
		plan.Settings = []string{"snapshot-entries=8", "keep-entries=3"}
	}
	plan.MinOK = 1
	script := &schedule.Script{Rule: rule.Name, Election: 750 * time.Millisecond, Resets: true}
	return plan, RunOptions{Faults: &schedule.Schedule{Script: script}}
}

// canPlay reports whether the reference node has all faults of a script in virtual time.
func canPlay(t *testing.T, rule rules.Rule) bool {
	plan, _ := scriptedPlan(rule, 1)
	described, err := RunOptions{Session: session}.Describe(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	return lists.All(rule.Faults(), func(step schedule.Step) bool {
		fault, _ := schedule.Named(step.Fault)
		return described.Works(fault, fault.About().WithDefaults(step.Params))
	})
}

// playScript plays a script on the reference node, which must not be accused.
func playScript(t *testing.T, rule rules.Rule, nodes int, seed uint64) (*Judgement, []histories.Event) {
	t.Helper()
	plan, options := scriptedPlan(rule, seed)
	plan.Nodes, plan.Runs = nodes, t.TempDir()
	judgement, history := play(t, plan, options)
	if judgement.Status == StatusInvalid || judgement.Status == StatusFailed {
		t.Errorf("%s with the seed %d: %s", rule.Name, seed, judgement.Headline)
	}
	return judgement, history
}

// unplayableRules need a statement that the reference node does not make, or a fault that virtual time lacks.
var unplayableRules = []string{
	"removed-leader-retires", "one-change-at-a-time", "new-leader-commits-first",
	"repeat-at-new-leader", "repeat-after-restart", "repeat-after-snapshot", "snapshot-is-sent-again", "snapshot-under-load",
}

func TestScriptsReachTheirSituationsAndDoNotAccuseTheReferenceNode(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	for _, rule := range slices.Concat(rules.All, rules.Random, []rules.Rule{rules.FewFailovers}) {
		if slices.Contains(unplayableRules, rule.Name) {
			continue
		}
		t.Run(rule.Name, func(t *testing.T) {
			if !canPlay(t, rule) {
				t.Fatal("a fault of the rule is missing")
			}
			uses := schedule.Schedule{Script: &schedule.Script{Faults: rule.Faults()}}.Uses
			why := ""
			for seed := uint64(1); seed <= 5; seed++ {
				judgement, history := playScript(t, rule, rule.Sizes()[0], seed)
				undeclared := func(e histories.Event) bool {
					// A rule that can make learners in two ways lists only their promotion.
					return e.Fault != nil && !uses(e.Fault.Name) && (e.Fault.Name != "demote" || !uses("promote"))
				}
				if i := slices.IndexFunc(history, undeclared); i >= 0 {
					t.Fatalf("the rule does not list its fault %s", history[i].Fault.Name)
				}
				why = rule.ReachIn(history).Why
				if why == "" && rule.Situation != "" && rule.ReachAt(history, 2*time.Minute, true).Why != "" {
					t.Fatalf("seed %d: the script has not confirmed its situation", seed)
				}
				if why == "" {
					return
				}
				if judgement.Status == StatusValid {
					t.Fatalf("seed %d is valid, although %s", seed, why)
				}
			}
			t.Errorf("no seed reached the situation: %s", why)
		})
	}
}

func TestAScriptReachesItsSituationInLargerClusters(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	for _, name := range []string{
		"repair-survives-restart", "minority-elects-nobody", "half-commits-nothing", "members-survive-restart",
	} {
		rule, _ := rules.Named(name)
		for _, nodes := range rule.Sizes()[1:] {
			judgement, history := playScript(t, rule, nodes, 1)
			if reach := rule.ReachIn(history); judgement.Status != StatusValid || len(reach.Evidence) == 0 {
				t.Errorf("%s on %d nodes: %s; %+v", name, nodes, judgement.Headline, reach)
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
