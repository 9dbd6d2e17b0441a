//go:build linux && amd64

package supervisor

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file performs a blocking transfer as several calls that do not block. The thread makes these calls itself, so
// the kernel decides what fits and which error applies. Between them it waits at the end of its call.

// transfer is the state of a call that moves data through the first descriptor that its thread has borrowed.
type transfer struct {
	// argument is the argument of the call that has this descriptor.
	argument int
	// The call returns when it has moved at least wanted bytes or messages, of which done are done.
	wanted, done int64
	// droppedFlags are the flags of the call that the kernel must not see.
	droppedFlags uint64
	// hasTimeout is true if the thread waits for a socket with SO_RCVTIMEO or SO_SNDTIMEO.
	hasTimeout bool
	// isRetrying is true once the descriptor was ready in vain, so that the thread tries again at intervals.
	isRetrying bool
}

// The limits of Linux for one call.
const (
	maxBuffers  = 1024
	maxTransfer = 0x7ffff000
)

// buffer is struct iovec.
type buffer struct{ address, length uint64 }

// messageHeader is struct msghdr.
type messageHeader struct {
	name, buffers, control buffer
	_                      uint64 // msg_flags
}

// buffers returns the memory that a call such as read, writev or recvmsg transfers.
func (t *thread) buffers() []buffer {
	list := buffer{t.Arg(1), t.Arg(2)}
	switch t.Call() {
	case unix.SYS_RECVMSG, unix.SYS_SENDMSG:
		list = t.Load[messageHeader](t.Arg(1)).buffers
	case unix.SYS_READV, unix.SYS_WRITEV:
	default:
		return []buffer{list}
	}
	buffers := make([]buffer, min(list.length, maxBuffers))
	t.Read(list.address, tracee.Bytes(buffers))
	return buffers
}

func sizeOf(buffers []buffer) (size int64) {
	for _, b := range buffers {
		size += int64(min(b.length, maxTransfer))
	}
	return min(size, maxTransfer)
}

// after returns what remains of some buffers after their first bytes.
func after(buffers []buffer, bytes uint64) []buffer {
	for len(buffers) > 0 && buffers[0].length <= bytes {
		bytes -= buffers[0].length
		buffers = buffers[1:]
	}
	if len(buffers) > 0 {
		buffers[0] = buffer{buffers[0].address + bytes, buffers[0].length - bytes}
	}
	return buffers
}

// transferInSteps moves as much as it can, and lets the thread wait for the rest.
func (s *supervisor) transferInSteps(t *thread) bool {
	t.handler = (*supervisor).transferInSteps
	peeks := t.messageFlags()&unix.MSG_PEEK != 0 && t.Call() != unix.SYS_RECVMMSG
	for mayFit := !t.isAtEnd || t.isRetrying || anyReady(t.watched); mayFit; mayFit = anyReady(t.watched) {
		result, hasStopped := s.takeStep(t, peeks)
		if !hasStopped {
			return false
		}
		switch {
		case result <= 0 && result != -int64(unix.EAGAIN) && t.done == 0:
			return t.setResult(result)
		case result <= 0 && result != -int64(unix.EAGAIN):
			return t.setResult(t.done)
		case result > 0 && peeks:
			t.done = result
		case result > 0:
			t.done += result
		}
		if result > 0 && t.done >= t.wanted {
			return t.setResult(t.done)
		}
		if result > 0 && !peeks {
			continue
		}
		t.isRetrying = t.isRetrying || anyReady(t.watched)
		if t.isRetrying && t.hasEnded() {
			return t.setResult(t.done)
		}
		break
	}
	if s.waitForDescriptor(t) {
		return true
	}
	if t.isRetrying {
		t.watched[0].Events = 0
		t.wakeAt = min(t.wakeAt, s.now+retryInterval)
	}
	return false
}

// hasEnded reports whether nothing more can arrive on the descriptor of a transfer.
func (t *thread) hasEnded() bool {
	return anyReady([]unix.PollFd{{Fd: int32(t.own()), Events: unix.POLLRDHUP}})
}

// takeStep lets a thread transfer what it can without waiting. No other thread runs, so none sees the changed flags.
func (s *supervisor) takeStep(t *thread, peeks bool) (result int64, hasStopped bool) {
	number, arguments := t.Call(), t.Args()
	switch number {
	case unix.SYS_SPLICE:
		arguments[5] = arguments[5]&^t.droppedFlags | unix.SPLICE_F_NONBLOCK
	case unix.SYS_RECVMMSG:
		arguments[4] = 0 // the timeout, from which the kernel would subtract real time
	default:
		arguments[t.flagsArgument()] &^= t.droppedFlags
	}
	if t.done > 0 && !peeks {
		number = t.skipDone(&arguments)
	}
	own, _ := unix.FcntlInt(uintptr(t.own()), unix.F_DUPFD_CLOEXEC, 0) // a thread that ends gives its copy back
	defer closeDescriptor(own)
	flags := statusFlags(own)
	_, _ = unix.FcntlInt(uintptr(own), unix.F_SETFL, flags|unix.O_NONBLOCK) // it cannot fail for an open descriptor
	defer func() { _, _ = unix.FcntlInt(uintptr(own), unix.F_SETFL, flags) }()
	if t.hasWaited && t.hasLost(0) {
		return s.performOnOldFile(t, number, arguments)
	}
	return s.perform(t, number, arguments[:]...)
}

