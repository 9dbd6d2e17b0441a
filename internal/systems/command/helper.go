package command

// This file starts the programs that an adapter runs beside the checker, such as the client program of a system
// file. They are child processes, unless the cluster runs them itself, as a simulation does.

import (
	"context"
	"io"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// HelperCommand describes a helper.
type HelperCommand struct {
	Dir    string
	Argv   []string
	Stderr io.Writer
}

// HelperProcess is a helper that was started.
type HelperProcess struct {
	Stdin  io.WriteCloser
	Stdout io.Reader
	// Kill ends the helper and the processes that it has started. It must not be called after Wait has returned.
	Kill func()
	// Wait waits for the exit, and describes it. It must be called once, when Stdout has been read to its end.
	Wait func() (status string)
}

// HelperStarter is a cluster that runs helpers itself.
type HelperStarter interface {
	StartHelper(HelperCommand) (*HelperProcess, error)
}

// outputGrace is how long the descendants of a helper may keep its standard error open.
const outputGrace = 500 * time.Millisecond

// startHelper starts a helper for the clients of a cluster.
func startHelper(cluster any, c HelperCommand) (*HelperProcess, error) {
	if starter, runsHelpers := cluster.(HelperStarter); runsHelpers {
		return starter.StartHelper(c)
	}
	command := guest.Command(context.Background(), c.Argv)
	command.Dir = c.Dir
	command.Stderr = c.Stderr
	command.SysProcAttr = platform.OwnGroup() // Ctrl-C must reach only the checker, which stops its clients
	command.WaitDelay = outputGrace
	stdin, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	return &HelperProcess{
		Stdin: stdin, Stdout: stdout,
		Kill: func() { _ = platform.Kill(-command.Process.Pid, syscall.SIGKILL) }, // it may have exited
		Wait: func() string {
			_ = command.Wait() // the state has the result
			return command.ProcessState.String()
		},
	}, nil
}
