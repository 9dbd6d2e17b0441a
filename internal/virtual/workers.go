package virtual

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// Program is a Go program that was built for virtual time. It is safe for concurrent use.
type Program struct {
	// Limits describes what the build has left out.
	Limits []string

	path string
	mu   sync.Mutex
	idle []*worker // each exits when this process does, because its input ends
}

// worker is a running process of a program.
type worker struct {
	command *exec.Cmd
	jobs    io.WriteCloser
	results *json.Decoder
	errors  crashOutput
}

// Run performs a job in a worker of its own. An error means that the worker has ended instead.
func (p *Program) Run(ctx context.Context, job Job) (result Result, err error) {
	if job.Scratch, err = os.MkdirTemp("", "capsize-simulation-"); err != nil {
		return result, err
	}
	defer func() { _ = os.RemoveAll(job.Scratch) }() // it is in the directory for temporary files
	w, err := p.take()
	if err != nil {
		return result, err
	}
	stop := context.AfterFunc(ctx, func() { _ = w.command.Process.Kill() }) // it may have ended
	if err = json.NewEncoder(w.jobs).Encode(job); err == nil {
		err = w.results.Decode(&result)
	}
	if stop() && err == nil && !result.Last {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idle = append(p.idle, w)
		return result, nil
	}
	ended := errors.Join(w.jobs.Close(), w.command.Wait())
	if err != nil {
		err = cmp.Or(ctx.Err(), fmt.Errorf("the process of the simulation ended: %w\n%s", cmp.Or(ended, err), &w.errors))
	}
	return result, err
}

// take returns an idle worker, or starts one.
func (p *Program) take() (*worker, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		w := p.idle[last]
		p.idle = p.idle[:last]
		return w, nil
	}
	w := &worker{command: exec.Command(p.path)}
	w.command.Stderr, w.command.SysProcAttr = &w.errors, platform.OwnGroup() // Ctrl-C is for the checker
	var err error
	if w.jobs, err = w.command.StdinPipe(); err != nil {
		return nil, err
	}
	results, err := w.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	w.results = json.NewDecoder(results)
	return w, w.command.Start()
}

// crashOutput keeps the beginning of what the runtime prints at a crash. It drops what comes before, which is the
// output of the function println.
type crashOutput struct{ text []byte }

var crashLine = regexp.MustCompile(`(?m)^(fatal error|panic|runtime|unexpected fault address)\b`)

const maxCrashOutput = 4 << 10

func (c *crashOutput) Write(p []byte) (int, error) {
	c.text = append(c.text, p...)
	if at := crashLine.FindIndex(c.text); at != nil {
		c.text = c.text[at[0]:min(len(c.text), at[0]+maxCrashOutput)]
	} else {
		c.text = c.text[max(0, len(c.text)-maxCrashOutput/16):]
	}
	return len(p), nil
}

func (c *crashOutput) String() string {
	return strings.ReplaceAll(strings.TrimSpace(string(c.text)), rewrite.Prefix, "")
}
