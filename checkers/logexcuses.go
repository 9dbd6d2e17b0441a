package checkers

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// logExcuses decides which crashes in the log of one node a correct system may have printed.
//
// A line of a log has no reliable time. So the harness reads the logs while faults may end processes, and records when
// each crash appeared (see [histories.CrashLogged]). Without that record, only the exits show when a crash happened.
type logExcuses struct {
	run        *Run
	node       string
	windows    excuses
	exits      []judgedExit
	knownExits []judgedExit // those of them that are known findings, and have not excused a line yet
	abort      startAbort   // zero: the process started
	logged     [][2]moment  // the earliest and the latest time of each recorded crash, in order
	readTo     *moment      // all further crashes were logged after it; nil: unknown
}

func newLogExcuses(run *Run, node string, list excuses, exits []judgedExit) *logExcuses {
	x := &logExcuses{run: run, node: node, abort: startAborts(run)[node]}
	x.windows = slices.DeleteFunc(slices.Clone(list), func(w excuse) bool { return w.node != node })
	x.exits = slices.DeleteFunc(slices.Clone(exits), func(e judgedExit) bool { return e.Node != node })
	x.knownExits = slices.DeleteFunc(slices.Clone(x.exits), func(e judgedExit) bool { return !e.Known })
	for i := range run.History {
		switch e := &run.History[i]; {
		case e.Process != histories.Observer || e.Node != node:
		case e.F == histories.CrashLogged:
			x.logged = append(x.logged, [2]moment{{e.Since, -1}, momentOf(run.History, i)})
		case e.F == histories.LogRead:
			x.readTo = &moment{e.Since, -1}
		}
	}
	return x
}

// apply excuses a line if it can. The line is the crash with this number, from 0, among those of [EndsProcess].
func (x *logExcuses) apply(line *LogLine, number int) {
	line.Ended = x.abort.status()
	c := crashIn(line.Text)
	if c == nil || !c.ends {
		return
	}
	text := line.Text + "\n" + strings.Join(line.After, "\n")
	otherThread := strings.HasPrefix(line.Text, "thread '") && !strings.HasPrefix(line.Text, "thread 'main'")
	switch {
	case line.Ended != "" &&
		(c.kind != failedAssertion && configErrorPattern.MatchString(text) || arguments.MatchString(text)):
		line.Excused = "an error about the process's arguments or environment"
	case line.Ended != "" && fatalLevel.MatchString(line.Text):
		line.Excused = "the process refused to start"
	case (c.kind == "uncaught exception" || otherThread) && disconnected.MatchString(text):
		line.Excused = "a thread ended with its connection"
	case number < len(x.logged):
		line.Excused = x.between(text, x.logged[number][0], x.logged[number][1])
	case x.readTo != nil:
		line.Excused = x.between(text, *x.readTo, stillOpen)
	default:
		line.Excused, line.Undecided = x.atUnknownTime(line.Text, text)
	}
}

// allowing returns the windows in which the process may have logged a crash.
func (x *logExcuses) allowing(text string) excuses {
	_, damaged := x.run.Damaged[x.run.Logs[x.node]] // the line with the error may be missing
	return slices.DeleteFunc(slices.Clone(x.windows), func(w excuse) bool {
		return w.kind != anyExit && w.kind != lostHost && (w.kind != joinError || !damaged && !x.run.isJoinError(text))
	})
}

// between returns the excuse for a crash that was logged between two moments; "" for none.
func (x *logExcuses) between(text string, from, to moment) string {
	for _, w := range x.allowing(text) {
		if w.overlaps(from, to) || w.coversError(text, from, to) {
			return w.forLog()
		}
	}
	return ""
}

// atUnknownTime returns the excuse for a crash without a time, and whether that excuse is only a possibility.
func (x *logExcuses) atUnknownTime(line, text string) (excuse string, undecided bool) {
	crashed := false
	for _, exit := range x.exits {
		crashed = crashed || exit.verdict == Invalid
		if exit.verdict == Invalid && slices.Contains(lists.Map(tailOf(exit.Exit), uncoloured), line) {
			return "", false
		}
	}
	windows := x.allowing(text)
	for _, w := range windows {
		endedIn := func(exit judgedExit) bool {
			return w.overlaps(exit.moment, exit.moment) || w.coversError(text, exit.moment, exit.moment)
		}
		if w.to == stillOpen || slices.ContainsFunc(x.exits, endedIn) {
			return w.forLog(), false
		}
	}
	switch {
	case crashed:
		return "", false
	case len(windows) > 0: // healing may have killed the process while it crashed
		return "the line has no time, and " + windows[0].forLog(), true
	case x.run.HistoryCut:
		return "the line may belong to a fault in the missing end of the history", true
	}
	return "", false
}

func (x excuse) forLog() string {
	if x.kind == lostHost {
		return x.reason
	}
	return "a process may exit " + x.reason
}
