// Package buildcache keeps the results of builds for later commands.
//
// An entry is a directory that never changes, so a command keeps its program while another one builds edited source. A
// process holds a shared lock on each entry that it uses, and old entries are removed only if nobody holds them.
package buildcache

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

// The bounds of a cache. Entries that are in use remain in spite of them.
const (
	maxEntries = 10
	maxUnused  = 7 * 24 * time.Hour
)

// suffix marks the names of entries.
const suffix = ".built"

// Cache is an existing directory.
type Cache string

// Key identifies an entry.
type Key struct {
	Target  string // what is built, such as a package with its flags
	Version string // the state of its source; a cache keeps the latest one of each target
}

func (k Key) prefix() string { return fmt.Sprintf("%.8x-", sha256.Sum256([]byte(k.Target))) }

func (c Cache) pathOf(k Key) string {
	return filepath.Join(string(c), fmt.Sprintf("%s%.8x%s", k.prefix(), sha256.Sum256([]byte(k.Version)), suffix))
}

// Entry is a directory that remains in its cache for as long as this value is reachable.
type Entry struct {
	Dir  string
	lock *os.File
}

// Get returns the entry of a key, or an error that wraps [fs.ErrNotExist].
func (c Cache) Get(key Key) (*Entry, error) { return hold(c.pathOf(key)) }

func hold(dir string) (*Entry, error) {
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	_ = platform.LockShared(lock) // on a file system without locks nothing is removed either
	if !isAt(lock, dir) {         // another process has removed it before the lock was taken
		return nil, errors.Join(fs.ErrNotExist, lock.Close())
	}
	_ = os.Chtimes(dir, time.Time{}, time.Now()) // without the time of this use it is only removed earlier
	return &Entry{Dir: dir, lock: lock}, nil
}

func isAt(file *os.File, path string) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}
	present, err := os.Stat(path)
	return err == nil && os.SameFile(opened, present)
}

// Put moves a directory of the same file system into the cache, and removes old entries.
func (c Cache) Put(key Key, fresh string) (*Entry, error) {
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
	_ = entry.lock.Close()       // it was only locked
	if files.Exists(entry.Dir) { // another process has been faster
		return c.Get(key)
	}
	return nil, err
}

// trim removes the other versions of a target, and what exceeds the bounds.
func (c Cache) trim(added Key) {
	kept := 0
	for _, info := range c.newestFirst() {
		isOld := time.Since(info.ModTime()) > maxUnused
		isEntry := strings.HasSuffix(info.Name(), suffix) // earlier releases use their files without a lock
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

func (c Cache) newestFirst() (infos []fs.FileInfo) {
	listed, _ := os.ReadDir(string(c)) // what cannot be listed remains
	for _, item := range listed {
		if info, err := item.Info(); err == nil {
			infos = append(infos, info)
		}
	}
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return infos
}

// removeUnlessHeld ignores errors, because what remains only takes space.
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
	// Under its own name, a part that a killed process has left would be taken for the whole entry.
	removed := path + ".removed"
	_ = os.Rename(path, removed)
	_ = os.RemoveAll(removed)
}
