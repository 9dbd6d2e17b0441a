package rundir

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/reports"
)

// Environment describes the machine of the checker, on which local nodes and containers run too.
type Environment struct {
	OS         string `json:"os"` // "Debian GNU/Linux 12 (bookworm), linux/amd64"
	Kernel     string `json:"kernel,omitempty"`
	Processors int    `json:"processors"`
	Processor  string `json:"processor,omitempty"` // its model
	Memory     Bytes  `json:"memory,omitempty"`
	Go         string `json:"go"`
	Engine     string `json:"engine,omitempty"` // Docker
}

// environment describes this machine. Unknown values are empty.
func environment() Environment {
	e := Environment{
		OS: runtime.GOOS + "/" + runtime.GOARCH, Processors: runtime.NumCPU(), Go: runtime.Version(),
		Kernel:    strings.TrimSpace(readText("/proc/sys/kernel/osrelease")),
		Processor: readValue("/proc/cpuinfo", "model name", ":"),
	}
	if name := strings.Trim(readValue("/etc/os-release", "PRETTY_NAME", "="), `"`); name != "" {
		e.OS = name + ", " + e.OS
	}
	if kilobytes, err := strconv.ParseUint(strings.TrimSuffix(readValue("/proc/meminfo", "MemTotal", ":"), " kB"), 10,
		53); err == nil {
		e.Memory = Bytes(kilobytes << 10)
	}
	return e
}

func readText(path string) string {
	text, _ := os.ReadFile(path) // only Linux has these files
	return string(text)
}

// readValue returns the value of the first line of a file that has the name.
func readValue(path, name, separator string) string {
	for line := range strings.Lines(readText(path)) {
		if key, value, is := strings.Cut(line, separator); is && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// fields returns what reports show.
func (e Environment) fields() []reports.Field {
	if e.OS == "" {
		return nil
	}
	var fields []reports.Field
	for _, f := range []reports.Field{
		{Key: "system", Value: e.OS}, {Key: "kernel", Value: e.Kernel},
		{Key: "processors", Value: strings.TrimSpace(fmt.Sprintf("%d  %s", e.Processors, e.Processor))},
		{Key: "memory", Value: fmt.Sprintf("%.1f GiB", float64(e.Memory)/(1<<30))}, {Key: "Go", Value: e.Go},
		{Key: "containers", Value: e.Engine},
	} {
		if f.Value != "" && (f.Key != "memory" || e.Memory > 0) {
			fields = append(fields, f)
		}
	}
	return fields
}
