//go:build linux

package kernel

import (
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/faults/journal"
)

// file is a real file or directory that a process has open.
type file struct {
	process     *Process
	description *description
	fd          int // the real one
	inode       *inode
	isDirectory bool
	covered     bool // it is in the data
	private     bool // the host may change it
	isTrace     bool // its writes go to [Command].Traced too

	window   window
	position int64
	entries  []string // of a directory, when its first entry was read
}

func (p *Process) open(dir int, name string, flags int, mode uint32) (int, error) {
	const exclusive = unix.O_CREAT | unix.O_EXCL
	path, err := p.resolve(dir, name, flags&unix.O_NOFOLLOW == 0 && flags&exclusive != exclusive)
	if err != nil {
		return 0, err
	}
	if o := p.device(path); o != nil {
		return p.install(newDescription(o, flags))
	}
	if flags&unix.O_TMPFILE == unix.O_TMPFILE {
		return 0, p.refuseWith(syscall.EOPNOTSUPP, "the flag O_TMPFILE")
	}
	f, created, err := p.openFile(path, flags, mode)
	if err != nil {
		return 0, err
	}
	f.isTrace = p.command.Traced != nil && path == p.command.Trace
	if flags&unix.O_TRUNC != 0 && !created && f.description.canWrite() {
		if err := f.truncate(0); err != nil {
			f.close()
			return 0, err
		}
	}
	return p.install(f.description)
}

func (p *Process) openFile(path string, flags int, mode uint32) (f *file, created bool, err error) {
	h := p.host
	realPath := h.forReading(path)
	if flags&(unix.O_ACCMODE|unix.O_CREAT) != 0 {
		realPath, err = p.forChanging(path)
	} else if realPath == path {
		err = p.refuseSpecial(path)
	}
	if err != nil {
		return nil, false, err
	}
	f = &file{process: p, covered: h.disk.covers(realPath), private: realPath != path}
	// The kernel has followed the links, and simulates the other flags.
	realFlags := flags&(unix.O_ACCMODE|unix.O_CREAT|unix.O_EXCL|unix.O_DIRECTORY|unix.O_PATH) |
		unix.O_NOFOLLOW | unix.O_CLOEXEC
	isRead := f.isRecorded() || f.private && h.disk.keys.isExpected
	if isRead && flags&unix.O_ACCMODE == unix.O_WRONLY {
		realFlags = realFlags&^unix.O_WRONLY | unix.O_RDWR // the disk reads what a write replaces
	}
	open := func(realPath string) (err error) {
		f.fd, err = unix.Open(realPath, realFlags, mode&^p.umask)
		return err
	}
	if flags&unix.O_CREAT != 0 {
		_, err = p.create(path, realPath, open)
		created = err == nil
	}
	if flags&unix.O_CREAT == 0 || errors.Is(err, syscall.EEXIST) {
		err = open(realPath)
	}
	if err != nil {
		return nil, false, err
	}
	var stat unix.Stat_t
	if err := unix.Fstat(f.fd, &stat); err != nil {
		f.close()
		return nil, false, err
	}
	f.inode = h.disk.inodeOf(&stat, path)
	f.inode.size = stat.Size
	f.isDirectory = stat.Mode&unix.S_IFMT == unix.S_IFDIR
	f.description = newDescription(f, flags)
	return f, created, nil
}

// refuseSpecial refuses the devices and pipes of this machine, because they are outside of the simulation.
func (p *Process) refuseSpecial(path string) error {
	var stat unix.Stat_t
	if err := unix.Lstat(path, &stat); err != nil {
		return err
	}
	switch stat.Mode & unix.S_IFMT {
	case unix.S_IFREG, unix.S_IFDIR, unix.S_IFLNK:
		return nil
	}
	return p.refuse("the special file " + path)
}

