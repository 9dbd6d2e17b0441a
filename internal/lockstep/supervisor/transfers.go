//go:build linux && amd64

package supervisor

import (
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file handles the calls that move data through one descriptor. The kernel performs an ordinary one as soon as the
// supervisor's copy of the descriptor is ready, because it cannot block then. If poll(2) cannot tell whether a call
// would block, the call is performed in steps (see steps.go).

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

func statusOf(fd int) (status unix.Stat_t) {
	_, _, _ = unix.RawSyscall(unix.SYS_FSTAT, uintptr(fd), uintptr(unsafe.Pointer(&status)), 0)
	return status
}

// kindOf returns the type of a file, such as S_IFSOCK. It is 0 for an eventfd and the like.
func kindOf(status unix.Stat_t) uint32 { return status.Mode & unix.S_IFMT }

// neverWaits reports whether a file is a regular one or a directory.
func neverWaits(status unix.Stat_t) bool {
	return kindOf(status) == unix.S_IFREG || kindOf(status) == unix.S_IFDIR
}

// flagsArgument returns which argument of a call such as recvfrom or sendmsg has its flags, or 0.
func (t *thread) flagsArgument() int {
	switch t.Call() {
	case unix.SYS_RECVFROM, unix.SYS_SENDTO, unix.SYS_RECVMMSG, unix.SYS_SENDMMSG:
		return 3
	case unix.SYS_RECVMSG, unix.SYS_SENDMSG:
		return 2
	}
	return 0
}

func (t *thread) messageFlags() uint64 {
	if t.flagsArgument() == 0 {
		return 0
	}
	return t.Arg(t.flagsArgument())
}

// own returns the supervisor's copy of the descriptor through which a thread transfers data.
func (t *thread) own() int { return int(t.watched[0].Fd) }

// mayBlock reports whether the call of a thread waits for the descriptor that it has borrowed.
func (t *thread) mayBlock() bool {
	return t.messageFlags()&unix.MSG_DONTWAIT == 0 && statusFlags(t.own())&unix.O_NONBLOCK == 0
}

func (s *supervisor) read(t *thread) bool {
	if file := t.readySignalFile(); file != nil {
		return s.readSignals(t, file)
	}
	if t.hasWaited {
		return s.continueWhenReady(t)
	}
	isForAnyFile := t.Call() == unix.SYS_READ || t.Call() == unix.SYS_READV
	var name string
	if isForAnyFile && s.job.ServesFUSE {
		name = t.process.nameOf(t.Arg(0))
	}
	if s.mustNotCopy(name) {
		return s.useFile(t, name)
	}
	if t.borrow(t.Arg(0), unix.POLLIN) < 0 {
		return true
	}
	if name == fuseDevice {
		s.watchFUSE(t.process, t.Arg(0), t.own())
		return !t.mayBlock() || s.continueWhenReady(t)
	}
	status := unix.Stat_t{Mode: unix.S_IFSOCK}
	if isForAnyFile {
		status = statusOf(t.own())
	}
	mayBeOfMachine := kindOf(status) == unix.S_IFCHR || kindOf(status) == unix.S_IFREG && status.Size == 0
	if mayBeOfMachine && s.readMachineFile(t, t.process.nameOf(t.Arg(0)), t.own()) {
		return true
	}
	if neverWaits(status) || t.messageFlags()&(unix.MSG_OOB|unix.MSG_ERRQUEUE) != 0 || !t.mayBlock() {
		return true
	}
	t.wanted = t.wantedOfRead()
	switch {
	case t.wanted > 0:
		return s.transferInSteps(t)
	case anyReady(t.watched):
		return true
	case t.mayReturnWithoutData(status):
		return s.transferInSteps(t)
	}
	return s.waitForDescriptor(t)
}

// wantedOfRead returns how much a read waits for, or 0 if it returns whatever is there.
func (t *thread) wantedOfRead() int64 {
	const timeout = 4 // the argument of recvmmsg
	flags := t.messageFlags()
	switch {
	case t.Call() == unix.SYS_RECVMMSG && flags&unix.MSG_WAITFORONE == 0 && t.Arg(timeout) == 0:
		return min(int64(uint32(t.Arg(2))), maxBuffers)
	case t.Call() == unix.SYS_RECVMMSG:
		return 1
	case flags&unix.MSG_WAITALL == 0 || !isStream(t.own()):
		return 0
	case flags&unix.MSG_PEEK != 0 && !isTCP(t.own()):
		return 0
	}
	return sizeOf(t.buffers())
}

// mayReturnWithoutData reports whether a read may return at once although its descriptor is not ready, because it asks
// for nothing or is wrong for that file.
func (t *thread) mayReturnWithoutData(status unix.Stat_t) bool {
	const counterSize = 8 // of an eventfd
	switch kindOf(status) {
	case unix.S_IFCHR: // a terminal may be set not to wait
		return true
	case unix.S_IFSOCK:
		isListening, err := unix.GetsockoptInt(t.own(), unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
		accepts := t.Call() == unix.SYS_ACCEPT || t.Call() == unix.SYS_ACCEPT4
		if err != nil || accepts || isListening != 0 {
			return err != nil || accepts != (isListening != 0)
		}
		return t.flagsArgument() == 0 && sizeOf(t.buffers()) == 0
	case unix.S_IFIFO:
		return statusFlags(t.own())&unix.O_ACCMODE == unix.O_WRONLY || sizeOf(t.buffers()) == 0
	}
	return sizeOf(t.buffers()) < counterSize
}

// continueWhenReady handles a call that cannot block once its descriptor is ready.
func (s *supervisor) continueWhenReady(t *thread) bool {
	if !anyReady(t.watched) {
		return s.waitForDescriptor(t)
	}
	if !t.hasWaited || !t.hasLost(0) {
		return true
	}
	result, hasStopped := s.performOnOldFile(t, t.Call(), t.Args())
	return hasStopped && t.setResult(result)
}

// waitForDescriptor makes a thread wait for the descriptor that it has borrowed, at most for the timeout of a socket.
func (s *supervisor) waitForDescriptor(t *thread) bool {
	until := noDeadline
	if !t.hasWaited {
		s.hurryMonitor(t.process)
		option := unix.SO_RCVTIMEO
		if t.watched[0].Events == unix.POLLOUT {
			option = unix.SO_SNDTIMEO
		}
		timeout, err := unix.GetsockoptTimeval(t.own(), unix.SOL_SOCKET, option)
		t.hasTimeout = err == nil && timeout.Nano() > 0
		if t.hasTimeout {
			until = s.after(t, timeout.Nano())
		}
	}
	switch result := s.wait(t, until); {
	case result == waiting:
		return false
	case t.done > 0 || t.receivesNothing():
		return t.answer(t.done)
	case result == expired:
		return t.fail(unix.EAGAIN)
	case t.hasTimeout:
		return t.fail(unix.EINTR)
	}
	_, hasStopped := s.perform(t, unix.SYS_GETPID) // the kernel restarts no call that was skipped
	return hasStopped && t.setResult(restartIfAllowed)
}

// receivesNothing reports whether a call asks TCP for no bytes. It waits once, and then returns 0 for any reason.
func (t *thread) receivesNothing() bool {
	receives := t.Call() == unix.SYS_RECVFROM || t.Call() == unix.SYS_RECVMSG
	return receives && sizeOf(t.buffers()) == 0 && isTCP(t.own())
}

// retryInterval is the time after which a thread looks again for something that poll(2) cannot report.
const retryInterval = int64(time.Millisecond)

// atomicWrite is a size for which every descriptor that is ready has room.
const atomicWrite = 4096

func (s *supervisor) write(t *thread) bool {
	if s.job.ServesFUSE {
		name := t.process.nameOf(t.Arg(0))
		if name == fuseDevice {
			return s.answerBlocked(t)
		}
		if s.mustNotCopy(name) {
			if t.Arg(2) != 0 {
				s.touchDescriptor(t, t.Arg(0), ofContent)
			}
			return s.useFile(t, name)
		}
	}
	if t.borrow(t.Arg(0), unix.POLLOUT) < 0 {
		return true
	}
	status := unix.Stat_t{Mode: unix.S_IFSOCK}
	if t.flagsArgument() == 0 {
		status = statusOf(t.own())
	}
	if neverWaits(status) {
		if t.Arg(2) != 0 {
			s.touch(t, inode{status.Dev, status.Ino}, ofContent)
		}
		return true
	}
	switch kindOf(status) {
	case unix.S_IFSOCK:
		s.countMessage(t.process)
	case unix.S_IFIFO:
		s.noticeLogWrite(t)
	}
	if t.flagsArgument() != 0 && (t.Call() != unix.SYS_SENDTO || t.hasDestination()) {
		s.network.prepareDatagram(s.processes, t.own())
	}
	// With this flag, TCP holds the data back until a real timer expires.
	if t.messageFlags()&unix.MSG_MORE != 0 && isTCP(t.own()) {
		t.droppedFlags = unix.MSG_MORE
	}
	if !t.mayBlock() {
		return t.droppedFlags == 0 || s.attempt(t, t.flagsArgument(), t.messageFlags()&^t.droppedFlags)
	}
	t.wanted = t.wantedOfWrite()
	isSmall := t.wanted <= atomicWrite && t.Call() != unix.SYS_SENDMMSG
	if isSmall && t.droppedFlags == 0 && anyReady(t.watched) && !t.hasDestination() {
		return true
	}
	return s.transferInSteps(t)
}

// wantedOfWrite returns the bytes or the messages that a write transfers before it returns.
func (t *thread) wantedOfWrite() int64 {
	switch {
	case t.Call() != unix.SYS_SENDMMSG:
		return sizeOf(t.buffers())
	case isStream(t.own()): // the next message must not follow a part of the last one
		return 1
	}
	return min(int64(uint32(t.Arg(2))), maxBuffers)
}

// hasDestination reports whether a write names its receiver, whose room poll(2) knows nothing about.
func (t *thread) hasDestination() bool {
	switch t.Call() {
	case unix.SYS_SENDTO:
		return t.Arg(4) != 0
	case unix.SYS_SENDMSG:
		return t.Load[messageHeader](t.Arg(1)).name.address != 0
	}
	return false
}

func isStream(fd int) bool {
	kind, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	return err == nil && kind == unix.SOCK_STREAM
}

func isTCP(fd int) bool { return protocolOf(fd) == unix.IPPROTO_TCP && isStream(fd) }

func protocolOf(fd int) int {
	protocol, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PROTOCOL) // any other file has none
	return protocol
}

// splice may answer a request of FUSE. Otherwise it waits for its input, like a read, and then for its output.
func (s *supervisor) splice(t *thread) bool {
	const input, output, flags = 0, 2, 5
	if !t.hasWaited {
		if t.process.nameOf(t.Arg(output)) == fuseDevice {
			return s.answerBlocked(t)
		}
		if t.Arg(flags)&unix.SPLICE_F_NONBLOCK != 0 || s.mustNotCopy(t.process.nameOf(t.Arg(input))) {
			return s.spliceAtOnce(t)
		}
		t.borrow(t.Arg(input), unix.POLLIN)
	}
	if len(t.watched) > 0 && t.mayBlock() && !anyReady(t.watched) {
		return s.waitForDescriptor(t)
	}
	t.giveBack()
	if !s.mayBlockOn(t, output) {
		return s.spliceAtOnce(t)
	}
	t.argument = output
	t.droppedFlags = unix.SPLICE_F_MORE
	return s.transferInSteps(t)
}

func (s *supervisor) spliceAtOnce(t *thread) bool {
	const input, output, flags = 0, 2, 5
	useDescriptors(input, output)(s, t)
	s.touchDescriptor(t, t.Arg(output), ofContent)
	hasMore := t.Arg(flags)&unix.SPLICE_F_MORE != 0 // like MSG_MORE
	return !hasMore || t.usesFUSE || s.attempt(t, flags, t.Arg(flags)&^unix.SPLICE_F_MORE)
}

// mayBlockOn borrows the descriptor to which a call writes, and reports whether the call may have to wait for it.
func (s *supervisor) mayBlockOn(t *thread, argument int) bool {
	if s.mustNotCopy(t.process.nameOf(t.Arg(argument))) || t.borrow(t.Arg(argument), unix.POLLOUT) < 0 {
		return false
	}
	return t.mayBlock() && !neverWaits(statusOf(t.own()))
}

func (s *supervisor) sendFile(t *thread) bool {
	const output, input, count = 0, 1, 3
	useDescriptors(output, input)(s, t)
	if !t.hasWaited && !s.mayBlockOn(t, output) {
		s.touchDescriptor(t, t.Arg(output), ofContent)
		return true
	}
	if !t.usesFUSE {
		t.wanted = int64(min(t.Arg(count), maxTransfer))
		return s.transferInSteps(t)
	}
	// A step must not wait for a server, so the call sends only what is sure to fit. Callers must expect a short count.
	if !anyReady(t.watched) {
		return s.waitForDescriptor(t)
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
	switch {
	case t.Call() == unix.SYS_SYNC:
		return t.answer(0)
	case s.job.ServesFUSE:
		return useDescriptors(0)(s, t)
	case t.borrow(t.Arg(0), 0) < 0 || !neverWaits(statusOf(t.own())) || statusFlags(t.own())&unix.O_PATH != 0:
		return true // the kernel knows the right error
	}
	return t.answer(0)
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
