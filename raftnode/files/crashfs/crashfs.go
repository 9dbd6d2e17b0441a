// Package crashfs is an in-memory file system that simulates crashes: data that was not synced is
// lost, kept, or torn at sector boundaries, in any combination, and files that were created,
// removed or renamed without a sync of their directory may have either name.
//
// A test counts the operations of a run, then repeats the run once per operation with [FS.CrashAt],
// calls [FS.Restart], and checks the remaining files.
package crashfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/raftnode/files"
)

// ErrCrashed is returned by every operation between the crash and [FS.Restart].
var ErrCrashed = errors.New("the machine has crashed")

const sector = 512

// FS is the file system. It is safe for concurrent use.
type FS struct {
	mu      sync.Mutex
	rng     *rand.Rand
	names   map[string]*inode // as the running programs see them
	durable map[string]*inode // as of each directory's last sync
	ops     int
	crashAt int
	syncErr error
	crashed bool
	boot    int // handles of an earlier boot fail
}

type inode struct {
	data   []byte
	synced []byte
	// Outside the bytes from dirtyFrom to dirtyTo, data and synced are the same.
	dirtyFrom, dirtyTo int
}

// touch marks a part of the data as not synced.
func (f *inode) touch(from, to int) {
	switch {
	case from == to:
	case f.dirtyFrom == f.dirtyTo:
		f.dirtyFrom, f.dirtyTo = from, to
	default:
		f.dirtyFrom, f.dirtyTo = min(f.dirtyFrom, from), max(f.dirtyTo, to)
	}
}

// sync copies what was not synced. A part of the file that a failed sync marked as clean has its size, and no data.
func (f *inode) sync() {
	f.synced = resized(f.synced, len(f.data))
	if to := min(f.dirtyTo, len(f.data)); f.dirtyFrom < to {
		copy(f.synced[f.dirtyFrom:to], f.data[f.dirtyFrom:to])
	}
	f.dirtyFrom, f.dirtyTo = 0, 0
}

var _ files.FS = (*FS)(nil)

// New returns an empty file system. The seed determines the effects of its crashes.
func New(seed uint64) *FS {
	return &FS{rng: rand.New(rand.NewPCG(seed, 0)), names: map[string]*inode{}, durable: map[string]*inode{}}
}

// CrashAt makes the machine crash in the middle of operation n, counted from 1 since New. Writes,
// truncations, syncs, creations, renames and removals count. 0 means never.
func (c *FS) CrashAt(n int) { c.locked(func() { c.crashAt = n }) }

// FailSync makes every sync of a file return err and mark the data as clean although it is not on
// the disk, as Linux does after an I/O error.
func (c *FS) FailSync(err error) { c.locked(func() { c.syncErr = err }) }

// Operations returns the number of counted operations.
func (c *FS) Operations() (n int) { c.locked(func() { n = c.ops }); return n }

// Crashed reports whether the planned crash has happened.
func (c *FS) Crashed() (yes bool) { c.locked(func() { yes = c.crashed }); return yes }

func (c *FS) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// Restart ends the crash, or simulates one if there was none: it tears un-synced data, keeps or
// loses un-synced directory entries, and invalidates open files.
func (c *FS) Restart() {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := map[string]*inode{}
	for _, name := range c.paths() {
		current, synced := c.names[name], c.durable[name]
		if survivor := c.pick(current, synced); survivor != nil {
			names[name] = survivor
			c.tear(survivor)
		}
	}
	c.names, c.durable = names, map[string]*inode{}
	maps.Copy(c.durable, names)
	c.crashed, c.crashAt, c.syncErr = false, 0, nil
	c.boot++
}

// RestartSynced is like [FS.Restart], but the crash loses everything that was not synced.
func (c *FS) RestartSynced() {
	c.locked(func() {
		c.names = maps.Clone(c.durable)
		for _, file := range c.names {
			*file = inode{data: slices.Clone(file.synced), synced: file.synced}
		}
	})
	c.Restart()
}

// Clone returns a file system with the same files, synced or not. Files that are open belong to the original alone.
func (c *FS) Clone() *FS {
	c.mu.Lock()
	defer c.mu.Unlock()
	clone, copies := New(c.rng.Uint64()), make(map[*inode]*inode)
	for _, name := range c.paths() {
		for _, from := range []*inode{c.names[name], c.durable[name]} {
			if from != nil && copies[from] == nil {
				file := *from
				file.data, file.synced = slices.Clone(from.data), slices.Clone(from.synced)
				copies[from] = &file
			}
		}
		if file := c.names[name]; file != nil {
			clone.names[name] = copies[file]
		}
		if file := c.durable[name]; file != nil {
			clone.durable[name] = copies[file]
		}
	}
	return clone
}

// paths returns every path in a fixed order, so that a seed reproduces the crash.
func (c *FS) paths() []string {
	var paths []string
	for name := range c.names {
		paths = append(paths, name)
	}
	for name := range c.durable {
		if c.names[name] == nil {
			paths = append(paths, name)
		}
	}
	slices.Sort(paths)
	return paths
}

// pick chooses at random which file a name refers to after a crash.
func (c *FS) pick(current, synced *inode) *inode {
	if current == synced || c.rng.IntN(2) == 0 {
		return current
	}
	return synced
}

// tear chooses for each sector at random whether the disk has the data from before or after the
// last sync.
func (c *FS) tear(file *inode) {
	if file.dirtyFrom == file.dirtyTo && bytes.Equal(file.data, file.synced) {
		return
	}
	longest := max(len(file.data), len(file.synced))
	shortest := min(len(file.data), len(file.synced))
	size := shortest + c.rng.IntN(longest-shortest+1)
	left := make([]byte, size)
	copy(left, file.synced)
	for start := 0; start < size; start += sector {
		end := min(start+sector, size)
		if c.rng.IntN(2) == 0 && start < len(file.data) {
			copy(left[start:end], file.data[start:min(end, len(file.data))])
		}
	}
	*file = inode{data: left, synced: slices.Clone(left)}
}

