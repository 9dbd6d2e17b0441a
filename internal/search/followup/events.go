package followup

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/reports"
)

// This file turns the history and the logs of a run into the events by which contrast.go compares failed tests
// with passed ones.

// timelineOf returns the timeline of the history and the faults of a run.
func timelineOf(run *reports.Run) *timeline.Timeline {
	return timeline.New(run.History, run.Nodes, run.Faults, run.Keys)
}

// hasGroups reports whether the nodes of a run, which may be nil, have several Raft groups.
func hasGroups(run *results.Run) bool {
	listsGroups := func(e histories.Event) bool { return e.Status != nil && e.Status.Groups != nil }
	return run != nil && slices.ContainsFunc(run.History, listsGroups)
}

// passedTest describes a run that has passed by all its events. Unlike those of a failed run, they include the lines of
// the first start, so that a line which a node logs at every start cannot seem to explain a failure.
func passedTest(run *reports.Run, lines map[string]map[string]int) (test contrastTest) {
	t := timelineOf(run)
	for _, e := range timeline.EventsOf(t, t.End()) {
		test.Events = append(test.Events, contrastEvent{Event: e})
	}
	for node, templates := range lines {
		for template := range templates {
			test.Events = append(test.Events, contrastEvent{Kind: template, Node: node})
		}
	}
	return test
}

// failedTest describes a run that has failed by the events that have preceded its violation. A forbidden log line
// counts as the beginning of the violation if there is one by then. For family, see [contrastTest].
func failedTest(run *reports.Run, family string) contrastTest {
	cause := run.Cause()
	if line, found := firstForbiddenLine(run, cause.Began); found {
		return contrastTest{Events: eventsBefore(run, line.At), Affected: line.Node, Family: family}
	}
	return contrastTest{Events: eventsBefore(run, cause.Began), Affected: cause.Affected, Family: family}
}

// firstForbiddenLine returns the earliest log line that is a violation itself, such as a panic of a node which was
// asked to stop. It searches the logs up to the time until, because the checker of the logs does not record times.
func firstForbiddenLine(run *reports.Run, until time.Duration) (first contrastEvent, found bool) {
	for _, node := range run.Nodes {
		lines := timedLines(run, node, until)
		i := indexOfForbidden(lines, run.Results)
		if i < 0 {
			continue
		}
		if !found || lines[i].At < first.At {
			first = lines[i]
			found = true
		}
	}
	return first, found
}

// indexOfForbidden returns the position of the first line that the checker of the logs has reported, or -1.
func indexOfForbidden(lines []contrastEvent, results []checkers.Result) int {
	findings := checkers.Reported(nil, results...)
	return slices.IndexFunc(lines, func(e contrastEvent) bool {
		return slices.ContainsFunc(findings, func(f checkers.Finding) bool {
			return f.Line != nil && f.Line.Node == e.Node && strings.Contains(e.Line, f.Line.Text)
		})
	})
}

// eventsBefore returns the events of a failed test until its violation began, in their order.
func eventsBefore(run *reports.Run, began time.Duration) (events []contrastEvent) {
	for _, node := range run.Nodes {
		events = append(events, linesBefore(run, node, began)...)
	}
	for _, e := range timeline.EventsOf(timelineOf(run), began) {
		events = append(events, contrastEvent{Event: e})
	}
	slices.SortStableFunc(events, func(a, b contrastEvent) int { return cmp.Compare(a.At, b.At) })
	return events
}

// linesBefore returns the last line of each template that a node has logged from the start of the clients until a time.
// The lines end before the output of a crash or a forbidden line, which is the violation itself. Lines with secrets,
// and lines that a fault causes in any system, are omitted.
func linesBefore(run *reports.Run, node string, until time.Duration) (events []contrastEvent) {
	lines := withoutCrash(timedLines(run, node, until), run.Results, node)
	if i := indexOfForbidden(lines, run.Results); i >= 0 {
		lines = lines[:i]
	}
	// The empty template counts as seen, so that lines which are too short for a template are omitted.
	seen := map[string]bool{"": true}
	for _, e := range slices.Backward(lines) {
		e.Kind = coverage.TemplateOf(e.Line)
		// A template holds a secret if masking changes it. This is a function so that only new templates are masked.
		hasSecret := func() bool { return coverage.TemplateOf(mask.Text(e.Line)) != e.Kind }
		if !seen[e.Kind] && !isCausedByFault(e.Line) && !hasSecret() {
			events = append(events, e)
		}
		seen[e.Kind] = true
	}
	slices.Reverse(events)
	return events
}

// timedLines returns the lines of a node from the start of the clients until a time, without their kinds.
func timedLines(run *reports.Run, node string, until time.Duration) (lines []contrastEvent) {
	clock := logfile.Clock{Began: run.Started, Arrivals: logfile.LoadArrivals(run.Logs[node])}
	// A line without a timestamp gets the time of the line before it. Until the first timestamp, the time is negative,
	// so those lines are omitted like the ones that precede the clients.
	at := time.Duration(-1)
	coverage.EachLine(run.Logs[node], func(line string, offset int64) {
		if now, isTimed := clock.Of([]byte(line), offset); isTimed {
			at = now
		}
		if 0 <= at && at <= until {
			lines = append(lines, contrastEvent{Node: node, At: at, Line: line})
		}
	})
	return lines
}

// withoutCrash cuts off the lines of a node at the reason for its unexpected exit, if it has had one.
func withoutCrash(lines []contrastEvent, results []checkers.Result, node string) []contrastEvent {
	for _, f := range checkers.Reported(nil, results...) {
		end := f.Exit
		if end == nil || end.Node != node || end.Exit == nil {
			continue
		}
		output := evidence.CrashOutputOf(end.Exit, end.Time)
		i := slices.IndexFunc(lines, func(e contrastEvent) bool { return output.Has(e.Line, e.At) })
		if i >= 0 {
			return lines[:i]
		}
	}
	return lines
}

// connectionLine matches what a node logs because a fault has cut, ended or restored a connection. It also matches the
// lines that Capsize itself adds to a log, which are marked with "capsize:".
var connectionLine = lazy.Compile(`(?i)connect|\bdial|\bEOF\b|broken pipe|i/o timeout|deadline exceeded|no route|` +
	`context cancell?ed|unreachable|be reached|to (contact|heartbeat)|transport (is )?(shut|clos)|\bsocket\b|` +
	`peer became (in)?active|\bcapsize:`)

// isCausedByFault reports whether a fault causes a line by itself, so that it says nothing about the system.
func isCausedByFault(line string) bool {
	return connectionLine.MatchString(line) || faultspec.NamesInjectedError(line)
}
