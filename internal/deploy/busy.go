package deploy

// This file measures how much the processors have worked, so that a search can tell whether the machine has room for
// another test with real processes.

import (
	"io/fs"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// BusyTime returns the time for which the processors of this process have worked so far. A pod has only a share of its
// machine, so the work of other pods does not count there.
func BusyTime() (time.Duration, error) {
	// The Go runtime lowers GOMAXPROCS to the processor limit of a container.
	hasWholeMachine := runtime.GOMAXPROCS(0) >= runtime.NumCPU()
	if hasWholeMachine {
		return machineBusy()
	}
	busy, err := cgroupBusy(os.DirFS("/sys/fs/cgroup"))
	if err != nil {
		// Without a readable cgroup, the whole machine is the best estimate.
		return machineBusy()
	}
	return busy, nil
}

// cgroupBusy reads the processor time of the topmost visible cgroup, in version 2 or 1. In a container that is the
// container's own cgroup, and elsewhere it includes all processes.
func cgroupBusy(root fs.FS) (time.Duration, error) {
	// A missing file has no field, which is handled below.
	stat, _ := fs.ReadFile(root, "cpu.stat")
	if text := files.Field(stat, "usage_usec", " "); text != "" {
		return time.ParseDuration(text + "us")
	}
	usage, err := fs.ReadFile(root, "cpuacct/cpuacct.usage")
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(strings.TrimSpace(string(usage)) + "ns")
}

// processStart is the arbitrary origin from which [machineBusy] counts the time of the processors.
var processStart = time.Now()

// machineBusy returns all time in which a processor was not idle. That includes the work of other programs, and the
// time that a hypervisor has taken away. It does not use the kernel's own counts of work, which are too low on an
// overloaded virtual machine because the kernel misses timer ticks. Only the difference between two results is
// meaningful.
func machineBusy() (time.Duration, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	stat, err := proc.Stat()
	if err != nil {
		return 0, err
	}
	idle := time.Duration((stat.CPUTotal.Idle + stat.CPUTotal.Iowait) * float64(time.Second))
	return time.Duration(len(stat.CPU))*time.Since(processStart) - idle, nil
}
