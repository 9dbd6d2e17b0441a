//go:build linux && amd64

package supervisor

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

func (s *supervisor) inspectionTime() int64 { return s.job.Inspection.At.UnixNano() - s.epoch }

// inspect ends the run, and hands a process to a debugger. A thread can have only one tracer, so the supervisor stops
// the process with a signal and detaches from it. It cannot continue afterwards, because nobody answers its calls.
func (s *supervisor) inspect(inspection *job.Inspection) {
	var chosen *process
	for _, p := range s.processes {
		isThere := !p.isDying && strings.HasPrefix(p.threads[0].Link("cwd")+"/", inspection.Directory+"/")
		if isThere && p.file != s.root.file && (chosen == nil || len(p.threads) >= len(chosen.threads)) {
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
		_ = unix.Tgkill(chosen.pid, t.ID, unix.SIGSTOP) // the thread is stopped, so it exists
		t.Resume(unix.PTRACE_DETACH, 0)
	}
	command := exec.Command(inspection.Command[0], slices.Concat(inspection.Command[1:],
		[]string{strconv.Itoa(chosen.pid)})...)
	command.Stdin = os.Stdin
	command.Stdout = os.Stdout
	command.Stderr = os.Stdout
	if err := command.Run(); err != nil {
		s.giveUp(fmt.Errorf("run %s: %w", inspection.Command[0], err))
	}
	s.result.WasInspected = true
	s.hasEnded = true
}
