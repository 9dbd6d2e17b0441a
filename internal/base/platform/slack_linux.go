package platform

import (
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const timerSlack = time.Millisecond

// StartWithSlack starts a command whose timers, and those of its descendants, may fire up to a millisecond late. The
// monitor thread of a Go program would otherwise wake up every 20 µs after each event, which can take a quarter of its
// processor time. A process inherits the slack of the thread that starts it (see prctl(2)).
func StartWithSlack(command *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0)  // it only saves time
	defer func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0) }() // 0 is the thread's default
	return command.Start()
}
