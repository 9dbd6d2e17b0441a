package schedule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// RandomSteps is a part of a schedule that is chosen at random.
type RandomSteps struct {
	// From lists groups, faults or scenarios.
	From []string `yaml:"from"`
	// Interval is the average time between the starts of two faults.
	Interval time.Duration `yaml:"interval"`
	// At is when the period begins.
	At time.Duration `yaml:"at,omitempty"`
	// Duration is how long it lasts. The default is the whole run without its first and last tenth.
	Duration time.Duration `yaml:"duration,omitempty"`
	// Overlap is how many faults may be active at the same time. The default is 1.
	Overlap int `yaml:"overlap,omitempty"`
	// Swarm is true if each run uses a random subset of the faults, parameters and targets, at a random pace. Many runs
	// then reach rare combinations (Groce et al., "Swarm Testing", ISSTA 2012).
	Swarm bool `yaml:"swarm,omitempty"`
}

const (
	maxOverlap = 8
	maxNodes   = 9 // more nodes than any template takes
)

func (r RandomSteps) validate(nodes int) *Error {
	if len(r.From) == 0 {
		return &Error{Key: "from", Value: "", Allowed: oneOf(slices.Concat(Groups(), ScenarioNames(), FaultNames()))}
	}
	for _, name := range r.From {
		if len(FaultsIn(name)) == 0 {
			return &Error{Key: "from", Value: name, Allowed: oneOf(slices.Concat(Groups(), ScenarioNames(), FaultNames()))}
		}
		if _, is := scenarioNamed(name); is && nodes < 3 {
			return &Error{Key: "from", Value: name, Allowed: "a fault or a group: a scenario needs at least 3 nodes"}
		}
		if len(templatesFor(options{faults: FaultsIn(name), nodes: make([]string, maxNodes)})) == 0 {
			return &Error{
				Key: "from", Value: name,
				Allowed: "a fault that random schedules use; this one depends on another step, or a correct system may fail " +
					"under it: write it as a step",
			}
		}
	}
	switch {
	case r.Interval == 0:
		return &Error{Key: "interval", Allowed: "the average time between two faults, such as 5s"}
	case r.Interval < 0:
		return &Error{Key: "interval", Value: r.Interval.String(), Allowed: "more than 0, such as 5s"}
	case r.At < 0 || r.Duration < 0:
		return &Error{Key: "at", Value: r.At.String(), Allowed: "0 or later"}
	case r.Overlap < 0 || r.Overlap > maxOverlap:
		return &Error{
			Key: "overlap", Value: fmt.Sprint(r.Overlap), Allowed: fmt.Sprintf("1 to %d faults at the same time", maxOverlap),
		}
	}
	return nil
}

// Circumstances are what random steps depend on besides their seed.
type Circumstances struct {
	Nodes     []string
	TimeLimit time.Duration
	// Works reports whether the cluster supports a step of a fault. Nil: it supports all.
	Works func(fault Fault, params Params) bool
	// Leaderless: no leader is reported, so no step can target the leader or a follower.
	Leaderless bool
	// Survey says why Works is false for a step. Nil: the cluster is simulated.
	Survey Survey
	// Optional are the entries of the random parts that nobody has asked for by name, so they may be left out.
	Optional []string
	// Stagger lets each entry that was asked for by name happen alone before the entries overlap.
	Stagger bool
}

// Expand returns the schedule with its random parts replaced by steps: the same for the same seed and circumstances. A
// part that finds no fault that works gives no step.
func (s Schedule) Expand(c Circumstances) Schedule {
	expanded := s
	expanded.Random, expanded.Steps = nil, slices.Clone(s.Steps)
	for i, random := range s.Random {
		expanded.Steps = append(expanded.Steps, random.steps(s.Seed, i, c)...)
	}
	slices.SortStableFunc(expanded.Steps, func(a, b Step) int { return int(a.At - b.At) })
	expanded.Steps = expanded.Steps[:min(len(expanded.Steps), maxSteps)]
	return expanded
}

// steps returns the steps of the part with that number.
func (r RandomSteps) steps(seed uint64, number int, c Circumstances) []Step {
	o := options{
		interval: r.Interval, timeLimit: c.TimeLimit, nodes: c.Nodes, works: c.Works,
		leaderless: c.Leaderless, from: r.At, until: r.At + r.Duration,
	}
	if r.Duration == 0 {
		o.until = 0
	}
	if c.Stagger && !r.Swarm && len(r.From) > 1 {
		if steps, fits := r.staggered(seed, number, r.named(c), o); fits {
			return steps
		}
	}
	return r.sideBySide(seed, number, o)
}

// sideBySide returns the steps of all entries for the whole window. Each scenario runs beside the other entries.
func (r RandomSteps) sideBySide(seed uint64, number int, o options) []Step {
	var steps []Step
	var others []string
	random := rand.New(rand.NewPCG(seed, uint64(number)+2<<32))
	for _, name := range r.From {
		if scenario, known := scenarioNamed(name); known {
			steps = append(steps, scenario.steps(random, o)...)
			o.from += o.spacing
		} else {
			others, o.faults = append(others, name), append(o.faults, FaultsIn(name)...)
		}
	}
	r.From = others
	return append(steps, r.inLanes(seed, number, o)...)
}

// inLanes returns independent steps, in as many lanes as faults may overlap: in each lane the faults follow one
// another.
func (r RandomSteps) inLanes(seed uint64, number int, o options) []Step {
	var steps []Step
	for lane := range max(1, r.Overlap) {
		random := rand.New(rand.NewPCG(seed, uint64(number*maxOverlap+lane)))
		if r.Swarm {
			o.swarm = rand.New(rand.NewPCG(seed, uint64(number)+1<<32)) // the same for all lanes
		}
		o.beside = steps
		for _, step := range generate(random, o) {
			step.Lane = number*maxOverlap + lane + 1
			steps = append(steps, step)
		}
		o.from += o.spacing
	}
	for i := range steps {
		if r.Swarm { // it leaves faults out, so it may choose none for an entry
			steps[i].Entry = strings.Join(r.From, ",")
			continue
		}
		steps[i].Entry = r.From[slices.IndexFunc(r.From, func(name string) bool {
			return slices.Contains(FaultsIn(name), steps[i].Fault)
		})]
	}
	return steps
}

// needsLeader reports whether the target of a step depends on the leader.
func needsLeader(about About, target string, params Params) bool {
	if target == "" {
		target = about.Target(params)
	}
	return target == Leader || target == Follower || target == Busiest
}

// NeedingLeader returns the number of the first step, from 1, whose target depends on the leader; 0 for none.
func (s Schedule) NeedingLeader() int {
	return 1 + slices.IndexFunc(s.Steps, func(step Step) bool {
		fault, known := Named(step.Fault)
		return known && needsLeader(fault.About(), step.Target, fault.About().WithDefaults(step.Params))
	})
}

// RandomFaults returns the names of the faults that the random parts may choose.
func (s Schedule) RandomFaults() []string {
	return lists.Map(s.randomAbouts(), func(about About) string { return about.Name })
}

// randomAbouts returns the faults that the random parts may choose, each once, in the order of the registry.
func (s Schedule) randomAbouts() []About {
	var abouts []About
	for _, about := range descriptions {
		chosen := func(r RandomSteps) bool {
			return slices.ContainsFunc(r.From, func(entry string) bool { return slices.Contains(FaultsIn(entry), about.Name) })
		}
		if len(about.Cards) > 0 && slices.ContainsFunc(s.Random, chosen) {
			abouts = append(abouts, about)
		}
	}
	return abouts
}
