package harness

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// simulatedElection is about how long reference nodes take to replace a leader.
const simulatedElection = 750 * time.Millisecond

// choosesTests reports whether the user has left it to the sweep what its tests do.
func (s *Sweep) choosesTests() bool {
	return s.Plan.Schedule == "" && !s.set().HasAny(plankey.ExcludesScripts)
}

// withProbes returns the plan of a seed that searches the healed cluster for latent damage, unless the user has chosen
// its tests or its probes. Few seeds probe the limits, because that takes ten times as long as the rest.
func (s *Sweep) withProbes(plan Plan) Plan {
	if !s.choosesTests() || s.set()[plankey.ProbeFaults] {
		return plan
	}
	plan.ProbeFaults = faultspec.ProbeFaults()
	if plan.Seed%16 < 14 {
		plan.ProbeFaults = schedule.Without(plan.ProbeFaults, []string{faultspec.ProbeLimits})
	}
	return plan
}

// scriptsBefore returns the scripts that a seed runs before its drawn test. The first seeds of a sweep have one rule
// each. Of the later ones a quarter repeat the rules with other networks and disks, and a quarter draw moves. Every
// seed has a random walk.
func (s *Sweep) scriptsBefore(seed uint64) (scripts []*Simulation) {
	if s.Seeds < 2 || !s.choosesTests() {
		return nil
	}
	var chosen []rules.Rule
	switch all := uint64(len(rules.All)); {
	case seed-s.Plan.Seed < all:
		chosen = append(chosen, rules.All[seed%all])
	case seed%4 == 1:
		chosen = append(chosen, rules.All[seed/4%all])
	case seed%4 == 3:
		chosen = append(chosen, rules.Random[seed/4%uint64(len(rules.Random))])
	}
	for _, rule := range append(chosen, rules.Walk) {
		if s.set()[plankey.Nodes] && !slices.Contains(rule.Sizes(), s.Plan.Nodes) {
			continue
		}
		if simulation, err := s.scripted(rule, seed); err == nil { // a few rules need a fault that the simulator lacks
			scripts = append(scripts, simulation)
		}
	}
	return scripts
}

// scripted returns the simulation of a rule's script.
func (s *Sweep) scripted(rule rules.Rule, seed uint64) (*Simulation, error) {
	plan := s.Plan
	plan.Seed = seed
	if s.IsSet == nil || !s.set()[plankey.Nodes] || !slices.Contains(rule.Sizes(), plan.Nodes) {
		plan.Nodes = rule.Sizes()[0]
	}
	script, limit := checklist.Script(rule, simulatedElection, true)
	plan.TimeLimit = limit
	plan.MinOK = 1
	if s.IsSet == nil || !s.set()[plankey.RecoveryLimit] {
		plan.RecoveryLimit = drawnRecoveryLimit
	}
	return RunOptions{Faults: &schedule.Schedule{Script: script}}.NewSimulation(plan)
}

// ofRule returns the simulation of [Sweep].Rule for a seed.
func (s *Sweep) ofRule(seed uint64) (*Simulation, error) {
	rule, known := rules.Named(s.Rule)
	if !known {
		return nil, InvalidValue("rule", s.Rule, "a rule of checker rules --list")
	}
	return s.scripted(rule, seed)
}

// rule returns the rule of the simulation's script; "" if it has none.
func (s *Simulation) rule() string {
	if s.schedule.Script == nil {
		return ""
	}
	return s.schedule.Script.Rule
}
