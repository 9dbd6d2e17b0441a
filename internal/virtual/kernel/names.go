//go:build linux

package kernel

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// callWithPath makes a system call that names a file. Go and golang.org/x/sys make all others through these.
func (p *Process) callWithPath(c *call) (int, error) {
	switch c.trap {
	case unix.SYS_OPENAT:
		return p.open(c.int(0), c.text(1), c.int(2), uint32(c.args[3]))
	case unix.SYS_NEWFSTATAT:
		stat, err := p.statAt(c.int(0), c.text(1), c.int(3))
		store(c, 2, stat)
		return 0, err
	case unix.SYS_STATX:
		stat, err := p.statAt(c.int(0), c.text(1), c.int(2))
		store(c, 4, extended(&stat))
		return 0, err
	case unix.SYS_STATFS:
		_, err := p.statAt(unix.AT_FDCWD, c.text(0), 0)
		store(c, 1, fileSystem)
		return 0, err
	case unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2:
		return 0, p.access(c.int(0), c.text(1), uint32(c.args[2]))
	case unix.SYS_READLINKAT:
		path, err := p.resolve(c.int(0), c.text(1), false)
		if err != nil {
			return 0, err
		}
		return unix.Readlink(p.host.forReading(path), c.buffer(2))
	case unix.SYS_GETCWD:
		if len(p.cwd) >= len(c.buffer(0)) {
			return 0, syscall.ERANGE
		}
		return copy(c.buffer(0), p.cwd+"\x00"), nil
	case unix.SYS_CHDIR:
		return 0, p.changeDirectory(c.text(0))
	case unix.SYS_TRUNCATE:
		return 0, p.truncate(c.text(0), int64(c.args[1]))
	case unix.SYS_MKDIRAT:
		mode := uint32(c.args[2]) &^ p.umask
		_, err := p.createAt(c.int(0), c.text(1), func(realPath string) error { return unix.Mkdir(realPath, mode) })
		return 0, err
	case unix.SYS_SYMLINKAT:
		target := c.text(0)
		p.host.hasLinks = true
		_, err := p.createAt(c.int(1), c.text(2), func(realPath string) error { return unix.Symlink(target, realPath) })
		return 0, err
	case unix.SYS_LINKAT:
		return 0, p.link(c)
	case unix.SYS_UNLINKAT:
		return 0, p.remove(c.int(0), c.text(1), c.int(2))
	case unix.SYS_RENAMEAT:
		return 0, p.rename(c, 0)
	case unix.SYS_RENAMEAT2:
		return 0, p.rename(c, c.int(4))
	case unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2, unix.SYS_FCHOWNAT, unix.SYS_UTIMENSAT:
		return 0, p.changeAttributes(c)
	case unix.SYS_GETXATTR, unix.SYS_LGETXATTR, unix.SYS_LISTXATTR, unix.SYS_LLISTXATTR:
		return 0, p.refuseWith(syscall.EOPNOTSUPP, "reading extended attributes")
	}
	return 0, errOtherCall
}

// access is optimistic about writing to a file of the machine, because the host would get a copy.
func (p *Process) access(dir int, name string, mode uint32) error {
	path, err := p.resolve(dir, name, true)
	if err != nil {
		return err
	}
	realPath := p.host.forReading(path)
	if realPath == path {
		mode &^= unix.W_OK
	}
	return unix.Access(realPath, mode)
}

func (p *Process) changeDirectory(name string) error {
	path, err := p.resolve(unix.AT_FDCWD, name, true)
	if err != nil {
		return err
	}
	if err := p.host.checkDirectory(path); err != nil {
		return err
	}
	p.cwd = path
	return nil
}

func (p *Process) truncate(name string, size int64) error {
	fd, err := p.open(unix.AT_FDCWD, name, unix.O_WRONLY, 0)
	if err != nil {
		return err
	}
	d := p.descriptors[fd]
	delete(p.descriptors, fd)
	defer d.release()
	f, isFile := d.object.(*file)
	if !isFile {
		return syscall.EINVAL
	}
	return f.truncate(size)
}

