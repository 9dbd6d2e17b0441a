package rewrite

import (
	"go/types"
	"strings"
)

// Some libraries reach the real machine without a function that the overlay of the standard library could change. The
// copy uses the simulated equivalents.

// clockLinks has the runtime's functions that read the real clock, with those of the overlay that replace them.
var clockLinks = map[string]string{
	"runtime.nanotime": "runtime.capsizeNanotime", "runtime.nanotime1": "runtime.capsizeNanotime",
	"runtime.walltime": "runtime.capsizeWalltime", "time.now": "runtime.capsizeNow",
}

// simulatedLink returns what replaces a comment that links a function to the real clock; "" for any other comment.
func simulatedLink(comment string) string {
	const directive = "//go:linkname "
	if !strings.HasPrefix(comment, directive) {
		return ""
	}
	fields := strings.Fields(comment)
	if len(fields) != 3 || clockLinks[fields[2]] == "" {
		return ""
	}
	return directive + fields[1] + " " + clockLinks[fields[2]]
}

const unixPackage = "golang.org/x/sys/unix"

// simulatedCall returns the name that replaces a function of unixPackage whose assembly enters the real kernel; "" for
// anything else.
func simulatedCall(o types.Object) string {
	if _, isFunction := o.(*types.Func); !isFunction || o.Pkg() == nil || o.Pkg().Path() != unixPackage {
		return ""
	}
	switch o.Name() {
	case "SyscallNoError", "RawSyscallNoError":
		return "CapsizeSyscallNoError"
	case "gettimeofday":
		return "capsizeGettimeofday"
	}
	return ""
}

// unixCalls is added to the copy of unixPackage.
const unixCalls = `package unix

import (
	"syscall"
	"unsafe"
)

func CapsizeSyscallNoError(trap, a1, a2, a3 uintptr) (r1, r2 uintptr) {
	r1, r2, _ = syscall.Syscall(trap, a1, a2, a3)
	return r1, r2
}

func capsizeGettimeofday(tv *Timeval) syscall.Errno {
	_, _, errno := syscall.Syscall(syscall.SYS_GETTIMEOFDAY, uintptr(unsafe.Pointer(tv)), 0, 0)
	return errno
}
`
