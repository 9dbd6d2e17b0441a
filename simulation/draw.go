package simulation

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// assumed describes a system whose times are not known. Its election is that of the defaults of most libraries. Many
// a Raft counts its votes only when a reply arrives, so a single node is tested only if Plan.Nodes asks for it.
var assumed = explore.System{
	Election: 1500 * time.Millisecond, Throughput: 100, MinNodes: 2,
	Workloads: []string{register.Usual, register.Usual, register.Contention},
}

// canExplore reports whether a plan of [Test] leaves it open when faults happen.
func (p *Plan) canExplore() bool {
	g := p.given
	return g != nil && g.Schedule == nil && g.NemesisInterval == 0 && !slices.Equal(g.Nemesis, []string{"none"})
}

// draws reports whether each seed draws its test.
func (p *Plan) draws() bool { return p.Explore && p.canExplore() }

// exploring returns the plan with drawn tests.
func (p Plan) exploring() *Plan {
	p.Explore = true
	return &p
}

// of returns the plan of a seed. If the seeds draw, it has drawn values for the fields that the user has left zero.
func (p *Plan) of(seed uint64) *Plan {
	if !p.draws() {
		return p
	}
	g := p.given
	fixed := explore.Test{
		Nodes: g.Nodes, Clients: g.Concurrency, Rate: g.Rate, TimeLimit: g.TimeLimit, OpTimeout: g.OpTimeout,
		Nemesis: g.Nemesis,
	}
	if p.reduced {
		fixed.Nodes = p.Nodes
		fixed.TimeLimit = p.TimeLimit
		fixed.Clients = p.Concurrency
		fixed.Rate = p.Rate
	}
	test := explore.Draw(seed, assumed, fixed)
	drawn := *p
	drawn.Nodes = test.Nodes
	drawn.Concurrency = test.Clients
	drawn.Rate = test.Rate
	drawn.TimeLimit = test.TimeLimit
	drawn.OpTimeout = test.OpTimeout
	drawn.idle = test.Idle
	if g.Nemesis == nil && !p.reduced {
		drawn.Nemesis = []string{schedule.AllGroups}
	}
	if g.Workload == nil {
		options := register.OptionsOf(test.Workload, test.Keys, 0, nil)
		options.Zipfian = test.KeyDistribution == "zipfian"
		drawn.useRegisters(options)
	}
	return &drawn
}

// drawFaults returns the faults of a seed, now that its cluster is known.
func (p *Plan) drawFaults(seed uint64, c schedule.Circumstances) schedule.Schedule {
	system := assumed
	system.Works, system.Leaderless = c.Works, c.Leaderless
	for _, state := range schedule.States {
		if !c.Leaderless {
			system.Events = append(system.Events, explore.Event{State: state})
		}
	}
	fixed := explore.Test{Nodes: p.Nodes, TimeLimit: p.TimeLimit, Nemesis: p.given.Nemesis}
	return explore.Draw(seed, system, fixed).Schedule
}
