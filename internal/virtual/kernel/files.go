//go:build linux

package kernel

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// file is a file that a process has open.
type file struct {
	inode   uint64
	covered bool // a power failure affects it
	appends bool
	syncs   bool // each write is also an fsync
}

// pathArguments are the arguments of a system call that name a file.
type pathArguments struct {
	dir, path int // their positions; dir is -1 if the path is relative to the working directory
	changes   bool
}

// pathCalls are the system calls with paths. Go and golang.org/x/sys make all others through them.
var pathCalls = map[uintptr][]pathArguments{
	unix.SYS_OPENAT: {{0, 1, false}}, unix.SYS_NEWFSTATAT: {{0, 1, false}}, unix.SYS_STATX: {{0, 1, false}},
	unix.SYS_READLINKAT: {{0, 1, false}}, unix.SYS_FACCESSAT: {{0, 1, false}}, unix.SYS_FACCESSAT2: {{0, 1, false}},
	unix.SYS_STATFS: {{-1, 0, false}}, unix.SYS_CHDIR: {{-1, 0, false}}, unix.SYS_TRUNCATE: {{-1, 0, true}},
	unix.SYS_MKDIRAT: {{0, 1, true}}, unix.SYS_UNLINKAT: {{0, 1, true}}, unix.SYS_SYMLINKAT: {{1, 2, true}},
	unix.SYS_FCHMODAT: {{0, 1, true}}, unix.SYS_FCHMODAT2: {{0, 1, true}}, unix.SYS_FCHOWNAT: {{0, 1, true}},
	unix.SYS_UTIMENSAT: {{0, 1, true}}, unix.SYS_RENAMEAT: {{0, 1, true}, {2, 3, true}},
	unix.SYS_LINKAT: {{0, 1, true}, {2, 3, true}},
}

func isBelow(dir, path string) bool { return strings.HasPrefix(path+"/", dir+"/") }

// resolve returns where the file of a path is. A host keeps what it writes outside of its directory to itself, so
// that nodes do not share a fixed path, and that the simulation changes no file of this machine.
func (p *Process) resolve(dir int, path string, changes bool) string {
	base := p.cwd
	if filepath.IsAbs(path) {
		base = "/"
	} else if dir != unix.AT_FDCWD {
		base, _ = os.Readlink("/proc/self/fd/" + strconv.Itoa(dir)) // a wrong descriptor gives a path that does not exist
	}
	if path = filepath.Join("/", base, path); isBelow(p.host.shownRoot(), path) {
		path = p.host.root + strings.TrimPrefix(path, p.host.shownRoot())
	}
	if isBelow(p.host.root, path) || slices.Contains([]string{"/dev/null", "/dev/stdout", "/dev/stderr"}, path) {
		return path
	}
	private := filepath.Join(p.host.root, "outside", path)
	if changes {
		if _, err := os.Stat(filepath.Dir(path)); err == nil {
			_ = os.MkdirAll(filepath.Dir(private), 0o755) // the call fails then
		}
		return private
	}
	if _, err := os.Lstat(private); err == nil {
		return private
	}
	return path
}

// callWithPaths makes a system call with the files that its paths mean on this host.
func (p *Process) callWithPaths(c *call, arguments []pathArguments) (uintptr, error) {
	writes := c.trap == unix.SYS_OPENAT && c.args[2]&(unix.O_ACCMODE|unix.O_CREAT|unix.O_TRUNC) != 0
	var paths []string
	for _, a := range arguments {
		dir, path := unix.AT_FDCWD, c.text(a.path)
		if a.dir >= 0 {
			dir = int(int32(c.args[a.dir]))
		}
		if path == "" {
			return c.execute() // it means the descriptor, or is an error
		}
		paths = append(paths, p.resolve(dir, path, a.changes || writes))
		c.setText(a.path, paths[len(paths)-1])
	}
	from, to, d := paths[0], paths[len(paths)-1], &p.host.disk
	var undo func() error
	switch c.trap {
	case unix.SYS_OPENAT:
		return p.open(to, int(c.args[2]), uint32(c.args[3]))
	case unix.SYS_TRUNCATE:
		fd, err := p.open(to, unix.O_WRONLY, 0)
		if err != nil {
			return 0, err
		}
		return 0, errors.Join(p.truncate(int(fd), int64(c.args[1])), p.close(int(fd)))
	case unix.SYS_CHDIR:
		_, err := os.Stat(to + "/")
		if err == nil {
			p.cwd = to
		}
		return 0, err
	case unix.SYS_MKDIRAT, unix.SYS_SYMLINKAT, unix.SYS_LINKAT:
		undo = func() error { return os.RemoveAll(to) }
	case unix.SYS_UNLINKAT, unix.SYS_RENAMEAT:
		if !d.covers(to) {
			break
		}
		restore := d.keep(to)
		if undo = restore; from != to {
			undo = func() error { return errors.Join(syscall.Rename(to, from), restore()) }
		}
	}
	result, err := c.execute()
	if err == nil && undo != nil && d.covers(to) && (c.trap != unix.SYS_RENAMEAT || from != to) {
		d.names = append(d.names, undo)
	}
	return result, err
}