// isRecorded reports whether the disk remembers how to undo the writes to the file. It does so outside of the data too,
// because the file may be moved there.
func (f *file) isRecorded() bool { return f.private && f.process.host.disk.data != "" }

func (f *file) close() {
	if f.inode != nil {
		f.inode.flush()
	}
	f.window.close()
	_ = unix.Close(f.fd) // nothing is written to a real disk here
}

func (f *file) realPath() string { return realPathOf(f.fd) }

// path returns the present name of the file.
func (f *file) path() string { return f.process.host.Shown(f.realPath()) }

func isFileCall(trap uintptr) bool {
	switch trap {
	case unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_PREADV, unix.SYS_PWRITEV, unix.SYS_LSEEK, unix.SYS_GETDENTS64,
		unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS, unix.SYS_SYNC_FILE_RANGE, unix.SYS_FADVISE64,
		unix.SYS_READAHEAD, unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE, unix.SYS_FLOCK, unix.SYS_FCHMOD, unix.SYS_FCHOWN,
		unix.SYS_FCHDIR:
		return true
	}
	return false
}

// fileCallError returns the result of such a call for an object that is no file.
func fileCallError(trap uintptr, o object) error {
	switch trap {
	case unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_PREADV, unix.SYS_PWRITEV, unix.SYS_LSEEK:
		if _, isDevice := o.(device); isDevice && trap == unix.SYS_LSEEK {
			return nil
		}
		return syscall.ESPIPE
	case unix.SYS_GETDENTS64, unix.SYS_FCHDIR:
		return syscall.ENOTDIR
	case unix.SYS_FSYNC, unix.SYS_FDATASYNC:
		if _, isOutput := o.(output); isOutput { // loggers sync it, and in a real run it is a file
			return nil
		}
	case unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_FLOCK:
		return nil
	}
	return syscall.EINVAL
}

func (f *file) perform(c *call) (int, error) {
	f.inode.flush()
	switch c.trap {
	case unix.SYS_PREAD64:
		return f.readAt(c.buffer(1), int64(c.args[3]))
	case unix.SYS_PREADV:
		all := gather(c.vector(1))
		n, err := f.readAt(all, int64(c.args[3]))
		scatter(c.vector(1), all[:n])
		return n, err
	case unix.SYS_PWRITE64:
		return f.writeAt(c.buffer(1), int64(c.args[3]))
	case unix.SYS_PWRITEV:
		return f.writeAt(gather(c.vector(1)), int64(c.args[3]))
	case unix.SYS_LSEEK:
		return f.seek(int64(c.args[1]), c.int(2))
	case unix.SYS_GETDENTS64:
		return f.readDirectory(c.buffer(1))
	case unix.SYS_FSYNC:
		return 0, f.sync(journal.Fsync)
	case unix.SYS_FDATASYNC:
		return 0, f.sync(journal.Fdatasync)
	case unix.SYS_SYNCFS:
		return 0, f.process.syncAll()
	case unix.SYS_FTRUNCATE:
		return 0, f.truncate(int64(c.args[1]))
	case unix.SYS_FALLOCATE:
		return 0, f.allocate(c.int(1), int64(c.args[2]), int64(c.args[3]))
	case unix.SYS_FLOCK:
		how := c.int(1)
		return 0, f.lock(how&unix.LOCK_NB == 0, func() error { return unix.Flock(f.fd, how|unix.LOCK_NB) })
	case unix.SYS_FCHMOD, unix.SYS_FCHOWN:
		return 0, f.changeAttributes(c)
	case unix.SYS_FCHDIR:
		return 0, f.process.changeDirectory(f.path())
	}
	return 0, nil // advice, and sync_file_range, which promises nothing about a power failure
}

func (f *file) changeAttributes(c *call) error {
	if !f.private {
		return f.process.refuseWith(syscall.EROFS, "changing an open file of this machine")
	}
	f.inode.changed = f.process.now()
	f.process.host.disk.journal.Touched(f.inode)
	if c.trap == unix.SYS_FCHMOD {
		return unix.Fchmod(f.fd, uint32(c.args[1]))
	}
	return unix.Fchown(f.fd, c.int(1), c.int(2))
}

