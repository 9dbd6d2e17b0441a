package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// trashName is a directory in the backing one, which the layer hides. It has the files whose removal or replacement is
// not durable yet: there they keep their inodes, and stay on the same file system.
const trashName = ".capsize-undo"

// trash is that directory.
type trash struct {
	dir  string
	fd   int
	next int
}

func makeTrash(root int) (trash, error) {
	dir := fmt.Sprintf("/proc/self/fd/%d/%s", root, trashName)
	if err := os.RemoveAll(dir); err != nil { // of a layer that was killed
		return trash{}, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return trash{}, err
	}
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	return trash{dir: dir, fd: fd}, err
}

// fresh is a name that nothing in the trash has.
func (t *trash) fresh() string {
	t.next++
	return strconv.Itoa(t.next)
}

// remove takes one name away for good, and all below it.
func (t *trash) remove(name string) {
	if name != "" {
		_ = os.RemoveAll(filepath.Join(t.dir, name)) // what stays takes space, and nothing else
	}
}

func (t *trash) empty() {
	entries, _ := os.ReadDir(t.dir)
	for _, e := range entries {
		t.remove(e.Name())
	}
}

// directory is one in which names were changed that are not durable.
type directory struct {
	key  inode
	fd   int // own descriptor: it survives rename and removal
	uses int
}

// place is an entry of a directory.
type place struct {
	dir  *directory
	name string
}

// look returns what exists at the place.
func (p place) look() (inode, uint32, error) {
	var st unix.Stat_t
	if err := unix.Fstatat(p.dir.fd, p.name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return inode{}, 0, err
	}
	return inode{st.Dev, st.Ino}, st.Mode, nil
}

// empty reports whether the place is an empty directory.
func (p place) empty() (bool, error) {
	fd, err := unix.Openat(p.dir.fd, p.name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return false, err
	}
	f := os.NewFile(uintptr(fd), p.name)
	defer func() { _ = f.Close() }()
	names, _ := f.Readdirnames(1)
	return len(names) == 0, nil
}

type nameKind int

const (
	nameMade    nameKind = iota // at got what
	nameRemoved                 // at lost gone, to the trash
	nameMoved                   // what went from from to at, and what was there to the trash
	nameSwapped                 // what went from from to at, and what was there to from
)

// nameChange is one step in the names.
type nameChange struct {
	seq   uint64
	kind  nameKind
	at    place
	from  place // of one that moved
	what  inode
	gone  inode  // what at had before; none where nothing
	isDir bool   // what is gone is a directory
	trash string // its name in the trash; empty where it is not there
}

// places runs do on entries of the directories at paths, under the lock. do returns the
// change it has made, or nil.
func (l *undoLog) places(do func(at []place) (*nameChange, error), paths ...string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.off {
		if err := l.room(0); err != nil {
			return err
		}
	}
	var at []place
	for _, p := range paths {
		dir, err := l.directory(filepath.Dir(p))
		if err != nil {
			return err
		}
		defer l.leave(dir)
		at = append(at, place{dir, filepath.Base(p)})
	}
	c, err := do(at)
	if err != nil || c == nil {
		return err
	}
	l.keys.NamesChanged()
	l.next++
	c.seq = l.next
	l.journal.Touched(c.what)
	l.journal.Touched(c.gone)
	c.at.dir.uses++
	if c.from.dir != nil {
		c.from.dir.uses++
	}
	l.names = append(l.names, c)
	l.changes++
	return nil
}

// directory finds the record of a directory, or makes one. It is used until leave.
func (l *undoLog) directory(path string) (*directory, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	key, _, err := inodeOf(fd)
	d := l.dirs[key]
	if err != nil || d != nil {
		_ = unix.Close(fd) // a path, not a file
	} else {
		d = &directory{key: key, fd: fd}
		l.dirs[key] = d
	}
	if d != nil {
		d.uses++
	}
	return d, err
}

func (l *undoLog) leave(d *directory) {
	d.uses--
	if d.uses == 0 {
		delete(l.dirs, d.key)
		_ = unix.Close(d.fd) // a path, not a file
	}
}

// create makes an entry at path by make.
func (l *undoLog) create(path string, make func(dir int, name string) error) error {
	return l.places(func(at []place) (*nameChange, error) {
		if err := make(at[0].dir.fd, at[0].name); err != nil || l.off {
			return nil, err
		}
		what, _, err := at[0].look()
		return &nameChange{kind: nameMade, at: at[0], what: what}, err
	}, path)
}

