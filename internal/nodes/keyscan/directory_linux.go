package keyscan

import (
	"errors"
	"io"
	"io/fs"
	"math"

	"golang.org/x/sys/unix"
)

const (
	directoryFlags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC
	// O_NONBLOCK keeps open from hanging if a FIFO has replaced the file since it was listed.
	fileFlags = unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_NOCTTY | unix.O_CLOEXEC
	statFlags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_EMPTY_PATH
)

// someNames returns up to most names in a directory. It avoids package os, which would make twice as many system calls
// in a futile attempt to add the directory to its poller.
func someNames(path string, most int) (names []string, err error) {
	dir, err := unix.Open(path, directoryFlags, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(dir) }() // The directory was only read.
	var buffer [4096]byte
	for len(names) < most {
		n, err := unix.ReadDirent(dir, buffer[:])
		if err != nil || n == 0 {
			return names, err
		}
		_, _, names = unix.ParseDirent(buffer[:n], most-len(names), names)
	}
	return names, nil
}

func describe(path string) (Info, fs.FileMode, error) { return describeAt(unix.AT_FDCWD, path) }

func describeAt(dir int, path string) (Info, fs.FileMode, error) {
	const wanted = unix.STATX_TYPE | unix.STATX_INO | unix.STATX_SIZE | unix.STATX_CTIME | unix.STATX_BTIME
	var stat unix.Statx_t
	err := unix.Statx(dir, path, statFlags, wanted, &stat)
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) {
		// Old kernels lack statx, and old seccomp profiles forbid it.
		var old unix.Stat_t
		err = unix.Fstatat(dir, path, &old, statFlags)
		return Info{Inode: old.Ino, Size: old.Size, Changed: old.Ctim.Nano()}, typeOf(old.Mode), err
	}
	nanoseconds := func(t unix.StatxTimestamp) int64 { return t.Sec*1e9 + int64(t.Nsec) }
	info := Info{
		Inode: stat.Ino, Created: nanoseconds(stat.Btime), Size: int64(stat.Size), Changed: nanoseconds(stat.Ctime),
	}
	return info, typeOf(uint32(stat.Mode)), err
}

func typeOf(mode uint32) fs.FileMode {
	switch mode & unix.S_IFMT {
	case unix.S_IFREG:
		return 0
	case unix.S_IFDIR:
		return fs.ModeDir
	}
	return fs.ModeIrregular
}

func open(path string, listed Info) (io.ReaderAt, error) {
	fd, err := unix.Open(path, fileFlags, 0)
	if err != nil {
		return nil, err
	}
	info, _, err := describeAt(fd, "")
	if err == nil && (info.Inode != listed.Inode || info.Created != listed.Created) {
		_ = unix.Close(fd) // Nothing was written.
		return nil, fs.ErrNotExist
	}
	// Read-ahead is turned off, because the preallocated pages that the kernel reads would no longer count as holes.
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) // A failure only makes later reads slower.
	return Descriptor(fd), nil
}

// Descriptor wraps a file descriptor for [Watcher.Wrote]. The watcher may move its file offset when it looks for holes.
type Descriptor int

// ReadAt implements [io.ReaderAt].
func (d Descriptor) ReadAt(p []byte, offset int64) (int, error) {
	n, err := unix.Pread(int(d), p, offset)
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return max(n, 0), err
}

// Close implements [io.Closer].
func (d Descriptor) Close() error { return unix.Close(int(d)) }

func (d Descriptor) dataFrom(offset int64) (from, to int64) {
	from, err := unix.Seek(int(d), offset, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return 0, 0
	}
	if err == nil {
		to, err = unix.Seek(int(d), from, unix.SEEK_HOLE)
	}
	if err != nil {
		// The file system cannot report holes, so the rest of the file counts as data.
		return offset, math.MaxInt64 - blockSize
	}
	return from, to
}
