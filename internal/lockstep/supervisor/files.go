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

// fileTraps returns the further traps of a run in which programs serve FUSE.
func fileTraps() []trap {
	type s = *supervisor
	return []trap{
		on(useDescriptors(0), unix.SYS_CLOSE, unix.SYS_FSTAT, unix.SYS_FSTATFS, unix.SYS_LSEEK, unix.SYS_PREAD64,
			unix.SYS_PWRITE64, unix.SYS_PREADV, unix.SYS_PWRITEV, unix.SYS_PREADV2, unix.SYS_PWRITEV2, unix.SYS_FTRUNCATE,
			unix.SYS_FALLOCATE, unix.SYS_GETDENTS64, unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_FADVISE64,
			unix.SYS_READAHEAD, unix.SYS_SYNC_FILE_RANGE, unix.SYS_FSETXATTR, unix.SYS_FREMOVEXATTR),
		on(useDescriptors(1), unix.SYS_DUP2, unix.SYS_DUP3),
		on(useDescriptors(0, 2), unix.SYS_COPY_FILE_RANGE),
		on(usePath(0), unix.SYS_OPEN, unix.SYS_CREAT, unix.SYS_STAT, unix.SYS_LSTAT, unix.SYS_STATFS, unix.SYS_ACCESS,
			unix.SYS_TRUNCATE, unix.SYS_RENAME, unix.SYS_MKDIR, unix.SYS_RMDIR, unix.SYS_LINK, unix.SYS_UNLINK,
			unix.SYS_CHDIR, unix.SYS_CHMOD, unix.SYS_CHOWN, unix.SYS_LCHOWN, unix.SYS_UTIME,
			unix.SYS_UTIMES, unix.SYS_MKNOD, unix.SYS_SETXATTR, unix.SYS_GETXATTR, unix.SYS_LGETXATTR),
		on(usePath(1), unix.SYS_SYMLINK),
		on(usePathAt(0), unix.SYS_OPENAT, unix.SYS_OPENAT2, unix.SYS_NEWFSTATAT, unix.SYS_STATX, unix.SYS_FACCESSAT,
			unix.SYS_FACCESSAT2, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_MKDIRAT, unix.SYS_LINKAT,
			unix.SYS_UNLINKAT, unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2, unix.SYS_FCHOWNAT,
			unix.SYS_UTIMENSAT, unix.SYS_MKNODAT),
		on(usePathAt(1), unix.SYS_SYMLINKAT),
		on(s.mapFile, unix.SYS_MMAP).unless(3, unix.BPF_JSET, unix.MAP_ANONYMOUS),
		on(s.syncMapping, unix.SYS_MSYNC),
	}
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
func usePath(argument int) handler {
	return func(s *supervisor, t *thread) bool { return s.useFile(t, t.loadPath(unix.AT_FDCWD, t.Arg(argument))) }
}

// usePathAt returns the handler for a call that has a directory as an argument, and a path as the next one.
func usePathAt(argument int) handler {
	return func(s *supervisor, t *thread) bool {
		return s.useFile(t, t.loadPath(int32(t.Arg(argument)), t.Arg(argument+1)))
	}
}

// loadPath returns the beginning of a path as an absolute one, without following its links.
func (t *thread) loadPath(directory int32, address uint64) string {
	text := t.Load[[256]byte](address)
	name, _, _ := bytes.Cut(text[:], []byte{0})
	switch {
	case text[0] == '/':
		return path.Clean(string(name))
	case directory == unix.AT_FDCWD:
		return path.Join(t.Link("cwd"), string(name))
	}
	return path.Join(t.process.nameOf(uint64(directory)), string(name))
}

func (s *supervisor) mapFile(t *thread) bool {
	name := t.process.nameOf(t.Arg(4))
	if t.Arg(2)&unix.PROT_EXEC != 0 && strings.Contains(name, "/libstdc++") {
		return s.mapLibrary(t)
	}
	s.useFile(t, name)
	t.process.mapsFUSE = t.process.mapsFUSE || t.usesFUSE
	return true
}

func (s *supervisor) syncMapping(t *thread) bool {
	t.usesFUSE = t.process.mapsFUSE
	return true
}

// submitIO allows the requests of io_submit(2) that the kernel completes within that call. These are reads and writes
// of files in memory or on FUSE.
func (s *supervisor) submitIO(t *thread) bool {
	const maxRequests = 1 << 16
	const transfers = 1<<0 | 1<<1 | 1<<7 | 1<<8 // IOCB_CMD_PREAD, PWRITE, PREADV and PWRITEV
	type request struct {
		_            [16]byte
		operation, _ uint16
		fd           uint32
	}
	addresses := make([]uint64, min(t.Arg(1), maxRequests))
	t.Read(t.Arg(2), tracee.Bytes(addresses))
	for _, address := range addresses {
		r := t.Load[request](address)
		name := t.process.nameOf(uint64(r.fd))
		if uint64(transfers)>>r.operation&1 == 0 || !s.isPrivate(name) {
			return unsupported("io_submit for more than reads and writes in its own directory",
				"turn off its asynchronous I/O")(s, t)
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
