//go:build linux && amd64

package supervisor

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file handles threads that do not stop. A thread that sends a request to a FUSE server sleeps inside the kernel,
// where no filter sees it. It then counts as blocked, and the other threads run until the server answers. That may take
// as long as the server likes, so a slow or stalled disk holds up only the threads that use it.

// await waits until a running thread stops or ends. It reports false if the thread has blocked, or the run has ended.
func (s *supervisor) await(t *thread) (status unix.WaitStatus, hasStopped bool) {
	var watch watch
	// Only a signal ends a blocking wait. One comes with each request of FUSE, and from the timer.
	polls := t.state == blocked
	for pause := 10 * time.Microsecond; !s.hasEnded; {
		options := 0
		if polls {
			options = unix.WNOHANG
		}
		id, status, errno := tracee.Wait(t.ID, options)
		if id != 0 {
			return status, true
		}
		if errno != 0 && errno != unix.EINTR {
			s.giveUp(fmt.Errorf("wait for a thread of %s: %w", t.process.name, errno))
		}
		if s.job.ServesFUSE && s.isBlocked(t, &watch) {
			t.state = blocked
			return 0, false
		}
		s.checkProgress(t, &watch)
		if polls {
			span := unix.NsecToTimespec(int64(pause))
			_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&span)), 0, 0)
			pause = min(pause*3/2, time.Millisecond)
		}
		polls = s.job.ServesFUSE
	}
	return 0, false
}

// watch has what was observed of a thread since it was resumed.
type watch struct {
	// sleepsIn is the function of the kernel in which it has slept since asleepSince.
	sleepsIn    string
	asleepSince time.Time

	lastCheck time.Time
	// firstUsage is its processor time at the first check, and lastUsage that at the last one.
	firstUsage, lastUsage time.Duration
	// idleChecks counts the checks in a row between which it has slept.
	idleChecks int
}

// The real time for which a thread must have slept to count as blocked, if the place leaves doubt about the reason.
const (
	// shortPatience applies to an operation on a file, whose lock a blocked thread may hold.
	shortPatience = 10 * time.Millisecond
	// longPatience applies to a page or a lock for which a thread may also wait because of the real machine.
	longPatience = 500 * time.Millisecond
)

// isBlocked reports whether a thread sleeps in the kernel until another traced thread does something.
func (s *supervisor) isBlocked(t *thread, w *watch) bool {
	function := string(t.File("wchan"))
	if function != w.sleepsIn {
		w.sleepsIn = function
		w.asleepSince = time.Now()
	}
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(function, part) })
	}
	asleep := time.Since(w.asleepSince)
	isUnchanged := t.state == blocked && t.blockedIn == function
	var isCertain bool
	switch {
	case function == "" || function == "0" || has("ptrace", "fuse_dev", "exit"): // it runs, or is about to be reported
	case has("request_wait_answer", "fuse_", "seccomp_"):
		isCertain = true
	case t.process.fuseDevice != 0: // a server waits for no page and no lock of its own files
	case has("folio_wait", "wait_on_page", "lock_page", "folio_lock"):
		isCertain = isUnchanged || s.hasUnreadRequest() || asleep > longPatience
	case slices.ContainsFunc(s.threads, func(other *thread) bool { return other != t && other.state == blocked }):
		isCertain = isUnchanged || t.usesFile && asleep > shortPatience || has("rwsem", "lock") && asleep > longPatience
	}
	if !isCertain {
		return false
	}
	if t.state != blocked {
		s.hurryMonitor(t.process)
		if s.trace != nil {
			fmt.Fprintf(s.trace, "%d/%d blocks in %s\n", t.process.innerID, t.innerID, function)
		}
	}
	t.blockedIn = function
	return true
}

// hasUnreadRequest reports whether a FUSE server has a request that it has not read yet.
func (s *supervisor) hasUnreadRequest() bool {
	for _, p := range s.processes {
		if p.fuseDevice == 0 || p.nameOf(uint64(p.fuseDevice)) != fuseDevice {
			continue
		}
		device := []unix.PollFd{{Fd: int32(p.copyDescriptor(p.fuseDevice)), Events: unix.POLLIN}}
		anyReady(device)
		closeDescriptor(int(device[0].Fd))
		if device[0].Revents == unix.POLLIN {
			return true
		}
	}
	return false
}

// settle waits until every blocked thread has either stopped or is still blocked. It follows everything that may wake
// one, so that such a thread never runs beside another.
func (s *supervisor) settle() {
	if !s.job.ServesFUSE {
		return
	}
	// A thread may wake one that was examined before it, so one pass without a change is not enough for several.
	for quietPasses := 0; !s.hasEnded; {
		var all []*thread
		for _, t := range s.threads {
			if t.state == blocked {
				all = append(all, t)
			}
		}
		if quietPasses >= min(len(all), 2) {
			return
		}
		quietPasses++
		for _, t := range all {
			if t.state != blocked {
				continue
			}
			if status, hasStopped := s.await(t); hasStopped {
				s.handleStop(t, status)
				quietPasses = 0
			}
		}
	}
}

