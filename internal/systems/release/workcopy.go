package release

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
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
