package virtual

import (
	"os"

	"golang.org/x/sys/unix"
)

const (
	memoryDir = "/dev/shm"
	// minMemoryRoom excludes the small file system that a container has there.
	minMemoryRoom = 4 << 30
)

// scratchParent returns the directory for the files of simulated nodes. It prefers a file system in memory, because the
// kernel simulates what is durable, and a journal only takes time. TMPDIR overrides that.
func scratchParent() string {
	var memory unix.Statfs_t
	err := unix.Statfs(memoryDir, &memory)
	hasRoom := err == nil && memory.Bavail*uint64(memory.Bsize) >= minMemoryRoom
	if os.Getenv("TMPDIR") == "" && hasRoom && unix.Access(memoryDir, unix.W_OK) == nil {
		return memoryDir
	}
	return os.TempDir()
}
