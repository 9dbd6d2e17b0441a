package histories

import (
	"math"
	"slices"
	"time"
)

// FaultInterval is the course of one step of a schedule, from its injection to its healing.
type FaultInterval struct {
	Fault  *Fault       // of the first event that names the nodes, or else of the last event
	Events []FaultEvent // at least one; a phase occurs again if healing is repeated
}

// FaultEvent is the beginning of a phase of a fault. A phase that has not happened is later than all others: its Time
// is [Forever], and its Position is the largest int.
type FaultEvent struct {
	Position int // among the events that were passed to [FaultIntervals]
	Time     time.Duration
	Fault    *Fault
	Error    string
}

// Happened reports whether the history has the event.
func (e FaultEvent) Happened() bool { return e.Fault != nil }

var never = FaultEvent{Position: math.MaxInt, Time: Forever}

// FaultIntervals returns the steps of a history in the order of their first events.
func FaultIntervals(events []Event) []FaultInterval {
	var intervals []FaultInterval
	byID := make(map[int]int)
	for i := range events {
		e := &events[i]
		if e.Fault == nil {
			continue
		}
		if _, seen := byID[e.Fault.ID]; !seen {
			byID[e.Fault.ID] = len(intervals)
			intervals = append(intervals, FaultInterval{Fault: e.Fault})
		}
		interval := &intervals[byID[e.Fault.ID]]
		interval.Events = append(interval.Events, FaultEvent{i, e.Time, e.Fault, e.Error})
		if len(interval.Fault.Nodes) == 0 {
			interval.Fault = e.Fault
		}
	}
	return intervals
}

// Began reports whether the step may have done something. That includes an injection that failed halfway.
func (f FaultInterval) Began() bool { return f.Events[0].Fault.Phase != Missed }

// First returns the first event with one of the phases.
func (f FaultInterval) First(phases ...Phase) FaultEvent {
	for _, e := range f.Events {
		if slices.Contains(phases, e.Fault.Phase) {
			return e
		}
	}
	return never
}

// After returns the event that follows another one of the step.
func (f FaultInterval) After(earlier FaultEvent) FaultEvent {
	for _, e := range f.Events {
		if e.Position > earlier.Position {
			return e
		}
	}
	return never
}

// Last returns the last event with one of the phases.
func (f FaultInterval) Last(phases ...Phase) FaultEvent {
	for _, e := range slices.Backward(f.Events) {
		if slices.Contains(phases, e.Fault.Phase) {
			return e
		}
	}
	return never
}

// WasInVain reports whether the fault made no difference to any process. That can turn out after [TookEffect].
func (f FaultInterval) WasInVain() bool {
	missed := f.Last(Missed)
	return missed.Happened() && missed.Fault.NoEffect
}