// skipDone changes the arguments of a transfer to those for its rest, and returns the call that takes them.
func (t *thread) skipDone(arguments *[6]uint64) (number uint64) {
	const headerAt, buffersAt = tracee.ScratchAddress, tracee.ScratchAddress + 64
	const messageSize = 64 // of struct mmsghdr
	done := uint64(t.done)
	switch t.Call() {
	case unix.SYS_SENDFILE:
		arguments[3] -= done
		return t.Call()
	case unix.SYS_RECVMMSG, unix.SYS_SENDMMSG:
		arguments[1] += done * messageSize
		arguments[2] = uint64(t.wanted) - done
		return t.Call()
	}
	rest := after(t.buffers(), done)
	t.Write(buffersAt, tracee.Bytes(rest))
	list := buffer{buffersAt, uint64(len(rest))}
	if kindOf(statusOf(t.own())) != unix.S_IFSOCK {
		arguments[1] = list.address
		arguments[2] = list.length
		return unix.SYS_WRITEV
	}
	t.Store(headerAt, messageHeader{buffers: list})
	arguments[1] = headerAt
	arguments[2] = t.messageFlags() &^ t.droppedFlags
	if t.Call() == unix.SYS_RECVFROM || t.Call() == unix.SYS_RECVMSG {
		return unix.SYS_RECVMSG
	}
	arguments[2] |= unix.MSG_NOSIGNAL // a call that has sent something only returns its count
	return unix.SYS_SENDMSG
}

var ownID = uintptr(os.Getpid())

// hasLost reports whether the number of a borrowed descriptor no longer leads to the same file, because another thread
// has closed or replaced it.
func (t *thread) hasLost(borrowed int) bool {
	const sameFile = 0 // KCMP_FILE
	own, number := t.watched[borrowed].Fd, t.borrowed[borrowed]
	order, _, errno := unix.RawSyscall6(unix.SYS_KCMP, ownID, uintptr(t.process.pid), sameFile, uintptr(own),
		uintptr(number), 0)
	if errno == 0 || errno == unix.EBADF {
		return errno != 0 || order != 0
	}
	present := t.process.copyDescriptor(int(number)) // the kernel lacks kcmp
	defer closeDescriptor(present)
	return statusOf(present).Ino != statusOf(int(own)).Ino
}

// performOnOldFile performs a call on the file for which its thread has waited, although the process has no descriptor
// for it any more (see close(2)). The thread receives the supervisor's copy through a socket, and closes it afterwards.
func (s *supervisor) performOnOldFile(t *thread, number uint64, arguments [6]uint64) (result int64, hasStopped bool) {
	const endsAt = tracee.ScratchAddress + tracee.ScratchSize - 256 // after the buffers of skipDone
	const headerAt, controlAt = endsAt + 8, endsAt + 128
	result, hasStopped = s.perform(t, unix.SYS_SOCKETPAIR, unix.AF_UNIX, unix.SOCK_DGRAM, 0, endsAt)
	if result < 0 || !hasStopped {
		return result, hasStopped
	}
	ends := t.Load[[2]int32](endsAt)
	sender := t.process.copyDescriptor(int(ends[0]))
	rights := unix.UnixRights(t.own())
	_ = unix.Sendmsg(sender, nil, rights, nil, 0) // otherwise the call fails with EBADF
	closeDescriptor(sender)
	t.Store(headerAt, messageHeader{control: buffer{controlAt, uint64(len(rights))}})
	t.Store(controlAt+unix.SizeofCmsghdr, int32(-1))
	s.perform(t, unix.SYS_RECVMSG, uint64(ends[1]), headerAt, unix.MSG_DONTWAIT)
	s.perform(t, unix.SYS_CLOSE, uint64(ends[0]))
	s.perform(t, unix.SYS_CLOSE, uint64(ends[1]))
	arguments[t.argument] = uint64(t.Load[int32](controlAt + unix.SizeofCmsghdr))
	result, _ = s.perform(t, number, arguments[:]...)
	_, hasStopped = s.perform(t, unix.SYS_CLOSE, arguments[t.argument])
	return result, hasStopped
}

// keepingItsFile wraps the handler of epoll_wait, which stays with its file like a read.
func keepingItsFile(h handler) handler {
	return func(s *supervisor, t *thread) bool {
		if !t.hasWaited || len(t.watched) == 0 || !t.hasLost(0) {
			return h(s, t)
		}
		if !h(s, t) {
			return false
		}
		if t.WasSkipped() || !anyReady(t.watched) {
			return t.WasSkipped() || t.fail(unix.EINTR)
		}
		result, hasStopped := s.performOnOldFile(t, t.Call(), t.Args())
		return hasStopped && t.setResult(result)
	}
}

// followingItsNumbers wraps the handler of poll or select, which look their descriptors up again whenever they wake.
func followingItsNumbers(h handler) handler {
	return func(s *supervisor, t *thread) bool {
		if !t.hasWaited || len(t.process.threads) == 1 || !anyReady(t.watched) {
			return h(s, t)
		}
		for i, fd := range t.watched {
			if fd.Revents == 0 || !t.hasLost(i) {
				continue
			}
			number := t.borrowed[i]
			closeDescriptor(int(fd.Fd))
			t.watched[i].Fd = -1
			if !s.mustNotCopy(t.process.nameOf(uint64(number))) {
				t.watched[i].Fd = int32(t.process.copyDescriptor(int(number)))
			}
			if t.watched[i].Fd < 0 { // so the call returns at once
				return true
			}
		}
		return h(s, t)
	}
}
