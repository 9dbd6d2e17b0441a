//go:build linux && amd64

package supervisor

import (
	"unsafe"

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
	p.renewSignalFiles()
	p.chooseTaker()
}

// chooseTaker finds the thread that gets the next signal of a process. Linux prefers the main thread, on which programs
// in Python depend, but under a tracer any thread takes the signal that runs first.
func (p *process) chooseTaker() {
	p.taker = nil
	if len(p.threads) < 2 {
		return
	}
	pending := p.threads[0].File("status").Number("ShdPnd", 16)
	var lowest uint64
	for _, t := range p.threads {
		if pending == 0 {
			return
		}
		hasLeft := t.handler != nil && t.Call() == unix.SYS_EXIT
		if t.state != stopped || hasLeft {
			continue
		}
		wanted := pending & t.interruptingSignals(t.File("status"))
		if t.handler != nil && t.Call() == unix.SYS_RT_SIGTIMEDWAIT {
			wanted |= pending & t.Load[uint64](t.Arg(0))
		}
		if first := wanted & -wanted; first != 0 && (lowest == 0 || first < lowest) {
			lowest = first
			p.taker = t
		}
		pending &^= wanted
	}
}

// yieldsToTaker reports whether a thread must not run, because it would take a signal that is meant for another one.
// It does not wait for a taker that cannot run soon.
func (s *supervisor) yieldsToTaker(t *thread) bool {
	taker := t.process.taker
	return taker != nil && taker != t && taker.state == stopped && taker.wakeAt <= s.now+retryInterval
}

// pendingSignals returns the signals that are pending for a thread or its process.
func pendingSignals(status tracee.Fields) uint64 {
	return status.Number("SigPnd", 16) | status.Number("ShdPnd", 16)
}

// hasSignal reports whether a signal is pending that would interrupt the call of the thread.
func (t *thread) hasSignal() bool {
	status := t.File("status")
	return pendingSignals(status)&t.interruptingSignals(status) != 0
}

