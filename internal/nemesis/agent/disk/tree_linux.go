package disk

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/faults/journal"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/syncs"
)

// layer is the file system: what its nodes and open files share.
type layer struct {
	root   string // path of the backing directory that no mount over it hides
	noSync bool
	rules  *rules
	log    *undoLog
	record fsyncRecord

	renames syncs.RenameWatch

	writes, bytes, fsyncs atomic.Int64
	syncsUnseen           atomic.Bool // see [Loss]
}

type node struct {
	fs.LoopbackNode
	l *layer
}

// WrapChild wraps every node of the tree.
func (n *node) WrapChild(context.Context, fs.InodeEmbedder) fs.InodeEmbedder {
	return &node{RootData: n.RootData, l: n.l}
}

func (n *node) below() string { return n.Path(n.Root()) }
func (n *node) real() string  { return filepath.Join(n.l.root, n.below()) }

// hides reports whether a name is hidden from the program.
func (n *node) hides(name string) bool { return name == trashName && n.IsRoot() }

// The operations that change names or content, make them durable, or could show the trash.
var (
	_ fs.NodeWrapChilder    = (*node)(nil)
	_ fs.NodeLookuper       = (*node)(nil)
	_ fs.NodeOpener         = (*node)(nil)
	_ fs.NodeOpendirHandler = (*node)(nil)
	_ fs.NodeCreater        = (*node)(nil)
	_ fs.NodeTmpfiler       = (*node)(nil)
	_ fs.NodeMkdirer        = (*node)(nil)
	_ fs.NodeMknoder        = (*node)(nil)
	_ fs.NodeSymlinker      = (*node)(nil)
	_ fs.NodeLinker         = (*node)(nil)
	_ fs.NodeUnlinker       = (*node)(nil)
	_ fs.NodeRmdirer        = (*node)(nil)
	_ fs.NodeRenamer        = (*node)(nil)
	_ fs.NodeSetattrer      = (*node)(nil)
	_ fs.NodeSetxattrer     = (*node)(nil)
	_ fs.NodeFsyncer        = (*node)(nil)
)

func errno(err error) syscall.Errno { return fs.ToErrno(err) }

// Lookup finds everything but the trash.
func (n *node) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if n.hides(name) {
		return nil, unix.ENOENT
	}
	return n.LoopbackNode.Lookup(ctx, name, out)
}

// change asks the rules whether a name may be made, removed or moved.
func (n *node) change(ctx context.Context, name string) syscall.Errno {
	if n.hides(name) {
		return unix.EPERM
	}
	return n.l.rules.meet(ctx, faultspec.DiskOperation{On: faultspec.OnCreate, File: filepath.Join(n.below(), name)}).Errno
}

// make makes an entry, which belongs to the caller.
func (n *node) make(
	ctx context.Context, name string, out *fuse.EntryOut, do func(dir int, name string) error,
) (*fs.Inode, syscall.Errno) {
	if e := n.change(ctx, name); e != 0 {
		return nil, e
	}
	err := n.l.log.create(filepath.Join(n.real(), name), func(dir int, name string) error {
		if err := do(dir, name); err != nil {
			return err
		}
		return own(ctx, dir, name)
	})
	if err != nil {
		return nil, errno(err)
	}
	return n.Lookup(ctx, name, out)
}

// own makes the caller the owner of a new entry, which the layer has created below. If the directory passes its group
// on, that group stays.
func own(ctx context.Context, dir int, name string) error {
	caller, ok := fuse.FromContext(ctx)
	if !ok || os.Geteuid() != 0 {
		return nil
	}
	var st unix.Stat_t
	if err := unix.Fstat(dir, &st); err != nil {
		return err
	}
	group := int(caller.Gid)
	if st.Mode&unix.S_ISGID != 0 {
		group = -1
	}
	return unix.Fchownat(dir, name, int(caller.Uid), group, unix.AT_SYMLINK_NOFOLLOW)
}

func (n *node) Create(
	ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut,
) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	fd := -1
	in, e := n.make(ctx, name, out, func(dir int, name string) (err error) {
		fd, err = unix.Openat(dir, name, backingFlags(flags)|unix.O_CREAT|unix.O_EXCL, mode)
		return err
	})
	if e != 0 {
		if fd >= 0 {
			_ = unix.Close(fd) // nothing was written through it
		}
		return nil, nil, 0, e
	}
	made, ok := in.Operations().(*node)
	if !ok {
		_ = unix.Close(fd) // nothing was written through it
		return nil, nil, 0, unix.EIO
	}
	n.l.log.reallocated(fd, 0)
	return in, made.opened(fd, flags), 0, 0 // of the file, not of the directory: rules go by its name
}

// Tmpfile returns an error: FUSE cannot give a name to a file without one, and programs must have an alternative to
// such files anyway.
func (n *node) Tmpfile(
	context.Context, uint32, uint32, *fuse.EntryOut,
) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	return nil, nil, 0, unix.EOPNOTSUPP
}

func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.make(ctx, name, out, func(dir int, name string) error { return unix.Mkdirat(dir, name, mode) })
}

