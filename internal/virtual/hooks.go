package virtual

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/virtual/libraries"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// compileHooked compiles the copies in a directory with hooks in the Raft libraries of the nodes. It returns the checks
// whose hooks do not fit.
func compileHooked(ctx context.Context, dir string, node *rewrite.Program, compile func() error) ([]edit.Loss, error) {
	sourceOf := func(importPath string) (libraries.Source, bool) {
		origin, isLinked := node.OriginOf(importPath)
		source := libraries.Source{Version: origin.Version, Dir: origin.Dir}
		if origin.Replaces != "" {
			source.Release = edit.Download(ctx, origin.Replaces, origin.Version, origin.Subdirectory)
		}
		return source, isLinked
	}
	// The hooks for open bugs come first, so the damage at which a node is stopped is not recorded.
	var hooked []edit.Library
	var unsupported []edit.Loss
	for _, p := range openbugs.Packages() {
		if source, isLinked := sourceOf(p.ImportPath()); isLinked {
			l, losses := p.Library(source.Dir, source.Version)
			l.Release = source.Release
			hooked = append(hooked, l)
			unsupported = append(unsupported, losses...)
		}
	}
	observed, unobserved, err := libraries.Hooks(dir, sourceOf)
	if err != nil {
		return nil, err
	}
	losses, err := edit.Build(append(hooked, observed...), func(patch edit.Patch) error {
		originals := make(map[string][]byte)
		err := patchCopies(node, patch, originals)
		if err == nil {
			err = compile()
		}
		if err != nil {
			return errors.Join(err, restore(originals))
		}
		return nil
	})
	return slices.Concat(unobserved, unsupported, losses), err
}

// patchCopies applies a patch of a program's source to its copies. It adds what the files were before to originals,
// which is nil for a new one.
func patchCopies(node *rewrite.Program, patch edit.Patch, originals map[string][]byte) error {
	copiedDirs := make(map[string]string)
	patched := make(map[string][]byte)
	for path, f := range patch.Files {
		copied := node.CopyOf(path)
		if copied == nil {
			continue
		}
		if copied.Size != len(f.Text) {
			return fmt.Errorf("%s was edited during the build", path)
		}
		text, err := os.ReadFile(copied.Path)
		if err != nil {
			return err
		}
		originals[copied.Path] = text
		patched[copied.Path] = f.InsertInto(text, copied.Shift)
		copiedDirs[filepath.Dir(path)] = filepath.Dir(copied.Path)
	}
	for path, f := range patch.Files {
		if dir := copiedDirs[filepath.Dir(path)]; dir != "" && f.IsAdded() {
			added := filepath.Join(dir, filepath.Base(path))
			originals[added] = nil
			patched[added] = []byte(f.Text)
		}
	}
	for path, text := range patched {
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return fmt.Errorf("add code to the library: %w", err)
		}
	}
	return nil
}

func restore(originals map[string][]byte) error {
	var problems []error
	for path, text := range originals {
		if text == nil {
			problems = append(problems, os.RemoveAll(path))
		} else {
			problems = append(problems, os.WriteFile(path, text, 0o644))
		}
	}
	return errors.Join(problems...)
}
