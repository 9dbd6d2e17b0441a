package remains

// This file names the checker that has created a container or a pod, so that checker clean removes only what ended
// checkers have left.

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/procstat"
)

// Owner identifies this process for other processes: by machine, process ID, and start time,
// because process IDs are reused.
func Owner() string {
	started, _ := startOf(os.Getpid())
	return fmt.Sprintf("%s/%d/%s", hostname(), os.Getpid(), started)
}

func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return name
}

// OwnerMayBeAlive reports whether the process that owner describes may still run. It returns true if
// that cannot be determined, for example for another machine.
func OwnerMayBeAlive(owner string) bool {
	parts := strings.Split(owner, "/")
	if len(parts) != 3 || parts[0] != hostname() {
		return true
	}
	pid, err := strconv.Atoi(parts[1])
	if err != nil || pid < 1 {
		return true
	}
	if err := platform.Kill(pid, 0); errors.Is(err, syscall.ESRCH) { // signal 0 only checks for existence (kill(2))
		return false
	}
	started, running := startOf(pid)
	if !running {
		return false
	}
	return started == parts[2] || started == "" || parts[2] == ""
}

// startOf returns the start time of a process in clock ticks since boot (proc(5), field 22 of
// stat), and whether it is running: a process that has ended keeps its ID until its parent waits
// for it. On systems without that file the start time is empty and running is true.
func startOf(pid int) (ticks string, running bool) {
	stat, err := procstat.Read(pid)
	if err != nil {
		return "", true
	}
	return strconv.FormatUint(stat.Start, 10), !stat.Ended()
}
