//go:build linux && amd64

package supervisor

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

func (s *supervisor) inspectionTime() int64 { return s.job.Inspection.At.UnixNano() - s.epoch }

// inspect ends the run, and hands a process to a debugger. A thread can have only one tracer, so the supervisor stops
// the process with a signal and detaches from it. It cannot continue afterwards, because nobody answers its calls.
func (s *supervisor) inspect(inspection *job.Inspection, next *thread) {
	var chosen *process
	for _, p := range s.processes {
		isThere := !p.isDying && strings.HasPrefix(p.threads[0].Link("cwd")+"/", inspection.Directory+"/")
		if !isThere || p.file == s.root.file {
			continue
		}
		if p == next.process {
			chosen = p
			fmt.Printf("the thread %d was about to continue, and the debugger calls it LWP %d\n", next.innerID, next.ID)
			break
		}
		if chosen == nil || len(p.threads) >= len(chosen.threads) {
			chosen = p
		}
	}
	if chosen == nil {
		s.giveUp(fmt.Errorf("no process runs in %s at that time", inspection.Directory))
		return
	}
	if slices.ContainsFunc(chosen.threads, func(t *thread) bool { return t.state == blocked }) {
		s.giveUp(fmt.Errorf("%s waits for its disk at that time, so no debugger can stop it: choose another time",
			chosen.name))
		return
	}
	for _, t := range chosen.threads {
		if t.handler != nil { // otherwise the kernel would perform the call, with a real timeout
			t.fail(unix.EINTR)
		}
		t.ClearBreakpoint()
		_ = unix.Tgkill(chosen.pid, t.ID, unix.SIGSTOP) // the thread is stopped, so it exists
		t.Resume(unix.PTRACE_DETACH, 0)
	}
	if err := runInForeground(slices.Concat(inspection.Command, []string{strconv.Itoa(chosen.pid)})); err != nil {
		s.giveUp(fmt.Errorf("run %s: %w", inspection.Command[0], err))
	}
	s.result.WasInspected = true
	s.hasEnded = true
}

// runInForeground runs a debugger, and lends it the terminal if there is one. Otherwise a Ctrl-C that is meant for the
// debugger would also end the caller of the supervisor.
func runInForeground(argv []string) error {
	const terminal = 0 // the standard input
	command := exec.Command(argv[0], argv[1:]...)
	command.Stdin = os.Stdin
	command.Stdout = os.Stdout
	command.Stderr = os.Stdout
	if group, err := unix.IoctlGetInt(terminal, unix.TIOCGPGRP); err == nil && group == unix.Getpgrp() {
		// The shell could not resume a suspended debugger, and this process takes the terminal back from the background.
		signal.Ignore(unix.SIGTSTP, unix.SIGTTOU)
		command.SysProcAttr = &syscall.SysProcAttr{Foreground: true, Ctty: terminal}
		defer func() { _ = unix.IoctlSetPointerInt(terminal, unix.TIOCSPGRP, group) }() // the terminal may be gone
	}
	return command.Run()
}
