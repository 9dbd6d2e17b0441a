package rundir

import (
	"os"
	"runtime"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/base/sizes"
)

// Environment describes the machine of the checker, on which local nodes and containers run too.
type Environment struct {
	OS         string      `json:"os"` // "Debian GNU/Linux 12 (bookworm), linux/amd64"
	Kernel     string      `json:"kernel,omitempty"`
	Processors int         `json:"processors"`
	Processor  string      `json:"processor,omitempty"` // its model
	Memory     sizes.Bytes `json:"memory,omitempty"`
	Go         string      `json:"go"`
	Engine     string      `json:"engine,omitempty"` // Docker
}

// environment describes this machine. Unknown values are empty.
func environment() Environment {
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease") // only Linux has these files
	e := Environment{
		OS: runtime.GOOS + "/" + runtime.GOARCH, Processors: runtime.NumCPU(), Go: runtime.Version(),
		Kernel:    strings.TrimSpace(string(kernel)),
		Processor: files.ReadField("/proc/cpuinfo", "model name", ":"),
		Memory:    sizes.Bytes(memory.OfMachine("MemTotal")),
	}
	if name := strings.Trim(files.ReadField("/etc/os-release", "PRETTY_NAME", "="), `"`); name != "" {
		e.OS = name + ", " + e.OS
	}
	return e
}
