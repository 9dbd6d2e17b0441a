package checkers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Logs searches the output of the nodes for panics, data races and failed assertions. While a fault allows its
// process to exit (see [Exits]) a node may panic, since some programs exit that way, but not race. A stack trace of a
// handled error does not count.
//
// For a process that exits before the cluster is ready, the last lines decide: a failed assertion is a violation, an
// error about a flag, a file or an address is not.
type Logs struct {
	Pattern *regexp.Regexp // further forbidden lines; nil: none
	Ignore  *regexp.Regexp // allowed lines; nil: none
}

// LogsEvidence has the forbidden lines in the nodes' logs.
type LogsEvidence struct {
	Nodes []string  `json:"nodes"` // whose logs were read
	Lines int       `json:"lines"`
	Found []LogLine `json:"found,omitempty"`
	More  int       `json:"more,omitempty"` // lines that are only counted
}

// LogLine is a forbidden line.
type LogLine struct {
	Node    string   `json:"node"`
	Number  int      `json:"number"` // from 1; 0: not from the log, but from the exit of the process
	Text    string   `json:"text"`
	Kind    string   `json:"kind"`
	After   []string `json:"after,omitempty"`   // the lines that follow
	Excused string   `json:"excused,omitempty"` // why a correct system may print it
	Ended   string   `json:"ended,omitempty"`   // exit status, if the process exited before the cluster was ready
	// Known is set if it is excused as a known finding, unless an exit has that mark for the same crash.
	Known bool `json:"known,omitempty"`
	// Undecided is set if the run does not show whether Excused applies.
	Undecided bool `json:"undecided,omitempty"`
}

// Name is "logs".
func (*Logs) Name() string { return "logs" }

const (
	maxLogLines   = 20
	logLinesAfter = 5
	logLineBytes  = 4 << 10
)

// Check reads the logs. Without logs the result is skipped.
func (l *Logs) Check(ctx context.Context, run *Run) Result {
	e := &LogsEvidence{Nodes: slices.Sorted(maps.Keys(run.Logs))}
	if len(e.Nodes) == 0 {
		return skipped(NeedLogs, "no node's log was kept", e)
	}
	list := excusesOf(run)
	exits := judgeExits(run, list, false)
	var unreadable []string
	for _, node := range e.Nodes {
		if err := l.read(ctx, e, newLogExcuses(run, node, list, exits)); err != nil {
			unreadable = append(unreadable, fmt.Sprintf("the log of %s could not be read: %v", node, err))
		}
	}
	result := l.judge(e)
	if result.Verdict == Valid && len(unreadable) > 0 {
		result.Verdict, result.Summary = Unknown, strings.Join(unreadable, "; ")
	}
	return result
}

// read adds the forbidden lines of a node's log, or else the crash of a process that exited before the cluster was
// ready.
func (l *Logs) read(ctx context.Context, e *LogsEvidence, x *logExcuses) error {
	var last *LogLine // it is judged when the lines after it are known
	crashes, lastCrash := 0, 0
	finish := func() {
		if last != nil {
			x.apply(last, lastCrash)
			x.applyKnown(last)
			e.add(*last)
		}
	}
	err := eachLine(ctx, x.run.Logs[x.node], func(number int, text string) {
		e.Lines++
		plain := uncoloured(text)
		c := crashIn(plain)
		if last != nil && number-last.Number <= logLinesAfter {
			last.After = append(last.After, plain) // the lines of a panic do not count as further ones
		} else if kind := l.wrong(text, c); kind != "" {
			finish()
			last, lastCrash = &LogLine{Node: x.node, Number: number, Text: plain, Kind: kind}, crashes
		}
		if c != nil && c.ends {
			crashes++
		}
	})
	finish()
	kind, cause := x.abort.crash()
	if last == nil && kind != "" && len(x.allowing(cause)) == 0 && (l.Ignore == nil || !l.Ignore.MatchString(cause)) {
		e.add(LogLine{Node: x.node, Text: cause, Kind: kind, Ended: x.abort.status()})
	}
	return err
}

// add lists or counts a line. Each verdict has a limit of its own, so that excused lines cannot hide a violation.
func (e *LogsEvidence) add(line LogLine) {
	listed := 0
	for i := range e.Found {
		if e.Found[i].verdict() == line.verdict() {
			listed++
		}
	}
	if listed < maxLogLines {
		e.Found = append(e.Found, line)
	} else if line.verdict() == Invalid {
		e.More++
	}
}

// eachLine calls do with the lines of a log, from 1, and truncates long ones.
func eachLine(ctx context.Context, path string, do func(number int, text string)) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	lines := bufio.NewReaderSize(file, logLineBytes)
	for number := 1; ; number++ {
		line, cut, err := lines.ReadLine()
		text := strings.ToValidUTF8(string(line), "\uFFFD")
		for cut && err == nil {
			_, cut, err = lines.ReadLine()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if number%4096 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		do(number, text)
	}
}

// wrong returns the kind of a forbidden line, "" for any other. c is the crash that the line reports, if any.
func (l *Logs) wrong(line string, c *crash) (kind string) {
	switch {
	case l.Ignore != nil && l.Ignore.MatchString(line):
	case c != nil:
		return c.kind
	case l.Pattern != nil && l.Pattern.MatchString(line):
		return "line forbidden by the plan"
	}
	return ""
}

func (l *Logs) judge(e *LogsEvidence) Result {
	result := Result{Verdict: Valid, Evidence: e}
	lines := make(map[Verdict][]LogLine)
	for _, found := range e.Found {
		lines[found.verdict()] = append(lines[found.verdict()], found)
		result.Verdict = Worse(result.Verdict, found.verdict())
	}
	switch found := lines[result.Verdict]; result.Verdict {
	case Invalid:
		result.Summary = found[0].summary()
		result.Summary += andMore(len(found)+e.More-1, "line")
	case Unknown:
		result.Summary = found[0].Excused + ": " + found[0].summary()
	default:
		result.Summary = fmt.Sprintf("no panic, data race or failed assertion in %s of %s", plural(e.Lines, "line"),
			plural(len(e.Nodes), "log"))
		if len(found) > 0 {
			result.Summary += fmt.Sprintf(", except %d that a correct system may print (%s)", len(found), found[0].Excused)
		}
	}
	return result
}

func (l *LogLine) verdict() Verdict {
	switch {
	case l.Undecided:
		return Unknown
	case l.Excused != "":
		return Valid
	}
	return Invalid
}

func (l *LogLine) summary() string {
	text := headed(append([]string{l.Text}, l.After...))
	switch {
	case l.Ended == "":
		return fmt.Sprintf("log of %s, line %d: %s", l.Node, l.Number, text)
	case text == "":
		return fmt.Sprintf("%s exited before the cluster was ready (%s), without output", l.Node, l.Ended)
	}
	return fmt.Sprintf("%s exited before the cluster was ready (%s): %s", l.Node, l.Ended, text)
}
