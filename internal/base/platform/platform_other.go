//go:build !unix

package platform

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Signals that this platform lacks, with the numbers of Linux.
const (
	SIGSTOP = syscall.Signal(19)
	SIGCONT = syscall.Signal(18)
	SIGUSR1 = syscall.Signal(10)
	SIGUSR2 = syscall.Signal(12)
)

// OwnGroup returns nil. Only real runs need process groups, and [Refusal] prevents those here.
func OwnGroup() *syscall.SysProcAttr { return nil }

// OwnSession returns nil, like OwnGroup.
func OwnSession() *syscall.SysProcAttr { return nil }

// Kill returns an error: there are no signals.
func Kill(int, syscall.Signal) error { return errors.ErrUnsupported }

// RunLeashed only runs a command: there are no process groups.
func RunLeashed(command *exec.Cmd) error { return command.Run() }

// TryLock returns an error, as on a file system without locks.
func TryLock(*os.File) error { return errors.ErrUnsupported }

// LockShared returns an error, as on a file system without locks.
func LockShared(*os.File) error { return errors.ErrUnsupported }

// Dup returns an error: there are no descriptors.
func Dup(*os.File) (int, error) { return 0, errors.ErrUnsupported }

// CloseOnExec does nothing: a child process inherits only the files that it is given.
func CloseOnExec(int) {}

// InForeground reports true: there is no job control.
func InForeground(*os.File) bool { return true }
