//go:build linux

package kernel

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// call is a system call. It must stay on the stack, because it can point there.
type call struct {
	trap uintptr
	args [6]uintptr
	// pointers replace the arguments where they are not nil. An address in the stack changes when the stack grows, and the
	// runtime adjusts only pointers.
	pointers [6]unsafe.Pointer
}

// pointer returns an argument that is an address. The caller of the system call keeps it alive.
func (c *call) pointer(i int) unsafe.Pointer {
	if c.pointers[i] != nil {
		return c.pointers[i]
	}
	return *(*unsafe.Pointer)(unsafe.Pointer(&c.args[i]))
}

func (c *call) bytes(i int, length uintptr) []byte {
	return unsafe.Slice((*byte)(c.pointer(i)), length)
}

func (c *call) text(i int) string { return unix.BytePtrToString((*byte)(c.pointer(i))) }

func (c *call) setText(i int, text string) {
	c.pointers[i] = unsafe.Pointer(unsafe.StringData(text + "\x00"))
}

// execute makes the call on this machine.
//
//go:nosplit
func (c *call) execute() (uintptr, error) {
	a := c.args
	for i := range a {
		if c.pointers[i] != nil {
			a[i] = uintptr(c.pointers[i])
		}
	}
	result, _, errno := syscall.Syscall6(c.trap, a[0], a[1], a[2], a[3], a[4], a[5])
	runtime.KeepAlive(c)
	if errno != 0 {
		return 0, errno
	}
	return result, nil
}

// Syscall performs a system call of the process. pointers has the arguments that point into the stack.
func (p *Process) Syscall(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (result, errno uintptr) {
	c := call{trap, args, pointers}
	if trap == unix.SYS_WRITE && (args[0] == 1 || args[0] == 2) {
		defer hooks.Leave().Enter()
		if args[2] > 0 {
			p.print(c.bytes(1, args[2]))
		}
		return args[2], 0
	}
	defer p.enter()()
	if p.ended { // another of its goroutines has called os.Exit
		return ^uintptr(0), uintptr(syscall.EIO)
	}
	result, err := p.perform(&c)
	if err != nil {
		number, _ := errors.AsType[syscall.Errno](err)
		return ^uintptr(0), uintptr(cmp.Or(number, syscall.EIO))
	}
	return result, 0
}

func (p *Process) perform(c *call) (uintptr, error) {
	if result, known, err := p.callWithFile(c); known {
		return result, err
	}
	if arguments, known := pathCalls[c.trap]; known {
		return p.callWithPaths(c, arguments)
	}
	switch c.trap {
	case unix.SYS_GETCWD:
		cwd := p.host.Shown(p.cwd)
		if len(cwd) >= int(c.args[1]) {
			return 0, syscall.ERANGE
		}
		return uintptr(copy(c.bytes(0, c.args[1]), cwd+"\x00")), nil
	case unix.SYS_UNAME:
		_, err := c.execute()
		copy((*unix.Utsname)(c.pointer(0)).Nodename[:], p.host.name+"\x00")
		return 0, err
	case unix.SYS_SYNC, unix.SYS_SYNCFS: // a program cannot notice that sync has failed
		p.host.disk.sync(0)
		clear(p.host.disk.writes)
		return 0, nil
	case unix.SYS_MMAP:
		return p.mmap(c)
	case unix.SYS_MUNMAP:
		delete(p.host.mappings, c.args[0])
		return c.execute()
	case unix.SYS_PRLIMIT64:
		c.args[2], c.pointers[2] = 0, nil // the limits are those of all nodes, so they are only read
		return c.execute()
	case unix.SYS_GETRANDOM, unix.SYS_GETRLIMIT, unix.SYS_GETRUSAGE, unix.SYS_SYSINFO, unix.SYS_SCHED_GETAFFINITY,
		unix.SYS_MADVISE, unix.SYS_MPROTECT:
		return c.execute()
	case unix.SYS_SETSOCKOPT, unix.SYS_GETSOCKOPT, unix.SYS_MSYNC, unix.SYS_MLOCK, unix.SYS_MUNLOCK, unix.SYS_SETRLIMIT,
		unix.SYS_SYNC_FILE_RANGE:
		return 0, nil // they change nothing that is simulated
	case unix.SYS_COPY_FILE_RANGE, unix.SYS_SENDFILE, unix.SYS_SPLICE:
	case unix.SYS_PIPE2:
		p.refuse("a pipe, as for a child process,")
	default:
		p.refuse(fmt.Sprintf("the system call %d", c.trap))
	}
	return 0, syscall.ENOSYS // package os then copies with read and write
}

// mmap maps memory. Reading a mapped file is exact, as bbolt does it, because the file is real.
func (p *Process) mmap(c *call) (uintptr, error) {
	address, err := c.execute()
	if err != nil {
		return 0, err
	}
	p.host.mappings[address] = c.args[1]
	if c.args[2]&unix.PROT_WRITE != 0 && c.args[3]&(unix.MAP_SHARED|unix.MAP_ANONYMOUS) == unix.MAP_SHARED {
		p.host.limits["writing through mmap in "+caller()+" is not simulated: a power failure undoes none of it"] = true
	}
	return address, nil
}

func (p *Process) refuse(what string) {
	text := what + " in " + caller() + " cannot be simulated, so it failed"
	p.host.limits[text], p.refused = true, cmp.Or(p.refused, text)
}

// caller returns the function of the program that makes a system call, with the function that it called for that.
func caller() string {
	var counters [64]uintptr
	frames, called := runtime.CallersFrames(counters[:runtime.Callers(0, counters[:])]), ""
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		name, copied := strings.CutPrefix(frame.Function, rewrite.Prefix)
		if (copied || strings.HasPrefix(name, "main.")) && !strings.HasPrefix(name, "golang.org/x/sys/") {
			return fmt.Sprintf("%s (%s:%d)", called, frame.File, frame.Line)
		}
		called = name
	}
	return called
}
