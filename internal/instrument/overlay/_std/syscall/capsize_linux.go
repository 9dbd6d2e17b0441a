package syscall

import (
	"runtime"
	"unsafe"
)

// capsizeCall passes a system call to the process of a node. The stack must not move before the arguments that point
// into it have become pointers, which the runtime adjusts.
//
//go:nosplit
//go:norace
//go:nocheckptr
func capsizeCall(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	args := [6]uintptr{a1, a2, a3, a4, a5, a6}
	var pointers [6]unsafe.Pointer
	for i := range args {
		if runtime.CapsizeOnStack(args[i]) {
			pointers[i] = unsafe.Pointer(args[i])
		}
	}
	return capsizeDispatch(trap, &args, &pointers)
}

//go:noinline
func capsizeDispatch(trap uintptr, args *[6]uintptr, pointers *[6]unsafe.Pointer) (r1, r2 uintptr, err Errno) {
	result, errno := runtime.CapsizeCurrent().Syscall(trap, *args, *pointers)
	if errno != 0 {
		return result, 0, Errno(errno)
	}
	// The second result is a register that the kernel leaves as it was. Badger takes it for the size after mremap.
	if runtime.GOARCH == "amd64" {
		return result, args[2], 0
	}
	return result, args[1], 0
}

// capsizeCallNoError replaces rawSyscallNoError, whose arguments are never pointers.
//
//go:nosplit
func capsizeCallNoError(trap, a1, a2, a3 uintptr) (r1, r2 uintptr) {
	if !runtime.CapsizeInProgram() {
		return rawSyscallNoError(trap, a1, a2, a3)
	}
	r1, r2, _ = capsizeCall(trap, a1, a2, a3, 0, 0, 0)
	return r1, r2
}
