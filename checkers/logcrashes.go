package checkers

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// loggedCrashes turns the forbidden lines in the log of one node into findings.
//
// A line of a log has no reliable time. So the harness reads the logs while faults may end processes, and records when
// each crash appeared (see [histories.CrashLogged]). Without that record, only the exits show when a crash happened.
type loggedCrashes struct {
	run    *Run
	exits  []Finding // those to which no line belongs yet
	logged []int     // the positions of the recorded crashes in the history
	readTo int       // the position of the event after whose Since all further crashes were logged; -1: none
}

func newLoggedCrashes(x *excuser, node string) *loggedCrashes {
	c := &loggedCrashes{run: x.run, readTo: -1}
	c.exits = lists.Filter(x.exits, func(exit Finding) bool { return exit.isOn(node) })
	for i := range x.run.History {
		switch e := &x.run.History[i]; {
		case e.Process != histories.Observer || e.Node != node:
		case e.F == histories.CrashLogged:
			c.logged = append(c.logged, i)
		case e.F == histories.LogRead:
			c.readTo = i
		}
	}
	return c
}

// findingOfLine returns the finding of a line, which follows the line previous, without a time.
func findingOfLine(run *Run, line *LogLine, previous string) Finding {
	kind, text := line.Finding()
	f := Finding{
		Class: ClassCrash, Nodes: []string{line.Node}, To: run.end(), Kind: kind, Text: line.summary(),
		stop: &stop{output: append([]string{previous, line.Text}, line.After...), line: line, knownText: text},
	}
	f.Symptom = Symptom{Name: words.Capitalized(line.Kind), RunKind: kind, Line: line}.on(line.Node)
	if !known.IsCrash(kind) { // no fault explains a data race
		f.Class = ClassSafety
		f.damage = noDamage
	}
	return f
}

// findings returns the lines that have no excuse.
func (e *LogsEvidence) findings(run *Run) []Finding {
	lines := lists.Filter(e.Found, func(line LogLine) bool { return line.Excused == "" })
	return lists.Map(lines, func(line LogLine) Finding { return findingOfLine(run, &line, "") })
}

// finding returns the finding of a line with its time. If it is a crash, it has this number, from 0, among the lines of
// [EndsProcess].
func (c *loggedCrashes) finding(line *LogLine, previous string, number int) Finding {
	f := findingOfLine(c.run, line, previous)
	if f.Class != ClassCrash {
		return f
	}
	exit, printed := c.takeExit(line)
	switch {
	case printed && exit.IsExcusedBy(RuleKnown): // the exit has more of the stack, which the entry may need
		f.stop.knownText = exit.stop.knownText
		f.stop.repeatsExit = true
	case printed && exit.stop.cause().Is(crashes.InjectedError): // likewise for the cause of an exception
		f.stop.output = exit.stop.output
	}
	switch {
	case number < len(c.logged):
		f.position = c.logged[number]
		f.From, f.To = c.run.History[f.position].Since, c.run.History[f.position].Time
	case c.readTo >= 0:
		f.From = c.run.History[c.readTo].Since
	case printed:
		f.From, f.To, f.position = exit.From, exit.To, exit.position
	default:
		f.stop.untimed = true
	}
	return f
}

// takeExit returns the first exit that has printed a line. It returns each exit once, because another bug may print the
// same words.
func (c *loggedCrashes) takeExit(line *LogLine) (exit Finding, found bool) {
	at := slices.IndexFunc(c.exits, func(exit Finding) bool { return isPrintedIn(exit.stop.output, line) })
	if at < 0 {
		return exit, false
	}
	exit = c.exits[at]
	c.exits = slices.Delete(c.exits, at, at+1)
	return exit, true
}

// isPrintedIn reports whether the last lines of a process have a crash. They may be cut, and may begin only with the
// panic that follows the line of a logger.
func isPrintedIn(tail []string, line *LogLine) bool {
	for _, text := range append(lists.Filter(line.After, EndsProcess), line.Text) {
		for _, printed := range tail {
			start, _, isCut := strings.Cut(crashes.Plain(printed), "…")
			isShortened := isCut && start != "" && strings.HasPrefix(text, start)
			if isShortened || start == text {
				return true
			}
		}
	}
	return false
}
