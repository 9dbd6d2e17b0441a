package verdict

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

// occurrencesOf returns when the conditions of each entry have held in a run. The table of excuses decides which
// findings that explains.
func occurrencesOf(list known.List, run *judged) (all []known.Occurrence) {
	logged := firstLogged(list, run)
	for _, entry := range list {
		at, isLogged := logged[entry.Log]
		if entry.Log != "" && !isLogged {
			continue
		}
		// A user's entry of a narrower kind only selects runs, so its line may be a consequence of the finding.
		var from time.Duration
		if entry.Kind == known.Any || shipped.Has(entry) {
			from = max(firstFault(entry.Fault, run), at)
		}
		if entry.Cause == "" {
			all = append(all, known.Occurrence{Entry: entry, From: from})
			continue
		}
		for i := range run.History {
			switch e := &run.History[i]; {
			case e.Process != histories.Observer || e.Key != entry.Cause || e.Time < from:
			case e.F == known.EndEvent:
				all = append(all, known.Occurrence{Entry: entry, From: e.Since})
			case e.F == known.CauseEvent && e.Time > 0:
				all = append(all, known.Occurrence{Entry: entry, From: e.Since, To: e.Time})
			}
		}
	}
	return all
}

// firstFault returns when the first effective fault of a kind was injected; 0 if there is none.
func firstFault(kind string, run *judged) time.Duration {
	for _, fault := range run.timeline.Faults {
		if fault.Kind == kind && fault.HasEffect {
			return fault.Inject
		}
	}
	return 0
}

// firstLogged returns the earliest time at which each pattern of a list can have matched in a log. It omits those that
// match nowhere, so a log that cannot be read makes no finding known.
func firstLogged(list known.List, run *judged) map[string]time.Duration {
	if !list.HasLogs() {
		return nil
	}
	first := make(map[string]time.Duration)
	for node, path := range run.Logs {
		var text []byte
		_ = checkers.EachLine(context.Background(), path, func(_ int, line string) {
			text = append(append(text, line...), '\n')
		})
		for _, entry := range list {
			offset := entry.FindIn(text)
			if offset < 0 {
				continue
			}
			line, _, _ := bytes.Cut(text[bytes.LastIndexByte(text[:offset], '\n')+1:], []byte("\n"))
			at := loggedAt(run, node, entry.Log, line)
			if earlier, has := first[entry.Log]; !has || at < earlier {
				first[entry.Log] = at
			}
		}
	}
	return first
}

// loggedAt returns the earliest time at which a node can have written the first line that matches a pattern; 0 if that
// is unknown. The history has when the line appeared, but its timestamp is earlier if the program buffers its output.
func loggedAt(run *judged, node, pattern string, line []byte) time.Duration {
	var times []time.Duration
	for i := range run.History {
		if e := &run.History[i]; e.F == known.LogEvent && e.Node == node && e.Key == pattern {
			times = append(times, e.Since)
		}
	}
	changesClock := func(f timeline.Fault) bool { return run.Faults.Of(f.Kind).ChangesProcessClock }
	shown, _, hasStamp := (&logfile.Clock{Began: run.Started}).Read(line)
	if hasStamp && !slices.ContainsFunc(run.timeline.Faults, changesClock) {
		if at, isInRun := run.WallClock().AtInAnyZone(node, shown); isInRun {
			times = append(times, max(0, at))
		}
	}
	if len(times) == 0 {
		return 0
	}
	return slices.Min(times)
}
