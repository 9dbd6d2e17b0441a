package simulation

import (
	"cmp"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// This file translates between a [Plan] and the plans with which a search works.

// assumed describes a system whose times are not known. Its election is that of the defaults of most libraries. Many
// a Raft counts its votes only when a reply arrives, so a single node is tested only if Plan.Nodes asks for it.
var assumed = explore.System{
	Election: 1500 * time.Millisecond, Throughput: 100, MinNodes: 2,
	Workloads: []string{register.Usual, register.Usual, register.Contention},
}

// forSearch returns the plan of a search with a name. A search may draw only the values that the user has left zero.
func (p *Plan) forSearch(name string) plans.Plan {
	plan := plans.Default()
	plan.Name = files.SafeName(name, "._-", '-')
	plan.System = plan.Name
	plan.Seed = 1
	plan.Cluster = plans.Virtual
	plan.Nodes = p.Nodes
	plan.TimeLimit = p.TimeLimit
	plan.Workload = p.Workload.Name()
	plan.Concurrency = p.Concurrency
	plan.Rate = p.Rate
	plan.OpTimeout = p.OpTimeout
	plan.Nemesis = p.Nemesis
	// A test may have few seeds, so it need not have each of its faults.
	plan.OptionalFaults = p.Nemesis
	plan.NemesisInterval = p.NemesisInterval
	plan.RecoveryLimit = p.RecoveryLimit
	plan.ServeWithin = "none"
	plan.MinOK = p.minOK()
	plan.CheckTimeout = checkTimeout
	plan.CheckMemory = checkMemory
	if p.ServeWithin > 0 {
		plan.ServeWithin = p.ServeWithin.String()
	}
	if p.registers == nil {
		plan.Keys = 1 // The workload has keys of its own, so shrinking need not try fewer.
	}
	if asked := p.faults(); !asked.HasFaults() && len(asked.Random) == 0 {
		plan.Nemesis = []string{"none"}
	}
	g := p.given
	return plan.WithGiven(plankey.Set{
		plankey.Nodes: g.Nodes != 0, plankey.TimeLimit: g.TimeLimit != 0, plankey.Concurrency: g.Concurrency != 0,
		plankey.Rate: g.Rate != 0, plankey.OpTimeout: g.OpTimeout != 0, plankey.Nemesis: g.Nemesis != nil,
		plankey.Keys: g.Workload != nil, plankey.RecoveryLimit: true, plankey.MinOK: true, plankey.ProbeEachNode: true,
	})
}

// of returns the plan of a test that a search has chosen.
func (p Plan) of(t trial.Test) *Plan {
	p.Rules = t.Faults.Script != nil
	p.Schedule = &t.Faults
	p.Nodes = t.Plan.Nodes
	p.TimeLimit = t.Plan.TimeLimit
	if p.Rules {
		p.TimeLimit = cmp.Or(p.given.TimeLimit, p.TimeLimit)
	}
	p.Concurrency = t.Plan.Concurrency
	p.Rate = t.Plan.Rate
	p.OpTimeout = t.Plan.OpTimeout
	p.idle = t.Plan.Idle
	if p.registers != nil {
		options := register.OptionsOf(t.Plan.Workload, t.Plan.Keys, 0, nil)
		options.Zipfian = t.Plan.KeyDistribution == "zipfian"
		p.useRegisters(options)
	}
	return &p
}

// describe returns the system of a plan, whose servers have these abilities.
func (p *Plan) describe(name string, can abilities) trial.Description {
	why := "only " + needProgram + " has it"
	if subtests.Command() != "" { // That remedy would lead a student astray.
		why = "a lab does not have it"
	}
	has := lists.Filter(can.Survey[faultspec.VirtualNode], func(a faultspec.Ability) bool { return a.How != "" })
	has = append(has, faultspec.Ability{Why: why, Lack: faultspec.ClusterLacks})
	d := trial.Description{
		Name: name, Survey: schedule.Survey{faultspec.VirtualNode: has}, ReportsLeader: can.HasStatus, Durable: true,
		LatestReads: true, Space: assumed, Faults: p.faults(),
	}
	d.Space.Works = d.Survey.Works
	d.Space.Leaderless = !can.HasStatus
	if can.HasStatus {
		d.Space.Events = lists.Map(schedule.States, func(state string) explore.Event { return explore.Event{State: state} })
	}
	if p.Rules {
		d.Space.Election = cmp.Or(p.Election, assumed.Election)
		d.Faults = schedule.Schedule{}
	}
	if p.Rules && p.given.Nodes != 0 {
		d.Space.Sizes = []int{p.Nodes}
	}
	return d
}
