package traces

import (
	"iter"
	"slices"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// inOrderOfTime calls add with the events of all traces, the earliest first. Each trace keeps its own order.
func inOrderOfTime(traces []iter.Seq[invariants.Event], add func(invariants.Event)) {
	type cursor struct {
		event invariants.Event
		next  func() (invariants.Event, bool)
	}
	var cursors []*cursor
	for _, trace := range traces {
		next, stop := iter.Pull(trace)
		defer stop()
		if first, ok := next(); ok {
			cursors = append(cursors, &cursor{first, next})
		}
	}
	for len(cursors) > 0 {
		earliest := 0
		for i, c := range cursors {
			if c.event.Time < cursors[earliest].event.Time {
				earliest = i
			}
		}
		c := cursors[earliest]
		add(c.event)
		var more bool
		if c.event, more = c.next(); !more {
			cursors = slices.Delete(cursors, earliest, earliest+1)
		}
	}
}

// oneAfterTheOther calls add with the events of the first trace, then with the events of the second, and so on.
func oneAfterTheOther(traces []iter.Seq[invariants.Event], add func(invariants.Event)) {
	for _, trace := range traces {
		for e := range trace {
			add(e)
		}
	}
}
