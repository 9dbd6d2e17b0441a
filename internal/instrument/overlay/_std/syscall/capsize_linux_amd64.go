package syscall

import (
	"runtime"
	"unsafe"
)

// capsizeGettimeofday replaces gettimeofday, which reads the real clock without a system call.
func capsizeGettimeofday(tv *Timeval) Errno {
	if !runtime.CapsizeInProgram() {
		return gettimeofday(tv)
	}
	_, _, errno := RawSyscall(SYS_GETTIMEOFDAY, uintptr(unsafe.Pointer(tv)), 0, 0)
	return errno
}