const fuseDevice = "/dev/fuse"

// watchFUSE lets each request on a device of FUSE interrupt the wait of the tracer. own is a copy of the descriptor.
func (s *supervisor) watchFUSE(p *process, fd uint64, own int) {
	if p.fuseDevice == int(fd) {
		return
	}
	p.fuseDevice = int(fd)
	const ownerIsThread = 0 // F_OWNER_TID
	owner := [2]int32{ownerIsThread, int32(unix.Gettid())}
	// If any of this fails, the timer interrupts the wait a little later.
	_, _, _ = unix.RawSyscall(unix.SYS_FCNTL, uintptr(own), unix.F_SETOWN_EX, uintptr(unsafe.Pointer(&owner)))
	_, _ = unix.FcntlInt(uintptr(own), unix.F_SETSIG, int(wakeSignal))
	_, _ = unix.FcntlInt(uintptr(own), unix.F_SETFL, statusFlags(own)|unix.O_ASYNC)
}

// answerBlocked performs a call with which a server answers a blocked thread.
func (s *supervisor) answerBlocked(t *thread) bool {
	hasFinished := s.finishCall(t)
	s.settle()
	return hasFinished
}

// useNotification handles the calls of seccomp_unotify(2), by which an agent learns that a node calls sync.
func (s *supervisor) useNotification(t *thread) bool {
	if uint32(t.Arg(1)) == unix.SECCOMP_IOCTL_NOTIF_SEND {
		return s.answerBlocked(t)
	}
	if !t.hasWaited && t.borrow(t.Arg(0), unix.POLLIN) < 0 {
		return true
	}
	if anyReady(t.watched) {
		return t.watched[0].Revents&unix.POLLIN != 0 || t.fail(unix.ENOENT)
	}
	s.hurryMonitor(t.process)
	return s.waitOrAnswer(t, noDeadline, 0)
}

// The limits for a thread that does not stop. Neither depends on the load of the machine.
const (
	checkInterval = 100 * time.Millisecond
	// maxComputation is processor time.
	maxComputation = 10 * time.Second
	// maxSleepChecks applies to a sleep that a signal could end, and maxDiskChecks to any other, as for a real disk.
	maxSleepChecks = 25
	maxDiskChecks  = 600
)

// checkProgress ends the run if a thread spins, or sleeps in a call that the supervisor does not know. To interrupt it
// instead would make the run depend on real time.
func (s *supervisor) checkProgress(t *thread, w *watch) {
	now := time.Now()
	if w.lastCheck.IsZero() {
		w.lastCheck = now
	}
	if now.Sub(w.lastCheck) < checkInterval {
		return
	}
	w.lastCheck = now
	usage := t.process.processorTime()
	if w.firstUsage == 0 {
		w.firstUsage = usage
	}
	state := t.File("status").Text("State")
	w.idleChecks++
	if usage != w.lastUsage || strings.HasPrefix(state, "R") {
		w.idleChecks = 0
	}
	w.lastUsage = usage
	switch {
	case usage-w.firstUsage > maxComputation:
		s.giveUp(fmt.Errorf("a thread of %s has computed for %s without a system call. The supervisor runs one thread at "+
			"a time, so a loop that waits for another thread never ends: let it call sched_yield or sleep, or test the "+
			"program with real processes", t.process.name, maxComputation))
	case w.idleChecks > maxDiskChecks || w.idleChecks > maxSleepChecks && strings.HasPrefix(state, "S"):
		number, _, _ := strings.Cut(string(t.File("syscall")), " ")
		s.giveUp(fmt.Errorf("a thread of %s waits in the system call %s (in the kernel's function %s), which the "+
			"supervisor does not support: avoid that call, or test the program with real processes", t.process.name,
			callName(number), t.File("wchan")))
	}
}

// processorTime returns the real processor time of a process. Only one of its threads can add to it at a time.
func (p *process) processorTime() time.Duration {
	const scheduledTime = 2 // CPUCLOCK_SCHED, see clock_getcpuclockid(3)
	var usage unix.Timespec
	_ = unix.ClockGettime(int32(^p.pid<<3|scheduledTime), &usage) // a process that has ended uses none
	return time.Duration(usage.Nano())
}

// callName returns the name of a call that can block and has no handler, or else its number.
func callName(number string) string {
	for call, name := range map[int]string{
		unix.SYS_OPEN: "open", unix.SYS_OPENAT: "openat", unix.SYS_SEMOP: "semop", unix.SYS_MSGRCV: "msgrcv",
		unix.SYS_MSGSND: "msgsnd", unix.SYS_CONNECT: "connect", unix.SYS_CLOSE: "close", unix.SYS_IOCTL: "ioctl",
		unix.SYS_RECVMMSG: "recvmmsg", unix.SYS_TEE: "tee", unix.SYS_VMSPLICE: "vmsplice", unix.SYS_SPLICE: "splice",
	} {
		if fmt.Sprint(call) == number {
			return name
		}
	}
	return "with the number " + number
}
