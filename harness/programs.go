package harness

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/programs/self"
)

// program is a program of Capsize that runs on nodes: the agent, the reference node or the bridge
// to Maelstrom.
type program struct {
	path string   // on this machine
	args []string // that precede all others
}

// ownProgram returns the program at the path asked, if it is not empty. Otherwise it returns the
// program of that name next to the checker, or the checker itself, which contains all programs: see
// package programs.
func ownProgram(name, asked string) (program, error) {
	if asked != "" {
		path, err := filepath.Abs(asked)
		return program{path: path}, err
	}
	file, err := os.Executable()
	if err != nil {
		return program{}, fmt.Errorf("find the program %s: %w", name, err)
	}
	if path := filepath.Join(filepath.Dir(file), name); isOurs(path, name) {
		return program{path: path}, nil
	}
	return program{file, []string{self.Argument(name)}}, nil
}

// isOurs reports whether a file is Capsize's program of that name. A directory of installed
// programs may have another one called agent.
func isOurs(path, name string) bool {
	info, err := buildinfo.ReadFile(path)
	// the path of earlier releases
	return err == nil && isProgram(path) && (info.Path == ownModule+"/cmd/"+name || info.Path == "capsize/cmd/"+name)
}

func isProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0
}
