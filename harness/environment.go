package harness

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/systems"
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

const releaseLimit = 2 * time.Second

// systemCommit returns the commit of the Git repository with the files of a system file; "" if there is none.
func (p *Plan) systemCommit() string {
	spec, err := p.systemSpec()
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), releaseLimit)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "git", "-C", spec.Directory, "describe", "--always", "--abbrev=12", "--exclude=*",
		"--dirty= with changes").Output() // empty without Git or a repository
	return strings.TrimSpace(string(out))
}

// releaseOf returns the version of the system's program: its own answer if the system can be asked,
// otherwise the version in the Go build information, of the module under test. Empty: unknown.
func releaseOf(ctx context.Context, system systems.System, files []clusters.File, module string) string {
	if ask := systems.CapabilitiesOf(system).Version; ask != nil {
		ctx, cancel := context.WithTimeout(ctx, releaseLimit)
		defer cancel()
		if version, err := ask(ctx); err == nil {
			first, _, _ := strings.Cut(strings.TrimSpace(version), "\n")
			return strings.TrimSpace(first)
		}
	}
	checker, _ := os.Executable()
	for _, file := range files {
		if file.Local == checker && module == "" {
			return "" // the reference node has the version of the checker
		}
		if info, err := buildinfo.ReadFile(file.Local); err == nil {
			return moduleIn(info, module)
		}
	}
	return ""
}

// moduleIn returns the version of a module in a Go program; with an empty name, that of the
// program.
func moduleIn(info *debug.BuildInfo, module string) string {
	if module != "" {
		for _, dependency := range info.Deps {
			if dependency.Path == module {
				return dependency.Path + " " + dependency.Version
			}
		}
	}
	if strings.HasPrefix(info.Main.Path+"/", ownModule+"/") {
		return "" // the reference node has the version of the checker
	}
	version := info.Main.Version
	for _, setting := range info.Settings {
		if setting.Key == "vcs.revision" && (version == "" || version == "(devel)") {
			version = setting.Value[:min(len(setting.Value), 12)]
		}
	}
	return strings.TrimSpace(cmp.Or(info.Main.Path, info.Path) + " " + version)
}
