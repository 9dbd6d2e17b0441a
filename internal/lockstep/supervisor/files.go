//go:build linux && amd64

package supervisor

import (
	"bytes"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file handles the calls on files. It records which of them may reach a FUSE server, because the supervisor must
// later decide why a thread sleeps in the kernel (see blocked.go).

// fileTraps returns the traps for the calls that change a file or show its times. In a run in which programs serve
// FUSE, all other calls on files stop too.
func fileTraps(servesFUSE bool) []trap {
	type s = *supervisor
	timed := []trap{
		on(showStatus(useDescriptors(0)), unix.SYS_FSTAT),
		on(showStatus(usePath(plain(0))), unix.SYS_STAT, unix.SYS_LSTAT),
		on(showStatus(usePath(at(0))), unix.SYS_NEWFSTATAT, unix.SYS_STATX),
		on(s.changeView, unix.SYS_SETUID, unix.SYS_SETREUID, unix.SYS_SETRESUID, unix.SYS_SETFSUID, unix.SYS_CAPSET,
			unix.SYS_CHROOT, unix.SYS_PIVOT_ROOT, unix.SYS_UNSHARE, unix.SYS_SETNS, unix.SYS_MOUNT),
		on(s.open, unix.SYS_OPEN).when(1, unix.BPF_JSET, changingFlags),
		on(s.open, unix.SYS_OPENAT).when(2, unix.BPF_JSET, changingFlags),
		on(s.open, unix.SYS_CREAT, unix.SYS_OPENAT2),
		on(changeDescriptor(ofContent, 0), unix.SYS_PWRITE64, unix.SYS_PWRITEV, unix.SYS_PWRITEV2, unix.SYS_FTRUNCATE,
			unix.SYS_FALLOCATE),
		on(changeDescriptor(ofContent, 0, 2), unix.SYS_COPY_FILE_RANGE),
		on(changeDescriptor(ofStatus, 0), unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_FSETXATTR, unix.SYS_FREMOVEXATTR),
		on(changePath(ofContent, plain(0)), unix.SYS_TRUNCATE),
		on(changePath(ofStatus, plain(0)), unix.SYS_CHMOD, unix.SYS_CHOWN, unix.SYS_LCHOWN, unix.SYS_SETXATTR),
		on(changePath(ofStatus, at(0)), unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2, unix.SYS_FCHOWNAT),
		on(changePath(ofAccess|ofContent, plain(0)), unix.SYS_UTIME, unix.SYS_UTIMES),
		on(changePath(ofAccess|ofContent, at(0)), unix.SYS_FUTIMESAT),
		on(s.setTimes, unix.SYS_UTIMENSAT),
		on(changeEntries(ofBirth, plain(0)), unix.SYS_MKDIR, unix.SYS_MKNOD, unix.SYS_RMDIR, unix.SYS_UNLINK),
		on(changeEntries(ofBirth, at(0)), unix.SYS_MKDIRAT, unix.SYS_MKNODAT, unix.SYS_UNLINKAT),
		on(changeEntries(ofBirth, plain(1)), unix.SYS_SYMLINK),
		on(changeEntries(ofBirth, at(1)), unix.SYS_SYMLINKAT),
		on(changeEntries(ofStatus, plain(0), plain(1)), unix.SYS_RENAME, unix.SYS_LINK),
		on(changeEntries(ofStatus, at(0), at(2)), unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_LINKAT),
	}
	if !servesFUSE {
		return append(timed, heapTrap)
	}
	return append(timed,
		on(useDescriptors(0), unix.SYS_CLOSE, unix.SYS_FSTATFS, unix.SYS_LSEEK, unix.SYS_PREAD64, unix.SYS_PREADV,
			unix.SYS_PREADV2, unix.SYS_GETDENTS64, unix.SYS_FADVISE64, unix.SYS_READAHEAD, unix.SYS_SYNC_FILE_RANGE),
		on(useDescriptors(1), unix.SYS_DUP2, unix.SYS_DUP3),
		on(usePath(plain(0)), unix.SYS_OPEN, unix.SYS_STATFS, unix.SYS_ACCESS, unix.SYS_CHDIR, unix.SYS_GETXATTR,
			unix.SYS_LGETXATTR),
		on(usePath(at(0)), unix.SYS_OPENAT, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2),
		on(s.mapFile, unix.SYS_MMAP).unless(3, unix.BPF_JSET, unix.MAP_ANONYMOUS),
		on(s.syncMapping, unix.SYS_MSYNC))
}

// isPrivate reports whether a path is among the run's own files, which are in memory or on FUSE. Nothing outside the
// run can keep a thread waiting for such a file.
func (s *supervisor) isPrivate(name string) bool {
	below, isBelow := strings.CutPrefix(name, job.Root+"/")
	first, _, _ := strings.Cut(below, "/")
	return isBelow && s.job.Mounts[first] == ""
}

// useFile lets the kernel perform a call on a file. A server uses only the files behind its own.
func (s *supervisor) useFile(t *thread, name string) bool {
	t.usesFUSE = t.usesFUSE || s.job.ServesFUSE && t.process.fuseDevice == 0 && s.isPrivate(name)
	return true
}

// useDescriptors returns the handler for a call that has descriptors as these arguments.
func useDescriptors(arguments ...int) handler {
	return func(s *supervisor, t *thread) bool {
		for _, argument := range arguments {
			if s.job.ServesFUSE && t.process.fuseDevice == 0 {
				s.useFile(t, t.process.nameOf(t.Arg(argument)))
			}
		}
		return true
	}
}

// usePath returns the handler for a call that has a path as an argument.
func usePath(argument pathArgument) handler {
	return func(s *supervisor, t *thread) bool { return !s.job.ServesFUSE || s.useFile(t, argument.load(t)) }
}

// loadText reads a path as the program has written it.
func (t *thread) loadText(address uint64) string {
	short := t.Load[[256]byte](address)
	if text, _, isComplete := bytes.Cut(short[:], []byte{0}); isComplete {
		return string(text)
	}
	long := t.Load[[unix.PathMax]byte](address)
	return unix.ByteSliceToString(long[:])
}

// loadPath returns a path as an absolute one, without following its links.
func (t *thread) loadPath(directory int32, address uint64) string {
	name := t.loadText(address)
	switch {
	case path.IsAbs(name):
		return path.Clean(name)
	case directory == unix.AT_FDCWD:
		return path.Join(t.Link("cwd"), name)
	}
	return path.Join(t.process.nameOf(uint64(directory)), name)
}

func (s *supervisor) mapFile(t *thread) bool {
	if t.isHandwritten() && !t.trapsCounter {
		t.process.writesCode = true
		return s.switchCounter(t)
	}
	if t.Arg(3)&unix.MAP_ANONYMOUS != 0 {
		return true
	}
	s.useFile(t, t.process.nameOf(t.Arg(4)))
	t.process.mapsFUSE = t.process.mapsFUSE || t.usesFUSE
	isPrivateCode := t.Arg(2)&unix.PROT_EXEC != 0 && t.Arg(3)&unix.MAP_SHARED == 0
	return !isPrivateCode || s.mapLibrary(t)
}

func (s *supervisor) syncMapping(t *thread) bool {
	t.usesFUSE = t.process.mapsFUSE
	return true
}

// submitIO allows the requests of io_submit(2) that the kernel completes within that call. These are reads and writes
// of files in memory or on FUSE. Any other request fails, as a sync or a poll did before Linux 4.18.
func (s *supervisor) submitIO(t *thread) bool {
	const maxRequests = 1 << 16
	const writes = 1<<1 | 1<<8             // IOCB_CMD_PWRITE and PWRITEV
	const transfers = writes | 1<<0 | 1<<7 // with PREAD and PREADV
	type request struct {
		_            [16]byte
		operation, _ uint16
		fd           uint32
	}
	addresses := make([]uint64, min(t.Arg(1), maxRequests))
	t.Read(t.Arg(2), tracee.Bytes(addresses))
	for i, address := range addresses {
		r := t.Load[request](address)
		name := t.process.nameOf(uint64(r.fd))
		isAllowed := uint64(transfers)>>r.operation&1 != 0 && s.isPrivate(name)
		if !isAllowed && i == 0 {
			return refuse("io_submit", unix.EINVAL)(s, t)
		}
		if !isAllowed { // the kernel submits the requests before a wrong one
			return s.attempt(t, 1, uint64(i))
		}
		if uint64(writes)>>r.operation&1 != 0 {
			s.touchDescriptor(t, uint64(r.fd), ofContent)
		}
		s.useFile(t, name)
	}
	return true
}

// awaitIO handles io_getevents(2), whose first argument is the address of a ring with the completed requests.
func (s *supervisor) awaitIO(t *thread) bool {
	const minEvents = 1 // the argument
	ring := t.Load[struct{ _, size, head, tail uint32 }](t.Arg(0))
	if ring.size == 0 || int64((ring.tail+ring.size-ring.head)%ring.size) >= int64(t.Arg(minEvents)) {
		return true
	}
	switch s.wait(t, s.after(t, t.loadTime(t.Arg(4), nanoseconds))) {
	case expired:
		return s.attempt(t, minEvents, 0)
	case interrupted:
		return t.fail(unix.EINTR)
	}
	t.wakeAt = min(t.wakeAt, s.now+retryInterval)
	return false
}
