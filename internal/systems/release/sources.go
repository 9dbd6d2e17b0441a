package release

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"slices"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/systems"
)

// Download returns the source of a release for virtual time, with the same dependencies as in [Build].
func (s Source) Download(ctx context.Context) (systems.Source, error) {
	name := s.Name + "-" + s.Version
	if workcopy.Is(s.Version) {
		name = ""
	}
	dir, err := keepModule(name, func(work *scratch.Dir, dir string) error {
		if err := s.require(ctx, work, dir); err != nil {
			return err
		}
		return goSteps(ctx, work, dir, [][]string{{"list", "-deps", s.main()}}) // it completes go.sum, as a build would
	})
	if err != nil {
		return systems.Source{}, fmt.Errorf("get the source of %s %s: %w", s.Name, s.Version, err)
	}
	return systems.Source{Dir: dir, Package: s.main(), Tags: s.tagsIn(ctx, dir)}, nil
}

// Source returns the source of a node for virtual time, with the same dependencies and tags as in [BuildNode].
func (n Node) Source(ctx context.Context) (systems.Source, error) {
	source := systems.Source{Dir: n.Dir, Package: ".", Library: n.Module}
	if n.Version == "" && n.WorkingCopy == "" {
		return source, nil
	}
	var name string
	if n.WorkingCopy == "" {
		digest, err := digestOfModule(n.Dir)
		if err != nil {
			return source, err
		}
		name = fmt.Sprintf("%s-%s-%s", n.Name, n.Version, digest)
	}
	dir, err := keepModule(name, func(work *scratch.Dir, dir string) error { return n.require(ctx, work, dir) })
	if err != nil {
		return source, fmt.Errorf("get the source of %s: %w", n.title(), err)
	}
	source.ModFile = filepath.Join(dir, "go.mod")
	source.Tags = minorOf(n.Version)
	return source, nil
}

// digestOfModule identifies the module files in a directory.
func digestOfModule(dir string) (string, error) {
	digest := sha256.New()
	for _, name := range moduleFiles {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return "", err
		}
		digest.Write(data)
	}
	return fmt.Sprintf("%.8x", digest.Sum(nil)), nil
}

// keepModule returns a directory of the cache, which write fills with module files the first time. The dependencies of
// a working copy can change, so it passes no name: write is then always called, and its result names the directory.
//
// The directory appears by a rename, so concurrent checkers never see a part of it.
func keepModule(name string, write func(work *scratch.Dir, dir string) error) (kept string, err error) {
	parent := filepath.Join(scratch.CacheDir(), "releases")
	kept = filepath.Join(parent, name+"-module")
	if name != "" && files.Exists(kept) {
		return kept, nil
	}
	err = inScratch(parent, func(work *scratch.Dir) error {
		fresh := filepath.Join(work.Path, "fresh")
		if err := os.Mkdir(fresh, 0o755); err != nil {
			return err
		}
		if err := write(work, fresh); err != nil {
			return err
		}
		if name == "" {
			digest, err := digestOfModule(fresh)
			if err != nil {
				return err
			}
			kept = filepath.Join(parent, digest+"-module")
		}
		err := os.Rename(fresh, kept)
		if files.Exists(kept) { // another checker may have been faster
			return nil
		}
		return err
	})
	return kept, err
}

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
