//go:build linux

package kernel

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/faults/journal"
)

// losePower undoes what was not synced. lost says how much of it, as in a schedule.
func (d *disk) losePower(lost string, random *rand.Rand, recorder *Recorder) error {
	d.flushAll()
	survivors := 0
	if lost != faultspec.PowerAll {
		survivors = random.IntN(len(d.names) + 1)
	}
	for _, name := range slices.Backward(d.names[survivors:]) {
		// A directory that came from outside of the data may have had no place to return to.
		if err := name.undo(); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("undo the change of a name: %w", err)
		}
	}
	err := filepath.WalkDir(d.data, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		if err := d.loseChanges(path, lost, random, recorder); err != nil {
			return fmt.Errorf("undo the writes to %s: %w", entry.Name(), err)
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	d.saveAll()
	return d.failure
}

// TakeLostFiles returns the files that have lost data in power failures since the last call, relative to the data
// directory.
func (h *Host) TakeLostFiles() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	lost := h.disk.lost
	h.disk.lost = nil
	return lost
}

// saveAll takes everything that is on the disk now for durable.
func (d *disk) saveAll() {
	d.commit(d.serial)
	d.journal = journal.Journal[*inode]{}
	clear(d.directories)
	for _, node := range d.inodes {
		node.unsynced = nil
		node.neverSaved = nil
	}
}

// loseChanges undoes changes of a real file.
func (d *disk) loseChanges(path, lost string, random *rand.Rand, recorder *Recorder) error {
	var stat unix.Stat_t
	if err := unix.Lstat(path, &stat); err != nil {
		return err
	}
	node := d.inodes[identityOf(&stat)]
	if node == nil || len(node.unsynced) == 0 && len(node.neverSaved) == 0 {
		return nil
	}
	size, undone := chooseLoss(node.unsynced, stat.Size, lost, random)
	undone = slices.Concat(node.neverSaved, undone)
	node.unsynced = nil // the file may have another name
	node.neverSaved = nil
	if len(undone) > 0 || size != stat.Size {
		name := strings.TrimPrefix(path, d.data+"/")
		d.lost = append(d.lost, name)
		recorder.noteLoss(node, name)
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return err
	}
	if err := restoreParts(path, size, undone); err != nil {
		return err
	}
	return unix.Chmod(path, stat.Mode&0o7777)
}

// chooseLoss returns the size of a file after a power failure, and the parts that get their former content, the oldest
// first and each within a page.
func chooseLoss(changes []change, present int64, lost string, random *rand.Rand) (size int64, undone []part) {
	if lost == faultspec.PowerPrefix {
		changes = changes[random.IntN(len(changes)+1):]
	}
	if len(changes) == 0 {
		return present, nil
	}
	size = changes[0].oldSize
	resizesSurvive := false
	isLost := func(part) bool { return true }
	switch {
	case lost == faultspec.PowerPrefix && !changes[0].resizes:
		torn := &changes[0].parts[0] // the sectors at its beginning survive
		survives := max(0, (torn.offset+random.Int64N(torn.length+1))/sectorSize*sectorSize-torn.offset)
		if survives > 0 {
			size = max(size, torn.offset+survives)
		}
		*torn = torn.from(survives)
	case lost == faultspec.PowerPages:
		resizesSurvive = random.IntN(2) == 0
		if resizesSurvive {
			size = present
		}
		seed := random.Uint64()
		isLost = func(p part) bool { return rand.NewPCG(seed, uint64(p.offset/pageSize)).Uint64()%2 == 0 }
	}
	for _, c := range changes {
		if c.resizes && resizesSurvive { // the file system's journal makes it atomic
			undone = slices.DeleteFunc(undone, func(p part) bool { return len(c.parts) > 0 && p.offset >= c.parts[0].offset })
			continue
		}
		for _, p := range c.parts {
			undone = append(undone, slices.DeleteFunc(p.pages(), func(p part) bool { return !c.resizes && !isLost(p) })...)
		}
	}
	return size, undone
}

func restoreParts(path string, size int64, parts []part) (err error) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	for _, p := range slices.Backward(parts) {
		if p.offset >= size {
			continue
		}
		content := make([]byte, p.length)
		copy(content, p.old)
		if _, err := file.WriteAt(content, p.offset); err != nil {
			return err
		}
	}
	return file.Truncate(size)
}
