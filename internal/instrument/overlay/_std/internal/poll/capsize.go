//go:build unix || windows || wasip1

package poll

import (
	"runtime"
	"syscall"
)

// capsizePoller replaces the runtime's poller for one descriptor of a simulated program. The arguments and results are
// those of the runtime's functions.
type capsizePoller interface {
	Prepare(mode int) int
	Wait(mode int) int
	SetDeadline(nanoseconds int64, mode int)
	Evict()
}

func capsizeInProgram() bool { return runtime.CapsizeInProgram() }

func (pd *pollDesc) capsizeInit(fd *FD) error {
	process := runtime.CapsizeValue().(interface{ Poller(fd int) any })
	poller, pollable := process.Poller(int(fd.Sysfd)).(capsizePoller)
	if !pollable {
		return syscall.EPERM // as epoll answers for a regular file
	}
	pd.capsize = poller
	pd.runtimeCtx = 1 // it is only compared with 0
	return nil
}
