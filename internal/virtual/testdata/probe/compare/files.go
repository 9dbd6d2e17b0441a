//go:build go1.23

package compare

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"time"
	"unsafe"
)

const page = 4096

func msync(memory []byte) syscall.Errno {
	_, _, errno := syscall.Syscall(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&memory[0])), uintptr(len(memory)),
		syscall.MS_SYNC)
	return errno
}

func mappedFiles() {
	const mayMove = 1
	file := must(os.Create("mapped"))
	check(file.Truncate(page))
	memory := must(syscall.Mmap(int(file.Fd()), 0, page, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
	copy(memory, "through memory")
	must(file.WriteAt([]byte("THROUGH"), 0))
	say("msync", msync(memory), msync(memory[1:]), string(memory[:14]))
	check(file.Truncate(3 * page))
	address, register, errno := syscall.Syscall6(syscall.SYS_MREMAP, uintptr(unsafe.Pointer(&memory[0])), page, 3*page,
		mayMove, 0, 0)
	check(file.Close())
	memory = unsafe.Slice(*(**byte)(unsafe.Pointer(&address)), 3*page)
	copy(memory[2*page:], "later")
	say("mremap", errno, register, msync(memory), crc32.ChecksumIEEE(must(os.ReadFile("mapped"))))
	_, _, errno = syscall.Syscall(syscall.SYS_MUNMAP, address, 3*page, 0)
	say("munmap", errno)
}

func locks() {
	const getOpenFileLock, setOpenFileLock, awaitOpenFileLock = 36, 37, 38
	one, other := must(os.Create("lock")), must(os.Create("lock"))
	whole := func() *syscall.Flock_t { return &syscall.Flock_t{Type: syscall.F_WRLCK} }
	say("POSIX locks", syscall.FcntlFlock(one.Fd(), syscall.F_SETLK, whole()),
		syscall.FcntlFlock(other.Fd(), syscall.F_SETLKW, whole()), must(os.Open("lock")).Close())
	say("locks of open files", syscall.FcntlFlock(one.Fd(), setOpenFileLock, whole()),
		syscall.FcntlFlock(other.Fd(), setOpenFileLock, whole()))
	found := whole()
	say("the other lock", syscall.FcntlFlock(other.Fd(), getOpenFileLock, found), found.Type, found.Pid)
	check(syscall.Flock(int(one.Fd()), syscall.LOCK_EX))
	time.AfterFunc(10*time.Millisecond, func() { check(one.Close()) })
	say("waiting", syscall.Flock(int(other.Fd()), syscall.LOCK_EX),
		syscall.FcntlFlock(other.Fd(), awaitOpenFileLock, whole()))
}

func fileTimes() {
	modified := func(name string) time.Time { return must(os.Stat(name)).ModTime() }
	isRecent := func(name string) bool { return time.Since(modified(name)).Abs() < time.Hour }
	old := time.Date(1990, 1, 2, 3, 4, 5, 0, time.UTC)
	check(os.WriteFile("file", nil, 0o600))
	say("a new file", isRecent("file"), isRecent("."))
	say("set", os.Chtimes("file", old, old), os.Chtimes(".", time.Time{}, old))
	say("the times", modified("file").UTC(), modified(".").UTC())
	say("renamed", os.Rename("file", "other"), isRecent("other"), isRecent("."))
	say("written", os.WriteFile("other", []byte("x"), 0o600), isRecent("other"))
	say("the same", os.Link("other", "third"), os.SameFile(must(os.Stat("other")), must(os.Stat("third"))),
		os.SameFile(must(os.Stat("other")), must(os.Stat("."))))
}

func list(dir string) string {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err.(*os.PathError).Err.Error()
	}
	return fmt.Sprint(entries)
}

// filesOfTheMachine changes files that the simulation must copy first.
func filesOfTheMachine(dir string) {
	old := filepath.Join(dir, "old")
	file := must(os.OpenFile(old, os.O_RDWR|os.O_APPEND, 0))
	must(file.WriteString(" and new"))
	say("appended", file.Close(), string(must(os.ReadFile(old))))
	say("through a link", os.Symlink(dir, "link"), os.WriteFile("link/new", nil, 0o644), list(dir))
	say("removed", os.RemoveAll(filepath.Join(dir, "gone")), os.Rename("link/old", "link/renamed"), list("link"))
	say("not empty", os.Remove(dir), os.Mkdir(dir, 0o755))
	say("a tree", os.MkdirAll("tree/branch/leaf", 0o755), os.RemoveAll("tree"), list("."))
}

var names = []string{
	"a", "a", "a", "b", "b", "c", "d", "d", "d/a", "d/e", "c/a", "d/../a", "c/../b", "./b", "missing/a", "d/e/a",
}

// fileCalls makes random calls with a few names and descriptors.
type fileCalls struct {
	*rand.Rand
	descriptors [4]int
}

func randomFileCalls(seed uint64) {
	c := &fileCalls{rand.New(rand.NewPCG(seed, 1)), [4]int{-1, -1, -1, -1}}
	for range 250 {
		if c.IntN(5) < 2 {
			c.withName(names[c.IntN(len(names))], names[c.IntN(len(names))])
		} else {
			c.withDescriptor(&c.descriptors[c.IntN(len(c.descriptors))])
		}
	}
	for _, fd := range c.descriptors {
		_ = syscall.Close(fd)
	}
}

func describe(stat *syscall.Stat_t) string {
	if stat.Mode&syscall.S_IFMT == syscall.S_IFDIR { // its size and its links depend on the file system
		return fmt.Sprintf("%o", stat.Mode)
	}
	return fmt.Sprintf("%o, %d bytes, %d links", stat.Mode, stat.Size, stat.Nlink)
}

func (c *fileCalls) withName(name, other string) {
	var stat syscall.Stat_t
	switch c.IntN(12) {
	case 0:
		say("mkdir", name, syscall.Mkdir(name, 0o777))
	case 1:
		say("rmdir", name, syscall.Rmdir(name))
	case 2, 3:
		say("unlink", name, syscall.Unlink(name))
	case 4:
		say("rename", name, other, syscall.Rename(name, other))
	case 5:
		say("link", name, other, syscall.Link(name, other))
	case 6:
		say("symlink", other, name, syscall.Symlink(filepath.Base(other), name))
	case 7:
		err := syscall.Stat(name, &stat)
		say("stat", name, err, describe(&stat))
	case 8:
		err := syscall.Lstat(name, &stat)
		target, _ := os.Readlink(name)
		say("lstat", name, err, describe(&stat), target)
	case 9:
		say("list", name, list(name), list("."))
	case 10:
		say("truncate", name, syscall.Truncate(name, c.Int64N(3*page)))
	case 11:
		say("chmod", name, syscall.Chmod(name, 0o700|c.Uint32N(0o100)))
	}
}

func (c *fileCalls) open(fd *int) {
	flags := []int{syscall.O_RDONLY, syscall.O_WRONLY, syscall.O_RDWR, syscall.O_RDWR}[c.IntN(4)]
	if c.IntN(3) > 0 {
		flags |= syscall.O_CREAT
	}
	for _, flag := range []int{syscall.O_EXCL, syscall.O_APPEND, syscall.O_TRUNC, syscall.O_NOFOLLOW, syscall.O_DSYNC} {
		if c.IntN(6) == 0 && (flag != syscall.O_TRUNC || flags&syscall.O_ACCMODE != syscall.O_RDONLY) {
			flags |= flag
		}
	}
	name := names[c.IntN(len(names))]
	opened, err := syscall.Open(name, flags, 0o666)
	say("open", name, flags, err)
	var stat syscall.Stat_t
	if syscall.Fstat(opened, &stat) == nil && stat.Mode&syscall.S_IFMT == syscall.S_IFDIR {
		say("a directory", syscall.Fsync(opened), syscall.Close(opened))
		opened = -1
	}
	*fd = opened
}

func (c *fileCalls) withDescriptor(fd *int) {
	if *fd < 0 {
		c.open(fd)
		return
	}
	data := bytes.Repeat([]byte{byte('a' + c.IntN(26))}, c.IntN(2*page))
	offset := c.Int64N(3*page) - 100
	read := func(n int, err error) string { return fmt.Sprint(n, err, crc32.ChecksumIEEE(data)) }
	switch c.IntN(13) {
	case 0:
		say("read", read(syscall.Read(*fd, data)))
	case 1:
		say("pread", offset, read(syscall.Pread(*fd, data, offset)))
	case 2, 3:
		say("write", read(syscall.Write(*fd, data)))
	case 4:
		say("pwrite", offset, read(syscall.Pwrite(*fd, data, offset)))
	case 5:
		at, err := syscall.Seek(*fd, offset-page, c.IntN(3))
		say("seek", at, err)
	case 6:
		say("ftruncate", offset, syscall.Ftruncate(*fd, offset))
	case 7:
		var stat syscall.Stat_t
		err := syscall.Fstat(*fd, &stat)
		say("fstat", err, describe(&stat), syscall.Fdatasync(*fd))
	case 8:
		say("flock", syscall.Flock(*fd, syscall.LOCK_NB|[]int{syscall.LOCK_SH, syscall.LOCK_EX, syscall.LOCK_UN}[c.IntN(3)]))
	case 9:
		other := &c.descriptors[c.IntN(len(c.descriptors))]
		copied := must(syscall.Dup(*fd))
		say("dup", syscall.Close(*other))
		*other = copied
	case 10:
		say("fallocate", offset, syscall.Fallocate(*fd, c.Uint32N(2), offset, int64(len(data))))
	case 11:
		writeMapped(*fd, data)
	case 12:
		say("close", syscall.Close(*fd), syscall.Close(*fd))
		*fd = -1
	}
}

func writeMapped(fd int, data []byte) {
	var stat syscall.Stat_t
	check(syscall.Fstat(fd, &stat))
	memory, err := syscall.Mmap(fd, 0, int(stat.Size), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	say("mmap", err)
	if err == nil {
		say("mapped", crc32.ChecksumIEEE(memory), copy(memory, data), msync(memory), syscall.Munmap(memory))
	}
}
