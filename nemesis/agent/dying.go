package agent

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/base/files"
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
	return DyingReply{crashStart(strings.Split(text, "\n")) >= 0}, err
}

// crashStart returns the index of the line with which a crash of a Go program begins; -1 for none.
func crashStart(lines []string) int {
	return slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "fatal error: ") || strings.HasPrefix(line, "panic: ")
	})
}

// lastLines returns the last lines of a log. If they are only the end of a crash, its first lines precede them, because
// those have the reason and the stack of the goroutine that crashed.
func lastLines(lines []string) []string {
	last, crash := max(0, len(lines)-tailLines), crashStart(lines)
	if crash > 0 && faultspec.NamesInjectedError(lines[crash-1]) { // a logger prints the error, and panics without it
		crash--
	}
	switch {
	case crash < 0 || crash >= last:
		return lines[last:]
	case crash+crashLines >= last:
		return lines[crash:]
	}
	omitted := fmt.Sprintf("[%d lines omitted]", last-crash-crashLines)
	return slices.Concat(lines[crash:crash+crashLines], []string{omitted}, lines[last:])
}
