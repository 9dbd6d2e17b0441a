//go:build unix

package platform

import (
	"os"
	"os/exec"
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

// RunLeashed runs a command in a process group of its own. That group is killed when the command has ended, or when
// this process ends, even by SIGKILL. For that a shell in the group waits for the end of a pipe, because Linux's signal
// at the death of a parent would not reach the children of the command.
func RunLeashed(command *exec.Cmd) error {
	command.SysProcAttr = OwnGroup()
	leader := exec.Command("/bin/sh", "-c", "trap '' HUP INT TERM; read line; kill -s KILL 0")
	leader.SysProcAttr = OwnGroup()
	if _, err := leader.StdinPipe(); err != nil {
		return err
	}
	if err := leader.Start(); err != nil {
		leader = command // an image may have no shell
	} else {
		command.SysProcAttr.Pgid = leader.Process.Pid
		defer func() { _ = leader.Wait() }() // it was killed
	}
	err := command.Run()
	if leader.Process != nil {
		_ = Kill(-leader.Process.Pid, syscall.SIGKILL) // the group may be empty
	}
	return err
}

// TryLock locks a file until it is closed. It returns [syscall.EWOULDBLOCK] if the file is locked.
func TryLock(file *os.File) error {
	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// LockShared makes [TryLock] fail for others until the file is closed. It waits while one of them has that lock.
func LockShared(file *os.File) error { return syscall.Flock(int(file.Fd()), syscall.LOCK_SH) }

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
