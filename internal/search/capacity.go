package search

import (
	"io/fs"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// memoryPerTest estimates the bytes that seven nodes, their agents and the history of a short test need.
const memoryPerTest = 1 << 30

// checkMemoryLimit returns the value of --check-memory for a number of concurrent tests. It is at least the usual
// limit, unless the container has little memory. In that case half of the free memory is left to the nodes.
func checkMemoryLimit(usual rundir.Bytes, tests int) rundir.Bytes {
	const (
		// limitPerTest is the part of memoryPerTest that is granted to the checks. The rest is for the nodes.
		limitPerTest = memoryPerTest / 2
		// minLimit keeps a nearly full container from leaving the checks too little memory to reach a verdict.
		minLimit = 256 << 20
	)
	limit := max(usual, rundir.Bytes(tests)*limitPerTest)
	if free := memory.InCgroup(); free > 0 {
		limit = min(limit, rundir.Bytes(max(minLimit, free/2)))
	}
	return limit
}

// concurrentTests returns how many tests this machine has the memory for, up to perProcessor for each processor.
// If the free memory is unknown, it returns one test for each processor.
func concurrentTests(perProcessor int) int {
	available := memory.Available()
	if available == 0 {
		return runtime.GOMAXPROCS(0)
	}
	return max(1, min(perProcessor*runtime.GOMAXPROCS(0), int(available/memoryPerTest)))
}

// busyTime returns the time for which the processors of this process have worked so far. A pod has only a share of its
// machine, so the work of other pods does not count there.
func busyTime() (time.Duration, error) {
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
