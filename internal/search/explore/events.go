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
	Count int // how often it was seen; rare events are preferred
	// Causes has the names of the faults and the [System.LowSettings] of some tests in which it was seen. A step waits
	// for it only in a test that has all of one such list. Nil: any test can have the event.
	Causes [][]string
}

// LowSettings returns those of some settings, as NAME=VALUE, that make snapshots frequent.
func (s *System) LowSettings(settings []string) []string {
	return lists.Filter(settings, func(entry string) bool {
		return slices.ContainsFunc(s.Settings, func(own Setting) bool { return own.Low != "" && entry == own.lowEntry() })
	})
}

func (s Setting) lowEntry() string { return s.Name + "=" + s.Low }

// eventsUnder returns the events that some steps can cause. Those that wait themselves may never begin, so they do not
// count.
func (f *faults) eventsUnder(steps []schedule.Step) []Event {
	present := lists.Set(f.lowSettings)
	for _, step := range steps {
		present[step.Fault] = present[step.Fault] || step.When == nil
	}
	isPresent := func(cause []string) bool {
		return !slices.ContainsFunc(cause, func(name string) bool { return !present[name] })
	}
	return lists.Filter(f.system.Events, func(e Event) bool {
		return e.Causes == nil || slices.ContainsFunc(e.Causes, isPresent)
	})
}

// event returns the trigger of an event. Its probability falls with the square of the number of digits of its count.
func (f *faults) event(events []Event) *schedule.Trigger {
	for {
		event := pick(f.dice, events)
		digits := bits.Len(uint(max(event.Count, 1))) + 1
		if f.chance(odds{weights.rarestEvent, digits * digits}) {
			return &event.Trigger
		}
	}
}
