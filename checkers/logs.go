package checkers

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// Logs searches the output of the nodes for panics, data races and failed assertions. A panic has the same
// excuses as an exit, since some programs exit that way, but no fault excuses a race. A stack trace of a handled error
// does not count.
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
)

// Check reads the logs. Without logs the result is skipped.
func (l *Logs) Check(ctx context.Context, run *Run) Result {
	e := &LogsEvidence{Nodes: slices.Sorted(maps.Keys(run.Logs))}
	if len(e.Nodes) == 0 {
		return skipped(NeedLogs, "no node's log was kept", e)
	}
	found := &logFindings{x: newExcuser(run), evidence: e, listed: make(map[int]int)}
	var unreadable []string
	for _, node := range e.Nodes {
		if err := l.read(ctx, found, node); err != nil {
			unreadable = append(unreadable, fmt.Sprintf("the log of %s could not be read: %v", node, err))
		}
	}
	result := found.result()
	if result.Verdict == Valid && len(unreadable) > 0 {
		result.Verdict, result.Summary = Unknown, strings.Join(unreadable, "; ")
	}
	return result
}

// read adds the forbidden lines of a node's log, or else the crash of a process that exited before the cluster was
// ready.
func (l *Logs) read(ctx context.Context, found *logFindings, node string) error {
	run := found.x.run
	logged := newLoggedCrashes(found.x, node)
	abort := startAborts(run)[node]
	var last *LogLine // it is judged when the lines after it are known
	var previous, beforeLast string
	var ignored *LogLine // only the first one is listed, because a node may print thousands
	crashCount, lastCrash := 0, 0
	finish := func() {
		if last != nil {
			found.add(logged.finding(last, beforeLast, lastCrash))
		}
	}
	err := eachLine(ctx, run.Logs[node], func(number int, text string) {
		found.evidence.Lines++
		plain := crashes.Plain(text)
		report := crashes.Match(plain)
		switch kind := l.wrong(text, report); {
		case last != nil && last.isContinuedBy(number, report):
			last.After = append(last.After, plain)
		case kind == "":
		case l.ignores(text):
			ignored = cmp.Or(ignored, &LogLine{Node: node, Number: number, Text: plain, Kind: kind})
		default:
			finish()
			last = &LogLine{Node: node, Number: number, Text: plain, Kind: kind, Ended: abort.status()}
			beforeLast = previous
			lastCrash = crashCount
		}
		if report.EndsProcess() {
			crashCount++
		}
		if report != "" {
			previous = ""
		} else if plain != "" {
			previous = plain
		}
	})
	finish()
	kind, cause := abort.crash()
	if last == nil && kind != "" {
		f := logged.finding(&LogLine{Node: node, Text: cause, Kind: string(kind), Ended: abort.status()}, "", 0)
		f.stop.ignored = l.ignores(cause)
		found.add(f)
	}
	if ignored != nil {
		f := findingOfLine(run, ignored, "")
		f.stop.ignored = true
		found.add(f)
	}
	return err
}

// isContinuedBy reports whether a later line belongs to the same finding, as the next lines of a panic do. A data race
// is a finding of its own, because the excuse of a panic before it must not cover it.
func (l *LogLine) isContinuedBy(number int, report crashes.Report) bool {
	beginsRace := report == crashes.DataRace && l.Kind != string(crashes.DataRace)
	return number-l.Number <= logLinesAfter && !beginsRace
}

func (l *Logs) ignores(line string) bool { return l.Ignore != nil && l.Ignore.MatchString(line) }

// logFindings collects the forbidden lines of all logs.
type logFindings struct {
	x        *excuser
	evidence *LogsEvidence
	findings []Finding
	listed   map[int]int // by severity
}

// add lists or counts a line. Each severity has a limit of its own, so that excused lines cannot hide a violation.
func (l *logFindings) add(f Finding) {
	l.x.excuse(&f)
	if l.listed[f.severity()] < maxLogLines {
		l.listed[f.severity()]++
		l.findings = append(l.findings, f)
	} else if f.Excuse == nil {
		l.evidence.More++
	}
}

// eachLine calls do with the lines of a log, from 1, and truncates long ones.
func eachLine(ctx context.Context, path string, do func(number int, text string)) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	lines := bufio.NewReaderSize(file, crashes.MaxLineBytes)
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

// wrong returns the kind of a forbidden line, or "" for any other.
func (l *Logs) wrong(line string, report crashes.Report) (kind string) {
	switch {
	case report != "":
		return string(report)
	case l.Pattern != nil && l.Pattern.MatchString(line):
		return "line forbidden by the plan"
	}
	return ""
}

func (l *logFindings) result() Result {
	e := l.evidence
	result := l.x.decide(Result{Evidence: e}, l.findings)
	for _, f := range l.findings {
		line := f.Line
		line.Excused = shownExcuse(result, f)
		line.Undecided = line.Excused != "" && f.verdict() == Unknown
		line.Known = f.IsExcusedBy(RuleKnown) && !f.stop.repeatsExit
		e.Found = append(e.Found, *line)
	}
	switch found := mostSevere(l.findings); result.Verdict {
	case Invalid:
		result.Summary = found[0].Text + andMore(len(found)+e.More-1, "line")
	case Unknown:
		result.Summary = found[0].Excuse.Reason + found[0].advice() + ": " + found[0].Text
	default:
		result.Summary = fmt.Sprintf("no panic, data race or failed assertion in %s of %s", plural(e.Lines, "line"),
			plural(len(e.Nodes), "log"))
		if len(found) > 0 {
			result.Summary += fmt.Sprintf(", except %d that a correct system may print (%s)", len(found),
				found[0].Excuse.Reason)
		}
	}
	return result
}

func (l *LogLine) summary() string {
	text := crashes.Headline(l.lines())
	switch {
	case l.Ended == "":
		return fmt.Sprintf("log of %s, line %d: %s", l.Node, l.Number, text)
	case text == "":
		return fmt.Sprintf("%s exited before the cluster was ready (%s), without output", l.Node, l.Ended)
	}
	return fmt.Sprintf("%s exited before the cluster was ready (%s): %s", l.Node, l.Ended, text)
}
