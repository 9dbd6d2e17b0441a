package memory

import "syscall"

// adviseHugePages needs memory that begins at a page, as all large objects of Go's heap do.
func adviseHugePages(memory []byte) {
	_ = syscall.Madvise(memory, syscall.MADV_HUGEPAGE) // The memory works without them too.
}
