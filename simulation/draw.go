package simulation

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// assumed describes a system whose times are not known. Its election is that of the defaults of most libraries.
var assumed = explore.System{
	Election: 1500 * time.Millisecond, Throughput: 100,
	Workloads: []string{register.Usual, register.Usual, register.Contention},
}

// drawn returns a plan of the user whose seeds draw their tests, unless it says when faults happen.
func (p Plan) drawn() Plan {
	if p.Schedule == nil && p.NemesisInterval == 0 && !slices.Equal(p.Nemesis, []string{"none"}) {
		p.given = new(p)
	}
	return p
}

// of returns the plan of a seed, with drawn values for the fields that the user has left zero.
func (p *Plan) of(seed uint64) *Plan {
	if p.given == nil {
		return p
	}
	g := p.given
	fixed := explore.Test{
		Nodes: g.Nodes, Clients: g.Concurrency, Rate: g.Rate, TimeLimit: g.TimeLimit, OpTimeout: g.OpTimeout,
		Nemesis: g.Nemesis,
	}
	if p.reduced {
		fixed.Nodes, fixed.TimeLimit, fixed.Clients, fixed.Rate = p.Nodes, p.TimeLimit, p.Concurrency, p.Rate
	}
	test, drawn := explore.Draw(seed, assumed, fixed), *p
	drawn.Nodes, drawn.Concurrency, drawn.Rate = test.Nodes, test.Clients, test.Rate
	drawn.TimeLimit, drawn.OpTimeout, drawn.idle = test.TimeLimit, test.OpTimeout, test.Idle
	if g.Nemesis == nil && !p.reduced {
		drawn.Nemesis = []string{schedule.AllGroups}
	}
	if g.Workload == nil {
		options := register.OptionsOf(test.Workload, test.Keys, 0, nil)
		options.Zipfian = test.KeyDistribution == "zipfian"
		drawn.Workload, _ = register.New(options) // they are valid
	}
	return &drawn
}

// drawFaults returns the faults of a seed, now that its cluster is known.
func (p *Plan) drawFaults(seed uint64, c schedule.Circumstances) schedule.Schedule {
	system := assumed
	system.Works, system.Leaderless = c.Works, c.Leaderless
	for _, state := range schedule.States {
		if !c.Leaderless {
			system.Events = append(system.Events, explore.Event{Trigger: schedule.Trigger{State: state}})
		}
	}
	fixed := explore.Test{Nodes: p.Nodes, TimeLimit: p.TimeLimit, Nemesis: p.given.Nemesis}
	return explore.Draw(seed, system, fixed).Schedule
}
