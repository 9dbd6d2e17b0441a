package explore

import (
	"math/bits"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Event is an event at which a fault can begin or end.
type Event struct {
	schedule.Trigger
	// Count says how often the event was seen. Rare events are preferred, because they mark code that seldom runs.
	Count int
	// Causes has the circumstances in which the event was seen. Each is a list of faults and [System.LowSettings], such
	// as {"kill", "snapshot=1"}. A step waits for the event only if its test has everything in one of the lists. If
	// Causes is nil, any test can have the event.
	Causes [][]string
}

// LowSettings returns those of the given settings that make snapshots frequent. Each has the form NAME=VALUE.
func (s *System) LowSettings(settings []string) []string {
	return lists.Filter(settings, func(entry string) bool {
		return slices.ContainsFunc(s.Settings, func(own Setting) bool { return own.Low != "" && entry == own.lowEntry() })
	})
}

// lowEntry returns the setting with its low value, in the form NAME=VALUE.
func (s Setting) lowEntry() string { return s.Name + "=" + s.Low }

// eventsUnder returns the events that the given steps can cause. A step that itself waits for an event may never begin,
// so it does not count as a cause.
func (f *faults) eventsUnder(steps []schedule.Step) []Event {
	present := lists.Set(f.lowSettings)
	for _, step := range steps {
		if step.When == nil {
			present[step.Fault] = true
		}
	}
	isPresent := func(cause []string) bool {
		return !slices.ContainsFunc(cause, func(name string) bool { return !present[name] })
	}
	return lists.Filter(f.system.Events, func(e Event) bool {
		return e.Causes == nil || slices.ContainsFunc(e.Causes, isPresent)
	})
}

// event draws one of the events, which must not be empty, and returns its trigger. To prefer rare events, it accepts a
// candidate whose count has d binary digits with a probability of rarestEventCases/(d+1)², and otherwise draws again.
// That probability falls slowly, so an event that was seen thousands of times is still drawn now and then.
func (f *faults) event(events []Event) *schedule.Trigger {
	for {
		event := f.dice.pick(events)
		digits := bits.Len(uint(max(event.Count, 1)))
		// An event that was seen once has one digit, and is always accepted.
		if f.chance(odds{rarestEventCases, (digits + 1) * (digits + 1)}) {
			return &event.Trigger
		}
	}
}
