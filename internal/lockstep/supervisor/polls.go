//go:build linux && amd64

package supervisor

import (
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file handles the calls that wait for several descriptors.

// maxDescriptors bounds what is read for one call. The kernel refuses more than a process can have.
const maxDescriptors = 1 << 20

// watch borrows a descriptor for a call that waits for several. It reports false if the call will return at once,
// because the descriptor is not open, or is a file, which is always ready.
func (s *supervisor) watch(t *thread, fd uint64, events int16) bool {
	if s.job.ServesFUSE && s.mustNotCopy(t.process.nameOf(fd)) {
		return false
	}
	return t.borrow(fd, events) >= 0
}

// waitForAny waits for the descriptors that a thread has borrowed. It reports waiting, expired, or interrupted if the
// kernel can perform the call, because a descriptor is ready or a signal is pending.
func (s *supervisor) waitForAny(t *thread, timeout int64) outcome {
	if anyReady(t.watched) {
		t.idleCalls = 0
		return interrupted
	}
	if !t.hasWaited && t.maskOfCall() != 0 {
		t.mayHaveSignal = true // one may have come while it was masked
	}
	if timeout > 0 {
		return s.wait(t, s.after(t, timeout))
	}
	if t.idleCalls < freePolls {
		t.idleCalls++
	} else if !s.backOff(t) {
		return waiting
	}
	return expired
}

func (s *supervisor) epollWait(t *thread) bool {
	timeout := fromMilliseconds(t.Arg(3))
	if t.Call() == unix.SYS_EPOLL_PWAIT2 {
		timeout = t.loadTime(t.Arg(3), nanoseconds)
	}
	if !t.hasWaited && t.borrow(t.Arg(0), unix.POLLIN) < 0 {
		return true
	}
	result := s.waitForAny(t, timeout)
	return result == interrupted || result == expired && t.answer(0)
}

func (s *supervisor) poll(t *thread) bool {
	timeout := fromMilliseconds(t.Arg(2))
	if t.Call() == unix.SYS_PPOLL {
		timeout = t.loadTime(t.Arg(2), nanoseconds)
	}
	load := func() []unix.PollFd {
		fds := make([]unix.PollFd, min(t.Arg(1), maxDescriptors))
		t.Read(t.Arg(0), tracee.Bytes(fds))
		return fds
	}
	if !t.hasWaited {
		for _, fd := range load() {
			if fd.Fd >= 0 && !s.watch(t, uint64(fd.Fd), fd.Events) {
				return true
			}
		}
	}
	if result := s.waitForAny(t, timeout); result != expired {
		return result == interrupted
	}
	fds := load()
	for i := range fds {
		fds[i].Revents = 0
	}
	t.Write(t.Arg(0), tracee.Bytes(fds))
	return t.answer(0)
}

func (s *supervisor) selectDescriptors(t *thread) bool {
	unit := int64(nanoseconds)
	if t.Call() == unix.SYS_SELECT {
		unit = microseconds
	}
	count := min(uint64(uint32(t.Arg(0))), maxDescriptors)
	set := make([]byte, (count+7)/8)
	for i, events := range []int16{unix.POLLIN, unix.POLLOUT, unix.POLLPRI} {
		if t.hasWaited || !t.Read(t.Arg(1+i), set) {
			continue
		}
		for fd := range count {
			if set[fd/8]>>(fd%8)&1 != 0 && !s.watch(t, fd, events) {
				return true
			}
		}
	}
	address := t.Arg(4)
	left := t.loadTime(address, unit)
	switch s.waitForAny(t, left) {
	case waiting:
		return false
	case expired:
		clear(set)
		for i := range 3 {
			t.Write(t.Arg(1+i), set)
		}
		t.storeTime(address, unit, 0)
		return t.answer(0)
	}
	if left == never || left == 0 {
		return true
	}
	if t.hasWaited {
		left = s.remaining(t.process, t.deadline)
	}
	if !s.finishCall(t) {
		return false
	}
	t.storeTime(address, unit, left) // the kernel has subtracted real time
	return true
}
