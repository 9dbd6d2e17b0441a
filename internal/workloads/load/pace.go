package load

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
)

const (
	rampFactor = 10 // first interval between operations / last interval
	burstOn    = time.Second
	burstOff   = time.Second
)

// Paced limits a generator to the rate, the profile and the pauses of a plan.
func Paced(p *plans.Plan, of workloads.Generator) workloads.Generator {
	if p.Overtime == 0 {
		return regular(p, of)
	}
	return &overtime{
		Generator: regular(p, of), slow: generators.Stagger(overtimeEvery, of),
		from: p.TimeLimit, late: make(map[int]bool),
	}
}

// regular returns the generator for the time before the time limit.
func regular(p *plans.Plan, of workloads.Generator) workloads.Generator {
	var every time.Duration
	if p.Rate > 0 {
		every = time.Duration(float64(time.Second) / p.Rate)
	}
	switch p.Load {
	case plans.Ramp:
		of = generators.Ramp(rampFactor*every, every, p.TimeLimit, of)
	case plans.Bursts:
		of = generators.Burst(burstOn, burstOff, generators.Stagger(every, of))
	default:
		of = generators.Stagger(every, of)
	}
	return generators.Idle(p.Seed, p.Idle, of)
}

// overtimeEvery is the interval between two operations after the time limit. It is long, so that a backlog cannot delay
// the update, and so that a cluster that is stuck does not fill the history.
const overtimeEvery = 50 * time.Millisecond

// overtime continues slowly after the time limit, until an update that began after it is answered. A fault can thus
// last long enough to show that a quorum is stuck, without making the test of a correct system any longer.
type overtime struct {
	workloads.Generator                     // before from
	slow                workloads.Generator // the same operations, from then on
	from                time.Duration
	late                map[int]bool // the processes whose present operation began after from
	updates             bool         // the workload has known updates; otherwise any operation counts
	served              bool
}

func (o *overtime) Next(now workloads.Moment) workloads.Step {
	if now.Now < o.from {
		return waitBriefly(o.Generator.Next(now), now)
	}
	if o.served {
		return workloads.End()
	}
	step := o.slow.Next(now)
	if until, named := step.Until(); named {
		return workloads.WaitAtMost(until) // the next completion may end the thread
	}
	o.late[now.Process] = true
	return step
}

// waitBriefly shortens a long wait, so that its thread notices the time limit. To wait exactly until then would let
// that limit change a simulation before it has come.
func waitBriefly(step workloads.Step, now workloads.Moment) workloads.Step {
	const longestWait = 5 * overtimeEvery
	until, named := step.Until()
	_, performs := step.Op()
	switch {
	case performs || step.Ends() || named && until <= now.Now+longestWait:
		return step
	case step.Waits():
		return workloads.WaitAtMost(now.Now + longestWait)
	}
	return workloads.Sleep(now.Now + longestWait)
}

func (o *overtime) Completed(op histories.Operation) {
	o.Generator.Completed(op)
	update := histories.IsUpdate(op.F, op.Input)
	o.updates = o.updates || update
	o.served = o.served || o.late[op.Process] && (update || !o.updates) && (op.Type == histories.OK || op.Refused)
}
