//go:build linux

package kernel

import (
	"errors"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// call is a system call. It can point into the stack, so neither it nor what its methods return may get to the heap.
// That is why switches choose the function for a call, and no table does.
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

// int returns an argument of C's type int.
func (c *call) int(i int) int { return int(int32(c.args[i])) }

// buffer returns the memory at an argument, whose length is the next argument.
func (c *call) buffer(i int) []byte { return unsafe.Slice((*byte)(c.pointer(i)), c.args[i+1]) }

// vector returns the buffers at an argument, whose number is the next argument.
func (c *call) vector(i int) []unix.Iovec {
	return unsafe.Slice((*unix.Iovec)(c.pointer(i)), c.args[i+1])
}

func (c *call) text(i int) string { return unix.BytePtrToString((*byte)(c.pointer(i))) }

// execute makes the call on this machine.
//
//go:nosplit
func (c *call) execute() (int, error) {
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
	return int(result), nil
}

// store writes a result to an argument that is its address, unless that is nil.
func store[T any](c *call, i int, result T) {
	if address := c.pointer(i); address != nil {
		*(*T)(address) = result
	}
}

// gather returns a copy of the data in several buffers.
func gather(vector []unix.Iovec) []byte {
	size := 0
	for _, one := range vector {
		size += int(one.Len)
	}
	all := make([]byte, 0, size)
	for _, one := range vector {
		all = append(all, unsafe.Slice(one.Base, one.Len)...)
	}
	return all
}

// scatter distributes data over several buffers.
func scatter(vector []unix.Iovec, data []byte) {
	for _, one := range vector {
		data = data[copy(unsafe.Slice(one.Base, one.Len), data):]
	}
}

// Syscall performs a system call of the process. pointers has the arguments that point into the stack.
func (p *Process) Syscall(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (result, errno uintptr) {
	c := call{trap, args, pointers}
	defer p.leave(p.enter())
	n, err := p.perform(&c)
	if err == nil {
		return uintptr(n), 0
	}
	number, isErrno := errors.AsType[syscall.Errno](err)
	if !isErrno {
		number = syscall.EIO
	}
	return ^uintptr(0), uintptr(number)
}

// errOtherCall is the result of a function for a system call that is not among its own.
var errOtherCall = errors.New("another kind of system call")

func (p *Process) perform(c *call) (int, error) {
	if p.ended { // another of its goroutines has called os.Exit
		return 0, errEnded
	}
	result, err := p.callWithDescriptor(c)
	if !errors.Is(err, errOtherCall) { // Nearly all calls end here.
		return result, err
	}
	result, err = p.callWithPath(c)
	if errors.Is(err, errOtherCall) {
		result, err = p.callWithMemory(c)
	}
	if errors.Is(err, errOtherCall) {
		result, err = p.callWithClock(c)
	}
	if errors.Is(err, errOtherCall) {
		result, err = p.callWithProcess(c)
	}
	if errors.Is(err, errOtherCall) {
		result, err = p.callWithMachine(c)
	}
	if errors.Is(err, errOtherCall) {
		return 0, p.refuse(describeCall(c.trap))
	}
	return result, err
}
