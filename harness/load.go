package harness

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
)

// Load profiles.
const (
	steady = "steady"
	ramp   = "ramp"   // from 10 % to 100 % of the rate within the run
	bursts = "bursts" // one second at the rate, one second idle
)

var loads = []string{steady, ramp, bursts}

// Loads returns the values of Plan.Load.
func Loads() []string { return slices.Clone(loads) }

const (
	rampFactor = 10 // first interval between operations / last interval
	burstOn    = time.Second
	burstOff   = time.Second
)

// zipfian is the value of Plan.KeyDistribution that prefers a few keys.
const zipfian = "zipfian"

// validateLoad validates the distribution of the operations over keys and time, and the size of their values.
func (p *Plan) validateLoad() error {
	if p.Idle < 0 || p.Idle > time.Hour {
		return InvalidValue("idle", p.Idle, "a duration up to 1h, or 0 for no pauses")
	}
	if p.ValueSize > 0 && p.ValueSize > Bytes(p.maxValueSize()) {
		return InvalidValue("value-size", p.ValueSize, "at most "+Bytes(p.maxValueSize()).String()+
			", the largest value of "+p.systemTitle()+" (max-value-size in a system file)")
	}
	return oneOf("key-distribution", cmp.Or(p.KeyDistribution, "uniform"), []string{"uniform", zipfian})
}

// paced limits a generator to the rate and the load profile of the plan. Without a rate the next
// operation follows at once.
func (p *Plan) paced(of workloads.Generator) workloads.Generator {
	var every time.Duration
	if p.Rate > 0 {
		every = time.Duration(float64(time.Second) / p.Rate)
	}
	switch p.Load {
	case ramp:
		of = generators.Ramp(rampFactor*every, every, p.TimeLimit, of)
	case bursts:
		of = generators.Burst(burstOn, burstOff, generators.Stagger(every, of))
	default:
		of = generators.Stagger(every, of)
	}
	return generators.Idle(p.Seed, p.Idle, of)
}
