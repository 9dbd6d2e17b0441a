//go:build linux && amd64

package supervisor

import (
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// state says where a thread is while the supervisor decides.
type state int

const (
	stopped state = iota // it continues only when the supervisor resumes it
	blocked              // it sleeps in the kernel until another traced thread answers it
	exiting              // it has stopped at its exit
	gone
)

type thread struct {
	tracee.Thread
	innerID int // in the namespace of the programs
	process *process
	state   state
	// signal is delivered when the thread continues.
	signal unix.Signal
	// clearedAtExit is the address of the futex for which pthread_join waits.
	clearedAtExit uint64
	// blockedIn is the function of the kernel in which a blocked thread sleeps.
	blockedIn string
	// usesFUSE is true during a call on a file that may be on FUSE.
	usesFUSE bool
	// owesStop is true if the supervisor has sent SIGSTOP to the blocked thread, so that it stops when it wakes.
	owesStop bool
	// wasSignaled is true if the thread may have a signal for a [signalFile].
	wasSignaled bool
	// delayedUntil is the end of a delay that the seed has chosen.
	delayedUntil int64
	// idleCalls counts the calls in a row with which the thread has polled for something, without waiting.
	idleCalls int
	// tried has the calls in the present round of a polling loop whose descriptors were not ready.
	tried []attempt
	// lookups counts the latest calls in a row that have only looked for a file.
	lookups int

	// spin is nil unless the thread has a breakpoint in a loop.
	spin *spin
	// nextRound is the round that the thread's latest spin repeats. It is nil if that spin has got a working breakpoint.
	nextRound round
	// preemptions counts those since its last other stop.
	preemptions int
	// wasPreempted is true if a preemption has come directly before its latest other stop.
	wasPreempted bool
	// running is nil unless the thread runs its own code, in which it may be interrupted for a look.
	running *watch
	// isInterrupted is true while the SIGSTOP for a look is pending.
	isInterrupted bool
	// owesStep is true if the thread has blocked during a single step, so that it stops with SIGTRAP when it wakes.
	owesStep bool
	effects
	call
}

// call is the state of the system call at which a thread has stopped. It is zero for any other stop.
type call struct {
	handler handler
	// wakeAt is the time until which the thread waits, or 0.
	wakeAt int64
	// hasWaited is true once the thread has waited in this call. Only then is deadline set.
	hasWaited bool
	deadline  deadline
	// watched has the supervisor's copies of the descriptors for which the thread waits.
	watched []unix.PollFd
	// borrowed has the numbers of the same descriptors in the process.
	borrowed []int32
	// mayHaveSignal is true if a signal was sent since the handler has last looked for one.
	mayHaveSignal bool
	// awaitsChild is true if the end of any process wakes the thread.
	awaitsChild bool
	futex       futexWait
	// isAtEnd is true if the thread has stopped at the end of its call, because of [supervisor.perform].
	isAtEnd bool
	transfer
}

func (t *thread) wake() { t.wakeAt = 0 }

func (t *thread) resume(request int) {
	t.Resume(request, t.signal)
	t.signal = 0
}

// answer skips the call, and gives it a result.
func (t *thread) answer(result int64) bool {
	t.Skip(result)
	return true
}

func (t *thread) fail(errno unix.Errno) bool { return t.answer(-int64(errno)) }

// borrow copies a descriptor of the thread for as long as its call lasts, and returns -1 if it has no such descriptor.
func (t *thread) borrow(fd uint64, events int16) int {
	own := t.process.copyDescriptor(int(int32(fd)))
	if own >= 0 {
		t.watched = append(t.watched, unix.PollFd{Fd: int32(own), Events: events})
		t.borrowed = append(t.borrowed, int32(fd))
	}
	return own
}

// giveBack closes the borrowed descriptors.
func (t *thread) giveBack() {
	for _, fd := range t.watched {
		closeDescriptor(int(fd.Fd))
	}
	t.watched = t.watched[:0]
	t.borrowed = t.borrowed[:0]
}

func (t *thread) endCall() {
	t.giveBack()
	t.call = call{watched: t.watched, borrowed: t.borrowed}
}

func closeDescriptor(fd int) { _, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0) }

func anyReady(fds []unix.PollFd) bool {
	for len(fds) > 0 {
		n, _, errno := unix.RawSyscall(unix.SYS_POLL, uintptr(unsafe.Pointer(&fds[0])), uintptr(len(fds)), 0)
		if errno != unix.EINTR {
			return errno == 0 && n > 0
		}
	}
	return false
}

// outcome is the result of [supervisor.wait].
type outcome int

const (
	waiting outcome = iota
	expired
	interrupted // a signal is pending that runs a handler or ends the process
)

// wait makes a thread wait until the deadline that its call had at first, unless that has passed or a signal has come.
func (s *supervisor) wait(t *thread, until deadline) outcome {
	if !t.hasWaited {
		t.hasWaited = true
		t.deadline = until
	}
	at := s.timeOf(t.process, t.deadline)
	if at <= s.now {
		return expired
	}
	if t.mayHaveSignal && t.hasSignal() {
		return interrupted
	}
	t.mayHaveSignal = false
	t.wakeAt = at
	if t.deadline.clock != machineClock {
		t.idleCalls = 0
	}
	return waiting
}

// waitOrAnswer is like wait, and gives the call a result if the deadline has passed.
func (s *supervisor) waitOrAnswer(t *thread, until deadline, afterDeadline int64) bool {
	switch s.wait(t, until) {
	case expired:
		return t.answer(afterDeadline)
	case interrupted:
		// Without a timeout the real call returns at once, and knows whether it is restarted after the handler.
		return t.deadline.at == never || t.fail(unix.EINTR)
	}
	return false
}

// pause makes a thread wait once in its call, despite signals and clock faults. It reports whether that is over.
func (s *supervisor) pause(t *thread, span int64) bool {
	t.mayHaveSignal = false
	return s.wait(t, deadline{machineClock, s.now + span}) == expired
}
