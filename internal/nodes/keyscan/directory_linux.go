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
	// O_NONBLOCK is for a name that has become a FIFO since it was listed.
	fileFlags = unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_NOCTTY | unix.O_CLOEXEC
	statFlags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_EMPTY_PATH
)

// someNames returns the names in a directory, up to a number. Package os would make twice as many system calls, in a
// vain attempt to add the directory to its poller.
func someNames(path string, most int) (names []string, err error) {
	dir, err := unix.Open(path, directoryFlags, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(dir) }() // it was only read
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
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) { // of an old kernel, or an old seccomp profile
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
		_ = unix.Close(fd) // nothing was written
		return nil, fs.ErrNotExist
	}
	// What the kernel reads ahead of a preallocated file would be no hole any more.
	_ = unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) // it only saves time
	return Descriptor(fd), nil
}

// Descriptor is an open file, as [Watcher.Wrote] needs it. Its position changes.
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
	if err != nil { // the file system knows no holes
		return offset, math.MaxInt64 - blockSize
	}
	return from, to
}
