//go:build linux && amd64

package supervisor

import (
	"golang.org/x/sys/unix"
)

// This file handles SIGSTOP and SIGCONT. The kernel would stop each thread only when it runs, so the supervisor merely
// does not run a paused process, and does what the kernel does at a stop.

// The values of si_code with which a parent learns what has happened to its child.
const (
	childStopped   = 5
	childContinued = 6
)

// childNews is what a call like waitpid can report of a child that has not ended. It is zero if there is nothing.
type childNews struct {
	code   int32
	signal unix.Signal
}

// pauseTarget pauses or resumes the processes that the target of kill(2) names, and reports whether there are any.
func (s *supervisor) pauseTarget(sender *thread, target int, receiver *thread, signal unix.Signal) (hasFound bool) {
	if receiver != nil {
		target = receiver.process.innerID
	} else if target == 0 {
		target = -sender.process.group()
	}
	for _, p := range s.processes {
		if !p.isDying && (p.innerID == target || target < 0 && p.group() == -target) {
			s.setPaused(p, signal)
			hasFound = true
		}
	}
	return hasFound
}

func (p *process) group() int { return int(p.threads[0].File("status").Number("NSpgid", 10)) }

// parentID returns the ID of the parent in the supervisor's namespace.
func (p *process) parentID() int { return int(p.threads[0].File("status").Number("PPid", 10)) }

// setPaused resumes a process for SIGCONT, and pauses it for any other signal.
func (s *supervisor) setPaused(p *process, signal unix.Signal) {
	if p.isPaused == (signal != unix.SIGCONT) {
		return
	}
	p.isPaused = !p.isPaused
	p.news = childNews{childContinued, signal}
	if p.isPaused {
		p.news.code = childStopped
		for _, t := range p.threads {
			t.interruptByPause()
		}
	}
	s.tellParent(p)
}

// interruptByPause ends a call that Linux does not restart after a stop, even without a handler (see signal(7)).
func (t *thread) interruptByPause() {
	if !t.hasWaited || t.deadline.clock == machineClock { // it does not sleep in the call
		return
	}
	// Go's runtime repeats this call itself, so no program sees the error. But with a single processor the error fixes
	// the order of the goroutines after the pause, which has hidden the stale reads of a deposed leader.
	if t.process.isGo && t.Call() == unix.SYS_EPOLL_PWAIT {
		return
	}
	switch t.Call() {
	case unix.SYS_EPOLL_WAIT, unix.SYS_EPOLL_PWAIT, unix.SYS_EPOLL_PWAIT2, unix.SYS_RT_SIGTIMEDWAIT, unix.SYS_IO_GETEVENTS:
	default:
		if !t.hasTimeout && t.done == 0 {
			return
		}
	}
	t.giveBack()
	t.wake()
	t.handler = func(_ *supervisor, t *thread) bool {
		if t.done > 0 {
			return t.answer(t.done)
		}
		return t.fail(unix.EINTR)
	}
}

// tellParent sends SIGCHLD for a process that was paused or resumed. The first program knows that already.
func (s *supervisor) tellParent(child *process) {
	const ignoresStops = 1 // SA_NOCLDSTOP
	parentID := child.parentID()
	for _, p := range s.processes {
		if p.pid != parentID || p.isDying || p.file == s.root.file {
			continue
		}
		if p.childAction.flags&ignoresStops == 0 {
			packed := uint64(child.innerID)<<32 | uint64(child.news.code)<<8 | uint64(child.news.signal)
			p.queueSignal(nil, signalInfo{signal: int32(unix.SIGCHLD), pid: ofChildNews, value: packed})
		}
		p.notify()
	}
}

// info returns the description of SIGCHLD for news of a child.
func (n childNews) info(child int) signalInfo {
	return signalInfo{
		signal: int32(unix.SIGCHLD), code: n.code, pid: uint32(child), uid: uint32(unix.Getuid()), value: uint64(n.signal),
	}
}

// unpackNews is the inverse of what [supervisor.tellParent] sends.
func unpackNews(packed uint64) signalInfo {
	return childNews{int32(uint8(packed >> 8)), unix.Signal(uint8(packed))}.info(int(packed >> 32))
}

// reportNews answers a call of wait4 or waitid that asks for stopped or continued children, and reports whether there
// was one.
func (s *supervisor) reportNews(t *thread, options uint64) bool {
	const stoppedStatus, continuedStatus = 0x7f, 0xffff // see wait(2)
	for _, p := range s.processes {
		isAsked := p.news.code == childStopped && options&unix.WSTOPPED != 0 ||
			p.news.code == childContinued && options&unix.WCONTINUED != 0
		if !isAsked || p.isDying || p.parentID() != t.process.pid || !t.waitsFor(p) {
			continue
		}
		news := p.news
		if options&unix.WNOWAIT == 0 {
			p.news = childNews{}
		}
		switch {
		case t.Call() == unix.SYS_WAITID:
			t.Store(t.Arg(2), news.info(p.innerID))
			return t.answer(0)
		case news.code == childStopped:
			t.Store(t.Arg(1), int32(news.signal)<<8|stoppedStatus)
		default:
			t.Store(t.Arg(1), int32(continuedStatus))
		}
		return t.answer(int64(p.innerID))
	}
	return false
}

// waitsFor reports whether a call of wait4 or waitid names a child.
func (t *thread) waitsFor(child *process) bool {
	const anyChild = -1
	target := int(int32(t.Arg(0)))
	if t.Call() == unix.SYS_WAITID {
		switch id := int(int32(t.Arg(1))); target {
		case unix.P_ALL:
			target = anyChild
		case unix.P_PGID:
			target = -id
		case unix.P_PIDFD:
			target = t.processOfDescriptor(t.Arg(1))
		default:
			target = id
		}
	}
	if target == 0 {
		target = -t.process.group()
	}
	return target == anyChild || target == child.innerID || target == -child.group()
}

// processOfDescriptor returns the ID of the process to which a pidfd refers.
func (t *thread) processOfDescriptor(fd uint64) int {
	return int(t.File("fdinfo/"+descriptorName(fd)).Number("NSpid", 10))
}
