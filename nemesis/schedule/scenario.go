package schedule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Scenario generates steps that depend on each other, for a state that independent random steps rarely reach. Its name
// is an entry of [RandomSteps].From.
type Scenario struct {
	Name    string
	Meaning string   // what it does, as a sentence without its full stop
	Finds   string   // the bugs that it is for
	Faults  []string // of its steps
	// Round returns the steps of one round, with times from the start of the round, and the length of the round.
	Round func(Round) (steps []Step, length time.Duration)
	// Last: the scenario has a single round, which ends with the clients.
	Last bool
	// OnlyByName is true if a search uses the scenario only when the user names it, because the random steps of its
	// faults already reach the same states.
	OnlyByName bool
}

// Round is the input of [Scenario].Round.
type Round struct {
	Nodes    []string
	Interval time.Duration // the unit of time: long enough for an election
	Random   *rand.Rand
}

// Intervals returns a random duration from least to most intervals.
func (r Round) Intervals(least, most float64) time.Duration {
	unit := float64(r.Interval)
	return max(grain, randomDuration(r.Random, time.Duration(least*unit), time.Duration(most*unit)))
}

var scenarios []Scenario

// RegisterScenario adds a scenario. It panics if the name is taken, and must not be called while a schedule is in use.
func RegisterScenario(s Scenario) {
	if len(FaultsIn(s.Name)) > 0 {
		panic(fmt.Sprintf("register the scenario %q: the name is taken", s.Name))
	}
	scenarios = append(scenarios, s)
}

// Scenarios returns all registered scenarios.
func Scenarios() []Scenario { return slices.Clone(scenarios) }

// ScenarioNames returns the names of all registered scenarios.
func ScenarioNames() []string {
	return lists.Map(scenarios, func(s Scenario) string { return s.Name })
}

func scenarioNamed(name string) (Scenario, bool) {
	if at := slices.IndexFunc(scenarios, func(s Scenario) bool { return s.Name == name }); at >= 0 {
		return scenarios[at], true
	}
	return Scenario{}, false
}

// steps returns one round after the other, cut off at the end of the window. No step is left out for lack of support:
// the other steps would not reach the state, so the caller rejects the schedule.
func (s Scenario) steps(random *rand.Rand, o options) []Step {
	var all []Step
	for at, end := o.window(); at < end && len(all) < maxSteps; {
		steps, length := s.Round(Round{Nodes: o.nodes, Interval: o.interval, Random: random})
		if s.Last {
			at, end = max(at, o.timeLimit-length), o.timeLimit
		}
		for _, step := range steps {
			step.At, step.Entry = step.At+at, s.Name
			if step.Duration = min(step.Duration, end-step.At); step.Duration >= grain {
				all = append(all, step)
			}
		}
		at += max(length, grain)
	}
	return all
}
