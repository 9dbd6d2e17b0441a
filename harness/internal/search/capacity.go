package search

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	// memoryPerTest is an estimate for seven nodes, their agents, and the history of a short test.
	memoryPerTest = 1 << 30
	// maxPerProcessor bounds the concurrent tests of a system that mostly waits for its timers.
	maxPerProcessor = 4
	// spareWindow is how long the processors must have been less busy than spareShare for a further test to begin. It is
	// longer than most clusters take to start, so that the load of one test is known before the next one begins.
	spareWindow = 2 * time.Second
	spareShare  = 0.6
)

// concurrentTests returns how many tests this machine has the memory for, up to a number for each processor.
func concurrentTests(perProcessor int) int {
	var kib int64
	if _, err := fmt.Sscanf(files.ReadField("/proc/meminfo", "MemAvailable", ":"), "%d kB", &kib); err != nil {
		return runtime.GOMAXPROCS(0)
	}
	return max(1, min(perProcessor*runtime.GOMAXPROCS(0), int(kib<<10/memoryPerTest)))
}

// spareTime admits further tests, one after the other, while the processors have time left. With election timeouts of a
// second a test uses a small part of a processor, and the number of tests decides how soon a bug is found.
type spareTime struct {
	busy func() (time.Duration, error) // the time for which all processors have worked so far
	mu   sync.Mutex                    // held by the test that is admitted next
}

// await reports whether a further test may begin. It returns false when ctx ends, or if the load cannot be measured.
func (s *spareTime) await(ctx context.Context) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	spare := spareShare * float64(runtime.GOMAXPROCS(0)) * spareWindow.Seconds()
	for {
		before, err := s.busy()
		if err != nil || !wait.Sleep(ctx, spareWindow) {
			return false
		}
		after, err := s.busy()
		if err != nil {
			return false
		}
		if (after - before).Seconds() < spare {
			return true
		}
	}
}

// busyTime returns the time for which the processors of this process have worked so far. A pod has only a share of its
// machine, so the work of other pods does not count there.
func busyTime() (time.Duration, error) {
	if runtime.GOMAXPROCS(0) >= runtime.NumCPU() {
		return machineBusy()
	}
	busy, err := cgroupBusy(os.DirFS("/sys/fs/cgroup"))
	if err != nil {
		return machineBusy()
	}
	return busy, nil
}

// cgroupBusy reads the usage of the highest cgroup that is visible, in version 2 or 1. In a container that is the
// container's own, and elsewhere it has all processes.
func cgroupBusy(root fs.FS) (time.Duration, error) {
	stat, _ := fs.ReadFile(root, "cpu.stat") // without it there is no field
	if text := files.Field(stat, "usage_usec", " "); text != "" {
		return time.ParseDuration(text + "us")
	}
	usage, err := fs.ReadFile(root, "cpuacct/cpuacct.usage")
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(strings.TrimSpace(string(usage)) + "ns")
}

// machineBusy counts the work of other programs too, and the time that a hypervisor has taken away.
func machineBusy() (time.Duration, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	stat, err := proc.Stat()
	c := stat.CPUTotal
	return time.Duration((c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal) * float64(time.Second)), err
}
