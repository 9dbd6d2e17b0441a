package agent

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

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
	text, err := files.Tail(p.lastSpec().Log, l.logFrom, crashes.MaxOutputBytes)
	lines := strings.Split(text, "\n")
	return DyingReply{crashes.GoCrashStart(lines) >= 0 || crashes.DumpStart(lines) >= 0}, err
}

// tail returns the lines of a log that show why its process has ended. Its output begins at the offset from.
func tail(path string, from int64) []string {
	data, err := files.Tail(path, from, crashes.MaxOutputBytes)
	if err != nil {
		return []string{"(its log cannot be read: " + err.Error() + ")"}
	}
	text := strings.TrimRight(strings.ToValidUTF8(data, "\uFFFD"), "\n")
	if text == "" {
		return nil
	}
	lines := strings.Split(text, "\n")
	if len(data) >= crashes.MaxOutputBytes {
		lines = slices.Insert(lines, 0, crashes.CutMark)
	}
	return crashes.Excerpt(lines)
}
