package release

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// useWorkingCopy lets the module files in dir take a module from a working copy, together with the directories that
// the user's own builds take instead of its dependencies. It returns the flags of "go mod edit" that complete this.
func useWorkingCopy(ctx context.Context, dir, module, source string) ([]string, error) {
	replacements, err := workcopy.Replacements(ctx, source)
	if err != nil {
		return nil, err
	}
	// With the checksums of the working copy, Go need not ask the public database about its dependencies.
	own, _ := os.ReadFile(filepath.Join(dir, "go.sum")) // a new module has none
	added, _ := os.ReadFile(filepath.Join(source, "go.sum"))
	if err := os.WriteFile(filepath.Join(dir, "go.sum"), slices.Concat(own, []byte("\n"), added), 0o644); err != nil {
		return nil, err
	}
	return append(lists.Map(replacements, replaceFlag), "-replace="+module+"="+source), nil
}

// ownPrograms has the programs that this process has built from working copies. Other checkers may test other states of
// the same directories, so these programs are not shared, and a later checker removes them.
var ownPrograms = struct {
	sync.Mutex
	byKey map[string]ownProgram
}{byKey: make(map[string]ownProgram)}

type ownProgram struct {
	path string
	dir  *scratch.Dir // it is locked while this value exists
}

// buildOwn returns the program of a key, and calls build with its path if this process has none yet.
func buildOwn(key, name string, build func(path string) error) (string, error) {
	ownPrograms.Lock()
	defer ownPrograms.Unlock()
	if program, built := ownPrograms.byKey[key]; built {
		return program.path, nil
	}
	parent := filepath.Join(scratch.CacheDir(), "releases")
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	dir, err := scratch.New(parent, "build-")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir.Path, name)
	if err := build(path); err != nil {
		_ = dir.Remove() // the next build removes what remains
		return "", err
	}
	ownPrograms.byKey[key] = ownProgram{path, dir}
	return path, nil
}
