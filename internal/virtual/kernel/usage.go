//go:build linux

package kernel

import (
	"io"
	"os"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// usage is where the processes of a host have written. It survives power failures.
type usage struct {
	dataBytes int64    // written to the data, with the names that were created there
	elsewhere []string // other files that were written
	readBack  []string // other files that one process has written and a later one has read
}

const (
	maxUsagePaths = 8       // in each list
	maxSearched   = 8 << 20 // bytes of a file in which a key of the clients is looked for
)

// Storage returns where the host's processes have written. The host must have a data directory.
func (h *Host) Storage() histories.Storage {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disk.flushAll()
	u := &h.disk.usage
	storage := histories.Storage{
		Node: h.name, Data: h.Shown(h.disk.data), Used: u.dataBytes >= keyscan.MinStateBytes,
		ReadBack: lists.Filter(u.readBack, h.hasReadyKey),
	}
	if !storage.Used {
		storage.Elsewhere = slices.Clone(u.elsewhere)
	}
	return storage
}

func (h *Host) hasReadyKey(path string) bool {
	file, err := os.Open(h.private(path))
	if err != nil {
		return false // it was removed or renamed
	}
	defer func() { _ = file.Close() }() // it is only read
	content, _ := io.ReadAll(io.LimitReader(file, maxSearched))
	return keyscan.HasReadyKey(content)
}

func (f *file) noteWritten(size int64) {
	d := &f.process.host.disk
	switch {
	case f.covered:
		d.usage.dataBytes += size
	case d.data != "" && f.inode.writer == nil:
		f.inode.writer = f.process
		d.usage.elsewhere = f.addTo(d.usage.elsewhere)
	}
}

// noteNewName is called after a rename or a link, by which files may have entered or left the data.
func (p *Process) noteNewName(from, to string) {
	d := &p.host.disk
	if d.covers(from) == d.covers(to) {
		return
	}
	d.flushAll()
	if info, err := os.Lstat(to); err == nil && d.covers(to) {
		if info.IsDir() {
			d.usage.dataBytes += pageSize // its real size depends on the machine
		} else {
			d.usage.dataBytes += info.Size()
		}
	}
	for _, open := range p.descriptors {
		if f, isFile := open.object.(*file); isFile {
			f.covered = d.covers(f.realPath())
		}
	}
}

func (f *file) noteRead() {
	if writer := f.inode.writer; writer != nil && writer != f.process && !f.covered {
		u := &f.process.host.disk.usage
		u.readBack = f.addTo(u.readBack)
	}
}

func (f *file) addTo(paths []string) []string {
	if len(paths) == maxUsagePaths {
		return paths
	}
	path := f.path()
	if slices.Contains(paths, path) {
		return paths
	}
	return append(paths, path)
}
