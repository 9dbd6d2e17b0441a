package self

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Command returns the command that starts this program from any directory. For "go run" it works in a directory of the
// module only.
var Command = sync.OnceValue(func() string {
	file, err := os.Executable()
	if err != nil {
		return "checker"
	}
	info, _ := debug.ReadBuildInfo()
	return invocation(file, info, exec.LookPath)
})

func invocation(file string, info *debug.BuildInfo, lookPath func(string) (string, error)) string {
	name := filepath.Base(file)
	switch {
	case strings.HasSuffix(name, ".test"):
		return "checker"
	case strings.Contains(file, string(filepath.Separator)+"go-build") && info != nil: // "go run" removes the file
		return "go run " + info.Path
	}
	if found, err := lookPath(name); err == nil && files.Same(found, file) {
		return name
	}
	return words.Shell(file)
}
