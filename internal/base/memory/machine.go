package memory

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// OfMachine returns a field of /proc/meminfo in bytes, such as MemTotal or MemAvailable; 0 if it is unknown.
func OfMachine(field string) int64 {
	var kib int64
	_, _ = fmt.Sscanf(files.ReadField("/proc/meminfo", field, ":"), "%d kB", &kib) // only Linux has the file
	return kib << 10
}
