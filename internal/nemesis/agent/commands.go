package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const (
	commandOutput = 32 << 10               // bytes that are kept
	commandDelay  = 100 * time.Millisecond // for processes that a command left behind to close its output
)

// stopSignals are the signals that can ask a process to exit.
var stopSignals = map[string]syscall.Signal{
	"": syscall.SIGTERM, "TERM": syscall.SIGTERM, "INT": syscall.SIGINT, "QUIT": syscall.SIGQUIT,
	"HUP": syscall.SIGHUP, "USR1": platform.SIGUSR1, "USR2": platform.SIGUSR2,
}

// beside runs a command with the directory and environment of a process, which need not run.
func (s *supervisor) beside(ctx context.Context, r Run) (RunReply, error) {
	p, err := s.find(r.Process, false)
	if err != nil {
		return RunReply{}, fmt.Errorf("run %s: %w", r.Argv[0], err)
	}
	return runBeside(ctx, p.lastSpec(), r.Argv, r.Limit, s.mark)
}

// stopByCommand runs the command that ends a process. The process may end before or after the command.
func stopByCommand(ctx context.Context, spec clusters.Process, limit time.Duration, mark *commandMark) error {
	reply, err := runBeside(ctx, spec, spec.Stop.Argv, limit, mark)
	if err == nil && reply.Status != 0 {
		err = fmt.Errorf("%s: exit status %d: %s", strings.Join(spec.Stop.Argv, " "), reply.Status,
			strings.TrimSpace(reply.Output))
	}
	return err
}

// runBeside runs a command to its end, or kills it and its children. The command does not outlive the agent.
func runBeside(
	ctx context.Context, spec clusters.Process, argv []string, limit time.Duration, mark *commandMark,
) (RunReply, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("killed: it still ran after %s", limit))
	defer cancel()
	command := guest.Command(ctx, argv)
	output := &head{most: commandOutput}
	command.Dir, command.Env, command.Stdout, command.Stderr = spec.Dir, append(os.Environ(), spec.Env...), output, output
	if spec.Rotate != "" { // the command must not truncate what the process writes
		command.Env = slices.DeleteFunc(command.Env, func(variable string) bool {
			return strings.HasSuffix(variable, "="+spec.Rotate)
		})
	}
	command.Env = append(command.Env, mark.variable)
	mark.used.Store(true)
	command.WaitDelay = commandDelay
	command.SysProcAttr = ownGroup()
	if err := tree.RunAs(command, spec.User); err != nil {
		return RunReply{}, fmt.Errorf("run %s: %w", argv[0], err)
	}
	command.Cancel = func() error {
		killGroup(command.Process.Pid)
		return nil
	}
	runtime.LockOSThread() // the kernel kills the command when the thread that started it ends
	defer runtime.UnlockOSThread()
	err := command.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && ctx.Err() == nil || errors.Is(err, exec.ErrWaitDelay) {
		err = nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return RunReply{}, fmt.Errorf("run %s: %w", strings.Join(argv, " "), err)
	}
	return RunReply{
		Status: command.ProcessState.ExitCode(), Output: strings.ToValidUTF8(string(output.kept), "\uFFFD"),
	}, nil
}

// commandMark is in the environment of each command of a session, so that a daemon which it starts can be found at the
// end. Commands are too frequent for a keeper each.
type commandMark struct {
	variable string
	used     atomic.Bool
}

func newCommandMark() *commandMark { return &commandMark{variable: "CAPSIZE_AGENT=" + rand.Text()} }

// killMarked kills what the commands have left running.
func (m *commandMark) killMarked() {
	if !m.used.Load() {
		return
	}
	for pid, stat := range tree.All() {
		environment, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid)) // that of another user is not ours
		if slices.Contains(strings.Split(string(environment), "\x00"), m.variable) {
			_ = Life{pid, stat.Start}.kill() // it may have ended
		}
	}
}

// head keeps the beginning of what is written to it.
type head struct {
	most int
	kept []byte
}

func (h *head) Write(p []byte) (int, error) {
	h.kept = append(h.kept, p[:min(len(p), h.most-len(h.kept))]...)
	return len(p), nil
}
