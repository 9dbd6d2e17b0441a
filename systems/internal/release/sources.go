package release

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/systems"
)

// Download returns the source of a release for virtual time, with the same dependencies as in [Build].
func (s Source) Download(ctx context.Context) (systems.Source, error) {
	dir, err := keepModule(s.Name+"-"+s.Version, func(work *scratch.Dir, dir string) error {
		if err := s.require(ctx, work, dir); err != nil {
			return err
		}
		return goSteps(ctx, work, dir, [][]string{{"list", "-deps", s.main()}}) // it completes go.sum, as a build would
	})
	if err != nil {
		return systems.Source{}, fmt.Errorf("download %s %s: %w", s.Name, s.Version, err)
	}
	return systems.Source{Dir: dir, Package: s.main(), Tags: s.tagsIn(ctx, dir)}, nil
}

// Source returns the source of a node for virtual time, with the same dependencies and tags as in [BuildNode].
func (n Node) Source(ctx context.Context) (systems.Source, error) {
	source := systems.Source{Dir: n.Dir, Package: ".", Library: n.Module}
	if n.Version == "" {
		return source, nil
	}
	digest := sha256.New()
	for _, name := range moduleFiles {
		data, err := os.ReadFile(filepath.Join(n.Dir, name))
		if err != nil {
			return source, err
		}
		digest.Write(data)
	}
	name := fmt.Sprintf("%s-%s-%.8x", n.Name, n.Version, digest.Sum(nil))
	dir, err := keepModule(name, func(work *scratch.Dir, dir string) error { return n.require(ctx, work, dir) })
	if err != nil {
		return source, fmt.Errorf("download %s: %w", n.title(), err)
	}
	source.ModFile = filepath.Join(dir, "go.mod")
	source.Tags = minorOf(n.Version)
	return source, nil
}

// keepModule returns a directory of the cache, which write fills the first time. The directory appears by a rename, so
// concurrent checkers never see a part of it.
func keepModule(name string, write func(work *scratch.Dir, dir string) error) (kept string, err error) {
	parent := filepath.Join(scratch.CacheDir(), "releases")
	kept = filepath.Join(parent, name+"-module")
	if files.Exists(kept) {
		return kept, nil
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	work, err := scratch.New(parent, "build-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, work.Remove()) }()
	fresh := filepath.Join(work.Path, "fresh")
	if err := os.Mkdir(fresh, 0o755); err != nil {
		return "", err
	}
	if err := write(work, fresh); err != nil {
		return "", err
	}
	err = os.Rename(fresh, kept)
	if err != nil && !files.Exists(kept) { // otherwise another checker was faster
		return "", err
	}
	return kept, nil
}
