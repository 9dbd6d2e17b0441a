package virtual

// This file keeps the programs that were built for simulations, so that later commands need not build them
// again.
//
// An entry is a directory that never changes, so one command can keep running its program while another builds a newer
// version of the source. A process holds a shared lock on each entry that it uses, and an entry is removed only if no
// process holds it.

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/platform"
)

// These constants limit the number of entries, and how long an unused one is kept. An entry that is in use is never
// removed, even if it exceeds them.
const (
	maxEntries = 10
	maxUnused  = 7 * 24 * time.Hour
)

// suffix ends the name of each entry, and distinguishes entries from other files in the directory.
const suffix = ".built"

// buildCache is the path of the directory that holds the entries. The directory must exist.
type buildCache string

// cacheKey identifies an entry.
type cacheKey struct {
	// Target says what is built, such as a package with its flags.
	Target string
	// Version identifies the state of the source. Adding a version removes the unused versions of the same target.
	Version string
}

func (k cacheKey) prefix() string { return fmt.Sprintf("%.8x-", sha256.Sum256([]byte(k.Target))) }

func (c buildCache) pathOf(k cacheKey) string {
	return filepath.Join(string(c), fmt.Sprintf("%s%.8x%s", k.prefix(), sha256.Sum256([]byte(k.Version)), suffix))
}

// cacheEntry is a directory in the cache. The caller must keep this value reachable while it uses the directory,
// because the garbage collector would otherwise release its lock.
type cacheEntry struct {
	Dir  string
	lock *os.File
}

// Get returns the entry for key. If there is none, the error wraps [fs.ErrNotExist].
func (c buildCache) Get(key cacheKey) (*cacheEntry, error) { return hold(c.pathOf(key)) }

func hold(dir string) (*cacheEntry, error) {
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	// If the file system has no locks, the entry is still safe, because removing it requires a lock too.
	_ = platform.LockShared(lock)
	if !isAt(lock, dir) {
		// Another process removed the entry before the lock was taken.
		return nil, errors.Join(fs.ErrNotExist, lock.Close())
	}
	// The modification time records the last use. If it cannot be set, the entry is merely evicted earlier.
	_ = os.Chtimes(dir, time.Time{}, time.Now())
	return &cacheEntry{Dir: dir, lock: lock}, nil
}

func isAt(file *os.File, path string) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}
	present, err := os.Stat(path)
	return err == nil && os.SameFile(opened, present)
}

// Put moves the directory fresh into the cache, and removes old entries. Both must be on the same file system.
func (c buildCache) Put(key cacheKey, fresh string) (*cacheEntry, error) {
	entry, err := hold(fresh)
	if err != nil {
		return nil, err
	}
	entry.Dir = c.pathOf(key)
	err = os.Rename(fresh, entry.Dir)
	if err == nil {
		c.trim(key)
		return entry, nil
	}
	_ = entry.lock.Close() // The directory was opened only to lock it.
	if files.Exists(entry.Dir) {
		// Another process has added the same entry first.
		return c.Get(key)
	}
	return nil, err
}

// trim removes the other versions of the added target, and the entries that exceed maxEntries or maxUnused.
func (c buildCache) trim(added cacheKey) {
	kept := 0
	for _, info := range c.newestFirst() {
		isOld := time.Since(info.ModTime()) > maxUnused
		// Other files are removed only when they are old, because no lock shows whether they are in use.
		isEntry := strings.HasSuffix(info.Name(), suffix)
		isSurplus := isEntry && (kept >= maxEntries || strings.HasPrefix(info.Name(), added.prefix()))
		path := filepath.Join(string(c), info.Name())
		if isOld || isSurplus {
			removeUnlessHeld(path)
		}
		if isEntry && files.Exists(path) {
			kept++
		}
	}
}

func (c buildCache) newestFirst() (infos []fs.FileInfo) {
	listed, _ := os.ReadDir(string(c)) // Files that cannot be listed simply stay in the cache.
	for _, item := range listed {
		if info, err := item.Info(); err == nil {
			infos = append(infos, info)
		}
	}
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return infos
}

// removeUnlessHeld removes an entry unless a process has locked it. It ignores errors, because a leftover entry only
// wastes space.
func removeUnlessHeld(path string) {
	lock, err := os.Open(path)
	if err != nil {
		return
	}
	defer func() { _ = lock.Close() }()
	err = platform.TryLock(lock)
	if err != nil || !isAt(lock, path) {
		return
	}
	// The entry is renamed first. Otherwise, if this process were killed halfway, the rest would look like a whole
	// entry.
	removed := path + ".removed"
	_ = os.Rename(path, removed)
	_ = os.RemoveAll(removed)
}
