package reports

import (
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

// timeOfLine returns the time of a line of a node's log, if the line has a timestamp.
func (r *Run) timeOfLine(wall *checkers.WallClock, node, line string) (time.Duration, bool) {
	shown, zoned, ok := excerpt.Stamp(line, r.Started)
	switch {
	case !ok:
		return 0, false
	case zoned:
		return wall.At(node, shown)
	}
	return wall.AtInAnyZone(node, shown)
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
