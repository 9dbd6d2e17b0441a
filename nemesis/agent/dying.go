package agent

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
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
	return DyingReply{crashes.GoCrashStart(lines) >= 0 || crashes.DumpStart(lines) >= 0}, err
}

// reportLines is how many of the first lines of the report of a signal handler name the signal or the assertion.
const reportLines = 3

// lastLines returns the last lines of a log. If they are only the end of a crash, its first lines precede them, because
// those have the reason and the stack of the goroutine that crashed.
//
// If they are the end of the report of a signal handler, it returns the lines before that report and its first ones
// instead. The program has logged its reason before it aborted, and words such as "error" in the report would hide it.
func lastLines(lines []string) []string {
	lines = crashes.WithoutCleanup(lines)
	last := max(0, len(lines)-tailLines)
	if slices.ContainsFunc(lines[last:], crashes.EndsDump) { // a process may survive the report of its child
		report := crashes.DumpStart(lines)
		if report >= 0 && report <= last {
			end := min(report+reportLines, len(lines))
			return append(slices.Clone(lines[max(0, report-crashLines):end]), omitted(len(lines)-end))
		}
	}
	crash := crashes.GoCrashStart(lines)
	switch {
	case crash < 0 || crash >= last:
		return lines[last:]
	case crash+crashLines >= last:
		return lines[crash:]
	}
	return slices.Concat(lines[crash:crash+crashLines], []string{omitted(last - crash - crashLines)}, lines[last:])
}

func omitted(lines int) string { return fmt.Sprintf("[%d lines omitted]", lines) }
