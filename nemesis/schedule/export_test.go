package schedule

import (
	"math/rand/v2"
	"time"
)

// What the tests of this package use of it: they need the built-in faults, which package nemesis registers.
var (
	Resolve      = resolve
	OneOf        = oneOf
	MaxSteps     = maxSteps
	MinInterval  = minInterval
	CanSpare     = canSpare
	ClusterKinds = clusterKinds
)

// Options are those of Generate.
type Options struct {
	Faults              []string
	Interval, TimeLimit time.Duration
	Nodes               []string
}

func (o Options) internal() options {
	return options{faults: o.Faults, interval: o.Interval, timeLimit: o.TimeLimit, nodes: o.Nodes}
}

// Generate returns a schedule with one lane of random steps.
func Generate(seed uint64, o Options) Schedule {
	return Schedule{Seed: seed, Steps: generate(rand.New(rand.NewPCG(seed, 0)), o.internal())}
}

// GroupsWithTemplates returns the groups that Generate can choose from.
func GroupsWithTemplates(o Options) map[string]bool {
	groups := make(map[string]bool)
	for _, c := range templatesFor(o.internal()) {
		groups[c.group] = true
	}
	return groups
}

func (p Param) Accepts(value string) bool { return p.accepts(value) }

func (a About) Validate(given map[string]string) *Error { return a.validate(given) }

// Mechanisms returns how an ability is provided on each kind of cluster; false if that is not described.
func Mechanisms(ability string) (how [3]string, known bool) {
	all, known := mechanisms[ability]
	for i, m := range all {
		how[i] = m.how
	}
	return how, known
}
