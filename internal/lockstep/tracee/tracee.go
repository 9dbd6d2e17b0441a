//go:build linux && amd64

// Package tracee reads and changes a thread that has stopped under ptrace(2): its registers, its memory and its status.
// It also has what a supervisor puts into a traced program: edits of its code, a page with virtual time, and the files
// of /proc.
//
// All calls must come from the thread of the tracer. They bypass Go's scheduler, because a supervisor makes hundreds of
// thousands of them in a second. Most report no error: they fail only for a thread that is being killed, which the
// next wait reveals, or for a bad address, which the program has passed itself.
package tracee

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Thread is a traced thread.
type Thread struct {
	ID   int             // in the tracer's namespace
	Regs unix.PtraceRegs // as of the last call of [Thread.LoadRegs]
}

func (t *Thread) ptrace(request int, address uintptr, data unsafe.Pointer) bool {
	_, _, errno := unix.RawSyscall6(unix.SYS_PTRACE, uintptr(request), uintptr(t.ID), address, uintptr(data), 0, 0)
	return errno == 0
}

// LoadRegs reads the registers.
func (t *Thread) LoadRegs() { t.ptrace(unix.PTRACE_GETREGS, 0, unsafe.Pointer(&t.Regs)) }

// StoreRegs writes the registers.
func (t *Thread) StoreRegs() { t.ptrace(unix.PTRACE_SETREGS, 0, unsafe.Pointer(&t.Regs)) }

// Call returns the number of the system call at which the thread has stopped.
func (t *Thread) Call() uint64 { return t.Regs.Orig_rax }

// Arg returns an argument of that system call, counted from 0.
func (t *Thread) Arg(i int) uint64 { return *t.arg(i) }

// Args returns all arguments.
func (t *Thread) Args() [6]uint64 {
	r := &t.Regs
	return [...]uint64{r.Rdi, r.Rsi, r.Rdx, r.R10, r.R8, r.R9}
}

// SetArg changes an argument in Regs.
func (t *Thread) SetArg(i int, value uint64) { *t.arg(i) = value }

func (t *Thread) arg(i int) *uint64 {
	r := &t.Regs
	return [...]*uint64{&r.Rdi, &r.Rsi, &r.Rdx, &r.R10, &r.R8, &r.R9}[i]
}

// Result returns the result of a system call that has ended. An error is its negated number.
func (t *Thread) Result() int64 { return int64(t.Regs.Rax) }

// Skip makes the thread leave out the system call that it is entering, and gives it a result.
func (t *Thread) Skip(result int64) {
	t.Regs.Orig_rax = ^uint64(0)
	t.Regs.Rax = uint64(result)
	t.StoreRegs()
}

// WasSkipped reports whether [Thread.Skip] has been called for the present call.
func (t *Thread) WasSkipped() bool { return t.Regs.Orig_rax == ^uint64(0) }

// Rewind makes the thread repeat the system call that it is leaving.
func (t *Thread) Rewind() {
	t.Regs.Rip -= uint64(len(syscallInstruction))
	t.Regs.Rax = t.Regs.Orig_rax
	t.StoreRegs()
}

// Resume continues the thread with a request such as PTRACE_CONT, and delivers a signal unless that is 0.
func (t *Thread) Resume(request int, signal unix.Signal) {
	_, _, _ = unix.RawSyscall6(unix.SYS_PTRACE, uintptr(request), uintptr(t.ID), 0, uintptr(signal), 0, 0)
}

// Message returns the number that belongs to the event at which the thread has stopped.
func (t *Thread) Message() uint64 {
	var message uint64
	t.ptrace(unix.PTRACE_GETEVENTMSG, 0, unsafe.Pointer(&message))
	return message
}

// SignalCode returns si_code of the signal or event at which the thread has stopped. It reports false if the thread is
// no longer stopped.
func (t *Thread) SignalCode() (code int32, isStopped bool) {
	var info unix.Siginfo
	isStopped = t.ptrace(unix.PTRACE_GETSIGINFO, 0, unsafe.Pointer(&info))
	return info.Code, isStopped
}

// LoadSignal reads the siginfo_t of the signal at which the thread has stopped.
func (t *Thread) LoadSignal(info []byte) {
	t.ptrace(unix.PTRACE_GETSIGINFO, 0, unsafe.Pointer(&info[0]))
}

// StoreSignal replaces the siginfo_t of that signal.
func (t *Thread) StoreSignal(info []byte) {
	t.ptrace(unix.PTRACE_SETSIGINFO, 0, unsafe.Pointer(&info[0]))
}

// Mask returns the signals that the thread masks.
func (t *Thread) Mask() (mask uint64) {
	t.ptrace(unix.PTRACE_GETSIGMASK, unsafe.Sizeof(mask), unsafe.Pointer(&mask))
	return mask
}

// SetMask replaces the signals that the thread masks.
func (t *Thread) SetMask(mask uint64) {
	t.ptrace(unix.PTRACE_SETSIGMASK, unsafe.Sizeof(mask), unsafe.Pointer(&mask))
}

// WasKilled reports whether SIGKILL has hit a thread that was stopped. It is then on its way to the stop at its exit,
// or in it.
func (t *Thread) WasKilled() bool {
	code, isStopped := t.SignalCode()
	return !isStopped || code>>8 == unix.PTRACE_EVENT_EXIT
}

// Wait is wait4(2) for a thread, or with -1 for any. It returns the ID of the thread that has changed, or 0.
func Wait(id, options int) (changed int, status unix.WaitStatus, errno unix.Errno) {
	result, _, errno := unix.RawSyscall6(unix.SYS_WAIT4, uintptr(id), uintptr(unsafe.Pointer(&status)),
		uintptr(options|unix.WALL), 0, 0, 0)
	if errno != 0 {
		return 0, 0, errno
	}
	return int(result), status, 0
}

