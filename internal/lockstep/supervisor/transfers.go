//go:build linux && amd64

package supervisor

import (
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file handles the calls that move data through one descriptor. The kernel performs each of them once the
// supervisor's copy of the descriptor is ready, so that it cannot block.

// mustNotCopy reports whether a descriptor with this name may be on FUSE, where closing a copy would send a request to
// a server that is stopped.
func (s *supervisor) mustNotCopy(name string) bool {
	return s.job.ServesFUSE && strings.HasPrefix(name, "/") && !strings.HasPrefix(name, "/dev/") &&
		!strings.HasPrefix(name, "/proc/")
}

func statusFlags(fd int) int {
	flags, _, _ := unix.RawSyscall(unix.SYS_FCNTL, uintptr(fd), unix.F_GETFL, 0)
	return int(flags)
}

// messageFlags returns the flags of a call such as recvfrom or sendmsg.
func (t *thread) messageFlags() uint64 {
	switch t.Call() {
	case unix.SYS_RECVFROM, unix.SYS_SENDTO, unix.SYS_RECVMMSG, unix.SYS_SENDMMSG:
		return t.Arg(3)
	case unix.SYS_RECVMSG, unix.SYS_SENDMSG:
		return t.Arg(2)
	}
	return 0
}

// mayBlock reports whether the call of a thread waits for the descriptor that it has borrowed.
func (t *thread) mayBlock() bool {
	return t.messageFlags()&unix.MSG_DONTWAIT == 0 && statusFlags(int(t.watched[0].Fd))&unix.O_NONBLOCK == 0
}

func (s *supervisor) read(t *thread) bool {
	if t.process.hasReadySignalFile() {
		if file := t.process.signalFileOf(t.Arg(0)); file != nil && file.isReady {
			return s.readSignal(t, file)
		}
	}
	if !t.hasWaited {
		var name string
		if t.Call() == unix.SYS_READ || t.Call() == unix.SYS_READV {
			name = t.process.nameOf(t.Arg(0))
		}
		if s.mustNotCopy(name) {
			return s.useFile(t, name)
		}
		own := t.borrow(t.Arg(0), unix.POLLIN)
		if own < 0 || s.readMachineFile(t, name, own) || !t.mayBlock() {
			return true
		}
		if name == fuseDevice {
			s.watchFUSE(t.process, t.Arg(0), own)
		}
	}
	if len(t.watched) == 0 { // it has waited for the rest of a message
		t.borrow(t.Arg(0), unix.POLLIN)
	}
	if !anyReady(t.watched) {
		return s.waitForDescriptor(t, unix.SO_RCVTIMEO)
	}
	if t.Call() == unix.SYS_RECVFROM && t.messageFlags()&unix.MSG_WAITALL != 0 {
		return s.waitForAll(t)
	}
	return true
}

// waitForDescriptor makes a thread wait for the descriptor that it has borrowed, at most for the timeout of a socket.
func (s *supervisor) waitForDescriptor(t *thread, timeoutOption int) bool {
	until := noDeadline
	if !t.hasWaited {
		s.hurryMonitor(t.process)
		timeout, err := unix.GetsockoptTimeval(int(t.watched[0].Fd), unix.SOL_SOCKET, timeoutOption)
		if err == nil && timeout.Nano() > 0 {
			until = s.after(t, timeout.Nano())
		}
	}
	return s.waitOrAnswer(t, until, -int64(unix.EAGAIN))
}

// retryInterval is the time after which a thread looks again for something that poll(2) cannot report.
const retryInterval = int64(time.Millisecond)

// waitForAll handles MSG_WAITALL on a socket that has some data. If no more can come, the call gets what is there.
func (s *supervisor) waitForAll(t *thread) bool {
	const maxBuffered = 64 << 10 // any socket can hold this much
	own := int(t.watched[0].Fd)
	available, _ := unix.IoctlGetInt(own, unix.SIOCINQ) // a socket that cannot tell has nothing to wait for
	kind, _ := unix.GetsockoptInt(own, unix.SOL_SOCKET, unix.SO_TYPE)
	isClosed := anyReady([]unix.PollFd{{Fd: int32(own), Events: unix.POLLRDHUP}})
	if uint64(available) >= t.Arg(2) || kind != unix.SOCK_STREAM || isClosed {
		return true
	}
	if available >= maxBuffered && t.Arg(2) > 16*maxBuffered {
		return unsupported("recv with MSG_WAITALL for more than 1 MiB", "let it read in a loop")(s, t)
	}
	s.waitForDescriptor(t, unix.SO_RCVTIMEO)
	if t.wakeAt == 0 { // the timeout has passed, or a signal has come
		t.Regs.Orig_rax = unix.SYS_RECVFROM
		return s.attempt(t, 3, t.Arg(3)&^unix.MSG_WAITALL)
	}
	t.giveBack()
	t.wakeAt = min(t.wakeAt, s.now+retryInterval)
	return false
}

// atomicWrite is a size for which every descriptor that is ready has room.
const atomicWrite = 4096

func (s *supervisor) write(t *thread) bool {
	if t.unwritten != nil {
		return s.writeRest(t)
	}
	if !t.hasWaited {
		if s.job.ServesFUSE {
			name := t.process.nameOf(t.Arg(0))
			if name == fuseDevice {
				return s.answerBlocked(t)
			}
			if s.mustNotCopy(name) {
				return s.useFile(t, name)
			}
		}
		if t.borrow(t.Arg(0), unix.POLLOUT) < 0 || !t.mayBlock() {
			return true
		}
	}
	if !anyReady(t.watched) {
		return s.waitForDescriptor(t, unix.SO_SNDTIMEO)
	}
	t.unwritten = t.largeWrite()
	return t.unwritten == nil || s.writeRest(t)
}

// largeWrite returns the data of a call that may not fit into its pipe or stream, and nil for any other call.
func (t *thread) largeWrite() []byte {
	const maxParts, maxBytes = 1024, 1 << 30
	type part struct{ address, length uint64 }
	parts := []part{{t.Arg(1), t.Arg(2)}}
	list := parts[0]
	switch t.Call() {
	case unix.SYS_SENDMMSG:
		return nil
	case unix.SYS_SENDMSG:
		header := t.Load[struct{ name, parts, control part }](t.Arg(1))
		if header.control.length != 0 {
			return nil
		}
		list = header.parts
		fallthrough
	case unix.SYS_WRITEV:
		parts = make([]part, min(list.length, maxParts))
		t.Read(list.address, tracee.Bytes(parts))
	}
	var size uint64
	for _, p := range parts {
		size += min(p.length, maxBytes+1)
	}
	if size <= atomicWrite || size > maxBytes || t.watched[0].Revents != unix.POLLOUT || !isStream(int(t.watched[0].Fd)) {
		return nil
	}
	data := make([]byte, size)
	rest := data
	for _, p := range parts {
		if !t.Read(p.address, rest[:p.length]) {
			return nil
		}
		rest = rest[p.length:]
	}
	return data
}

func isStream(fd int) bool {
	if kind, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE); err == nil {
		return kind == unix.SOCK_STREAM
	}
	_, err := unix.FcntlInt(uintptr(fd), unix.F_GETPIPE_SZ, 0)
	return err == nil
}

