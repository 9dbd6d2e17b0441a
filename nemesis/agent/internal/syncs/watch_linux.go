package syncs

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Watch reports the calls to the layer at a mountpoint. It watches the calling thread, which must be locked, and every
// process that this thread starts, for as long as this process lives. If the kernel does not allow that, it reports
// [Unseen]. The first rename into or out of the mount is reported to log, because a program may copy the file instead
// without saying so, and then loses what it would have kept without the mount.
func Watch(mountpoint string, log io.Writer) error {
	mountpoint, err := filepath.EvalSymlinks(mountpoint)
	if err != nil {
		return err
	}
	listener, err := interceptCalls()
	if err != nil {
		return unix.Setxattr(mountpoint, Unseen, nil, 0)
	}
	go answerCalls(listener, mountpoint, log)
	return nil
}

// auditArchitectures has the number by which seccomp names an architecture.
var auditArchitectures = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

// interceptCalls lets the calls wait for an answer on the descriptor that it returns (see seccomp_unotify(2)).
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
	if canContinueCalls() {
		calls = slices.AppendSeq(calls, maps.Keys(renameCalls))
	}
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
	fd, _, failure := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if failure != 0 {
		return 0, failure
	}
	return int(fd), nil
}

// canContinueCalls reports whether an intercepted call can still be executed, which needs Linux 5.5.
func canContinueCalls() bool {
	var system unix.Utsname
	if err := unix.Uname(&system); err != nil {
		return false
	}
	var major, minor int
	_, _ = fmt.Sscanf(unix.ByteSliceToString(system.Release[:]), "%d.%d", &major, &minor) // otherwise they stay 0
	return slices.Compare([]int{major, minor}, []int{5, 5}) >= 0
}

// interceptedCall is struct seccomp_notif.
type interceptedCall struct {
	id        uint64
	pid       uint32
	_         uint32
	number    uint32
	_         [12]byte
	arguments [6]uint64
}

// callAnswer is struct seccomp_notif_resp, for a call that succeeds.
type callAnswer struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// answerCalls answers the intercepted calls, until no thread is left that could make one. A syncfs counts whichever
// file it names, because without the layer that file may be on the file system of the data.
func answerCalls(listener int, mountpoint string, log io.Writer) {
	defer func() { _ = unix.Close(listener) }() // nothing was written through it
	renames := renameWatch{mountpoint: mountpoint, log: log}
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		_, _ = unix.Poll(ready, -1) // after an interruption nothing is ready
		if ready[0].Revents&unix.POLLHUP != 0 {
			return
		}
		if ready[0].Revents&unix.POLLIN == 0 {
			continue
		}
		var call interceptedCall
		if err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &call); err != nil {
			continue // a signal has interrupted the call
		}
		if _, isRename := renameCalls[call.number]; isRename {
			renames.inspect(&call)
		} else {
			flushMappings(call.pid, mountpoint)
			_ = unix.Setxattr(mountpoint, Called, nil, 0) // a layer that has ended undoes nothing
		}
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