// begin counts an operation and reports whether the crash happens during it.
func (c *FS) begin() (crashing bool, err error) {
	if c.crashed {
		return false, ErrCrashed
	}
	c.ops++
	if c.ops == c.crashAt {
		c.crashed = true
		return true, ErrCrashed
	}
	return false, nil
}

// do performs an operation. If the machine crashes during it, do performs it as well: Restart then
// chooses what remains. The caller must hold mu.
func (c *FS) do(f func()) error {
	crashing, err := c.begin()
	if err == nil || crashing {
		f()
	}
	return err
}

// MkdirAll implements files.FS. All directories exist.
func (c *FS) MkdirAll(string) error { return nil }

// List implements files.FS.
func (c *FS) List(dir string) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.crashed {
		return nil, ErrCrashed
	}
	var names []string
	for path := range c.names {
		if filepath.Dir(path) == dir {
			names = append(names, filepath.Base(path))
		}
	}
	return names, nil
}

// ReadFile implements files.FS.
func (c *FS) ReadFile(path string) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.crashed {
		return nil, ErrCrashed
	}
	file, ok := c.names[path]
	if !ok {
		return nil, fmt.Errorf("read %s: %w", path, fs.ErrNotExist)
	}
	return slices.Clone(file.data), nil
}

// WriteFile durably replaces a file, so that a test can damage it.
func (c *FS) WriteFile(path string, data []byte) {
	c.locked(func() {
		file := &inode{data: slices.Clone(data), synced: slices.Clone(data)}
		c.names[path], c.durable[path] = file, file
	})
}

// Create implements files.FS.
func (c *FS) Create(path string) (files.File, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names[path] != nil && !c.crashed {
		return nil, fmt.Errorf("create %s: %w", path, fs.ErrExist)
	}
	err := c.do(func() { c.names[path] = &inode{} })
	return &handle{fs: c, file: c.names[path], boot: c.boot}, err
}

// Open implements files.FS.
func (c *FS) Open(path string) (io.ReadCloser, error) {
	data, err := c.ReadFile(path)
	return io.NopCloser(bytes.NewReader(data)), err
}

// OpenFile implements files.FS.
func (c *FS) OpenFile(path string) (files.File, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.crashed {
		return nil, ErrCrashed
	}
	file, ok := c.names[path]
	if !ok {
		return nil, fmt.Errorf("open %s: %w", path, fs.ErrNotExist)
	}
	return &handle{fs: c, file: file, boot: c.boot}, nil
}

// Remove implements files.FS.
func (c *FS) Remove(path string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.do(func() { delete(c.names, path) })
}

// Rename implements files.FS. If the machine crashes before the directory is synced, each of the
// two names independently refers to its old or its new file. Most file systems guarantee more.
func (c *FS) Rename(from, to string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names[from] == nil && !c.crashed {
		return fmt.Errorf("rename %s: %w", from, fs.ErrNotExist)
	}
	return c.do(func() {
		c.names[to] = c.names[from]
		delete(c.names, from)
	})
}

// SyncDir implements files.FS.
func (c *FS) SyncDir(dir string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, err := c.begin(); err != nil {
		return err
	}
	for _, path := range c.paths() {
		if filepath.Dir(path) != dir {
			continue
		}
		if file := c.names[path]; file != nil {
			c.durable[path] = file
		} else {
			delete(c.durable, path)
		}
	}
	return nil
}

type handle struct {
	fs   *FS
	file *inode
	boot int
}

func (h *handle) do(f func()) error {
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	if h.boot != h.fs.boot {
		return ErrCrashed
	}
	return h.fs.do(f)
}

// WriteAt implements io.WriterAt. If the machine crashes during it, any part of the data may reach
// the disk.
func (h *handle) WriteAt(p []byte, offset int64) (int, error) {
	err := h.do(func() {
		h.file.resize(max(int64(len(h.file.data)), offset+int64(len(p))))
		copy(h.file.data[offset:], p)
		h.file.touch(int(offset), int(offset)+len(p))
	})
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// ReadAt implements io.ReaderAt for an observer, so it is no operation of the machine.
func (h *handle) ReadAt(p []byte, offset int64) (int, error) {
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	return bytes.NewReader(h.file.data).ReadAt(p, offset)
}

func (h *handle) Truncate(size int64) error {
	return h.do(func() { h.file.resize(size) })
}

func (f *inode) resize(size int64) {
	f.touch(int(min(size, int64(len(f.data)))), int(max(size, int64(len(f.data)))))
	f.data = resized(f.data, int(size))
}

// resized returns the data with another length; new bytes are zero. The capacity doubles, because append would copy a
// growing log five times as much.
func resized(data []byte, size int) []byte {
	if size > cap(data) {
		grown := make([]byte, size, max(size, 2*cap(data)))
		copy(grown, data)
		return grown
	}
	clear(data[min(len(data), size):size])
	return data[:size]
}

func (h *handle) Sync() error {
	h.fs.mu.Lock()
	defer h.fs.mu.Unlock()
	if h.boot != h.fs.boot {
		return ErrCrashed
	}
	if _, err := h.fs.begin(); err != nil {
		return err // the crash tears un-synced data, which covers a partial sync
	}
	if h.fs.syncErr != nil {
		h.file.dirtyFrom, h.file.dirtyTo = 0, 0
		return h.fs.syncErr
	}
	h.file.sync()
	return nil
}

func (h *handle) Close() error { return nil }