// interruptingSignals returns the signals that a thread neither masks nor ignores.
func (t *thread) interruptingSignals(status tracee.Fields) uint64 {
	masked := status.Number("SigBlk", 16)
	if address := t.maskOfCall(); address != 0 && t.handler != nil {
		masked = t.Load[uint64](address)
	}
	harmless := bitOf(unix.SIGCHLD) | bitOf(unix.SIGURG) | bitOf(unix.SIGWINCH) | bitOf(unix.SIGCONT)
	ignored := status.Number("SigIgn", 16) | harmless&^status.Number("SigCgt", 16)
	return ^(masked | ignored)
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

// awaitSignal handles pause and sigsuspend, which the kernel performs once their signal is pending.
func (s *supervisor) awaitSignal(t *thread) bool {
	t.mayHaveSignal = true // one may have come while it was masked
	return s.waitOrAnswer(t, noDeadline, 0)
}

// takeSignal handles sigtimedwait.
func (s *supervisor) takeSignal(t *thread) bool {
	if pendingSignals(t.File("status"))&t.Load[uint64](t.Arg(0)) == 0 {
		t.mayHaveSignal = true
		return s.waitOrAnswer(t, s.after(t, t.loadTime(t.Arg(2), nanoseconds)), -int64(unix.EAGAIN))
	}
	if !s.attempt(t, 1, tracee.ScratchAddress) {
		return false
	}
	if t.Result() > 0 {
		info := s.completeSignal(t.process, t.Load[signalInfo](tracee.ScratchAddress))
		t.Store(t.Arg(1), info)
	}
	return true
}

// setAction handles sigaction for the signals whose action the supervisor must know.
func (s *supervisor) setAction(t *thread) bool {
	action := t.Load[signalAction](t.Arg(1))
	if unix.Signal(t.Arg(0)) == unix.SIGCHLD {
		t.process.childAction = action
	} else {
		t.process.faultAction = action
	}
	return true
}

// expectSignals handles the calls that ask the kernel for signals from a socket, a file or a terminal.
func (s *supervisor) expectSignals(t *thread) bool {
	t.process.mayGetUnseenSignals = true
	return true
}

// noticeUnseenSignals notifies the processes that have got such a signal, and reports whether there are any.
func (s *supervisor) noticeUnseenSignals() (hasNoticed bool) {
	for _, p := range s.processes {
		if !p.mayGetUnseenSignals || p.isDying {
			continue
		}
		pending := p.threads[0].File("status").Number("ShdPnd", 16)
		if pending&^p.seenSignals != 0 {
			p.notify()
			hasNoticed = true
		}
		p.seenSignals = pending
	}
	return hasNoticed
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
		target = t.processOfDescriptor(t.Arg(0))
	}
	if signal == 0 {
		return true
	}
	if signal == unix.SIGSTOP || signal == unix.SIGCONT {
		hasFound := s.pauseTarget(t, target, receiver, signal)
		if hasFound && signal == unix.SIGSTOP {
			t.answer(0)
			t.handler = nil // a thread that has paused itself continues later
			return !t.process.isPaused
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
		receiver.process.renewSignalFiles()
	default:
		s.noticeSignals()
	}
	s.settle()
	return true
}

// receiveSignal handles a thread that has stopped because a signal is about to be delivered.
func (s *supervisor) receiveSignal(t *thread, signal unix.Signal) {
	switch signal {
	case unix.SIGSTOP:
		if !t.owesStop {
			s.setPaused(t.process, signal)
		}
		t.owesStop = false
		return
	case unix.SIGTSTP, unix.SIGTTIN, unix.SIGTTOU:
		if status := t.File("status"); (status.Number("SigCgt", 16)|status.Number("SigIgn", 16))&bitOf(signal) == 0 {
			s.setPaused(t.process, signal)
			return
		}
	case unix.SIGSEGV:
		if s.readCounter(t) {
			return
		}
	}
	t.signal = signal
	var info [1]signalInfo
	t.LoadSignal(tracee.Bytes(info[:]))
	if completed := s.completeSignal(t.process, info[0]); completed != info[0] {
		t.StoreSignal(tracee.Bytes([]signalInfo{completed}))
	}
}

// signalInfo is siginfo_t. A timer has its ID and overruns in place of pid and uid, and a child its status in value.
type signalInfo struct {
	signal, errno, code, _ int32
	pid, uid               uint32
	value                  uint64
	// childTimes are the processor times of a child.
	childTimes [2]int64
	_          [80]byte
}

// The values of signalInfo.code that are called SI_TIMER and SI_KERNEL.
const (
	fromTimer  = -2
	fromKernel = 0x80
)

// One process cannot send another the kinds of signal that the kernel sends, except for those of timers. So the
// supervisor sends them as signals of timers with these IDs, and completes them when they are taken.
const (
	ofAlarm     = 1<<32 - 1
	ofChildNews = 1<<32 - 2
)

// queueSignal sends a signal of the supervisor to a thread, or with nil to the whole process.
func (p *process) queueSignal(receiver *thread, info signalInfo) {
	info.code = fromTimer
	pid, signal := uintptr(p.pid), uintptr(info.signal)
	if receiver == nil {
		_, _, _ = unix.RawSyscall(unix.SYS_RT_SIGQUEUEINFO, pid, signal, uintptr(unsafe.Pointer(&info)))
		return
	}
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_TGSIGQUEUEINFO, pid, uintptr(receiver.ID), signal,
		uintptr(unsafe.Pointer(&info)), 0, 0)
}

// completeSignal is called when a thread takes a signal, and returns what the thread learns about it.
func (s *supervisor) completeSignal(p *process, info signalInfo) signalInfo {
	p.seenSignals &^= bitOf(unix.Signal(info.signal))
	overruns := s.releaseTimers(p, info)
	switch {
	case info.code == fromTimer && info.pid == ofAlarm:
		return signalInfo{signal: info.signal, code: fromKernel}
	case info.code == fromTimer && info.pid == ofChildNews:
		return unpackNews(info.value)
	case info.code == fromTimer:
		info.uid = uint32(overruns)
	case info.code > 0 && unix.Signal(info.signal) == unix.SIGCHLD:
		info.childTimes = [2]int64{}
	}
	return info
}
