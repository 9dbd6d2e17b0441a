//go:build linux && amd64

package supervisor

import (
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

func bitOf(signal unix.Signal) uint64 { return 1 << (signal - 1) }

// notify makes a thread that waits in a call look for signals.
func (t *thread) notify() {
	t.wasSignaled = true
	if t.handler != nil {
		t.mayHaveSignal = true
		t.wake()
	}
}

// noticeSignals notifies the threads of all processes for which a signal is pending.
func (s *supervisor) noticeSignals() {
	for _, p := range s.processes {
		if !p.isDying && p.threads[0].File("status").Number("ShdPnd", 16) != 0 {
			p.notify()
		}
	}
}

func (p *process) notify() {
	for _, t := range p.threads {
		t.notify()
	}
}

// pendingSignals returns the signals that are pending for a thread or its process.
func pendingSignals(status tracee.Fields) uint64 {
	return status.Number("SigPnd", 16) | status.Number("ShdPnd", 16)
}

// hasSignal reports whether a signal is pending that would interrupt the call of the thread.
func (t *thread) hasSignal() bool {
	status := t.File("status")
	masked := status.Number("SigBlk", 16)
	if address := t.maskOfCall(); address != 0 {
		masked = t.Load[uint64](address)
	}
	harmless := bitOf(unix.SIGCHLD) | bitOf(unix.SIGURG) | bitOf(unix.SIGWINCH) | bitOf(unix.SIGCONT)
	ignored := status.Number("SigIgn", 16) | harmless&^status.Number("SigCgt", 16)
	return pendingSignals(status)&^masked&^ignored != 0
}

// maskOfCall returns the address of the signal mask that applies during the call of the thread, or 0.
func (t *thread) maskOfCall() uint64 {
	switch t.Call() {
	case unix.SYS_RT_SIGSUSPEND:
		return t.Arg(0)
	case unix.SYS_PPOLL:
		return t.Arg(3)
	case unix.SYS_EPOLL_PWAIT, unix.SYS_EPOLL_PWAIT2:
		return t.Arg(4)
	case unix.SYS_PSELECT6:
		return t.Load[uint64](t.Arg(5))
	}
	return 0
}

// awaitSignal handles pause, sigsuspend and sigtimedwait, which the kernel performs once their signal is pending.
func (s *supervisor) awaitSignal(t *thread) bool {
	t.mayHaveSignal = true // one may have come while it was masked
	if t.Call() != unix.SYS_RT_SIGTIMEDWAIT {
		return s.waitOrAnswer(t, noDeadline, 0)
	}
	if pendingSignals(t.File("status"))&t.Load[uint64](t.Arg(0)) != 0 {
		return true
	}
	return s.waitOrAnswer(t, s.after(t, t.loadTime(t.Arg(2), nanoseconds)), -int64(unix.EAGAIN))
}

// sendSignal completes all effects of a signal before any thread runs again.
func (s *supervisor) sendSignal(t *thread) bool {
	target, signal := int(int32(t.Arg(0))), unix.Signal(t.Arg(1))
	var receiver *thread
	switch t.Call() {
	case unix.SYS_TGKILL, unix.SYS_RT_TGSIGQUEUEINFO:
		signal = unix.Signal(t.Arg(2))
		receiver = s.findThread(int(int32(t.Arg(1))))
	case unix.SYS_TKILL:
		receiver = s.findThread(target)
	case unix.SYS_PIDFD_SEND_SIGNAL:
		target = int(t.File("fdinfo/"+descriptorName(t.Arg(0))).Number("NSpid", 10))
	}
	if signal == 0 {
		return true
	}
	if signal == unix.SIGSTOP || signal == unix.SIGCONT {
		// The kernel would stop each thread only when it runs, and the sender expects to see all of them stopped.
		if s.setPaused(t, target, receiver, signal == unix.SIGSTOP) && signal == unix.SIGSTOP {
			return t.answer(0)
		}
	}
	if !s.finishCall(t) {
		return false
	}
	switch {
	case signal == unix.SIGKILL:
		s.buryKilled()
	case receiver != nil:
		receiver.notify()
	default:
		s.noticeSignals()
	}
	s.settle()
	return true
}

// setPaused pauses or resumes the processes that the target of kill(2) names, and reports whether there are any.
func (s *supervisor) setPaused(sender *thread, target int, receiver *thread, isPaused bool) (hasFound bool) {
	groupOf := func(p *process) int { return int(p.threads[0].File("status").Number("NSpgid", 10)) }
	if receiver != nil {
		target = receiver.process.innerID
	} else if target == 0 {
		target = -groupOf(sender.process)
	}
	for _, p := range s.processes {
		if !p.isDying && (p.innerID == target || target < 0 && groupOf(p) == -target) {
			p.isPaused = isPaused
			hasFound = true
		}
	}
	return hasFound
}

// receiveSignal handles a thread that has stopped because a signal is about to be delivered.
func (s *supervisor) receiveSignal(t *thread, signal unix.Signal) {
	switch signal {
	case unix.SIGSTOP:
		t.process.isPaused = t.process.isPaused || !t.owesStop
		t.owesStop = false
	case unix.SIGTSTP, unix.SIGTTIN, unix.SIGTTOU:
		if t.File("status").Number("SigCgt", 16)&bitOf(signal) == 0 {
			t.process.isPaused = true
			return
		}
		t.signal = signal
	default:
		t.signal = signal
	}
}
