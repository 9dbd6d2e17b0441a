// Package child supervises the processes to which Capsize hands a part of its own work: simulators, and the checkers of
// a nightly run. Such work has a process of its own because it can crash, hang or use much memory.
//
// [Run] waits for a command. [Start] returns a process with which the caller exchanges values, and which finds the
// other end of that exchange with [Parent]. Either process is stopped when its context ends, and killed if it ignores
// that. It has a process group of its own, so Ctrl-C reaches only the parent, which decides how the child ends.
package child

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// Command describes a child process.
type Command struct {
	Path string
	Args []string
	Dir  string
	Env  []string // nil: that of this process

	// Stop is sent when the context ends, and the process is killed after Grace. Without Stop it is killed at once.
	Stop  os.Signal
	Grace time.Duration

	// Stdout and Stderr, if set, get what the process prints. Otherwise [Process.Output] returns it.
	Stdout, Stderr io.Writer
	// Interactive gives the process this one's input and process group, so that a person can talk to it.
	Interactive bool
	// IsLeashed lets a process that [Run] starts learn from [ParentGone] that this one has ended, even by SIGKILL.
	IsLeashed bool
	// EachLine, if set, gets the lines of the output while [Run] waits, one after the other.
	EachLine func(line string)
}

// Process is a child that was started. Its owner must call Wait and then Close.
type Process struct {
	*Pipes // nil for Run

	command *exec.Cmd
	// output is a file, because with a pipe the child would die of SIGPIPE after its parent. A run of the checker can
	// thus still heal its faults and remove its cluster.
	output *os.File
}

// Run runs a command to its end, and returns the last bytes of its output.
func Run(ctx context.Context, c Command, maxBytes int64) (output string, err error) {
	p, err := prepare(ctx, c)
	if err != nil {
		return "", err
	}
	defer p.Close()
	if c.IsLeashed {
		release, err := leash(p.command)
		if err != nil {
			return "", err
		}
		defer release()
	}
	if c.EachLine != nil {
		defer p.follow(c.EachLine)()
	}
	err = p.command.Run()
	return p.Output(maxBytes), err
}

// Start starts a command that calls [Parent].
func Start(ctx context.Context, c Command) (*Process, error) {
	p, err := prepare(ctx, c)
	if err != nil {
		return nil, err
	}
	own, other, err := newPipes()
	if err != nil {
		p.Close()
		return nil, err
	}
	defer other.close() // the child has copies
	p.Pipes = own
	other.passTo(p.command)
	if err := p.command.Start(); err != nil {
		p.Close()
		return nil, fmt.Errorf("start a child process: %w", err)
	}
	return p, nil
}

func prepare(ctx context.Context, c Command) (*Process, error) {
	output, err := os.CreateTemp("", "capsize-output-*.log")
	if err != nil {
		return nil, fmt.Errorf("keep the output of a child process: %w", err)
	}
	_ = os.Remove(output.Name()) // so that a killed parent leaves nothing; Windows allows it only after Close

	command := exec.CommandContext(ctx, c.Path, c.Args...)
	command.Dir = c.Dir
	command.Env = c.Env
	command.Stdout, command.Stderr = output, output
	if c.Stdout != nil {
		command.Stdout = c.Stdout
	}
	if c.Stderr != nil {
		command.Stderr = c.Stderr
	}
	if c.Interactive {
		command.Stdin = os.Stdin
	} else {
		command.SysProcAttr = platform.OwnGroup()
	}
	if c.Stop != nil {
		command.Cancel = func() error { return command.Process.Signal(c.Stop) }
		command.WaitDelay = c.Grace
	}
	return &Process{command: command, output: output}, nil
}

// follow passes each line of the output to a function. stop returns after the last one.
func (p *Process) follow(each func(line string)) (stop func()) {
	// A longer line is passed in pieces.
	const interval, maxLine = 250 * time.Millisecond, 64 << 10
	ctx, cancel := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() {
		buffer := make([]byte, maxLine)
		var offset int64
		for isRunning, length := true, 0; isRunning || length > 0; offset += int64(length) {
			if length == 0 {
				isRunning = wait.Sleep(ctx, interval)
			}
			length, _ = p.output.ReadAt(buffer, offset) // the end of the file is expected
			if end := bytes.LastIndexByte(buffer[:length], '\n') + 1; end > 0 || length < maxLine {
				length = end
			}
			for line := range strings.Lines(string(buffer[:length])) {
				each(strings.TrimSuffix(line, "\n"))
			}
		}
	})
	return func() {
		cancel()
		following.Wait()
	}
}

// Kill ends the process at once, unless it has ended.
func (p *Process) Kill() { _ = p.command.Process.Kill() }

// Wait waits for the end of the process, and returns its exit status, which is -1 after a signal.
func (p *Process) Wait() (status int, err error) {
	err = p.command.Wait()
	return p.command.ProcessState.ExitCode(), err
}

// Output returns the last bytes that the process has printed, or why they cannot be read.
func (p *Process) Output(maxBytes int64) string {
	text, err := files.TailOf(p.output, 0, maxBytes)
	if err != nil {
		return fmt.Sprintf("(the output cannot be read: %v)", err)
	}
	return text
}

// Close releases the pipes and the output.
func (p *Process) Close() {
	if p.Pipes != nil {
		p.close()
	}
	_ = p.output.Close() // this process has only read it
	_ = os.Remove(p.output.Name())
}
