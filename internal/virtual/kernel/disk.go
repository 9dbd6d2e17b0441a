//go:build linux

package kernel

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/capsize-raft/capsize/internal/base/faultspec"
)

// disk remembers how to undo what was not synced. The files themselves are real, so that mmap, locks and everything
// that reads behave as on Linux. As on ext4, an fsync makes the data of its file durable, and all names.
type disk struct {
	data  string // the directory that a power failure affects; empty: the power never fails
	trash string // keeps removed files until their removal is durable

	writes map[uint64][]write // by inode, the oldest first
	names  []func() error     // each undoes the change of a name, the oldest first
	kept   []string           // files in the trash
}

// write is a change of a file, with what it replaced.
type write struct {
	offset, length int64
	old            []byte // from offset on; shorter than length where the file ended
	oldSize        int64
}

const (
	pageSize   = 4096
	sectorSize = 512
)

func (d *disk) covers(path string) bool { return d.data != "" && isBelow(d.data, path) }

// willWrite records a part of an open file before it changes. A negative offset means the end of the file.
func (d *disk) willWrite(fd int, offset, length int64) error {
	var stat syscall.Stat_t
	if err := syscall.Fstat(fd, &stat); err != nil {
		return err
	}
	if offset < 0 {
		offset = stat.Size
	}
	w := write{offset, length, make([]byte, max(0, min(length, stat.Size-offset))), stat.Size}
	if len(w.old) > 0 {
		if _, err := syscall.Pread(fd, w.old, offset); err != nil {
			return err
		}
	}
	d.writes[stat.Ino] = append(d.writes[stat.Ino], w)
	return nil
}

// keep prepares for the removal of a name, and returns how to bring it back.
func (d *disk) keep(path string) (restore func() error) {
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return func() error { return nil } // there is nothing to remove
	case info.IsDir():
		return func() error { return os.Mkdir(path, info.Mode().Perm()) }
	}
	kept := filepath.Join(d.trash, strconv.Itoa(len(d.kept)))
	d.kept = append(d.kept, kept)
	err = os.Link(path, kept)
	return func() error { return errors.Join(err, os.Link(kept, path)) }
}

// sync makes the data of a file durable, and all names.
func (d *disk) sync(inode uint64) {
	delete(d.writes, inode)
	for _, path := range d.kept {
		_ = os.Remove(path) // it is missing if keep has failed
	}
	d.names, d.kept = nil, nil
}

// losePower undoes what was not synced. lost says how much of it, as in a schedule.
func (d *disk) losePower(lost string, random *rand.Rand) (err error) {
	survivors := 0
	if lost != faultspec.PowerAll {
		survivors = random.IntN(len(d.names) + 1)
	}
	for _, undo := range slices.Backward(d.names[survivors:]) {
		err = errors.Join(err, undo())
	}
	walked := filepath.WalkDir(d.data, func(path string, entry fs.DirEntry, err error) error {
		var stat syscall.Stat_t
		if err != nil || !entry.Type().IsRegular() || syscall.Stat(path, &stat) != nil || d.writes[stat.Ino] == nil {
			return err
		}
		defer delete(d.writes, stat.Ino) // the file may have another name
		return loseWrites(path, &stat, d.writes[stat.Ino], lost, random)
	})
	if !errors.Is(walked, fs.ErrNotExist) {
		err = errors.Join(err, walked)
	}
	d.sync(0)
	clear(d.writes)
	return err
}

// loseWrites undoes writes of a file.
func loseWrites(path string, stat *syscall.Stat_t, writes []write, lost string, random *rand.Rand) (err error) {
	err = os.Chmod(path, 0o600)
	file, openErr := os.OpenFile(path, os.O_WRONLY, 0)
	if openErr != nil {
		return errors.Join(err, openErr)
	}
	size, isLost := writes[0].oldSize, func(int64) bool { return true }
	switch lost {
	case faultspec.PowerPrefix:
		if writes = writes[random.IntN(len(writes)+1):]; len(writes) == 0 {
			size = stat.Size
			break
		}
		torn := &writes[0] // the sectors at its beginning survive
		survives := max(0, (torn.offset+random.Int64N(torn.length+1))/sectorSize*sectorSize-torn.offset)
		if size = torn.oldSize; survives > 0 {
			size = max(size, torn.offset+survives)
		}
		torn.offset, torn.length = torn.offset+survives, torn.length-survives
		torn.old = torn.old[min(survives, int64(len(torn.old))):]
	case faultspec.PowerPages:
		if random.IntN(2) == 0 {
			size = stat.Size
		}
		seed := random.Uint64()
		isLost = func(page int64) bool { return rand.NewPCG(seed, uint64(page)).Uint64()%2 == 0 }
	}
	for _, w := range slices.Backward(writes) {
		for at, end := w.offset, min(w.offset+w.length, size); at < end; at += pageSize - at%pageSize {
			if isLost(at / pageSize) {
				part := make([]byte, min(end-at, pageSize-at%pageSize))
				copy(part, w.old[min(at-w.offset, int64(len(w.old))):])
				_, writeErr := file.WriteAt(part, at)
				err = errors.Join(err, writeErr)
			}
		}
	}
	return errors.Join(err, file.Truncate(size), file.Chmod(fs.FileMode(stat.Mode).Perm()), file.Close())
}
