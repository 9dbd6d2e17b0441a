package tree

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

const (
	stopAttempt = 50 * time.Millisecond // for a process to stop; each further attempt waits that much longer
	sudoTimeout = 5 * time.Second
)

// ErrUnreachable means that this process has no right to send a signal to a member of a tree.
var ErrUnreachable = errors.New("the agent may not send it signals")

// Signal sends a signal to this process alone. It is no error if the process has ended.
func (p Process) Signal(signal syscall.Signal) error {
	if !p.Runs() {
		return nil
	}
	switch err := platform.Kill(p.Pid, signal); {
	case errors.Is(err, syscall.EPERM):
		user, _, _ := strings.Cut(StatusField(p.Pid, "Uid"), "\t")
		return fmt.Errorf("%s runs as user %s and the agent as user %d, so %w: start the system without sudo or su, "+
			"or run the agent as root", p, user, os.Getuid(), ErrUnreachable)
	case errors.Is(err, syscall.ESRCH):
		return nil
	default:
		return err
	}
}

// signalEach sends a signal to processes, in their order. A user who may start a system with sudo may usually end it
// that way too, so that is tried for the processes of other users. Signal 0 only checks that all can be reached.
func signalEach(processes []Process, signal syscall.Signal) (problem error) {
	var refused []Process
	for _, p := range processes {
		if err := p.Signal(signal); err != nil {
			refused = append(refused, p)
			problem = err
		}
	}
	if problem == nil {
		return nil
	}
	args := []string{"-n", "kill", "-" + strconv.Itoa(int(signal))}
	for _, p := range refused {
		args = append(args, strconv.Itoa(p.Pid))
	}
	ctx, cancel := context.WithTimeout(context.Background(), sudoTimeout)
	defer cancel()
	if exec.CommandContext(ctx, "sudo", args...).Run() == nil {
		return nil
	}
	// kill(1) also fails if one of them has ended meanwhile.
	left := slices.DeleteFunc(slices.Clone(refused), func(p Process) bool { return !p.Runs() })
	if len(left) < len(refused) {
		return signalEach(left, signal)
	}
	return fmt.Errorf("%w, or allow it sudo -n kill", problem)
}

// Reachable returns an error unless signals reach every member of the tree.
func (p Process) Reachable() error { return signalEach(p.Members(), 0) }

// Kill kills every member of the tree, and waits until its root has ended. Parents are killed first, so that none of
// them restarts a child.
func (p Process) Kill(ctx context.Context) (err error) {
	ended := poll(ctx, func() bool {
		err = signalEach(p.Members(), syscall.SIGKILL)
		return err != nil || !p.Runs()
	})
	if !ended {
		return fmt.Errorf("%v still run after SIGKILL: %w", p.Members(), context.Cause(ctx))
	}
	return err
}

// Pause stops every member of the tree, and returns the number of their threads when all are stopped.
//
// A process in vfork(2) cannot stop before its child has called exec, and a CPU limit may have stopped that child
// already. So after an attempt that takes too long the tree runs for a moment.
func (p Process) Pause(ctx context.Context) (threads int, err error) {
	if err := p.Reachable(); err != nil {
		return 0, err
	}
	for n := time.Duration(1); ; n++ {
		threads, err = p.stopAll(ctx, n*stopAttempt)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return threads, err
		}
		if err := p.continueAll(); err != nil {
			return 0, err
		}
		time.Sleep(n * time.Millisecond)
	}
}

// stopAll stops a process only when its parent has stopped. Otherwise a shell with job control would see its child
// stop, and continue with its next command. A stopped process cannot fork, so the search ends.
func (p Process) stopAll(ctx context.Context, timeout time.Duration) (threads int, err error) {
	done := make(map[Process]bool)
	for found := true; found; {
		found = false
		for _, member := range p.Members() {
			if done[member] {
				continue
			}
			done[member] = true
			found = true
			if err := signalEach([]Process{member}, platform.SIGSTOP); err != nil {
				return 0, err
			}
			attempt, cancel := context.WithTimeout(ctx, timeout) // which does not include the time of sudo
			all, err := member.awaitThreads(attempt, func(stopped, all int) bool { return stopped == all })
			cancel()
			if err != nil {
				return 0, err
			}
			threads += all
		}
	}
	return threads, nil
}

// continueAll continues children first, so that no parent sees a stopped child.
func (p Process) continueAll() error {
	members := p.Members()
	slices.Reverse(members)
	return signalEach(members, platform.SIGCONT)
}

// Resume continues every member of the tree, and returns the number of their threads when none is stopped.
func (p Process) Resume(ctx context.Context) (threads int, err error) {
	if err := p.continueAll(); err != nil && !errors.Is(err, ErrUnreachable) { // what is unreachable was not stopped
		return 0, err
	}
	for _, member := range p.Members() {
		all, err := member.awaitThreads(ctx, func(stopped, _ int) bool { return stopped == 0 })
		if err != nil {
			return 0, err
		}
		threads += all
	}
	return threads, nil
}

func (p Process) awaitThreads(ctx context.Context, reached func(stopped, all int) bool) (all int, err error) {
	stopped := 0
	if poll(ctx, func() bool {
		stopped, all = Threads(p.Pid)
		return reached(stopped, all)
	}) {
		return all, nil
	}
	return 0, fmt.Errorf("%d of %d threads of %s are stopped: %w", stopped, all, p, context.Cause(ctx))
}

// poll reports whether a condition became true before ctx ended. The first polls follow each other quickly, because a
// signal takes effect within microseconds on an idle machine.
func poll(ctx context.Context, holds func() bool) bool {
	for wait := 50 * time.Microsecond; !holds(); wait = min(2*wait, 5*time.Millisecond) {
		if ctx.Err() != nil {
			return false
		}
		time.Sleep(wait)
	}
	return true
}

// Ignores reports whether the process has told the kernel to discard a signal.
func (p Process) Ignores(signal syscall.Signal) bool {
	has := func(field string) bool {
		mask, _ := strconv.ParseUint(StatusField(p.Pid, field), 16, 64)
		return mask&(1<<(signal-1)) != 0
	}
	return has("SigIgn") && !has("SigBlk") // a blocked signal is queued nevertheless, for sigwait(3)
}
