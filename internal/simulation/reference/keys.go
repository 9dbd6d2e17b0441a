package reference

import (
	"context"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// LookAtKeys returns what has happened to the keys of a script on each disk.
func (c phasesCluster) LookAtKeys(_ context.Context, skipped map[string]int) map[string]keyscan.Report {
	reports := make(map[string]keyscan.Report)
	for _, h := range c.hosts {
		if h.disk.keys == nil {
			h.disk.keys = keyscan.New(diskFiles{h.disk}, func() time.Duration { return c.now }, true)
		}
		reports[h.name] = h.disk.keys.Report(skipped[h.name])
	}
	return reports
}

// inodes numbers the files of a disk, which has only names. The zero value has none.
type inodes struct {
	byName map[string]uint64
	last   uint64
	dirs   []string // that have had a file
}

// of returns the number of the file with a name, which is a new one if it had none.
func (n *inodes) of(name string) uint64 {
	if n.byName[name] == 0 {
		n.last++
		n.set(name, n.last)
	}
	return n.byName[name]
}

func (n *inodes) set(name string, number uint64) {
	if n.byName == nil {
		n.byName = make(map[string]uint64)
	}
	n.byName[name] = number
	if dir := filepath.Dir(name); !slices.Contains(n.dirs, dir) {
		n.dirs = append(n.dirs, dir)
	}
}

// diskFiles are the [keyscan.Files] of a disk. Reading them meets no fault.
type diskFiles struct{ disk *badDisk }

func (f diskFiles) List() (infos []keyscan.Info, err error) {
	for _, dir := range f.disk.inodes.dirs {
		names, err := f.disk.FS.List(dir)
		if err != nil {
			return nil, fs.ErrNotExist // the machine has crashed, and its restart decides which names exist
		}
		slices.Sort(names)
		for _, name := range names {
			name = filepath.Join(dir, name)
			infos = append(infos, keyscan.Info{Name: name, Inode: f.disk.inodes.of(name)})
		}
	}
	return infos, nil
}

func (f diskFiles) Open(info keyscan.Info) (io.ReaderAt, error) {
	file, err := f.disk.FS.OpenFile(info.Name)
	content, _ := file.(io.ReaderAt) // every file of package crashfs is one
	return content, err
}

// Restart is that of the file system.
func (d *badDisk) Restart() {
	d.FS.Restart()
	d.keys.AllChanged()
}

// RestartSynced is that of the file system.
func (d *badDisk) RestartSynced() {
	d.FS.RestartSynced()
	d.keys.AllChanged()
}

// WriteFile is that of the file system.
func (d *badDisk) WriteFile(name string, data []byte) {
	d.FS.WriteFile(name, data)
	d.keys.AllChanged()
}

// Truncate implements files.File.
func (f *badFile) Truncate(size int64) error {
	defer f.noteKeys(size, keyscan.End)
	return f.File.Truncate(size)
}

// noteKeys is called after a change of the bytes between two offsets.
func (f *badFile) noteKeys(from, to int64) {
	if content, is := f.File.(io.ReaderAt); is {
		f.disk.keys.Wrote(f.inode, content, from, to)
	}
}
