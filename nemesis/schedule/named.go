package schedule

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Refusal says which faults that were asked for by name cannot happen. A test without them could not find the bugs that
// they are for, so it does not start.
type Refusal struct {
	Reasons []string // "entry: why", for each entry of [RandomSteps].From
}

func (r *Refusal) Error() string {
	return "a fault that was asked for cannot happen: " + strings.Join(r.Reasons, "; ")
}

// CheckNamed returns a [*Refusal] unless each entry of the random parts has a step that is possible. It does not
// demand that of the entry "all", or of those in c.Optional.
func (s Schedule) CheckNamed(c Circumstances) error {
	var reasons []string
	for _, random := range s.Random {
		for _, entry := range random.named(c) {
			if why := c.whyImpossible(entry); why != "" {
				reasons = append(reasons, entry+": "+why)
			}
		}
	}
	if len(reasons) > 0 {
		return &Refusal{reasons}
	}
	return nil
}

// maxDraws is how often ExpandNamed draws. If so many draws all miss an entry, the time is too short for it.
const maxDraws = 100

// ExpandNamed is [Schedule.Expand] for a schedule in which each named entry must get a step. It draws again while one
// has none, and returns a [*Refusal] if that does not help. A swarm may leave entries out, because that is its purpose.
func (s Schedule) ExpandNamed(c Circumstances) (Schedule, error) {
	if err := s.CheckNamed(c); err != nil {
		return Schedule{}, err
	}
	var missing []string
	for draw := range uint64(maxDraws) {
		drawn := s
		drawn.Seed += draw << 40
		drawn = drawn.Expand(c)
		drawn.Seed = s.Seed
		missing = s.entriesWithoutStep(drawn.Steps, c)
		if len(missing) == 0 {
			return drawn, nil
		}
	}
	return Schedule{}, &Refusal{[]string{fmt.Sprintf("%s: no time is left for it in a run of %s: raise --time-limit or "+
		"--nemesis-overlap, or lower --nemesis-interval", strings.Join(missing, ", "), c.TimeLimit)}}
}

// named returns the entries that must happen.
func (r RandomSteps) named(c Circumstances) []string {
	return Without(r.From, append([]string{AllGroups}, c.Optional...))
}

func (s Schedule) entriesWithoutStep(steps []Step, c Circumstances) []string {
	var missing []string
	for _, random := range s.Random {
		if random.Swarm {
			continue
		}
		for _, entry := range random.named(c) {
			faults := FaultsIn(entry)
			if !slices.ContainsFunc(steps, func(step Step) bool { return slices.Contains(faults, step.Fault) }) {
				missing = append(missing, entry)
			}
		}
	}
	return missing
}

// whyImpossible returns why an entry can have no step; "" if it can. A group needs one fault, a scenario all.
func (c Circumstances) whyImpossible(entry string) string {
	if scenario, known := scenarioNamed(entry); known {
		steps, _ := scenario.Round(Round{Nodes: c.Nodes, Interval: time.Second, Random: rand.New(rand.NewPCG(0, 0))})
		for _, step := range steps {
			if why := c.whyUnsupported(step.Fault, step.Params); why != "" {
				return "it needs the fault " + step.Fault + ": " + why
			}
		}
		return ""
	}
	unsupported := ""
	var sizes []int // of the clusters that the supported templates need
	for _, template := range templatesFor(options{faults: FaultsIn(entry), nodes: make([]string, maxNodes)}) {
		why := c.whyUnsupported(template.fault, template.Params)
		if why == "" {
			sizes = append(sizes, template.Least)
		}
		unsupported = cmp.Or(unsupported, why)
	}
	switch {
	case len(sizes) == 0:
		return unsupported
	case slices.Min(sizes) > len(c.Nodes):
		return fmt.Sprintf("it needs at least %d nodes", slices.Min(sizes))
	}
	return ""
}

// whyUnsupported returns why a step does not work; "" if it does.
func (c Circumstances) whyUnsupported(name string, given map[string]string) string {
	fault, _ := Named(name)
	about := fault.About()
	params := about.WithDefaults(given)
	if c.Works == nil || c.Works(fault, params) {
		return ""
	}
	if c.Survey == nil {
		return notSimulated
	}
	return cmp.Or(c.Survey.Support(about, params).Why, "this kind of test does not support it")
}
