package syncs

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// renameCalls has the numbers of rename, renameat and renameat2 on this architecture, and whether the call takes a
// directory before each path.
var renameCalls = map[string]map[uint32]bool{
	"amd64": {82: false, 264: true, 316: true},
	"arm64": {38: true, 276: true},
}[runtime.GOARCH]

// A RenameWatch is the part of the layer that looks for the first rename into or out of its mount. A program may copy
// the file instead without saying so, and then loses what it would have kept without the mount.
//
// The kernel refuses such a rename itself, but before that it asks the layer for the attributes of the directories in
// the path, and /proc shows which call is waiting for them. Intercepting the call would let a signal fail it with
// EINTR.
//
// It never accesses the mount, because the caller may hold the lock of a directory.
type RenameWatch struct {
	Mountpoint string // without symbolic links
	found      atomic.Pointer[string]
}

// Found describes the first such rename, or is empty.
func (w *RenameWatch) Found() string {
	if found := w.found.Load(); found != nil {
		return *found
	}
	return ""
}

// Inspect looks at the call of a thread that waits for the layer.
func (w *RenameWatch) Inspect(thread uint32) {
	if w.Found() != "" {
		return
	}
	call, err := waitingCallOf(thread)
	if _, isRename := renameCalls[call.number]; err != nil || !isRename {
		return // the process may have ended, or may not be inspected
	}
	from, to, err := call.renamedPaths()
	fromDir, toDir := filepath.Dir(from), filepath.Dir(to)
	if err != nil || fromDir == toDir || w.contains(fromDir) == w.contains(toDir) {
		return
	}
	found := fmt.Sprintf("the rename of %q to %q fails with EXDEV", from, to)
	w.found.CompareAndSwap(nil, &found)
}

// contains reports whether an absolute path leads into the mount.
func (w *RenameWatch) contains(path string) bool {
	const maxLinks = 40 // as in Linux
	resolved := "/"
	for names, links := strings.Split(path, "/"), 0; len(names) > 0 && links <= maxLinks; {
		next := filepath.Join(resolved, names[0])
		names = names[1:]
		if next == w.Mountpoint {
			return true
		}
		target, err := os.Readlink(next)
		if err != nil { // it is no link
			resolved = next
			continue
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		names = append(strings.Split(target, "/"), names...)
		links++
	}
	return false
}

// ReportRename writes to log what the layer at a mountpoint has found. It asks at once, because the process before may
// have been killed just after its rename, and a last time when stop is called. In between it asks seldom, because
// waking up costs a keeper more than all its other work.
func ReportRename(mountpoint string, log io.Writer) (stop func()) {
	const interval = 2 * time.Second
	stopping := make(chan struct{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		found := make([]byte, maxAttributeBytes)
		isLast := false
		for ticks := time.Tick(interval); ; {
			if n, err := unix.Getxattr(mountpoint, Renamed, found); err == nil && n > 0 {
				_, _ = fmt.Fprintf(log, "[capsize: %s]\n", found[:n]) // the log never fails
				return
			}
			if isLast {
				return
			}
			select {
			case <-stopping:
				isLast = true
			case <-ticks:
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}

// maxAttributeBytes is the size of the largest extended attribute.
const maxAttributeBytes = 64 << 10

// waitingCall is the system call in which a thread waits.
type waitingCall struct {
	pid, number uint32
	arguments   [4]uint64
}

// waitingCallOf reads /proc/PID/syscall (see proc(5)).
func waitingCallOf(thread uint32) (waitingCall, error) {
	call := waitingCall{pid: thread}
	file, err := unix.Open(fmt.Sprintf("/proc/%d/syscall", thread), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return call, err
	}
	defer func() { _ = unix.Close(file) }() // it is only read
	const maxAttempts = 100
	var line [256]byte
	for range maxAttempts {
		n, err := unix.Pread(file, line[:], 0)
		if err != nil {
			return call, err
		}
		if text := string(line[:n]); text != "running\n" {
			a := &call.arguments
			_, err = fmt.Sscan(text, &call.number, &a[0], &a[1], &a[2], &a[3])
			return call, err
		}
		_, _, _ = unix.Syscall(unix.SYS_SCHED_YIELD, 0, 0, 0) // the layer has preempted the thread before it could wait
	}
	return call, unix.EAGAIN
}

// renamedPaths returns the absolute paths of a call in renameCalls.
func (c *waitingCall) renamedPaths() (from, to string, err error) {
	fromDir, fromAddress := int32(unix.AT_FDCWD), c.arguments[0]
	toDir, toAddress := int32(unix.AT_FDCWD), c.arguments[1]
	if renameCalls[c.number] {
		fromDir, fromAddress = int32(c.arguments[0]), c.arguments[1]
		toDir, toAddress = int32(c.arguments[2]), c.arguments[3]
	}
	from, err = c.pathAt(fromDir, fromAddress)
	if err != nil {
		return "", "", err
	}
	to, err = c.pathAt(toDir, toAddress)
	return from, to, err
}

// pathAt reads a path from the memory of the calling process, and resolves it against a directory of that process.
func (c *waitingCall) pathAt(dir int32, address uint64) (string, error) {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", c.pid))
	if err != nil {
		return "", err
	}
	defer func() { _ = memory.Close() }() // it is only read
	buffer := make([]byte, unix.PathMax)
	n, _ := memory.ReadAt(buffer, int64(address)) // the mapping may end after the path
	name, _, isComplete := bytes.Cut(buffer[:n], []byte{0})
	if !isComplete {
		return "", unix.EFAULT
	}
	if filepath.IsAbs(string(name)) {
		return filepath.Clean(string(name)), nil
	}
	link := fmt.Sprintf("/proc/%d/fd/%d", c.pid, dir)
	if dir == unix.AT_FDCWD {
		link = fmt.Sprintf("/proc/%d/cwd", c.pid)
	}
	base, err := os.Readlink(link)
	return filepath.Join(base, string(name)), err
}
