package virtual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// DebuggedArgument tells a simulator that virtual time may stand still, because a person steps through its code.
const DebuggedArgument = "debugged"

// UseDelve makes this process build its programs for Delve, and run each job under it on the terminal. It must be
// called before [Build], in a process that runs one job at a time.
func UseDelve() error {
	path, err := exec.LookPath("dlv")
	if err != nil {
		return fmt.Errorf("find Delve, which \"go install github.com/go-delve/delve/cmd/dlv@latest\" installs: %w", err)
	}
	built.Lock()
	defer built.Unlock()
	built.delve = path
	return nil
}

// compilerFlags returns the flags that differ for Delve. Optimizations do not change a history, since the turns of
// goroutines depend on their calls, and not on time.
func (p *Program) compilerFlags(linker []string) []string {
	copies := strings.Join(append([]string{"-X", "runtime.capsizeCopies=" + rewrite.Prefix}, linker...), " ")
	if p.delve == "" {
		return []string{"-ldflags=-s -w " + copies}
	}
	return []string{"-ldflags=" + copies, "-gcflags=" + rewrite.Prefix + "...=-N -l"}
}

// debug performs a job under Delve, and returns when the person has left that.
func (p *Program) debug(ctx context.Context, job Job) (result Result, err error) {
	signal.Ignore(os.Interrupt) // with Ctrl-C a person halts the program in Delve
	process, err := child.Start(ctx, child.Command{
		Path: p.delve, Args: []string{"exec", p.path, "--", DebuggedArgument},
		Interactive: true, Stdout: os.Stdout, Stderr: os.Stderr,
	})
	if err != nil {
		return result, err
	}
	s := &simulator{Process: process}
	result, err = s.perform(job)
	_ = s.end() // Delve has printed its own errors
	if err != nil {
		return result, fmt.Errorf("the debugger has ended before the run: %w", err)
	}
	return result, nil
}