func (n *node) Mknod(
	ctx context.Context, name string, mode, device uint32, out *fuse.EntryOut,
) (*fs.Inode, syscall.Errno) {
	return n.make(ctx, name, out, func(dir int, name string) error { return unix.Mknodat(dir, name, mode, int(device)) })
}

func (n *node) Symlink(ctx context.Context, target, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.make(ctx, name, out, func(dir int, name string) error { return unix.Symlinkat(target, dir, name) })
}

func (n *node) Link(
	ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut,
) (*fs.Inode, syscall.Errno) {
	to, ok := target.(*node)
	if !ok {
		return nil, unix.EXDEV
	}
	if e := n.change(ctx, name); e != 0 {
		return nil, e
	}
	err := n.l.log.create(filepath.Join(n.real(), name), func(dir int, name string) error {
		return unix.Linkat(unix.AT_FDCWD, to.real(), dir, name, 0)
	})
	if err != nil {
		return nil, errno(err)
	}
	return n.Lookup(ctx, name, out)
}

func (n *node) Unlink(ctx context.Context, name string) syscall.Errno {
	if e := n.change(ctx, name); e != 0 {
		return e
	}
	return errno(n.l.log.remove(filepath.Join(n.real(), name), false))
}

func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno {
	if e := n.change(ctx, name); e != 0 {
		return e
	}
	return errno(n.l.log.remove(filepath.Join(n.real(), name), true))
}

func (n *node) Rename(
	ctx context.Context, name string, parent fs.InodeEmbedder, newName string, flags uint32,
) syscall.Errno {
	to, ok := parent.(*node)
	if !ok {
		return unix.EXDEV
	}
	if flags&^(unix.RENAME_EXCHANGE|unix.RENAME_NOREPLACE) != 0 {
		return unix.EINVAL
	}
	if n.hides(name) {
		return unix.ENOENT
	}
	if e := to.change(ctx, newName); e != 0 {
		return e
	}
	return errno(n.l.log.rename(filepath.Join(n.real(), name), filepath.Join(to.real(), newName), flags))
}

// Setattr sends changes of size through an open file, where the log sees them.
func (n *node) Setattr(ctx context.Context, fh fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	f, ok := fh.(*openFile)
	if _, sized := in.GetSize(); sized && !ok {
		fd, err := unix.Open(n.real(), unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0)
		if err != nil {
			return errno(err)
		}
		f = n.opened(fd, 0)
		defer func() { _ = f.Release(ctx) }()
		fh = f
	}
	n.l.log.touch(n.real())
	return n.LoopbackNode.Setattr(ctx, fh, in, out)
}

// Setxattr receives the messages of package syncs.
func (n *node) Setxattr(ctx context.Context, name string, value []byte, flags uint32) syscall.Errno {
	switch name {
	case syncs.Called:
		began := time.Now()
		n.l.log.syncedAll()
		n.l.record.add(began)
		return 0
	case syncs.Unseen:
		n.l.syncsUnseen.Store(true)
		return 0
	}
	n.l.log.touch(n.real())
	return n.LoopbackNode.Setxattr(ctx, name, value, flags)
}

// Fsync is that of directories, too.
func (n *node) Fsync(ctx context.Context, fh fs.FileHandle, flags uint32) syscall.Errno {
	if f, ok := fh.(*openFile); ok {
		return f.Fsync(ctx, flags)
	}
	fd, err := unix.Open(n.real(), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return errno(err)
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written through it
	return n.fsync(ctx, fd, journal.Directory)
}

func (n *node) fsync(ctx context.Context, fd int, call journal.Call) syscall.Errno {
	l, began := n.l, time.Now()
	l.fsyncs.Add(1)
	point, err := l.log.begin(fd, call)
	if err != nil {
		return errno(err)
	}
	if v := l.rules.meet(ctx, faultspec.DiskOperation{On: faultspec.OnFsync, File: n.below()}); v.Errno != 0 {
		if v.Lose {
			l.log.lose(point.mark, point.File)
		}
		return v.Errno
	}
	if !l.noSync {
		if err := unix.Fsync(fd); err != nil {
			return errno(err)
		}
	}
	l.log.synced(point)
	l.record.add(began)
	return 0
}

// openDir is an open directory, whose fsync makes names durable.
type openDir struct {
	dirStream
	n *node
}

// dirStream is what the directories of the base can do, but for their fsync.
type dirStream interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
}

func (n *node) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	base, ff, e := n.LoopbackNode.OpendirHandle(ctx, flags)
	if e != 0 {
		return nil, 0, e
	}
	return &openDir{base.(dirStream), n}, ff, 0
}

// Readdirent lists everything but the trash.
func (d *openDir) Readdirent(ctx context.Context) (*fuse.DirEntry, syscall.Errno) {
	entry, e := d.dirStream.Readdirent(ctx)
	if e == 0 && entry != nil && d.n.hides(entry.Name) {
		return d.dirStream.Readdirent(ctx)
	}
	return entry, e
}

func (d *openDir) Fsyncdir(ctx context.Context, flags uint32) syscall.Errno {
	return d.n.Fsync(ctx, nil, flags)
}
