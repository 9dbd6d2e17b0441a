package agent

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// maxDump is how much of the end of a log is searched for the beginning of a crash.
const maxDump = 4 << 20

// crashLines is how many of the first lines of a long crash an exit reports.
const crashLines = 10

// Dying asks whether a running process has begun to crash. Go's runtime prints all stacks before it exits. On a busy
// host that takes seconds, in which the process may still answer requests.
type Dying struct {
	Process string `json:"process"`
}

// DyingReply answers Dying.
type DyingReply struct {
	Dying bool `json:"dying,omitempty"`
}

func (d *Dying) validate() error { return validateName("process", d.Process) }

func (d Dying) handle(a *agent, _ uint64) (DyingReply, error) {
	p, err := a.supervisor.find(d.Process, false)
	if err != nil {
		return DyingReply{}, err
	}
	l := p.current()
	if l == nil {
		return DyingReply{}, nil
	}
	p.mu.Lock()
	path := p.spec.Log
	p.mu.Unlock()
	text, err := files.Tail(path, l.logFrom, maxDump)
	lines := strings.Split(text, "\n")
	return DyingReply{crashStart(lines) >= 0 || reportStart(lines) >= 0}, err
}

// crashStart returns the index of the line with which a crash of a Go program begins; -1 for none.
func crashStart(lines []string) int {
	return slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "fatal error: ") || strings.HasPrefix(line, "panic: ")
	})
}

// A handler of fatal signals prints a long report of stacks, registers and statistics. These patterns match its first
// line and one of its last, in Redis and its forks and in the logging libraries of Google.
var (
	reportBegins = lazy.Compile(`^=== \w+ BUG REPORT START|^\*\*\* (Aborted at|Check failure stack trace|SIG\w+ received)`)
	stackFrame   = lazy.Compile(`^\s+@\s+0x`)
	reportEnds   = lazy.Compile(`^=== \w+ BUG REPORT END|` + stackFrame.String())
)

// reportLines is how many of the first lines of such a report name the signal or the assertion.
const reportLines = 3

// reportStart returns the index of the line with which the last report of a signal handler begins; -1 for none.
func reportStart(lines []string) int {
	start := -1
	for i, line := range slices.Backward(lines) {
		switch {
		case reportBegins.MatchString(line):
			start = i
		case start >= 0 && !stackFrame.MatchString(line): // a report of a failed check may precede that of its signal
			return start
		}
	}
	return start
}

// lastLines returns the last lines of a log. If they are only the end of a crash, its first lines precede them, because
// those have the reason and the stack of the goroutine that crashed.
//
// If they are the end of the report of a signal handler, it returns the lines before that report and its first ones
// instead. The program has logged its reason before it aborted, and words such as "error" in the report would hide it.
func lastLines(lines []string) []string {
	last := max(0, len(lines)-tailLines)
	if slices.ContainsFunc(lines[last:], reportEnds.MatchString) { // a process may survive the report of its child
		report := reportStart(lines)
		if report >= 0 && report <= last {
			end := min(report+reportLines, len(lines))
			return append(slices.Clone(lines[max(0, report-crashLines):end]), omitted(len(lines)-end))
		}
	}
	crash := crashStart(lines)
	if crash > 0 && faultspec.NamesInjectedError(lines[crash-1]) { // a logger prints the error, and panics without it
		crash--
	}
	switch {
	case crash < 0 || crash >= last:
		return lines[last:]
	case crash+crashLines >= last:
		return lines[crash:]
	}
	return slices.Concat(lines[crash:crash+crashLines], []string{omitted(last - crash - crashLines)}, lines[last:])
}

func omitted(lines int) string { return fmt.Sprintf("[%d lines omitted]", lines) }
