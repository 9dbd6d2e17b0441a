package deploy

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/systems"
)

const releaseLimit = 2 * time.Second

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
	if strings.HasPrefix(info.Main.Path+"/", self.Module+"/") {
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
