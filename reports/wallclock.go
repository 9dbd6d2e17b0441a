package reports

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/reports/causes"
	"github.com/capsize-raft/capsize/reports/excerpt"
)

// wallClock converts the timestamps of nodes to times of the run, by the recorded offsets of their clocks.
type wallClock struct {
	started time.Time
	length  time.Duration
	clocks  checkers.ClocksEvidence
}

func newWallClock(r *Run) *wallClock {
	w := &wallClock{started: r.Started}
	if len(r.History) > 0 {
		w.length = r.History[len(r.History)-1].Time
	}
	if e := checkers.Find[*checkers.ClocksEvidence](r.Results...); e != nil {
		w.clocks = *e
	}
	return w
}

// wallMargin is how far outside of the recording a time may be: nodes start before it and end after it.
const wallMargin = time.Minute

// at converts a time of a node's clock. The result is unknown where the start of the run is, or where it would be far
// outside of the run.
func (w *wallClock) at(node string, shown time.Time) (time.Duration, bool) {
	if w.started.IsZero() || shown.IsZero() {
		return 0, false
	}
	at := w.clocks.Moment(node, shown, w.started)
	return at, at > -wallMargin && at < w.length+wallMargin
}

// ofEvents returns the time of the first event that has one.
func (w *wallClock) ofEvents(events []invariants.Event) (time.Duration, bool) {
	for i := range events {
		if events[i].Time != 0 {
			return w.at(tracedNode(&events[i]), time.Unix(0, events[i].Time))
		}
	}
	return 0, false
}

// ofViolation returns the time of the last of the conflicting events, or [causes.Untimed].
func (w *wallClock) ofViolation(v invariants.Violation) time.Duration {
	if v.Node != "" {
		return v.At
	}
	last := causes.Untimed
	for i := range v.Events {
		if at, known := w.ofEvents(v.Events[i : i+1]); known && (last == causes.Untimed || at > last) {
			last = at
		}
	}
	return last
}

// inOrder returns violations of invariants in order of time.
func (w *wallClock) inOrder(all []invariants.Violation) []invariants.Violation {
	return slices.SortedStableFunc(slices.Values(all), func(a, b invariants.Violation) int {
		return cmp.Compare(w.ofViolation(a), w.ofViolation(b))
	})
}

// ofLine returns the time of a line of a node's log, if the line has a timestamp. One without a zone is in UTC, or else
// in the only zone in which it is within the run.
func (w *wallClock) ofLine(node, line string) (time.Duration, bool) {
	t, zoned, ok := excerpt.Stamp(line, w.started)
	if !ok {
		return 0, false
	}
	const step = 15 * time.Minute // zones differ by multiples of it
	if at, known := w.at(node, t); known || zoned || w.length+2*wallMargin > step {
		return at, known
	}
	for zone := -14 * time.Hour; zone <= 14*time.Hour; zone += step {
		if at, known := w.at(node, t.Add(zone)); known {
			return at, true
		}
	}
	return 0, false
}

// zero returns the wall clock at the time 0; the zero time for a run without a wall clock.
func (r *Run) zero() time.Time {
	if r.Virtual {
		return time.Time{}
	}
	return r.Started.UTC()
}

// wall writes the wall clock at a time of the run; "" for a run without one.
func (r *Run) wall(at time.Duration) string {
	if r.zero().IsZero() {
		return ""
	}
	return r.zero().Add(at).Round(time.Millisecond).Format("15:04:05.000 UTC")
}

// moment writes a time of the run with the wall clock beside.
func (r *Run) moment(at time.Duration) string {
	return strings.TrimSuffix(clock(at)+" = "+r.wall(at), " = ")
}
