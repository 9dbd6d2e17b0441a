//go:build linux

package kernel

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// refusal is a call that has failed because it cannot be simulated.
type refusal struct {
	text  string // names the call and the line that made it
	errno syscall.Errno
}

// survivalTime is how long a process must run after a refusal to show that the program does not need the call.
const survivalTime = time.Second

// Refuse records that the process has tried something that fails because it cannot be simulated.
func (p *Process) Refuse(what string) {
	defer p.leave(p.enter())
	_ = p.refuse(what) // the caller returns the same error
}

// refuse records a refusal, and returns its error.
func (p *Process) refuse(what string) error { return p.refuseWith(syscall.ENOSYS, what) }

func (p *Process) refuseWith(errno syscall.Errno, what string) error {
	called, line := caller()
	r := refusal{what + " in " + called + line + " cannot be simulated, so it failed", errno}
	if slices.Contains(p.refusals, r) {
		return errno
	}
	p.refusals = append(p.refusals, r)
	p.host.limits[r.text] = true
	time.AfterFunc(survivalTime, func() {
		p.host.mu.Lock()
		defer p.host.mu.Unlock()
		if !p.ended {
			p.host.network.survived.Store(r.text, true)
		}
	})
	return errno
}

// Condensed replaces the refusals of several files that describe the machine by one sentence, because a library of
// metrics asks for many of them.
func Condensed(limits []string) []string {
	isOfMachine := func(limit string) bool {
		return strings.HasPrefix(limit, "the file /proc/") || strings.HasPrefix(limit, "the file /sys/")
	}
	files := lists.Filter(limits, isOfMachine)
	if len(files) < 2 {
		return limits
	}
	return append(slices.DeleteFunc(limits, isOfMachine), files[0]+", and so did other files in /proc or /sys")
}

// refuseOptional fails a call for which packages os and net have an alternative. It is a refusal only if the program
// makes the call itself.
func (p *Process) refuseOptional(trap uintptr) error {
	called, _ := caller()
	if strings.HasPrefix(called, "syscall.") || strings.HasPrefix(called, "golang.org/x/sys/") {
		return p.refuse(describeCall(trap))
	}
	return syscall.ENOSYS
}

// NoteServing notes that the host's process serves requests, so it has survived its refusals so far.
func (h *Host) NoteServing() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.process.refusals {
		h.network.survived.Store(r.text, true)
	}
}

// suspectedRefusal returns the refusal that may have ended the process, or "". A refusal that a process of the cluster
// has survived is none, unless the last output quotes its error. ENOENT is too common to mean the refusal.
func (p *Process) suspectedRefusal() string {
	p.host.mu.Lock()
	defer p.host.mu.Unlock()
	for _, r := range slices.Backward(p.refusals) {
		_, survived := p.host.network.survived.Load(r.text)
		quoted := r.errno != syscall.ENOENT && bytes.Contains(p.lastWrite, []byte(r.errno.Error()))
		if quoted || !survived {
			return r.text
		}
	}
	return ""
}

// caller returns the function that the program has called to make a system call, and the line that did so as a suffix.
func caller() (called, line string) {
	var counters [64]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(0, counters[:])])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		name, copied := strings.CutPrefix(frame.Function, protocol.CopyPrefix)
		isProgram := copied || strings.HasPrefix(name, "main.")
		if isProgram && !strings.HasPrefix(name, "golang.org/x/sys/") {
			return called, fmt.Sprintf(" (%s:%d)", frame.File, frame.Line)
		}
		called = name
	}
	return called, ""
}

// refusedCalls names the refused system calls that Go programs are known to make.
var refusedCalls = map[uintptr]string{
	unix.SYS_EPOLL_CREATE1: "epoll_create1", unix.SYS_EVENTFD2: "eventfd2", unix.SYS_INOTIFY_INIT1: "inotify_init1",
	unix.SYS_IO_URING_SETUP: "io_uring_setup", unix.SYS_IO_SETUP: "io_setup", unix.SYS_PPOLL: "ppoll",
	unix.SYS_PSELECT6: "pselect6", unix.SYS_TIMERFD_CREATE: "timerfd_create", unix.SYS_MEMFD_CREATE: "memfd_create",
	unix.SYS_MKNODAT: "mknodat", unix.SYS_EXECVE: "execve", unix.SYS_PRCTL: "prctl", unix.SYS_SENDMMSG: "sendmmsg",
	unix.SYS_RECVMMSG: "recvmmsg", unix.SYS_COPY_FILE_RANGE: "copy_file_range", unix.SYS_SENDFILE: "sendfile",
	unix.SYS_SPLICE: "splice", unix.SYS_PIDFD_OPEN: "pidfd_open",
}

func describeCall(trap uintptr) string {
	if name, known := refusedCalls[trap]; known {
		return "the system call " + name
	}
	return fmt.Sprintf("the system call %d", trap)
}
