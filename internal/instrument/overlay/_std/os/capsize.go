package os

import (
	"io"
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

// capsizeIsInput does the same for standard input. A client program waits there for its next operation, and would keep
// the lock from all other clients, for ever if it is killed.
func (f *File) capsizeIsInput() bool {
	return runtime.CapsizeInProgram() && f.pfd.Sysfd == syscall.Stdin
}

func capsizeReadInput(b []byte) (int, error) {
	n, err := syscall.Read(syscall.Stdin, b)
	if n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	return max(n, 0), err
}

func capsizeRefuseProcess(name string) error {
	runtime.CapsizeCurrent().Refuse("a child process")
	return &PathError{Op: "fork/exec", Path: name, Err: syscall.ENOSYS}
}
