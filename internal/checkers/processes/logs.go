package processes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// Logs searches the output of the nodes for panics, data races and failed assertions. A panic has the same
// excuses as an exit, since some programs exit that way, but no fault excuses a race. An error with which no program
// stops on purpose, such as a nil dereference, counts even if the process survives it. Other handled errors do not.
//
// For a process that exits before the cluster is ready, the last lines decide: a failed assertion is a violation, an
// error about a flag, a file or an address is not.
type Logs struct {
	// Pattern matches further forbidden lines. It may be nil.
	Pattern *regexp.Regexp
	// Ignore matches the lines that are allowed. It may be nil.
	Ignore *regexp.Regexp
}

// Name is "logs".
func (*Logs) Name() string { return "logs" }

const (
	maxLogLines   = 20
	logLinesAfter = 5
	// forbiddenKind is the kind of a line that matches [Logs.Pattern].
	forbiddenKind = "line forbidden by the plan"
)

// Check reads the logs. Without logs the result is skipped.
func (l *Logs) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	e := &checkers.LogsEvidence{Nodes: slices.Sorted(maps.Keys(run.Logs))}
	if len(e.Nodes) == 0 {
		return checkers.Skipped(checkers.NeedLogs, "no node's log was kept", e)
	}
	found := &logFindings{x: excuses.New(run), evidence: e, listed: make(map[int]int)}
	for _, node := range e.Nodes {
		if err := l.read(ctx, found, node); err != nil {
			found.gaps = append(found.gaps, fmt.Sprintf("the log of %s could not be read: %v", node, err))
		}
	}
	result := found.result()
	if result.Verdict == checkers.Valid && len(found.gaps) > 0 {
		result.Verdict, result.Summary = checkers.Unknown, strings.Join(slices.Compact(found.gaps), "; ")
	}
	return result
}

// read adds the forbidden lines of a node's log, or else the crash of a process that exited before the cluster was
// ready.
func (l *Logs) read(ctx context.Context, found *logFindings, node string) error {
	run := found.x.Run
	logged := newLoggedCrashes(found.x, node)
	abort := startAborts(run)[node]
	var last *forbiddenLine // It is judged when the lines after it are known.
	var previous string
	var ignored *checkers.LogLine // Only the first one is listed, because a node may print thousands.
	var scanner crashes.Scanner
	crashCount := 0
	hasFinding := false
	dump := newRequestedDump(run, node)
	finish := func() {
		if last != nil && logged.counts(last) {
			found.add(logged.finding(last))
			hasFinding = true
		}
	}
	err := checkers.EachLine(ctx, run.Logs[node], func(number int, text string) {
		found.evidence.Lines++
		if why := logfile.Gap(text); why != "" {
			found.gaps = append(found.gaps, "the log of "+node+" lacks lines that may show a violation, because "+why)
		}
		report := scanner.Next(text)
		kind := l.wrong(text, report)
		if dump.has(text) && kind == forbiddenKind {
			kind = ""
		}
		if kind != "" && l.ignores(text) {
			ignored = cmp.Or(ignored, &checkers.LogLine{Node: node, Number: number, Text: quoted(text), Kind: kind})
			kind = ""
		}
		isTaken := last != nil && last.take(number, text, kind)
		if kind != "" && !isTaken {
			finish()
			line := checkers.LogLine{Node: node, Number: number, Text: quoted(text), Kind: kind, Ended: abort.status()}
			last = newForbiddenLine(line, previous, text)
			last.earlierCrashes = crashCount
		}
		if report != "" && crashes.EndsProcess(text) {
			crashCount++
		}
		if report != "" && !report.IsSurvivable() {
			previous = ""
		} else if text != "" {
			previous = text
		}
	})
	finish()
	kind, cause := abort.crash()
	if !hasFinding && kind != "" {
		line := checkers.LogLine{Node: node, Text: cause, Kind: string(kind), Ended: abort.status()}
		f := logged.finding(newForbiddenLine(line, "", cause))
		f.Stop.Ignored = l.ignores(cause)
		found.add(f)
	}
	if ignored != nil {
		f := checkers.FindingOfLine(run, ignored, "")
		f.Stop.Ignored = true
		found.add(f)
	}
	return err
}

// quoted returns the part of a line that the evidence has.
func quoted(line string) string {
	return strings.ToValidUTF8(line[:min(len(line), crashes.MaxLineBytes)], "")
}

