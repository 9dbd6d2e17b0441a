package processes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// loggedCrashes turns the forbidden lines in the log of one node into findings.
//
// A line of a log has no reliable time. So the harness reads the logs while faults may end processes, and records when
// each crash appeared (see [histories.CrashLogged]). Without that record, only the exits show when a crash happened.
type loggedCrashes struct {
	run *checkers.Run
	// exits has the exits to which no line belongs yet.
	exits []checkers.Finding
	// logged has the positions of the recorded crashes in the history.
	logged []int
	// readTo is the position of the event after whose Since all further crashes were logged, or -1.
	readTo int
}

func newLoggedCrashes(x *excuses.Excuser, node string) *loggedCrashes {
	c := &loggedCrashes{run: x.Run, readTo: -1}
	c.exits = lists.Filter(x.Exits, func(exit checkers.Finding) bool { return exit.IsOn(node) })
	for i := range x.Run.History {
		switch e := &x.Run.History[i]; {
		case e.Process != histories.Observer || e.Node != node:
		case e.F == histories.CrashLogged:
			c.logged = append(c.logged, i)
		case e.F == histories.LogRead:
			c.readTo = i
		}
	}
	return c
}

// counts reports whether a line is a finding. A survivable error is none if the program has handled it, or if the
// process has exited with it, because that exit is a finding with the whole output.
func (c *loggedCrashes) counts(forbidden *forbiddenLine) bool {
	if !forbidden.isSurvivable() {
		return true
	}
	hasEnded := func(exit checkers.Finding) bool {
		return isPrintedIn(exit.Stop.Output, &forbidden.LogLine) && exit.Stop.Cause().Kind == crashes.ProgramError
	}
	return !crashes.WasHandled(forbidden.After) && !slices.ContainsFunc(c.exits, hasEnded)
}

// finding returns the finding of a line with its time.
func (c *loggedCrashes) finding(forbidden *forbiddenLine) checkers.Finding {
	line := &forbidden.LogLine
	number := forbidden.earlierCrashes
	f := checkers.FindingOfLine(c.run, line, "")
	f.Stop.Output = forbidden.output.Lines()
	if len(f.Stop.Output) > 2+logLinesAfter {
		f.Stop.Output = crashes.Excerpt(f.Stop.Output)
	}
	if f.Class != checkers.ClassCrash {
		return f
	}
	if forbidden.isSurvivable() { // The harness records the times of crashes only.
		f.Stop.Untimed = true
		return f
	}
	exit, printed := c.takeExit(line)
	switch {
	case printed && exit.IsExcusedBy(checkers.RuleKnown): // The exit has more of the stack, which the entry may need.
		f.Stop.KnownText = exit.Stop.KnownText
		f.Stop.RepeatsExit = true
	// The exit also has what the process has printed before the line, where Erlang reports the reason.
	case printed && (exit.Stop.Cause().Is(crashes.InjectedError) || !f.Stop.Cause().IsCertain):
		f.Stop.Output = exit.Stop.Output
	}
	switch {
	case number < len(c.logged):
		f.Position = c.logged[number]
		f.From, f.To = c.run.History[f.Position].Since, c.run.History[f.Position].Time
	case c.readTo >= 0:
		f.From = c.run.History[c.readTo].Since
	case printed:
		f.From, f.To, f.Position = exit.From, exit.To, exit.Position
	default:
		f.Stop.Untimed = true
	}
	return f
}

// takeExit returns the first exit that has printed a line. It returns each exit once, because another bug may print the
// same words.
func (c *loggedCrashes) takeExit(line *checkers.LogLine) (exit checkers.Finding, found bool) {
	at := slices.IndexFunc(c.exits, func(exit checkers.Finding) bool { return isPrintedIn(exit.Stop.Output, line) })
	if at < 0 {
		return exit, false
	}
	exit = c.exits[at]
	c.exits = slices.Delete(c.exits, at, at+1)
	return exit, true
}

// isPrintedIn reports whether the last lines of a process have a crash. They may be cut, and may begin only with the
// panic that follows the line of a logger.
func isPrintedIn(tail []string, line *checkers.LogLine) bool {
	for _, text := range append(lists.Filter(line.After, crashes.EndsProcess), line.Text) {
		for _, printed := range tail {
			start, _, isCut := strings.Cut(logfile.Plain(printed), "…")
			isShortened := isCut && start != "" && strings.HasPrefix(text, start)
			if isShortened || quoted(start) == text {
				return true
			}
		}
	}
	return false
}