// resolveForChange returns the path that a name means, and the real path of the host's own file there.
func (p *Process) resolveForChange(dir int, name string, follow bool) (path, realPath string, err error) {
	path, err = p.resolve(dir, name, follow)
	if err != nil {
		return "", "", err
	}
	realPath, err = p.forChanging(path)
	return path, realPath, err
}

// createAt creates a name with a function that gets its real path.
func (p *Process) createAt(dir int, name string, create func(realPath string) error) (*inode, error) {
	path, realPath, err := p.resolveForChange(dir, name, false)
	if err != nil {
		return nil, err
	}
	return p.create(path, realPath, create)
}

func (p *Process) create(path, realPath string, create func(realPath string) error) (*inode, error) {
	d := &p.host.disk
	if exists(realPath) { // Linux says so even if the disk is full
		return nil, syscall.EEXIST
	}
	if err := p.mayChangeName(realPath); err != nil {
		return nil, err
	}
	if err := create(realPath); err != nil {
		return nil, err
	}
	var stat unix.Stat_t
	if err := unix.Lstat(realPath, &stat); err != nil {
		return nil, err
	}
	node := d.inodes[identityOf(&stat)]
	if node == nil { // otherwise this is a hard link
		node = d.newInode(&stat)
		node.touch(p.now())
		d.journal.Resized(node, 0)
	}
	d.journal.Touched(node)
	d.keys.NamesChanged()
	p.touchParent(path)
	if d.covers(realPath) {
		d.usage.dataBytes += int64(len(filepath.Base(path)))
		d.recordCreation(realPath, stat.Mode&unix.S_IFMT == unix.S_IFDIR)
	}
	return node, nil
}

// mayChangeName applies the faults of the disk to a change of a name.
func (p *Process) mayChangeName(realPath string) error {
	d := &p.host.disk
	if !d.covers(realPath) {
		return nil
	}
	_, err := p.meetRules(faultspec.DiskOperation{On: faultspec.OnCreate}, func() string { return realPath })
	return err
}

// touchParent notes that the entries of a directory have changed.
func (p *Process) touchParent(path string) {
	if node, err := p.host.inodeAt(filepath.Dir(path)); err == nil {
		node.touch(p.now())
	}
}

func (p *Process) createSocketFile(name string) (*inode, error) {
	mode := unix.S_IFSOCK | 0o777&^p.umask
	node, err := p.createAt(unix.AT_FDCWD, name, func(realPath string) error { return unix.Mknod(realPath, mode, 0) })
	if errors.Is(err, syscall.EEXIST) {
		return nil, syscall.EADDRINUSE
	}
	return node, err
}

func (p *Process) findInode(name string) (*inode, error) {
	path, err := p.resolve(unix.AT_FDCWD, name, true)
	if err != nil {
		return nil, err
	}
	return p.host.inodeAt(path)
}

func (p *Process) link(c *call) error {
	if c.int(4)&unix.AT_EMPTY_PATH != 0 && c.text(1) == "" {
		return p.refuse("linkat with the flag AT_EMPTY_PATH")
	}
	_, from, err := p.resolveForChange(c.int(0), c.text(1), c.int(4)&unix.AT_SYMLINK_FOLLOW != 0)
	if err != nil {
		return err
	}
	if _, err := p.host.inodeAt(p.host.Shown(from)); err != nil {
		return err
	}
	_, err = p.createAt(c.int(2), c.text(3), func(to string) error {
		if err := unix.Link(from, to); err != nil {
			return err
		}
		p.noteNewName(from, to)
		return nil
	})
	return err
}

func (p *Process) remove(dir int, name string, flags int) error {
	h := p.host
	path, realPath, err := p.resolveForChange(dir, name, false)
	switch {
	case err != nil:
		return err
	case flags&unix.AT_REMOVEDIR != 0 && filepath.Base(name) == ".":
		return syscall.EINVAL
	case flags&unix.AT_REMOVEDIR != 0 && h.hasEntriesOfMachine(path):
		return syscall.ENOTEMPTY
	}
	if err := p.mayChangeName(realPath); err != nil {
		return err
	}
	removed, err := h.disk.replaceName(realPath, func() error { return unix.Unlinkat(unix.AT_FDCWD, realPath, flags) })
	if err != nil {
		return err
	}
	if h.disk.covers(realPath) {
		h.disk.recordRemoval(realPath, removed)
	}
	h.disk.keys.NamesChanged()
	h.hide(path)
	p.touchParent(path)
	return nil
}

