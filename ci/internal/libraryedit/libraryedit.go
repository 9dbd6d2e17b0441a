// Package libraryedit changes a copy of a released library, in order to plant a bug or to rename its code.
package libraryedit

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Edit replaces the first occurrence of a text in one file of a library.
type Edit struct{ File, Old, New string }

// Apply edits the copy of the library in dir. It fails if the file lacks the old text.
func (e Edit) Apply(dir string) error {
	path := filepath.Join(dir, e.File)
	source, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, after, found := strings.Cut(string(source), e.Old)
	if !found {
		return fmt.Errorf("%s lacks %q", e.File, e.Old)
	}
	return os.WriteFile(path, []byte(before+e.New+after), 0o644)
}

// CopyRelease writes the source of a Go module to dir, which must be empty or absent.
func CopyRelease(ctx context.Context, dir, module, version string) error {
	download := exec.CommandContext(ctx, "go", "mod", "download", "-json", module+"@"+version)
	download.Dir = os.TempDir() // Inside a module, the command could change that module's go.sum.
	output, err := download.Output()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", download, err, output)
	}
	var cached struct{ Dir string }
	if err := json.Unmarshal(output, &cached); err != nil {
		return fmt.Errorf("read the output of %s: %w", download, err)
	}
	return os.CopyFS(dir, os.DirFS(cached.Dir))
}
