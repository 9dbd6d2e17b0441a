package deploy

import (
	"path"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// sharesClock reports whether the times in the nodes' traces give the order of their events. The reference node reads
// the clock after an event and before the messages that depend on the event. Other systems do not promise that, and the
// traces of two releases may differ in their kinds of events.
//
// With a shared clock, the checker of the invariants also detects an election, a commit or a read that precedes the
// message which justifies it, and the fsyncs can be compared with the traces.
func (d *Deployment) sharesClock() bool {
	return d.plan.OrderedTraces && d.onThisMachine() && !d.schedule.Needs(faultspec.Clocks) &&
		!d.schedule.Uses(plans.UpgradeFault)
}

// onThisMachine reports whether the nodes certainly have the files and the kernel of the checker.
func (d *Deployment) onThisMachine() bool {
	return !slices.Contains([]string{"docker", "ssh", "kubernetes"}, d.Cluster.Kind())
}

// clockTolerance is less than the time from one node's trace, over a socket, to the trace of another node.
const clockTolerance = 5 * time.Microsecond

// clockWatch detects a wall clock that cannot order events: a coarse clock, or a clock that was set. Slewing by NTP
// changes the monotonic clock alike, and keeps the order.
type clockWatch struct {
	read   func() (wall, monotonic time.Duration)
	offset time.Duration // of the wall clock at the start

	mu     sync.Mutex
	failed bool
}

// machineClocks returns a function that reads the clocks of this machine.
func machineClocks() func() (wall, monotonic time.Duration) {
	start := time.Now()
	return func() (wall, monotonic time.Duration) {
		now := time.Now()
		return now.Round(0).Sub(start.Round(0)), now.Sub(start)
	}
}

func newClockWatch(read func() (wall, monotonic time.Duration)) *clockWatch {
	w := &clockWatch{read: read}
	w.offset, _ = w.measure()
	return w
}

// measure returns the offset of the wall clock from the monotonic one, and whether the wall clock is fine enough. The
// median ignores a thread that was preempted between the two clocks.
func (w *clockWatch) measure() (offset time.Duration, fine bool) {
	var offsets [255]time.Duration
	before, _ := w.read()
	for i := range offsets {
		wall, monotonic := w.read()
		fine = fine || wall > before && wall-before < clockTolerance
		offsets[i], before = wall-monotonic, wall
	}
	slices.Sort(offsets[:])
	return offsets[len(offsets)/2], fine
}

// steady reports whether the wall clock has passed this check and all earlier ones.
func (w *clockWatch) steady() bool {
	offset, fine := w.measure()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failed = w.failed || !fine || (offset-w.offset).Abs() > clockTolerance
	return !w.failed
}

// withFsyncs lets the disk layer record the fsyncs of a process, if their times can be compared with the trace.
func (d *Deployment) withFsyncs(process clusters.Process) clusters.Process {
	if process.Disk && d.sharesClock() {
		process.Fsyncs = path.Join(path.Dir(process.Log), rundir.FsyncsFile)
	}
	return process
}
