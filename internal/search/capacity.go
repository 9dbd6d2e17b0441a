package search

import (
	"runtime"

	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/base/sizes"
)

// memoryPerTest estimates the bytes that seven nodes, their agents and the history of a short test need.
const memoryPerTest = 1 << 30

// checkMemoryLimit returns the value of --check-memory for a number of concurrent tests. It is at least the usual
// limit, unless the container has little memory. In that case half of the free memory is left to the nodes.
func checkMemoryLimit(usual sizes.Bytes, tests int) sizes.Bytes {
	const (
		// limitPerTest is the part of memoryPerTest that is granted to the checks. The rest is for the nodes.
		limitPerTest = memoryPerTest / 2
		// minLimit keeps a nearly full container from leaving the checks too little memory to reach a verdict.
		minLimit = 256 << 20
	)
	limit := max(usual, sizes.Bytes(tests)*limitPerTest)
	if free := memory.InCgroup(); free > 0 {
		limit = min(limit, sizes.Bytes(max(minLimit, free/2)))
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
