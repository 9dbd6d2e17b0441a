package nightly

import (
	"cmp"
	"fmt"
	"runtime"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/memory"
)

// Resources of one run. At 400 operations per second five nodes with their clients used 0.9 processors, and the default
// rate is more than twice that. The memory is an estimate: the default budget of the checkers, and half of that for the
// nodes.
const (
	processorsPerRun = 2
	memoryPerRun     = 3 << 30
)

// describeMachine describes this machine. Nightly runs are compared only if they ran on machines with the
// same description.
func describeMachine() string {
	processor := cmp.Or(files.ReadField("/proc/cpuinfo", "model name", ":"), runtime.GOARCH)
	return fmt.Sprintf("%s, %d processors, %.0f GiB", processor, runtime.GOMAXPROCS(0),
		float64(memory.OfMachine("MemTotal"))/(1<<30))
}

// parallelism returns how many of the tests this machine can run concurrently, and the reason.
func parallelism(tests []Test) (int, string) {
	for _, t := range tests {
		switch {
		case t.fillsNight:
			return 1, "a search uses all processors"
		case t.Plan.Cluster == "ssh":
			return 1, "tests share the hosts of --cluster ssh"
		case t.Plan.BasePort != 0:
			return 1, "tests share the ports of base-port"
		}
	}
	processors := runtime.GOMAXPROCS(0)
	n, why := processors/processorsPerRun, fmt.Sprintf("%d processors, %d per run", processors, processorsPerRun)
	if free := memory.Available(); free > 0 && int(free/memoryPerRun) < n {
		n, why = int(free/memoryPerRun), fmt.Sprintf("%s of free memory, %s per run", harness.Bytes(free>>30<<30),
			harness.Bytes(memoryPerRun))
	}
	return max(1, n), why
}
