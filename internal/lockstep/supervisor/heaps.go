//go:build linux && amd64

package supervisor

import (
	"slices"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file gives huge pages to the heaps of runtimes such as those of Go and Java. Every test starts its programs
// anew, and in a virtual machine the faults of small pages take twenty times as long as those of huge ones.
//
// The moment at which a heap grows depends on every byte that was allocated, so such a stop must not change the
// history. It takes no time, draws no random number, and appears in no trace.

const hugePageSize = 2 << 20

// heapTrap stops a thread that makes a large part of its reserved addresses usable. It is for runs without FUSE.
var heapTrap = on(func(*supervisor, *thread) bool { return true }, unix.SYS_MMAP).
	when(1, unix.BPF_JSET, 1<<32-hugePageSize).
	when(2, unix.BPF_JEQ, unix.PROT_READ|unix.PROT_WRITE).
	when(3, unix.BPF_JEQ, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_FIXED)

// isGrowingHeap reports whether a thread has stopped at [heapTrap].
func (t *thread) isGrowingHeap(status unix.WaitStatus) bool {
	return tracee.Event(status) == unix.PTRACE_EVENT_SECCOMP && t.Call() == unix.SYS_MMAP &&
		!slices.ContainsFunc(heapTrap.conditions, t.violates)
}

// growHeap performs the call at [heapTrap], and reports whether the thread has stopped at its end.
func (s *supervisor) growHeap(t *thread) bool {
	if !s.finishCall(t) {
		return false
	}
	_, hasStopped := s.performAgain(t, unix.SYS_MADVISE, t.Arg(0), t.Arg(1), unix.MADV_HUGEPAGE) // it may lack them
	return hasStopped
}
