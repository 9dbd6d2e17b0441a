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

	"github.com/capsize-raft/capsize/histories"
)

// Logs searches the output of the nodes for panics, data races and failed assertions. Under a fault with
// [histories.Fault].MayEnd a node may panic, since some programs exit that way, but not race. A stack trace of a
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
	for _, node := range e.Nodes {
		if err := l.read(ctx, e, node, run.Logs[node]); err != nil {
			return Result{Verdict: Unknown, Evidence: e, Summary: fmt.Sprintf("the log of %s could not be read: %v", node, err)}
		}
	}
	l.excuse(e, run)
	return l.judge(e)
}

func (l *Logs) read(ctx context.Context, e *LogsEvidence, node, path string) error {
	var last *LogLine // the line before the following ones
	return eachLine(ctx, path, func(number int, text string) {
		e.Lines++
		if last != nil && number-last.Number <= logLinesAfter {
			last.After = append(last.After, text)
			return // the lines of a panic do not count as further ones
		}
		kind := l.wrong(text)
		if kind == "" {
			return
		}
		found := LogLine{Node: node, Number: number, Text: text, Kind: kind}
		if len(e.Found) >= maxLogLines {
			e.More++
			return
		}
		e.Found = append(e.Found, found)
		last = &e.Found[len(e.Found)-1]
	})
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

// wrong returns the kind of a forbidden line, "" for any other.
func (l *Logs) wrong(line string) (kind string) {
	if l.Ignore != nil && l.Ignore.MatchString(line) {
		return ""
	}
	if c := crashIn(line); c != nil {
		return c.kind
	}
	if l.Pattern != nil && l.Pattern.MatchString(line) {
		return "line forbidden by the plan"
	}
	return ""
}

// excuse marks the lines that a correct system may have printed. It adds the crashes of processes that exited before
// the cluster was ready and whose log does not explain it.
func (l *Logs) excuse(e *LogsEvidence, run *Run) {
	excuses := make(map[string]string)
	joined := make(map[string]bool)
	for i := range run.History {
		event := &run.History[i]
		if f := event.Fault; f != nil && run.Faults.Of(f.Name).Rejoins {
			for _, node := range f.Nodes {
				joined[node] = true
			}
		}
		if event.F == histories.Lost && event.Process == histories.Observer {
			excuses[event.Node] = "its host was lost"
		}
		if f := event.Fault; f != nil && f.MayEnd {
			for _, node := range f.Nodes {
				excuses[node] = "a process may exit under " + f.Name
			}
		}
	}
	aborts := startAborts(run.History)
	explained := make(map[string]bool)
	for i := range e.Found {
		found := &e.Found[i]
		found.Ended = aborts[found.Node].status
		c := crashIn(found.Text)
		if c == nil || !c.ends {
			explained[found.Node] = true
			continue
		}
		text := found.Text + "\n" + strings.Join(found.After, "\n")
		switch {
		case excuses[found.Node] != "":
			found.Excused = excuses[found.Node]
		case joined[found.Node] && staleMembers.MatchString(text):
			found.Excused = "the members had changed while the node joined"
		case found.Ended != "" &&
			(c.kind != failedAssertion && configErrorPattern.MatchString(text) || arguments.MatchString(text)):
			found.Excused = "an error about the process's arguments or environment"
		case (c.kind == "uncaught exception" || strings.HasPrefix(found.Text, "thread '") && !strings.HasPrefix(found.Text,
			"thread 'main'")) && disconnected.MatchString(text):
			found.Excused = "a thread ended with its connection"
		}
		explained[found.Node] = true
	}
	for _, node := range slices.Sorted(maps.Keys(aborts)) {
		abort := aborts[node]
		if explained[node] || excuses[node] != "" {
			continue
		}
		if kind, cause := abort.crash(); kind != "" && (l.Ignore == nil || !l.Ignore.MatchString(cause)) {
			e.Found = append(e.Found, LogLine{Node: node, Text: cause, Kind: kind, Ended: abort.status})
		}
	}
}

func (l *Logs) judge(e *LogsEvidence) Result {
	result := Result{Verdict: Valid, Evidence: e}
	excused := 0
	for _, found := range e.Found {
		switch {
		case found.Excused != "":
			excused++
		case result.Verdict == Valid:
			result.Verdict = Invalid
			result.Summary = found.summary()
		}
	}
	if result.Verdict == Invalid {
		if more := len(e.Found) + e.More - excused - 1; more > 0 {
			result.Summary += fmt.Sprintf(" (and %s)", plural(more, "more line"))
		}
		return result
	}
	result.Summary = fmt.Sprintf("no panic, data race or failed assertion in %s of %s", plural(e.Lines, "line"),
		plural(len(e.Nodes), "log"))
	if excused > 0 {
		result.Summary += fmt.Sprintf(", except %d that a correct system may print (%s)", excused, e.Found[0].Excused)
	}
	return result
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
