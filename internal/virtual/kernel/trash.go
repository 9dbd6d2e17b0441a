//go:build linux

package kernel

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// removal is a name that a file has lost. A nil removal does nothing.
type removal struct {
	disk  *disk
	dir   *directory // nil unless the file is one
	stat  unix.Stat_t
	inode *inode // nil if the host has not looked at the file
	kept  string // the real path in the trash, unless it is a directory or the name is outside of the data
}

// replaceName calls a function that removes or replaces the file at a real path. The result is nil if there was none.
func (d *disk) replaceName(realPath string, replace func() error) (*removal, error) {
	r := &removal{disk: d}
	if unix.Lstat(realPath, &r.stat) != nil {
		return nil, replace()
	}
	r.inode = d.inodes[identityOf(&r.stat)]
	isDirectory := r.stat.Mode&unix.S_IFMT == unix.S_IFDIR
	if d.covers(realPath) && !isDirectory {
		d.serial++
		r.kept = filepath.Join(d.trash, strconv.FormatUint(d.serial, 10))
		if err := unix.Link(realPath, r.kept); err != nil {
			return nil, err
		}
		r.inode = d.inodeOf(&r.stat, realPath[len(d.data):])
		r.inode.inTrash++
	}
	if err := replace(); err != nil {
		r.discard()
		return nil, err
	}
	if isDirectory {
		r.dir = d.directoryAt(realPath)
		delete(d.directories, realPath)
	}
	d.journal.Touched(r.inode)
	wasLastName := isDirectory || r.stat.Nlink == 1
	if r.kept == "" && wasLastName {
		delete(d.inodes, identityOf(&r.stat)) // the real file system reuses its number
	}
	return r, nil
}

// discard empties the trash of a removal that cannot be undone any more.
func (r *removal) discard() {
	if r == nil || r.kept == "" {
		return
	}
	r.inode.inTrash--
	r.disk.failure = errors.Join(r.disk.failure, r.disk.removeAll(r.kept))
}

// restore brings the name back.
func (r *removal) restore(realPath string) error {
	switch {
	case r == nil:
		return nil
	case r.kept != "":
		return unix.Link(r.kept, realPath)
	}
	r.dir.realPath = realPath
	r.disk.directories[realPath] = r.dir
	return unix.Mkdir(realPath, r.stat.Mode&0o777)
}

// removeAll removes real files, and forgets the inodes that have no other name.
func (d *disk) removeAll(realPath string) error {
	var stat unix.Stat_t
	if unix.Lstat(realPath, &stat) != nil {
		return nil
	}
	isDirectory := stat.Mode&unix.S_IFMT == unix.S_IFDIR
	if isDirectory {
		entries, err := os.ReadDir(realPath)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if err := d.removeAll(filepath.Join(realPath, entry.Name())); err != nil {
				return err
			}
		}
	}
	if isDirectory || stat.Nlink == 1 {
		delete(d.inodes, identityOf(&stat))
	}
	delete(d.directories, realPath)
	return os.Remove(realPath)
}

func (d *disk) undoRename(from, to string, replaced *removal) error {
	// The directory that the file came from may be gone, if it is outside of the data.
	if exists(from) || unix.Rename(to, from) != nil {
		if err := d.removeAll(to); err != nil {
			return err
		}
	}
	d.moveDirectories(to, from)
	return replaced.restore(to)
}