// writeRest writes as much of a large write as fits, in place of the thread.
func (s *supervisor) writeRest(t *thread) bool {
	own := int(t.watched[0].Fd)
	flags := statusFlags(own)
	_, _ = unix.FcntlInt(uintptr(own), unix.F_SETFL, flags|unix.O_NONBLOCK) // it cannot fail for an open descriptor
	n, err := unix.Write(own, t.unwritten)
	_, _ = unix.FcntlInt(uintptr(own), unix.F_SETFL, flags)
	if err == nil {
		t.written += int64(n)
		t.unwritten = t.unwritten[n:]
	}
	hasFailed := err != nil && err != unix.EAGAIN && err != unix.EINTR
	if len(t.unwritten) > 0 && !hasFailed && !s.waitForDescriptor(t, unix.SO_SNDTIMEO) {
		return false
	}
	return t.written == 0 || t.answer(t.written)
}

// splice may answer a request of FUSE. Otherwise it waits for its input, like a read.
func (s *supervisor) splice(t *thread) bool {
	const input, output, flags = 0, 2, 5
	if !t.hasWaited {
		if t.process.nameOf(t.Arg(output)) == fuseDevice {
			return s.answerBlocked(t)
		}
		if t.Arg(flags)&unix.SPLICE_F_NONBLOCK != 0 || s.mustNotCopy(t.process.nameOf(t.Arg(input))) ||
			t.borrow(t.Arg(input), unix.POLLIN) < 0 || !t.mayBlock() {
			return useDescriptors(input, output)(s, t)
		}
	}
	return anyReady(t.watched) || s.waitForDescriptor(t, unix.SO_RCVTIMEO)
}

// sendFile sends only as much as a blocking socket or pipe has room for. Callers must expect a short count anyway.
func (s *supervisor) sendFile(t *thread) bool {
	const output, input, count = 0, 1, 3
	useDescriptors(output, input)(s, t)
	if !t.hasWaited {
		if s.mustNotCopy(t.process.nameOf(t.Arg(output))) || t.borrow(t.Arg(output), unix.POLLOUT) < 0 || !t.mayBlock() ||
			!isStream(int(t.watched[0].Fd)) {
			return true
		}
	}
	if !anyReady(t.watched) {
		return s.waitForDescriptor(t, unix.SO_SNDTIMEO)
	}
	return s.attempt(t, count, min(t.Arg(count), atomicWrite))
}

// sync takes the time of a fast disk. Only a FUSE server is told of it, because no other file outlasts a real crash.
func (s *supervisor) sync(t *thread) bool {
	const shortest, longest = int64(100 * time.Microsecond), int64(time.Millisecond)
	var span int64
	if !t.hasWaited {
		span = shortest + s.order.Int64N(longest-shortest)
		s.hurryMonitor(t.process)
	}
	if !s.pause(t, span) {
		return false
	}
	// An agent that watches for sync(2) has a filter of higher priority, so such a call does not come here.
	if t.Call() == unix.SYS_SYNC || !s.job.ServesFUSE {
		return t.answer(0)
	}
	return useDescriptors(0)(s, t)
}

// lockFile tries to take a lock without blocking, until it succeeds.
func (s *supervisor) lockFile(t *thread) bool {
	command := uint64(uint32(t.Arg(1)))
	immediate := command | unix.LOCK_NB
	if t.Call() == unix.SYS_FCNTL {
		immediate = command - 1 // F_SETLK precedes F_SETLKW, and F_OFD_SETLK precedes F_OFD_SETLKW
	}
	if immediate == command {
		return true
	}
	if !s.attempt(t, 1, immediate) {
		return false
	}
	isTaken := t.Result() == -int64(unix.EAGAIN) || t.Result() == -int64(unix.EACCES)
	return !isTaken || s.repeatAt(t, s.now+retryInterval)
}
