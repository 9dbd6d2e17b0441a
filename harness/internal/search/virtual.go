package search

import (
	"context"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// virtualRate bounds the operations per second in virtual time. There a system is never too slow, but each operation
	// takes the processor from further faults.
	virtualRate = 50
	// virtualOperations is the least number of operations of a test. It is low for the same reason, and because logs that
	// differ in only a few entries have bugs of their own.
	virtualOperations = 50
	// virtualPatience multiplies the limit for a recovery. TCP doubles its pauses during a partition, so a connection can
	// stay silent for as long again after it. The proxies of a local cluster deliver at once.
	virtualPatience = 3
	// repetitions is how often the smallest test of a simulated failure runs again.
	repetitions = 10
)

// isVirtual reports whether the nodes are a Go program in virtual time.
func (s *search) isVirtual() bool { return s.Plan.Cluster == virtual.Cluster }

// countRepetitions says how often the test of a failure fails again. Its seed determines operations, faults and delays,
// but not the order of goroutines.
func (s *search) countRepetitions(ctx context.Context, f *reports.Failure) string {
	dir := harness.Directory(f.Run.Dir)
	plan, err := harness.LoadPlan(dir.Plan())
	plan.SystemFile, plan.Schedule = dir.System(), dir.Schedule()
	failed := 0
	for run := 0; run < repetitions && err == nil; run++ {
		var o outcome
		if o.judgement, o.run, err = harness.Run(ctx, plan, io.Discard, false); err == nil {
			if o.violation([]string{f.Checker}) != nil {
				failed++
			}
			discard(o.run.Dir)
		}
	}
	if err != nil || ctx.Err() != nil {
		return ""
	}
	return fmt.Sprintf("the test failed in %d of %d repetitions", failed, repetitions)
}
