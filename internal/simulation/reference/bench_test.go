package reference

import (
	"fmt"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/generators"
	"github.com/capsize-raft/capsize/workloads/register"
)

// BenchmarkSimulation reports how many times faster than real time five nodes and ten clients run for one second of
// processor time, without faults, at several rates of operations.
func BenchmarkSimulation(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // as in checker simulate
	for _, rate := range []int{100, 25, 10} {
		b.Run(fmt.Sprintf("rate=%d", rate), func(b *testing.B) {
			var virtual time.Duration
			began := processorTime(b)
			for i := range b.N {
				o := optionsFor(uint64(i), registers(b, register.Usual), time.Minute)
				o.Schedule = schedule.Schedule{}
				o.Generator = generators.Stagger(time.Second/time.Duration(rate), o.Workload.NewGenerator(o.Seed, o.Clients))
				virtual += Run(b.Context(), o).Lasted
			}
			b.ReportMetric(virtual.Seconds()/(processorTime(b)-began).Seconds(), "times-real-time")
		})
	}
}

// processorTime returns the time that all processors have spent on this process.
func processorTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
