//go:build linux

package simulator

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// useHugePages asks Linux for huge pages in the heap, because page faults take a tenth of a simulation's time. Go has
// no setting for that, so the advice is given for an untouched block, whose addresses the heap then reuses.
func useHugePages() {
	_ = unix.Madvise(make([]byte, maxHeap), unix.MADV_HUGEPAGE) // a kernel without them is only slower
	runtime.GC()
}
