package harness

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

func sweepWith(set ...string) *Sweep {
	plan := DefaultPlan()
	plan.Seed = 1000
	plan.Rate = 100
	return &Sweep{Plan: plan, Seeds: 200, IsSet: func(key string) bool { return slices.Contains(set, key) }}
}

func TestADefaultSweepBeginsWithEveryRuleAndThenDrawsMoves(t *testing.T) {
	rulesOf := func(s *Sweep, from, until int) (names []string) {
		for offset := from; offset < until; offset++ {
			for _, script := range s.scriptsBefore(s.Plan.Seed + uint64(offset)) {
				names = append(names, script.rule())
			}
		}
		return names
	}
	first := rulesOf(sweepWith(), 0, len(rules.All))
	for _, rule := range rules.All {
		if slices.Contains(first, rule.Name) == slices.Contains(unsimulatedRules, rule.Name) {
			t.Errorf("%s: the first seeds have %s", rule.Name, first)
		}
	}
	if later := rulesOf(sweepWith(), len(rules.All), 100); !slices.Contains(later, rules.Random[0].Name) ||
		!slices.Contains(later, rules.Walk.Name) {
		t.Errorf("the later seeds have %s", later)
	}
	for _, key := range []string{"workload", "nemesis", "swarm"} {
		if chosen := rulesOf(sweepWith(key), 0, 100); len(chosen) > 0 {
			t.Errorf("a sweep with --%s has %s", key, chosen)
		}
	}
}

func TestADefaultSweepProbesEverySeedAndTheLimitsOfSome(t *testing.T) {
	var probed, limits int
	for seed := range uint64(16) {
		plan := Plan{Seed: seed}
		probes := sweepWith().withProbes(plan).ProbeFaults
		if slices.Contains(probes, faultspec.ProbeKill) {
			probed++
		}
		if slices.Contains(probes, faultspec.ProbeLimits) {
			limits++
		}
		if sweepWith("probe-faults").withProbes(plan).ProbeFaults != nil || sweepWith("nemesis").withProbes(plan).ProbeFaults != nil {
			t.Errorf("seed %d has probes that the user did not ask for", seed)
		}
	}
	if probed != 16 || limits != 2 {
		t.Errorf("of 16 seeds, %d are probed, and %d at their limits", probed, limits)
	}
}

func TestAScriptThatPassesLeavesTheVerdictOfItsSeedToTheDrawnTest(t *testing.T) {
	s := sweepWith("probe-faults")
	s.Seeds = 2
	s.Cover = true
	result, err := s.Run(t.Context())
	if err != nil || result.Scripts != 2 || result.Judged[StatusValid] != 2 || result.Coverage.Listed[0].Rule != "" {
		t.Errorf("%+v, %v", result, err)
	}
	s.Rule = "late-voet"
	if _, err := s.Run(t.Context()); err == nil {
		t.Error("an unknown rule was run")
	}
}
