// Package store lists the runs in a directory, <runs>/<name>/<time>. It caches the digests of the
// runs, and reads one again only if its file has changed.
package store

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Run is one run of a store.
type Run struct {
	rundir.Digest
	Path       string // relative to the store, with slashes: <name>/<time>
	InProgress bool
}

// Store is a directory of runs. It is safe for concurrent use.
type Store struct {
	root string

	mu    sync.Mutex
	cache map[string]cached // by path
}

type cached struct {
	digest  rundir.Digest
	changed time.Time // of its file
}

// Open returns the store of an existing directory, which may be empty.
func Open(root string) (*Store, error) {
	info, err := os.Stat(root)
	if err == nil && !info.IsDir() {
		err = fmt.Errorf("%s is not a directory", root)
	}
	if err != nil {
		return nil, fmt.Errorf("open the runs: %w", err)
	}
	return &Store{root: root, cache: make(map[string]cached)}, nil
}

// Runs lists all runs, the newest first. It skips directories that are not runs or cannot be read:
// runs may be created and removed meanwhile.
func (s *Store) Runs() ([]Run, error) {
	names, err := os.ReadDir(s.root)
	if err != nil {
		return nil, fmt.Errorf("list the runs: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := make(map[string]cached, len(s.cache))
	var runs []Run
	for _, name := range names {
		if !name.IsDir() {
			continue // latest, a symbolic link
		}
		times, err := os.ReadDir(filepath.Join(s.root, name.Name()))
		if err != nil {
			continue
		}
		for _, at := range times {
			path := name.Name() + "/" + at.Name()
			k, ok := s.read(path)
			if !at.IsDir() || !ok {
				continue
			}
			seen[path] = k
			inProgress := k.digest.Verdict == "" && s.Directory(path).InProgress()
			runs = append(runs, Run{Digest: k.digest, Path: path, InProgress: inProgress})
		}
	}
	s.cache = seen
	slices.SortFunc(runs, func(a, b Run) int {
		return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(a.Path, b.Path))
	})
	return runs, nil
}

// Page is a directory of a nightly run or a comparison, which has its own web page.
type Page struct {
	Path string // relative to the store, with slashes
	Made time.Time
}

// Pages lists the latest directories <name>/<time> that contain the file, the newest first.
func (s *Store) Pages(name, file string, limit int) []Page {
	times, err := os.ReadDir(filepath.Join(s.root, name))
	if err != nil {
		return nil // there are none
	}
	var pages []Page
	for _, at := range slices.Backward(times) { // their names sort by time
		path := name + "/" + at.Name()
		info, err := os.Stat(filepath.Join(string(s.Directory(path)), file))
		if !at.IsDir() || err != nil {
			continue
		}
		made, err := rundir.DirectoryTime(at.Name())
		if err != nil {
			made = info.ModTime()
		}
		if pages = append(pages, Page{Path: path, Made: made}); len(pages) == limit {
			break
		}
	}
	return pages
}

// Directory returns the run directory with a path relative to the store.
func (s *Store) Directory(path string) harness.Directory {
	return harness.Directory(filepath.Join(s.root, filepath.FromSlash(path)))
}

func (s *Store) read(path string) (cached, bool) {
	dir := s.Directory(path)
	info, err := os.Stat(dir.Digest())
	if err != nil {
		// Runs of versions without digests do not change until they are judged again.
		if info, err = os.Stat(dir.Facts()); err != nil {
			return cached{}, false
		}
	}
	if k, ok := s.cache[path]; ok && k.changed.Equal(info.ModTime()) {
		return k, true
	}
	digest, err := harness.LoadDigest(dir)
	return cached{digest, info.ModTime()}, err == nil
}
