package historyfile

import (
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// timing says what the times of the events are, once all of them are read.
func (h *History) timing() reading.Timing {
	switch {
	case h.latest == 0:
		return reading.WithoutTimes
	case !h.report.Jepsen || h.hasTimes():
		return reading.Measured
	case slices.Contains(slices.Collect(maps.Values(h.report.Input)), "time"):
		return reading.WithoutTimes
	}
	return reading.ByLines
}

// date matches the three forms in which checkers date an operation: ", 0.001–0.002 s", ", from 0.001 s" and
// " at 0.001 s".
var date = lazy.Compile(`(, |, from | at )(\d+\.\d{3})(?:–(\d+\.\d{3}))? s\b`)

// withoutInventedTimes gives the operations in the sentences of a judgement their lines, or no date at all, if the file
// has no times. The checkers do not know that, because they need only the order of the events.
func withoutInventedTimes(j *rundir.Judgement) *rundir.Judgement {
	if j.Reading.Timing == reading.Measured {
		return j
	}
	line := func(seconds string) string { return strings.TrimLeft(strings.Replace(seconds, ".", "", 1), "0") }
	redate := func(text string) string {
		switch parts := date.FindStringSubmatch(text); {
		case j.Reading.Timing == reading.WithoutTimes:
			return ""
		case parts[3] != "":
			return ", lines " + line(parts[2]) + "–" + line(parts[3])
		default:
			return parts[1] + "line " + line(parts[2])
		}
	}
	return secrets.Rewrite(j, func(text string) string { return date.ReplaceAllStringFunc(text, redate) })
}
