//go:build linux

package kernel

import (
	"maps"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/journal"
)

// nameChange is the creation, removal or renaming of a file.
type nameChange struct {
	journal.NameChange[*directory]
	serial  uint64
	removed *removal // nil if no file has lost this name
	undo    func() error
}

// directory follows a directory through renames. With strict names its rename can be durable while earlier changes in
// it are not, so those cannot remember a path.
type directory struct{ realPath string }

// place is an entry of a directory.
type place struct {
	dir  *directory
	name string
}

func (p place) realPath() string { return filepath.Join(p.dir.realPath, p.name) }

func (d *disk) directoryAt(realPath string) *directory {
	if d.directories[realPath] == nil {
		d.directories[realPath] = &directory{realPath}
	}
	return d.directories[realPath]
}

func (d *disk) placeOf(realPath string) place {
	return place{d.directoryAt(filepath.Dir(realPath)), filepath.Base(realPath)}
}

// moveDirectories is called after a rename.
func (d *disk) moveDirectories(from, to string) {
	moved := make(map[string]*directory)
	for realPath, dir := range d.directories {
		if isBelow(from, realPath) {
			delete(d.directories, realPath)
			dir.realPath = to + realPath[len(from):]
			moved[dir.realPath] = dir
		}
	}
	maps.Copy(d.directories, moved)
}

func (d *disk) recordName(involved journal.NameChange[*directory], removed *removal, undo func() error) {
	if removed != nil {
		involved.Removed = removed.dir
	}
	d.serial++
	d.names = append(d.names, nameChange{involved, d.serial, removed, undo})
}

func (d *disk) recordCreation(realPath string, isDirectory bool) {
	if d.strictNames && realPath == d.data {
		return // in a real run it exists before the program starts
	}
	at := d.placeOf(realPath)
	involved := journal.NameChange[*directory]{In: at.dir}
	if isDirectory {
		involved.Created = d.directoryAt(realPath)
	}
	d.recordName(involved, nil, func() error { return d.removeAll(at.realPath()) })
}

func (d *disk) recordRemoval(realPath string, removed *removal) {
	at := d.placeOf(realPath)
	d.recordName(journal.NameChange[*directory]{In: at.dir}, removed, func() error {
		return removed.restore(at.realPath())
	})
}

func (d *disk) recordRename(from, to string, replaced *removal) {
	d.moveDirectories(from, to)
	switch {
	case d.covers(to):
		source := d.placeOf(from)
		target := d.placeOf(to)
		d.recordName(journal.NameChange[*directory]{In: target.dir, From: source.dir}, replaced, func() error {
			return d.undoRename(source.realPath(), target.realPath(), replaced)
		})
	case d.covers(from):
		// Nothing outside of the data is undone, and a journal cannot keep a change without the earlier ones.
		d.commit(d.serial)
	}
}

// commit makes the changes of names and the truncations up to a serial number durable.
func (d *disk) commit(serial uint64) {
	for len(d.names) > 0 && d.names[0].serial <= serial {
		d.names[0].removed.discard()
		d.names = d.names[1:]
	}
	for node, latest := range d.truncated {
		node.saveTruncations(serial)
		if latest <= serial {
			delete(d.truncated, node)
		}
	}
}

// saveDirectory makes the changes of the names in one directory durable, up to a serial number.
func (d *disk) saveDirectory(dir *directory, serial uint64) {
	sync := journal.NewDirectorySync(dir)
	var remaining []nameChange
	for _, c := range slices.Backward(d.names) {
		if c.serial <= serial && sync.Saves(c.NameChange) {
			c.removed.discard()
		} else {
			remaining = append(remaining, c)
		}
	}
	slices.Reverse(remaining)
	d.names = remaining
}

// saveTruncations makes the sizes durable that were set up to a serial number, but not the writes between them.
func (n *inode) saveTruncations(serial uint64) {
	if len(n.neverSaved) > 0 {
		return // after a failed fsync, only an fsync of this file saves its size
	}
	var remaining []change
	for _, c := range n.unsynced {
		if !c.resizes || c.serial > serial {
			remaining = append(remaining, c)
			continue
		}
		remaining = slices.DeleteFunc(remaining, func(write change) bool { return write.parts[0].offset >= c.newSize })
		for i := range remaining {
			remaining[i].oldSize = c.newSize
			written := &remaining[i].parts[0]
			written.length = min(written.length, c.newSize-written.offset)
		}
	}
	n.unsynced = remaining
}
