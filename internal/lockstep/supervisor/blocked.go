//go:build linux && amd64

package supervisor

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file handles threads that do not stop. A thread that sends a request to a FUSE server sleeps inside the kernel,
// where no filter sees it. It then counts as blocked, and the other threads run until the server answers. That may take
// as long as the server likes, so a slow or stalled disk holds up only the threads that use it.

// await waits until a running thread stops or ends. It reports false if the thread has blocked, or the run has ended.
// It loads the registers of a thread that has stopped at a trap.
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
		if tracee.Event(status) == unix.PTRACE_EVENT_SECCOMP {
			t.LoadRegs()
		}
		if id != 0 {
			return status, true
		}
		if errno != 0 && errno != unix.EINTR {
			s.giveUp(fmt.Errorf("wait for a thread of %s: %w", t.process.name, errno))
		}
		if s.job.ServesFUSE && s.noticeBlock(t) {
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

// noticeBlock reports whether a thread that was resumed is blocked now, and records that.
func (s *supervisor) noticeBlock(t *thread) bool {
	function := string(t.File("wchan"))
	if t.state == blocked && t.blockedIn == function {
		return true
	}
	place := placeOf(function)
	if !s.sleepOf(t, place).isBlock() {
		return false
	}
	if t.state != blocked {
		s.hurryMonitor(t.process)
		if s.trace != nil {
			fmt.Fprintf(s.trace, "%d/%d blocks in %s\n", t.process.innerID, t.innerID, function)
		}
	}
	if place != forAnswer && !t.usesFUSE && !t.process.isDying {
		// It shares its page or lock with another thread, and has no end of a call at which it would stop.
		t.owesStop = unix.Tgkill(t.process.pid, t.ID, unix.SIGSTOP) == nil
	}
	t.state = blocked
	t.blockedIn = function
	return true
}

// place says what a thread waits for in the kernel.
type place int

const (
	forMachine place = iota // it runs, or waits for something that needs no traced thread
	forAnswer               // of a server
	forPage                 // of a file
	forLock                 // or for anything else
)

// placeOf classifies the function of the kernel in which a thread sleeps.
func placeOf(function string) place {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(function, part) })
	}
	switch {
	case function == "" || function == "0" || has("ptrace", "fuse_dev", "exit"):
		return forMachine
	case has("request_wait_answer", "fuse_", "seccomp_"):
		return forAnswer
	case has("folio_wait", "wait_on_page", "lock_page", "folio_lock"):
		return forPage
	case has("rcu", "expand_f", "reclaim", "flush_work", "migration", "compact", "percpu", "pcpu"):
		return forMachine
	}
	return forLock
}

// kernelSleep has the facts that tell why a thread sleeps in the kernel. None of them is a real time, so the load of
// the machine changes only how long the supervisor waits for a thread that is not blocked.
type kernelSleep struct {
	place              place
	usesFUSE, mapsFUSE bool
	// The other blocked threads: of any process, of the same process, and those of them that are in no call on a file.
	others, siblings, siblingsInMemory int
	hasUnreadRequest                   bool
}

func (s *supervisor) sleepOf(t *thread, where place) kernelSleep {
	sleep := kernelSleep{place: where, usesFUSE: t.usesFUSE, mapsFUSE: t.process.mapsFUSE}
	sleep.hasUnreadRequest = where == forPage && sleep.mapsFUSE && s.hasUnreadRequest()
	for _, other := range s.threads {
		if other == t || other.state != blocked {
			continue
		}
		sleep.others++
		if other.process == t.process {
			sleep.siblings++
			if !other.usesFUSE {
				sleep.siblingsInMemory++
			}
		}
	}
	return sleep
}

// isBlock reports whether the sleep lasts until another traced thread does something.
func (k kernelSleep) isBlock() bool {
	switch {
	case k.place == forMachine || k.place == forAnswer:
		return k.place == forAnswer
	case k.usesFUSE: // only a server completes a page of such a file, and only a traced thread can hold its locks
		return k.place == forPage || k.others > 0
	case !k.mapsFUSE:
		return false
	case k.place == forPage: // it has asked for the page, or another thread of its process has
		return k.hasUnreadRequest || k.siblings > 0
	}
	return k.siblingsInMemory > 0 // which hold the lock of the memory map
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
		all := lists.Filter(s.threads, func(t *thread) bool { return t.state == blocked })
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
