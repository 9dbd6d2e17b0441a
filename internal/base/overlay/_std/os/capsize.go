package os

import (
	"runtime"
	"syscall"
)

// CapsizeArgs returns the process's own Args.
func CapsizeArgs() *[]string {
	return runtime.CapsizeStandardVar(&Args, 0, func(own *[]string) { *own = runtime.CapsizeCurrent().Args() })
}

// capsizeIsOutput reports whether a node writes to standard output or error. It must not wait for the lock of these
// files, because a paused node may hold it.
func (f *File) capsizeIsOutput() bool {
	return runtime.CapsizeInProgram() && (f.pfd.Sysfd == syscall.Stdout || f.pfd.Sysfd == syscall.Stderr)
}

func capsizeRefuseProcess(name string) error {
	runtime.CapsizeCurrent().Refuse("a child process")
	return &PathError{Op: "fork/exec", Path: name, Err: syscall.ENOSYS}
}
