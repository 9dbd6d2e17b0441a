package agent

import (
	"bytes"
	"io"
	"os"
)

// maxDump is how much of the end of a log is searched for the beginning of a crash.
const maxDump = 4 << 20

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
	file, err := os.Open(path)
	if err != nil {
		return DyingReply{}, err
	}
	defer func() { _ = file.Close() }() // only read
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return DyingReply{}, err
	}
	text, err := io.ReadAll(io.NewSectionReader(file, max(l.logFrom, size-maxDump), maxDump))
	for line := range bytes.Lines(text) {
		if bytes.HasPrefix(line, []byte("fatal error: ")) || bytes.HasPrefix(line, []byte("panic: ")) {
			return DyingReply{true}, nil
		}
	}
	return DyingReply{}, err
}
