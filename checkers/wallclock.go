package checkers

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// WallClock converts the timestamps of nodes to times of the run, by the recorded offsets of their clocks.
type WallClock struct {
	started time.Time
	length  time.Duration
	clocks  *ClocksEvidence
}

// WallClock returns the clock of the run.
func (r *Run) WallClock() *WallClock {
	return &WallClock{started: r.Started, length: r.End(), clocks: ClocksOf(r)}
}

// wallMargin is how far outside of the recording a time may be: nodes start before it and end after it.
const wallMargin = time.Minute

// At converts a time of a node's clock. It returns false if the start of the run is unknown, or if the time is far
// outside of the run.
func (w *WallClock) At(node string, shown time.Time) (time.Duration, bool) {
	if w.started.IsZero() || shown.IsZero() {
		return 0, false
	}
	at := w.clocks.Moment(node, shown, w.started)
	return at, at > -wallMargin && at < w.length+wallMargin
}

// OfEvents returns the time of the first event that has one.
func (w *WallClock) OfEvents(events []invariants.Event) (time.Duration, bool) {
	for i := range events {
		if events[i].Time != 0 {
			return w.At(events[i].NodeName(), time.Unix(0, events[i].Time))
		}
	}
	return 0, false
}

// OfViolation returns the time of the later one of the two events that contradict each other, or [histories.Forever]
// if neither has one. Further events only explain these two, and may have happened after them.
func (w *WallClock) OfViolation(v invariants.Violation) time.Duration {
	if v.Node != "" {
		return v.At
	}
	last := histories.Forever
	for i := range min(len(v.Events), 2) {
		if at, known := w.OfEvents(v.Events[i : i+1]); known && (last == histories.Forever || at > last) {
			last = at
		}
	}
	return last
}

// InOrder returns violations of invariants in order of time.
func (w *WallClock) InOrder(all []invariants.Violation) []invariants.Violation {
	return slices.SortedStableFunc(slices.Values(all), func(a, b invariants.Violation) int {
		return cmp.Compare(w.OfViolation(a), w.OfViolation(b))
	})
}

// AtInAnyZone converts a time without a zone. It is in UTC, or else in the only zone in which it is within the run.
func (w *WallClock) AtInAnyZone(node string, shown time.Time) (time.Duration, bool) {
	const step = 15 * time.Minute // Zones differ by multiples of it.
	if at, known := w.At(node, shown); known || w.length+2*wallMargin > step {
		return at, known
	}
	for zone := -14 * time.Hour; zone <= 14*time.Hour; zone += step {
		if at, known := w.At(node, shown.Add(zone)); known {
			return at, true
		}
	}
	return 0, false
}