// remove takes the entry at path away.
func (l *undoLog) remove(path string, isDir bool) error {
	flags := 0
	if isDir {
		flags = unix.AT_REMOVEDIR
	}
	return l.places(func(at []place) (*nameChange, error) {
		p := at[0]
		if l.off {
			return nil, unix.Unlinkat(p.dir.fd, p.name, flags)
		}
		what, mode, err := p.look()
		if err != nil {
			return nil, err
		}
		c := &nameChange{kind: nameRemoved, at: p, gone: what, isDir: isDir}
		if mode&unix.S_IFMT == unix.S_IFDIR == isDir {
			if empty, err := p.empty(); !isDir || err == nil && empty {
				c.trash = l.discard(p)
			}
		}
		if c.trash == "" { // and where that was not possible, this may be neither
			err = unix.Unlinkat(p.dir.fd, p.name, flags)
		}
		return c, err
	}, path)
}

// discard moves a file to the trash. It returns the name there, or "" if that failed.
func (l *undoLog) discard(p place) string {
	name := l.trash.fresh()
	if unix.Renameat2(p.dir.fd, p.name, l.trash.fd, name, unix.RENAME_NOREPLACE) != nil {
		return ""
	}
	return name
}

// rename moves the entry at one path to another.
func (l *undoLog) rename(from, to string, flags uint32) error {
	return l.places(func(at []place) (*nameChange, error) {
		f, t := at[0], at[1]
		move := func(flags uint) error { return unix.Renameat2(f.dir.fd, f.name, t.dir.fd, t.name, flags) }
		what, _, err := f.look()
		if err != nil {
			return nil, err
		}
		gone, mode, missing := t.look()
		isSameFile := missing == nil && gone == what
		if l.off || isSameFile {
			return nil, move(uint(flags))
		}
		c := &nameChange{kind: nameMoved, at: t, from: f, what: what}
		switch {
		case flags&unix.RENAME_EXCHANGE != 0:
			c.kind, c.gone = nameSwapped, gone
			return c, move(unix.RENAME_EXCHANGE)
		case flags != 0 || missing != nil:
			return c, move(uint(flags))
		}
		c.gone, c.isDir = gone, mode&unix.S_IFMT == unix.S_IFDIR
		if c.isDir {
			return c, l.replaceDirectory(c, move)
		}
		// A second name, so that the place is never empty.
		c.trash = l.trash.fresh()
		if unix.Linkat(t.dir.fd, t.name, l.trash.fd, c.trash, 0) != nil {
			c.trash = "" // no file system with links: what is replaced cannot come back
		}
		if err := move(0); err != nil {
			l.trash.remove(c.trash)
			return nil, err
		}
		return c, nil
	}, from, to)
}

// replaceDirectory moves a directory over an empty one, which goes to the trash.
func (l *undoLog) replaceDirectory(c *nameChange, move func(flags uint) error) error {
	if empty, err := c.at.empty(); err != nil {
		return err
	} else if !empty {
		return unix.ENOTEMPTY
	}
	if err := move(unix.RENAME_EXCHANGE); err != nil {
		return err
	}
	c.trash = l.discard(c.from)
	if c.trash == "" {
		return unix.Unlinkat(c.from.dir.fd, c.from.name, unix.AT_REMOVEDIR)
	}
	return nil
}

// keepNames makes left all that remains of the changes of names.
func (l *undoLog) keepNames(left []*nameChange) {
	stay := lists.Set(left)
	for _, c := range l.names {
		if stay[c] {
			continue
		}
		l.trash.remove(c.trash)
		l.leave(c.at.dir)
		if c.from.dir != nil {
			l.leave(c.from.dir)
		}
	}
	l.changes += len(left) - len(l.names)
	l.names = left
}

var errKept = errors.New("there is another file")

// revert undoes a change of names. It leaves files alone that are not where the change has left them.
func (l *undoLog) revert(c *nameChange) error {
	if c.kind != nameRemoved {
		if what, _, err := c.at.look(); err != nil || what != c.what {
			return errKept
		}
	}
	switch c.kind {
	case nameMade:
		if l.discard(c.at) == "" {
			return errKept
		}
		return nil
	case nameSwapped:
		if gone, _, err := c.from.look(); err != nil || gone != c.gone {
			return errKept
		}
		return unix.Renameat2(c.at.dir.fd, c.at.name, c.from.dir.fd, c.from.name, unix.RENAME_EXCHANGE)
	case nameMoved:
		if err := unix.Renameat2(c.at.dir.fd, c.at.name, c.from.dir.fd, c.from.name, unix.RENAME_NOREPLACE); err != nil {
			return err
		}
	}
	if c.gone == (inode{}) {
		return nil
	}
	if c.trash == "" {
		return errKept
	}
	return unix.Renameat2(l.trash.fd, c.trash, c.at.dir.fd, c.at.name, unix.RENAME_NOREPLACE)
}
