//go:build linux

package simulator

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
)

// goProgram is a main package that was linked into the simulator.
type goProgram struct {
	variables int // the number of its package variables
	main      func()
}

// linkedHelpers has the packages of the system file's key packages, by the names of their programs.
var linkedHelpers = make(map[string]goProgram)

// AddHelper is called by the generated code of a helper, before [Main].
func AddHelper(name string, variables int, main func()) {
	linkedHelpers[name] = goProgram{variables: variables, main: main}
}

// helpers runs the client programs and the commands of a test as simulated processes.
type helpers struct {
	programs map[string]goProgram // by name
	clients  *kernel.Host         // where client programs run

	mu      sync.Mutex // is never held while time passes
	running []*runningHelper
	refused error // the first helper that has ended after a call which cannot be simulated
}

// runningHelper is a helper that has not ended.
type runningHelper struct {
	kill   func()
	stdin  *io.PipeReader
	stdout *io.PipeWriter
	status chan string // gets how it has ended
}

// succeeded is the status of a helper that has exited with 0.
const succeeded = "exit status 0"

var _ command.HelperStarter = (*hosts)(nil) // the adapter finds the method by a type assertion

// StartHelper implements [command.HelperStarter].
func (h *hosts) StartHelper(c command.HelperCommand) (*command.HelperProcess, error) {
	return h.helpers.start(h.helpers.clients, c, os.Environ())
}

// start starts a helper on a host.
func (h *helpers) start(host *kernel.Host, c command.HelperCommand, env []string) (*command.HelperProcess, error) {
	defer hooks.Leave().Enter()
	name := filepath.Base(c.Argv[0])
	program, linked := h.programs[name]
	if !linked {
		return nil, fmt.Errorf("the key packages of the system file has no Go package for %s", name)
	}
	running := &runningHelper{status: make(chan string, 1)}
	process := &command.HelperProcess{Kill: func() { h.kill(running) }, Wait: func() string { return <-running.status }}
	running.stdin, process.Stdin = io.Pipe()
	process.Stdout, running.stdout = io.Pipe()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = append(h.running, running)
	running.kill = host.StartHelper(kernel.Helper{
		Stdin: running.stdin, Stdout: running.stdout,
		Args: c.Argv, Env: env, Dir: c.Dir, Variables: program.variables, Main: program.main,
		Output: func(line string) { fmt.Fprintln(c.Stderr, line) },
		Exited: func(code int, refused string) {
			status := fmt.Sprint("exit status ", code)
			if refused != "" && code != 0 {
				h.noteRefusal(fmt.Errorf("%s: %s, and the process then ended with %s", name, refused, status))
			}
			h.ended(running, status)
		},
	})
	return process, nil
}

func (h *helpers) kill(running *runningHelper) {
	defer hooks.Leave().Enter()
	running.kill()
	h.ended(running, "signal: killed")
}

// ended closes the streams of a helper, unless it has ended before.
func (h *helpers) ended(running *runningHelper, status string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at := slices.Index(h.running, running)
	if at < 0 {
		return
	}
	h.running = slices.Delete(h.running, at, at+1)
	running.status <- status
	_ = running.stdin.Close() // a pipe returns nil
	_ = running.stdout.Close()
}

func (h *helpers) noteRefusal(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refused = cmp.Or(h.refused, err)
}

// close kills the helpers that still run. It returns an error if one may have failed because of the simulation, since
// its answers are then no evidence against the system.
func (h *helpers) close() error {
	h.mu.Lock()
	running := slices.Clone(h.running)
	refused := h.refused
	h.mu.Unlock()
	for _, one := range running {
		h.kill(one)
	}
	return refused
}

// maxCommandOutput is how much of the output of a command is kept, as on a real node.
const maxCommandOutput = 32 << 10

// output runs a command on the host of a node, with its environment, and returns its standard output.
func (h *hosts) output(ctx context.Context, node string, argv []string) (string, error) {
	defer hooks.Leave().Enter()
	host := h.nodes[node].host
	if !host.Runs() && !h.isOperated(node) { // its power may be off
		return "", fmt.Errorf("%s on %s: the node is down", argv[0], node)
	}
	var printed, complained commandOutput
	process, err := h.helpers.start(host, command.HelperCommand{Argv: argv, Stderr: &complained}, h.nodes[node].env)
	if err != nil {
		return "", err
	}
	defer context.AfterFunc(ctx, process.Kill)()
	_ = process.Stdin.Close()                // a pipe returns nil
	_, _ = io.Copy(&printed, process.Stdout) // it ends with the process
	status := process.Wait()
	switch {
	case status == succeeded:
		return printed.String(), nil
	case ctx.Err() != nil:
		return "", fmt.Errorf("%s on %s: %w", argv[0], node, ctx.Err())
	}
	return "", fmt.Errorf("%s on %s: %s: %s", argv[0], node, status, printed.String()+complained.String())
}

// commandOutput keeps the beginning of what a command prints. It is safe for concurrent use.
type commandOutput struct {
	mu   sync.Mutex
	text []byte
}

func (o *commandOutput) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = append(o.text, b[:min(len(b), maxCommandOutput-len(o.text))]...)
	return len(b), nil
}

func (o *commandOutput) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(o.text)
}
