package build

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/self"
)

// Program is a program of Capsize that runs on nodes: the agent, the reference node or the bridge
// to Maelstrom.
type Program struct {
	Path string   // on this machine
	Args []string // that precede all others
}

// Find returns the program at the path asked, if it is not empty. Otherwise it returns the
// program of that name next to the checker, or the checker itself, which contains all programs: see
// package programs.
func Find(name, asked string) (Program, error) {
	if asked != "" {
		path, err := filepath.Abs(asked)
		return Program{Path: path}, err
	}
	file, err := os.Executable()
	if err != nil {
		return Program{}, fmt.Errorf("find the program %s: %w", name, err)
	}
	if path := filepath.Join(filepath.Dir(file), name); isOurs(path, name) {
		return Program{Path: path}, nil
	}
	return Program{file, []string{self.Argument(name)}}, nil
}

// isOurs reports whether a file is Capsize's program of that name. A directory of installed
// programs may have another one called agent.
func isOurs(path, name string) bool {
	info, err := buildinfo.ReadFile(path)
	return err == nil && isExecutable(path) && info.Path == self.Module+"/cmd/"+name
}

// isExecutable reports whether path is a regular file that can be executed.
func isExecutable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0
}
