package subject

import (
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// minDrawnOK replaces the default of min-ok, since some drawn tests have few operations or many faults.
const minDrawnOK = 5

// Draw returns the test of a seed: the plan with drawn values for the keys that the user has not set, and its faults.
// The schedule has no steps if the plan itself determines the faults.
func (s *Subject) Draw(
	p plans.Plan, seed uint64, system explore.System, set plankey.Set,
) (plans.Plan, schedule.Schedule) {
	ownFaults := hasOwnFaults(&p, set)
	var t explore.Test
	fixed := set
	if ownFaults {
		// They are meant for the nodes and the time of the plan.
		fixed = set.With(plankey.Nodes, plankey.TimeLimit, plankey.Overtime)
	}
	copyValues(&t.Plan, &p, func(key *plankey.Key) bool { return fixed[key] })
	if set[plankey.Deletes] {
		system.Deletes = false // it is not drawn
	}
	if set[plankey.RaftGroups] {
		system.MaxGroups = 0
	}
	if set[plankey.Nemesis] {
		t.Nemesis = p.RandomFaults()
	}
	if !set[plankey.RecoveryLimit] {
		p.RecoveryLimit = max(p.RecoveryLimit, 10*system.Election.Round(time.Second/10))
	}
	if set[plankey.Overtime] && p.Overtime <= 0 {
		// Without overtime no fault can last long enough to demand anything of a quorum.
		system.ServeWithin = 0
		system.AnyQuorum = false
	}
	works := system.Works
	system.Works = func(fault schedule.Fault, params schedule.Params) bool {
		return (works == nil || works(fault, params)) && (p.UpgradeTo != "" || !fault.About().Upgrades())
	}
	if system.Focus == "" {
		t = explore.Draw(seed, system, t)
	} else {
		t = explore.DrawDense(seed, system, t)
	}
	copyValues(&p, &t.Plan, func(key *plankey.Key) bool { return !fixed[key] })
	p.Seed = seed
	s.takeRegisterOptions(&p, t, set)
	p.Settings = slices.Concat(p.Settings, t.Settings, system.DrawHabits(seed))
	if !set[plankey.ProbeEachNode] {
		p.ProbeEachNode = t.ProbeEachNode
	}
	if !set[plankey.MinOK] {
		p.MinOK = min(p.MinOK, minDrawnOK)
	}
	if !set[plankey.StrictNames] && s.Described.StrictNames {
		p.StrictNames = true
	}
	if ownFaults {
		return p, schedule.Schedule{}
	}
	if !set[plankey.ProbeFaults] && len(t.ProbeFaults) > 0 {
		p.ProbeFaults = t.ProbeFaults
	}
	if len(t.Schedule.Steps) == 0 && !set[plankey.Nemesis] {
		p.Nemesis = []string{"none"}
	}
	t.Schedule.OutageLimit = p.OutageLimit
	return p, t.Schedule
}

// takeRegisterOptions gives a plan the deletes and the extra clients of a drawn test, if its workload allows them.
func (s *Subject) takeRegisterOptions(p *plans.Plan, t explore.Test, set plankey.Set) {
	if !slices.Contains(s.Described.Registers, p.Workload) {
		return
	}
	p.Deletes = p.Deletes || t.Deletes
	if t.ExtraClients && !set[plankey.ExtraClients] && !set[plankey.Concurrency] && p.ValueSize == 0 {
		hasOneGroup := s.System.Groups == nil || len(s.System.Groups(p.Groups, p.Workload).Names) <= 1
		p.ExtraClients = p.ExtraClients || hasOneGroup
	}
}

// hasOwnFaults reports whether the user has set when faults happen.
func hasOwnFaults(p *plans.Plan, set plankey.Set) bool {
	return p.Schedule != "" || set[plankey.NemesisInterval] || set[plankey.NemesisOverlap] || set[plankey.Swarm]
}

// drawnKeys are the keys that a test keeps if the user has set them, and that are drawn otherwise.
var drawnKeys = []*plankey.Key{
	plankey.Nodes, plankey.TimeLimit, plankey.Overtime, plankey.LinkDelay, plankey.RaftGroups, plankey.Workload,
	plankey.Concurrency, plankey.Rate, plankey.Keys, plankey.KeyDistribution, plankey.Idle, plankey.ValueSize,
	plankey.OpTimeout,
}

// copyValues copies the values of some of the drawn keys.
func copyValues(to, from *plans.Plan, isCopied func(*plankey.Key) bool) {
	values := maps.Collect(plankey.Values(from))
	for key, field := range plankey.Values(to) {
		if slices.Contains(drawnKeys, key) && isCopied(key) {
			field.Set(values[key])
		}
	}
}
