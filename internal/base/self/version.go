package self

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Module is the path of Capsize's own module.
const Module = "github.com/capsize-raft/capsize"

// release is set by ci/release.
var release string

// Version returns release and commit of this program, as far as its build information has them.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return versionIn(info)
}

// Build is like [Version], but never the same for programs of different sources. If the version names no single commit,
// as that of go run does not, the size and the time of the program's file tell it from others.
var Build = sync.OnceValue(func() string {
	version := Version()
	if version != "unknown" && version != "(devel)" && !strings.Contains(version, withChanges) {
		return version
	}
	id := rand.Uint32() // without a file, no other process is known to be the same program
	path, _ := os.Executable()
	if file, err := os.Stat(path); err == nil {
		id = crc32.ChecksumIEEE(fmt.Append(nil, file.Size(), file.ModTime().UnixNano()))
	}
	return fmt.Sprintf("%s, build %08x", version, id)
})

const withChanges = " with changes"

// Revision returns the commit of this program or its tag, as git names them. It is empty if neither is known.
func Revision() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	version, commit, _ := originIn(info)
	return cmp.Or(commit, strings.TrimSuffix(version, "(devel)"))
}

// untagged matches the version that Go assigns to a commit without a tag. The group is the commit.
var untagged = lazy.Compile(`[-.]\d{14}-([0-9a-f]{12})$`)

// originIn returns the version of Capsize in the build information of its own program, or of one
// that imports it.
func originIn(info *debug.BuildInfo) (version, commit, changes string) {
	version = info.Main.Version
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			commit = setting.Value[:min(len(setting.Value), 12)]
		case setting.Key == "vcs.modified" && setting.Value == "true":
			changes = withChanges
		}
	}
	for _, dependency := range info.Deps {
		if dependency.Path == Module { // the other values are those of the importing program
			version = dependency.Version
			commit, changes = "", ""
			if dependency.Replace != nil {
				version = dependency.Replace.Version
			}
		}
	}
	version = cmp.Or(release, strings.TrimSuffix(version, "+dirty"))
	if match := untagged.FindStringSubmatch(version); match != nil {
		version = ""
		commit = match[1]
	}
	return version, commit, changes
}

func versionIn(info *debug.BuildInfo) string {
	version, commit, changes := originIn(info)
	switch {
	case commit == "" && version == "":
		return "unknown"
	case commit == "":
		return version
	case version == "" || version == "(devel)":
		return commit + changes
	default:
		return version + " (" + commit + changes + ")"
	}
}
