package syncs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Watch reports the calls to the layer at a mountpoint. It watches the calling thread, which must be locked, and every
// process that this thread starts, for as long as this process lives. If the kernel does not allow that, it reports
// [Unseen].
func Watch(mountpoint string) error {
	mountpoint, err := filepath.EvalSymlinks(mountpoint)
	if err != nil {
		return err
	}
	listener, err := interceptCalls()
	if err != nil {
		return unix.Setxattr(mountpoint, Unseen, nil, 0)
	}
	go answerCalls(listener, mountpoint)
	return nil
}

// auditArchitectures has the number by which seccomp names an architecture.
var auditArchitectures = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

// interceptCalls lets the calls wait for an answer on the descriptor that it returns (see seccomp_unotify(2)). A
// signal can fail such a call with EINTR, so it intercepts only what the layer cannot learn in another way.
func interceptCalls() (listener int, err error) {
	const (
		load, jumpIfEqual, finish = unix.BPF_LD | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ, unix.BPF_RET
		callOffset, archOffset    = 0, 4 // in struct seccomp_data
		// Without the second flag, older kernels slow the program down to guard it against speculative execution.
		flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	)
	architecture, known := auditArchitectures[runtime.GOARCH]
	if !known {
		return 0, errors.ErrUnsupported
	}
	calls := []uint32{unix.SYS_SYNC, unix.SYS_SYNCFS}
	filter := []unix.SockFilter{
		{Code: load, K: archOffset},
		{Code: jumpIfEqual, K: architecture, Jf: uint8(len(calls) + 1)},
		{Code: load, K: callOffset},
	}
	for i, call := range calls {
		filter = append(filter, unix.SockFilter{Code: jumpIfEqual, K: call, Jt: uint8(len(calls) - i)})
	}
	filter = append(filter,
		unix.SockFilter{Code: finish, K: unix.SECCOMP_RET_ALLOW},
		unix.SockFilter{Code: finish, K: unix.SECCOMP_RET_USER_NOTIF})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	install := func(flags uintptr) (uintptr, uintptr, unix.Errno) {
		return unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	}
	// With this flag of Linux 5.19, a signal no longer interrupts a call that has been received.
	fd, _, failure := install(flags | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV)
	if failure == unix.EINVAL {
		fd, _, failure = install(flags)
	}
	if failure != 0 {
		return 0, failure
	}
	return int(fd), nil
}

// interceptedCall is struct seccomp_notif.
type interceptedCall struct {
	id  uint64
	pid uint32
	_   [68]byte
}

// callAnswer is struct seccomp_notif_resp, for a call that succeeds.
type callAnswer struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// answerCalls answers the intercepted calls, until no thread is left that could make one.
func answerCalls(listener int, mountpoint string) {
	defer func() { _ = unix.Close(listener) }() // nothing was written through it
	var isOver atomic.Bool
	thread := make(chan int)
	go func() {
		defer close(thread)
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		thread <- unix.Gettid()
		receiveCalls(listener, mountpoint, &isOver)
	}()
	receiver := <-thread
	for !isUnused(listener, -1) {
	}
	// Before Linux 6.11 the receiver would wait forever. A signal restarts its call, which then fails on the other file.
	isOver.Store(true)
	_ = unix.Dup3(unix.Stderr, listener, unix.O_CLOEXEC)
	_ = unix.Tgkill(os.Getpid(), receiver, unix.SIGURG) // Go's runtime expects this signal at any time
	<-thread
}

// isUnused reports whether no thread is left that could make a call. It waits for that as long as poll(2) does.
func isUnused(listener, milliseconds int) bool {
	ready := []unix.PollFd{{Fd: int32(listener)}}
	_, _ = unix.Poll(ready, milliseconds) // after an interruption nothing is ready
	return ready[0].Revents&unix.POLLHUP != 0
}

// receiveCalls reports each call to the layer. A syncfs counts whichever file it names, because without the layer that
// file may be on the file system of the data.
func receiveCalls(listener int, mountpoint string, isOver *atomic.Bool) {
	for {
		// If a signal interrupts a call before it is received, this fails, whereas poll(2) would show nothing. Such a
		// call counts too, because sync(2) returns no error, so the program relies on it.
		var call interceptedCall
		_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &call)
		if isUnused(listener, 0) || isOver.Load() {
			return
		}
		flushMappings(call.pid, mountpoint)
		_ = unix.Setxattr(mountpoint, Called, nil, 0) // a layer that has ended undoes nothing
		proceed := callAnswer{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &proceed)
		if errors.Is(err, unix.EINVAL) { // before Linux 5.5 the call can only be skipped
			_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &callAnswer{id: call.id}) // its thread may have ended
		}
	}
}

func ioctl[T any](fd int, request uintptr, argument *T) error {
	for {
		_, _, failure := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(unsafe.Pointer(argument)))
		if failure == 0 {
			return nil
		}
		if failure != unix.EINTR {
			return failure
		}
	}
}

// flushMappings passes to the layer what a process has written through mappings. FUSE does so when a file is closed.
func flushMappings(pid uint32, mountpoint string) {
	mappings, _ := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid)) // the process may have ended
	for line := range strings.Lines(string(mappings)) {
		attributes, name, isBelow := strings.Cut(strings.TrimSuffix(line, "\n"), " "+mountpoint+"/")
		if !isBelow || !strings.Contains(attributes, "s ") { // the last letter of the permissions means shared
			continue
		}
		if fd, err := unix.Open(filepath.Join(mountpoint, name), unix.O_RDONLY|unix.O_CLOEXEC, 0); err == nil {
			_ = unix.Close(fd) // a write that fails here is not durable
		}
	}
}