// meetRules applies the faults of the disk to an operation on the file.
func (f *file) meetRules(o faultspec.DiskOperation) (faultspec.DiskVerdict, error) {
	if !f.covered {
		return faultspec.DiskVerdict{}, nil
	}
	return f.process.meetRules(o, f.realPath)
}

func (f *file) receive(b []byte) (int, error) {
	f.inode.flush()
	n, err := f.readAt(b, f.position)
	f.position += int64(n)
	return n, err
}

func (f *file) readAt(b []byte, offset int64) (int, error) {
	if !f.description.canRead() {
		return 0, syscall.EBADF
	}
	size := min(int64(len(b)), f.inode.size-offset)
	var verdict faultspec.DiskVerdict
	var err error
	if size > 0 && !f.isDirectory {
		verdict, err = f.meetRules(faultspec.DiskOperation{On: faultspec.OnRead, Offset: offset, Size: size, Data: true})
	}
	if err != nil {
		return 0, err
	}
	n, err := unix.Pread(f.fd, b, offset)
	if err != nil {
		return 0, err
	}
	f.noteRead()
	if verdict.Flip && n > 0 {
		bit := int(verdict.Cut * float64(8*n))
		b[bit/8] ^= 1 << (bit % 8)
	}
	return n, nil
}

func (f *file) send(b []byte) (int, error) {
	n, end, err := f.write(b, f.position)
	if n > 0 {
		f.position = end
	}
	if n > 0 && f.isTrace {
		f.process.unlocked(func() { f.process.command.Traced(b[:n]) })
	}
	return n, err
}

func (f *file) writeAt(b []byte, offset int64) (int, error) {
	n, _, err := f.write(b, offset)
	return n, err
}

// write also returns the offset after the data. With O_APPEND Linux ignores the given one, even for pwrite.
func (f *file) write(b []byte, offset int64) (n int, end int64, err error) {
	switch {
	case offset < 0:
		return 0, 0, syscall.EINVAL
	case !f.description.canWrite():
		return 0, 0, syscall.EBADF
	case len(b) == 0:
		return 0, offset, nil
	}
	f.process.host.network.recorder.noteWrite(f, b)
	if f.canDelay(len(b)) {
		f.delay(b)
		return len(b), f.inode.size, nil
	}
	f.inode.flush()
	appends := f.description.flags&unix.O_APPEND != 0
	if appends {
		offset = f.inode.size
	}
	operation := faultspec.DiskOperation{On: faultspec.OnWrite, Offset: offset, Size: int64(len(b)), Data: true}
	verdict, err := f.meetRules(operation)
	if err != nil {
		return 0, 0, err
	}
	if appends {
		offset = f.inode.size // it may have grown during a delay
	}
	if verdict.Keep > 0 {
		b = b[:verdict.Keep]
	}
	if err := f.store(b, offset); err != nil {
		return 0, 0, err
	}
	f.inode.touch(f.process.now())
	if verdict.Torn {
		return 0, 0, syscall.EIO
	}
	switch f.description.flags & unix.O_SYNC {
	case unix.O_SYNC:
		err = f.sync(journal.Fsync)
	case unix.O_DSYNC:
		err = f.sync(journal.Fdatasync)
	}
	if err != nil {
		return 0, 0, err
	}
	return len(b), offset + int64(len(b)), nil
}

// store writes to the real file.
func (f *file) store(b []byte, offset int64) error {
	end := offset + int64(len(b))
	err := f.change(change{}, offset, end, func() error { return f.writeReal(b, offset) })
	if err != nil {
		return err
	}
	f.inode.size = max(f.inode.size, end)
	return nil
}