func (p *Process) open(path string, flags int, mode uint32) (uintptr, error) {
	switch path {
	case "/dev/stdout", "/dev/stderr":
		return uintptr(syscall.Stderr), nil
	}
	d := &p.host.disk
	f := &file{covered: d.covers(path), appends: flags&unix.O_APPEND != 0, syncs: flags&unix.O_DSYNC != 0}
	var stat syscall.Stat_t
	creates := flags&unix.O_CREAT != 0 && syscall.Lstat(path, &stat) != nil
	changed := flags &^ (unix.O_SYNC | unix.O_DIRECT | unix.O_TRUNC)
	if f.covered && flags&unix.O_ACCMODE == unix.O_WRONLY {
		changed = changed&^unix.O_WRONLY | unix.O_RDWR // the disk reads what a write replaces
	}
	fd, err := syscall.Open(path, changed|unix.O_CLOEXEC, mode)
	if err != nil {
		return 0, err
	}
	p.files[fd] = f
	err = syscall.Fstat(fd, &stat)
	if f.inode = stat.Ino; creates && f.covered {
		delete(d.writes, f.inode) // those of a removed file with the same number
		d.names = append(d.names, func() error { return os.RemoveAll(path) })
	}
	if err == nil && flags&unix.O_TRUNC != 0 && stat.Size > 0 {
		err = p.truncate(fd, 0)
	}
	return uintptr(fd), err
}

func (p *Process) close(fd int) error {
	delete(p.files, fd)
	return syscall.Close(fd)
}

func (p *Process) truncate(fd int, size int64) error {
	var stat syscall.Stat_t
	err := syscall.Fstat(fd, &stat)
	if err == nil && p.files[fd].covered && size != stat.Size && size >= 0 {
		err = p.host.disk.willWrite(fd, min(size, stat.Size), max(0, stat.Size-size))
	}
	if err != nil {
		return err
	}
	return syscall.Ftruncate(fd, size)
}

// write makes the system call write or pwrite.
func (p *Process) write(c *call, fd int, f *file) (written uintptr, err error) {
	if f.covered {
		offset := int64(c.args[3])
		if f.appends {
			offset = -1
		} else if c.trap == unix.SYS_WRITE {
			offset, err = syscall.Seek(fd, 0, io.SeekCurrent)
		}
		if err = errors.Join(err, p.host.disk.willWrite(fd, offset, int64(c.args[2]))); err != nil {
			return 0, err
		}
	}
	if written, err = c.execute(); err == nil && f.syncs {
		p.sync(f)
	}
	return written, err
}

// allocate makes the system call fallocate. It reserves no space, because logs of 64 MiB are common.
func (p *Process) allocate(fd int, mode uintptr, end int64) error {
	var stat syscall.Stat_t
	switch err := syscall.Fstat(fd, &stat); {
	case mode&^unix.FALLOC_FL_KEEP_SIZE != 0:
		return syscall.EOPNOTSUPP // as some file systems answer
	case err != nil || mode != 0 || end <= stat.Size:
		return err
	}
	return p.truncate(fd, end)
}

// callWithFile makes a system call whose first argument is an open file. It reports whether it knows the call.
func (p *Process) callWithFile(c *call) (result uintptr, known bool, err error) {
	fd := int(int32(c.args[0]))
	f := p.files[fd]
	switch c.trap {
	case unix.SYS_READ, unix.SYS_PREAD64, unix.SYS_LSEEK, unix.SYS_FSTAT, unix.SYS_FSTATFS, unix.SYS_GETDENTS64,
		unix.SYS_FCNTL, unix.SYS_FLOCK, unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_IOCTL, unix.SYS_FADVISE64:
		if f == nil && (fd < 0 || fd > syscall.Stderr) {
			return 0, true, syscall.EBADF
		}
		if fd == syscall.Stdin && c.trap == unix.SYS_READ {
			return 0, true, nil // the input of a node is empty, and that of this process has its next job
		}
		result, err = c.execute()
		return result, true, err
	case unix.SYS_WRITE, unix.SYS_PWRITE64, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE,
		unix.SYS_CLOSE:
	default:
		return 0, false, nil
	}
	switch {
	case f == nil && (fd < 0 || fd > syscall.Stderr):
		err = syscall.EBADF
	case f == nil: // standard output is neither synced nor closed
	case c.trap == unix.SYS_WRITE, c.trap == unix.SYS_PWRITE64:
		result, err = p.write(c, fd, f)
	case c.trap == unix.SYS_FTRUNCATE:
		err = p.truncate(fd, int64(c.args[1]))
	case c.trap == unix.SYS_FALLOCATE:
		err = p.allocate(fd, c.args[1], int64(min(c.args[2]+c.args[3], math.MaxInt64)))
	case c.trap == unix.SYS_CLOSE:
		err = p.close(fd)
	default:
		p.sync(f)
	}
	return result, true, err
}
