//go:build unix

package platform

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Signals that Windows lacks.
const (
	SIGSTOP = syscall.SIGSTOP
	SIGCONT = syscall.SIGCONT
	SIGUSR1 = syscall.SIGUSR1
	SIGUSR2 = syscall.SIGUSR2
)

// OwnGroup starts a process in a process group of its own, which Ctrl-C on the terminal does not reach.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// OwnSession is like OwnGroup, and also detaches the process from the terminal.
func OwnSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// Kill sends a signal to a process, or to the process group -pid.
func Kill(pid int, signal syscall.Signal) error { return syscall.Kill(pid, signal) }

// TryLock locks a file until it is closed. It returns [syscall.EWOULDBLOCK] if the file is locked.
func TryLock(file *os.File) error {
	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// Dup returns a second descriptor of a file. Unlike those that Go opens, it stays open in child processes.
func Dup(file *os.File) (int, error) { return syscall.Dup(int(file.Fd())) }

// CloseOnExec keeps an inherited descriptor from child processes.
func CloseOnExec(descriptor int) { syscall.CloseOnExec(descriptor) }

// InForeground reports whether this process can read the terminal. The kernel stops a process that reads in the
// background, such as a run of checker nightly.
func InForeground(terminal *os.File) bool {
	group, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	own, _ := unix.Getpgid(0) // cannot fail for this process
	return err == nil && group == own
}