func (f *file) truncate(size int64) error {
	if size < 0 || !f.description.canWrite() {
		return syscall.EINVAL
	}
	if size > f.inode.size {
		if _, err := f.meetRules(faultspec.DiskOperation{On: faultspec.OnWrite, Offset: size}); err != nil {
			return err
		}
	}
	kept := min(size, f.inode.size)
	resize := change{resizes: true, newSize: size}
	err := f.change(resize, kept, f.inode.size, func() error { return unix.Ftruncate(f.fd, size) })
	if err != nil {
		return err
	}
	f.inode.size = size
	f.inode.touch(f.process.now())
	return nil
}

// change calls a function that changes the bytes between two offsets, and records how to undo it.
func (f *file) change(c change, from, to int64, apply func() error) error {
	d := &f.process.host.disk
	f.noteWritten(to - from)
	if f.isRecorded() {
		if err := d.record(f, c, from, to); err != nil {
			return err
		}
	}
	if err := apply(); err != nil {
		return err
	}
	f.noteKeys(c, from, to)
	return f.inode.view.refresh(from, to)
}

// allocate makes the system call fallocate. It reserves no space, because logs of 64 MiB are common.
func (f *file) allocate(mode int, offset, length int64) error {
	switch {
	case offset < 0 || length <= 0:
		return syscall.EINVAL
	case !f.description.canWrite():
		return syscall.EBADF
	case mode&^unix.FALLOC_FL_KEEP_SIZE != 0:
		return f.process.refuseWith(syscall.EOPNOTSUPP, fmt.Sprintf("fallocate with the mode %#x", mode))
	case mode != 0 || offset+length <= f.inode.size:
		f.process.host.disk.journal.Resized(f.inode, f.inode.size)
		return nil
	}
	return f.truncate(offset + length)
}

// seek finds no holes, as Linux allows, because they depend on the real file system.
func (f *file) seek(offset int64, whence int) (int, error) {
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += f.position
	case io.SeekEnd:
		offset += f.inode.size
	case unix.SEEK_DATA, unix.SEEK_HOLE:
		if offset >= f.inode.size {
			return 0, syscall.ENXIO
		}
		if whence == unix.SEEK_HOLE {
			offset = f.inode.size
		}
	default:
		return 0, syscall.EINVAL
	}
	if offset < 0 {
		return 0, syscall.EINVAL
	}
	f.position = offset
	return int(offset), nil
}

// lockRetryTime is the time between two attempts to get a lock. The real call must not wait, because only another
// goroutine of the same process can have the lock.
const lockRetryTime = time.Millisecond

func (f *file) lock(waits bool, attempt func() error) error {
	for {
		err := attempt()
		if !waits || !errors.Is(err, syscall.EAGAIN) {
			return err
		}
		if err := f.process.sleep(lockRetryTime); err != nil {
			return err
		}
	}
}

// lockRange makes the calls of fcntl that are about locks.
func (f *file) lockRange(command int, given *unix.Flock_t) error {
	lock := *given
	if lock.Whence == io.SeekCurrent {
		lock.Whence = io.SeekStart
		lock.Start += f.position
	}
	waits := true
	switch command {
	case unix.F_SETLKW:
		command = unix.F_SETLK
	case unix.F_OFD_SETLKW:
		command = unix.F_OFD_SETLK
	default:
		waits = false
	}
	err := f.lock(waits, func() error { return unix.FcntlFlock(uintptr(f.fd), command, &lock) })
	if command == unix.F_GETLK || command == unix.F_OFD_GETLK {
		lock.Pid = min(lock.Pid, int32(f.process.id))
		*given = lock
	}
	return err
}

// unlock releases the locks of the description. Closing it does not, as long as the file is mapped.
func (f *file) unlock() {
	_ = unix.Flock(f.fd, unix.LOCK_UN) // it may have none
	_ = unix.FcntlFlock(uintptr(f.fd), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK})
}
