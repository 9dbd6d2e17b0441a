package agent

import (
	"cmp"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/procstat"
)

// ownGroup is for a command that ends with the agent, and can be killed with what it started.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// killGroup kills a process group, if there is one.
func killGroup(pid int) { _ = unix.Kill(-pid, unix.SIGKILL) }

func signalName(signal syscall.Signal) string {
	return cmp.Or(unix.SignalName(signal), fmt.Sprintf("signal %d", int(signal)))
}

// isStopped reports whether a signal stopped a process.
func isStopped(pid int) bool {
	stat, err := procstat.Read(pid)
	return err == nil && stat.State == 'T'
}