// Await waits for the next stop or the end of a thread that cannot block.
func (t *Thread) Await() unix.WaitStatus {
	for {
		_, status, errno := Wait(t.ID, 0)
		if errno != unix.EINTR {
			return status
		}
	}
}

// Event returns the PTRACE_EVENT of a stop, or 0.
func Event(status unix.WaitStatus) int { return int(status >> 16) }

// AtCallBorder reports whether a thread has stopped because of PTRACE_SYSCALL.
func AtCallBorder(status unix.WaitStatus) bool { return status.StopSignal() == unix.SIGTRAP|0x80 }

var syscallInstruction = []byte{0x0f, 0x05}

// Inject makes a system call in a thread that is not entering one, and leaves the thread as it was.
func (t *Thread) Inject(call uint64, args ...uint64) error {
	t.LoadRegs()
	address := t.Regs.Rip
	code := t.Load[[2]byte](address)
	if err := t.Patch(address, syscallInstruction); err != nil {
		return err
	}
	result, err := t.callAt(address, call, args)
	if err != nil {
		return err
	}
	if err := t.Patch(address, code[:]); err != nil {
		return err
	}
	if result < 0 {
		return unix.Errno(-result)
	}
	return nil
}

// CallAgain makes a further system call in a thread that is leaving one, and leaves the thread as it was. The call must
// not block.
func (t *Thread) CallAgain(call uint64, args ...uint64) (result int64, err error) {
	return t.callAt(t.Regs.Rip-uint64(len(syscallInstruction)), call, args)
}

// callAt makes a system call with the instruction at an address, during which the thread takes no signal.
func (t *Thread) callAt(address, call uint64, args []uint64) (result int64, err error) {
	saved := t.Regs
	mask := t.Mask()
	t.SetMask(^uint64(0))
	t.Regs.Rip = address
	t.Regs.Rax = call
	for i, arg := range args {
		t.SetArg(i, arg)
	}
	t.StoreRegs()
	for borders := 0; borders < 2; { // to the entry of the call, and to its exit
		t.Resume(unix.PTRACE_SYSCALL, 0)
		status := t.Await()
		if AtCallBorder(status) {
			borders++
		} else if Event(status) != unix.PTRACE_EVENT_SECCOMP {
			return 0, fmt.Errorf("the thread has stopped with the status %#x", status)
		}
	}
	t.LoadRegs()
	result = t.Result()
	t.Regs = saved
	t.StoreRegs()
	t.SetMask(mask)
	return result, nil
}

// Patch writes to memory that the thread itself may only execute.
func (t *Thread) Patch(address uint64, code []byte) error {
	_, err := unix.PtracePokeText(t.ID, uintptr(address), code)
	return err
}

// Read fills data from the thread's memory, and reports whether all of it is mapped.
func (t *Thread) Read(address uint64, data []byte) bool {
	return t.copyMemory(unix.SYS_PROCESS_VM_READV, address, data)
}

// Write copies data to the thread's memory. It does nothing for the address 0, which stands for an omitted argument.
func (t *Thread) Write(address uint64, data []byte) bool {
	return t.copyMemory(unix.SYS_PROCESS_VM_WRITEV, address, data)
}

func (t *Thread) copyMemory(call uintptr, address uint64, data []byte) bool {
	if address == 0 || len(data) == 0 {
		return len(data) == 0
	}
	local := unix.Iovec{Base: &data[0], Len: uint64(len(data))}
	remote := unix.RemoteIovec{Base: uintptr(address), Len: len(data)}
	copied, _, _ := unix.RawSyscall6(call, uintptr(t.ID), uintptr(unsafe.Pointer(&local)), 1,
		uintptr(unsafe.Pointer(&remote)), 1, 0)
	return int(copied) == len(data)
}

// Bytes returns the memory of values without pointers.
func Bytes[T any](values []T) []byte {
	var one T
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(values))), len(values)*int(unsafe.Sizeof(one)))
}

// Load returns a value from the thread's memory, or zero if the address is not mapped.
func (t *Thread) Load[T any](address uint64) T {
	var value [1]T
	t.Read(address, Bytes(value[:]))
	return value[0]
}

// Store is like [Thread.Write] for a value.
func (t *Thread) Store[T any](address uint64, value T) { t.Write(address, Bytes([]T{value})) }

// Path returns the path of one of the thread's files in /proc.
func (t *Thread) Path(name string) string {
	id := strconv.Itoa(t.ID)
	return "/proc/" + id + "/task/" + id + "/" + name
}

// File returns the text of one of the thread's files in /proc, or nothing if the thread has ended.
func (t *Thread) File(name string) Fields {
	fd, err := unix.Open(t.Path(name), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer func() { _ = unix.Close(fd) }() // it was only read
	var buffer [4096]byte
	n, _ := unix.Read(fd, buffer[:])
	return Fields(buffer[:max(n, 0)])
}

// Link returns the target of one of the thread's links in /proc, or nothing if the thread has ended.
func (t *Thread) Link(name string) string {
	target, _ := os.Readlink(t.Path(name))
	return target
}

// Fields is a text whose lines may have the form "key: value".
type Fields string

// Text returns the value of a key.
func (f Fields) Text(key string) string {
	_, rest, _ := strings.Cut("\n"+string(f), "\n"+key+":")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(line)
}

// Number returns the last number in the value of a key, or 0. For an ID it is the one of the innermost namespace.
func (f Fields) Number(key string, base int) uint64 {
	text := f.Text(key)
	number, _ := strconv.ParseUint(text[strings.LastIndexByte(text, '\t')+1:], base, 64)
	return number
}