// hide lets the host no longer see the machine's file at a path.
func (h *Host) hide(path string) {
	if h.seesMachine(path) && exists(path) {
		h.removed[path] = true
	}
}

func (p *Process) rename(c *call, flags int) error {
	h := p.host
	fromPath, from, err := p.resolveForChange(c.int(0), c.text(1), false)
	if err != nil {
		return err
	}
	if err := h.checkDirectory(filepath.Dir(fromPath)); err != nil { // Linux reports this before an error of the target
		return err
	}
	toPath, to, err := p.resolveForChange(c.int(2), c.text(3), false)
	switch {
	case err != nil:
		return err
	case flags&^unix.RENAME_NOREPLACE != 0:
		return p.refuseWith(syscall.EINVAL, fmt.Sprintf("renameat2 with the flags %#x", flags))
	case flags != 0 && exists(from) && exists(to):
		return syscall.EEXIST
	case isSameFile(from, to):
		return nil
	case h.hasEntriesOfMachine(fromPath) || h.hasEntriesOfMachine(toPath):
		return p.refuseWith(syscall.EXDEV, "renaming a directory of this machine")
	}
	if err := p.mayChangeName(to); err != nil {
		return err
	}
	replaced, err := h.disk.replaceName(to, func() error { return unix.Rename(from, to) })
	if err != nil {
		return err
	}
	if node, err := h.inodeAt(toPath); err == nil {
		h.disk.journal.Touched(node)
	}
	h.disk.recordRename(from, to, replaced)
	p.noteNewName(from, to)
	h.disk.keys.NamesChanged()
	h.hide(fromPath)
	h.hide(toPath)
	p.touchParent(fromPath)
	p.touchParent(toPath)
	return nil
}

func isSameFile(one, other string) bool {
	var a, b unix.Stat_t
	return unix.Lstat(one, &a) == nil && unix.Lstat(other, &b) == nil && identityOf(&a) == identityOf(&b)
}

// changeAttributes makes the calls that set the mode, the owner or the times of a file.
func (p *Process) changeAttributes(c *call) error {
	flags := c.int(3)
	switch c.trap {
	case unix.SYS_FCHMODAT:
		flags = 0
	case unix.SYS_FCHOWNAT:
		flags = c.int(4)
	}
	dir := c.int(0)
	name := c.text(1)
	if c.pointer(1) == nil { // futimens
		name = "."
		if d := p.descriptors[dir]; d != nil {
			if f, isFile := d.object.(*file); isFile {
				name = f.path()
			}
		}
	}
	path, realPath, err := p.resolveForChange(dir, name, flags&unix.AT_SYMLINK_NOFOLLOW == 0)
	if err != nil {
		return err
	}
	node, err := p.host.inodeAt(path)
	if err != nil {
		return err
	}
	node.changed = p.now()
	p.host.disk.journal.Touched(node)
	switch c.trap {
	case unix.SYS_FCHOWNAT:
		return os.Lchown(realPath, c.int(2), c.int(3))
	case unix.SYS_UTIMENSAT:
		times := [2]unix.Timespec{{Nsec: unix.UTIME_NOW}, {Nsec: unix.UTIME_NOW}}
		if c.pointer(2) != nil {
			times = *(*[2]unix.Timespec)(c.pointer(2))
		}
		node.accessed = chosenTime(times[0], node.accessed, node.changed)
		node.modified = chosenTime(times[1], node.modified, node.changed)
		return nil
	}
	if _, err := os.Readlink(realPath); err == nil {
		return syscall.EOPNOTSUPP // a link has no mode
	}
	return unix.Chmod(realPath, uint32(c.args[2]))
}

// chosenTime returns the time that an argument of utimensat means.
func chosenTime(given unix.Timespec, present, now time.Time) time.Time {
	switch given.Nsec {
	case unix.UTIME_NOW:
		return now
	case unix.UTIME_OMIT:
		return present
	}
	return time.Unix(given.Unix())
}