// forbiddenLine is a line that must not be in a log, together with the lines that belong to it.
type forbiddenLine struct {
	checkers.LogLine
	// output has the line before it, and its whole report. The evidence quotes only the beginning.
	output crashes.Tail
	// end is the number of the last line in output.
	end int
	// earlierCrashes counts the lines of [EndsProcess] before it.
	earlierCrashes int
}

func newForbiddenLine(line checkers.LogLine, previous, text string) *forbiddenLine {
	f := &forbiddenLine{LogLine: line, end: line.Number}
	f.output.Add(previous)
	f.output.Add(text)
	return f
}

// take adds a later line if it belongs to the same finding, as the next lines of a panic do. kind is empty unless that
// line is forbidden too.
func (f *forbiddenLine) take(number int, text, kind string) (isTaken bool) {
	isNear := number-f.Number <= logLinesAfter
	switch {
	case number != f.end+1, f.isDistinctFrom(number, text, kind):
		return false
	case isNear:
		f.After = append(f.After, quoted(text))
	case kind != "" || !crashes.ContinuesReport(text):
		return false
	}
	f.output.Add(text)
	f.end = number
	return true
}

// isDistinctFrom reports whether a later line is a finding of its own however close it is, because the excuse of this
// one must not cover it. The message and the stack of a crash are none, even if the pattern matches them.
func (f *forbiddenLine) isDistinctFrom(number int, text, kind string) bool {
	switch {
	case kind == "" || kind == f.Kind && kind != forbiddenKind:
		return false
	case f.isSurvivable():
		return true
	case kind == forbiddenKind:
		isMessage := number == f.Number+1 && strings.HasSuffix(f.Text, ":")
		return !isMessage && !crashes.ContinuesReport(text)
	}
	return kind == string(crashes.DataRace) || f.Kind == forbiddenKind || f.Kind == string(crashes.DataRace)
}

func (f *forbiddenLine) isSurvivable() bool { return crashes.Report(f.Kind).IsSurvivable() }

func (l *Logs) ignores(line string) bool { return l.Ignore != nil && l.Ignore.MatchString(line) }

// logFindings collects the forbidden lines of all logs.
type logFindings struct {
	x        *excuses.Excuser
	evidence *checkers.LogsEvidence
	findings []checkers.Finding
	// listed counts the listed findings by their severity.
	listed map[int]int
	// gaps describes the parts of logs that are missing.
	gaps []string
}

// add lists or counts a line. Each severity has a limit of its own, so that excused lines cannot hide a violation.
func (l *logFindings) add(f checkers.Finding) {
	l.x.Excuse(&f)
	if l.listed[checkers.SeverityOf(f)] < maxLogLines {
		l.listed[checkers.SeverityOf(f)]++
		l.findings = append(l.findings, f)
	} else if f.Excuse == nil {
		l.evidence.More++
	}
}

// wrong returns the kind of a forbidden line, or "" for any other.
func (l *Logs) wrong(line string, report crashes.Report) (kind string) {
	isCrash := report != "" && !report.IsSurvivable()
	if !isCrash && l.Pattern != nil && l.Pattern.MatchString(line) {
		return forbiddenKind
	}
	return string(report)
}

func (l *logFindings) result() checkers.Result {
	e := l.evidence
	for i := range l.findings { // An entry of known may still excuse all listed lines, but not the others.
		l.findings[i].MayHideOthers = e.More > 0
	}
	result := l.x.Decide(checkers.Result{Evidence: e}, l.findings)
	for _, f := range l.findings {
		line := f.Line
		line.Excused = excuses.ShownExcuse(result, f)
		line.Undecided = line.Excused != "" && checkers.VerdictOf(f) == checkers.Unknown
		line.Known = f.IsExcusedBy(checkers.RuleKnown) && !f.Stop.RepeatsExit
		e.Found = append(e.Found, *line)
	}
	switch found := checkers.MostSevere(l.findings); result.Verdict {
	case checkers.Invalid:
		result.Summary = found[0].Text + checkers.AndMore(len(found)+e.More-1, "line")
	case checkers.Unknown:
		result.Summary = found[0].Excuse.Reason + excuses.AdviceFor(found[0]) + ": " + found[0].Text
	default:
		result.Summary = fmt.Sprintf("no panic, data race or failed assertion in %s of %s", words.Plural(e.Lines, "line"),
			words.Plural(len(e.Nodes), "log"))
		if len(found) > 0 {
			result.Summary += fmt.Sprintf(", except %d that a correct system may print (%s)", len(found),
				found[0].Excuse.Reason)
		}
	}
	return result
}
