//go:build linux && amd64

package supervisor

import (
	"path"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

// This file gives files virtual times. The kernel stamps them with the real clock, and only to the nearest tick, so its
// stamps cannot be converted. The supervisor therefore records when a call changes a file, and stat shows that record
// in place of each stamp from this run. Any other time stays: that of an older file, and one that a program has set.
// So does a time on FUSE, because the server has seen it as a virtual time already.

type inode struct{ device, number uint64 }

// stamps are the times of a file on the wall clock of the process that has changed it.
type stamps struct {
	born, accessed, modified, changed int64
	// birth numbers the files in the order in which they were created, from 1.
	birth uint64
}

// change has the times of a file that a call sets, besides its ctime.
type change int

const (
	ofStatus change = 0
	ofAccess change = 1 << iota
	ofContent
	ofBirth
)

type fileTimes struct {
	// began is the kernel's stamp on the first directory of the run.
	began  int64
	stamps map[inode]stamps
	// births counts the files that were created.
	births uint64
	// devices has the number that is shown for each file system without a disk, which the kernel counts for the whole
	// machine. It does the same with the inodes on pipeDevice and socketDevice.
	devices                  map[uint64]uint64
	pipeDevice, socketDevice uint64
}

func newFileTimes() fileTimes {
	times := fileTimes{stamps: make(map[inode]stamps), devices: make(map[uint64]uint64)}
	var first unix.Stat_t
	_ = unix.Stat(path.Dir(job.Root), &first) // the supervisor has just mounted it
	times.began = first.Atim.Nano()
	deviceOf := func(ends [2]int) uint64 {
		defer closeDescriptor(ends[0])
		defer closeDescriptor(ends[1])
		return statusOf(ends[0]).Dev
	}
	var pipe [2]int
	if unix.Pipe(pipe[:]) == nil {
		times.pipeDevice = deviceOf(pipe)
	}
	if sockets, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0); err == nil {
		times.socketDevice = deviceOf(sockets)
	}
	return times
}

// touch records that a thread changes a file now. A file without a record is as old as this change.
func (s *supervisor) touch(t *thread, file inode, what change) {
	s.files.record(file, what, s.shown(t.process, wallClock))
}

func (f *fileTimes) record(file inode, what change, now int64) {
	times, isKnown := f.stamps[file]
	if !isKnown || what&ofBirth != 0 {
		f.births++
		times = stamps{born: now, accessed: now, modified: now, birth: f.births}
	}
	if what&ofAccess != 0 {
		times.accessed = now
	}
	if what&ofContent != 0 {
		times.modified = now
	}
	times.changed = now
	f.stamps[file] = times
}

// inodeAt returns a file, or zero if it does not exist. It asks no FUSE server.
func inodeAt(directory int, name string, flags int) inode {
	var status unix.Statx_t
	if unix.Statx(directory, name, flags|unix.AT_STATX_DONT_SYNC, unix.STATX_INO, &status) != nil {
		return inode{}
	}
	return inode{unix.Mkdev(status.Dev_major, status.Dev_minor), status.Ino}
}

func (s *supervisor) touchDescriptor(t *thread, fd uint64, what change) {
	if file := inodeAt(t.process.descriptors, descriptorName(fd), 0); file != (inode{}) {
		s.touch(t, file, what)
	}
}

// changeDescriptor returns the handler for a call that changes the file of its last descriptor.
func changeDescriptor(what change, descriptors ...int) handler {
	use := useDescriptors(descriptors...)
	return func(s *supervisor, t *thread) bool {
		s.touchDescriptor(t, t.Arg(descriptors[len(descriptors)-1]), what)
		return use(s, t)
	}
}

// A pathArgument says where a call has a path, and where the directory to which it is relative.
type pathArgument struct{ directory, name int }

// plain returns a path that is relative to the working directory.
func plain(argument int) pathArgument { return pathArgument{-1, argument} }

// at returns a path that follows the argument with its directory.
func at(argument int) pathArgument { return pathArgument{argument, argument + 1} }

func (a pathArgument) load(t *thread) string {
	if a.directory < 0 {
		return t.loadPath(unix.AT_FDCWD, t.Arg(a.name))
	}
	return t.loadPath(int32(t.Arg(a.directory)), t.Arg(a.name))
}

// usePathOf is like [usePath], and returns the path by which the supervisor finds the same file, or nothing. The mounts
// of FUSE are not in the supervisor's namespace, so that path leads to the file behind them.
func (s *supervisor) usePathOf(t *thread, argument pathArgument) string {
	name := argument.load(t)
	s.useFile(t, name)
	if below, isOfDescriptor := strings.CutPrefix(name, "/proc/self/fd/"); isOfDescriptor {
		number, rest, _ := strings.Cut(below, "/")
		fd, _ := strconv.ParseUint(number, 10, 32) // the call fails for anything else
		name = path.Join(t.process.nameOf(fd), rest)
	}
	if !path.IsAbs(name) || strings.HasPrefix(name, "/proc/") {
		return ""
	}
	return name
}

func (s *supervisor) touchPath(t *thread, name string, flags int, what change) {
	if file := inodeAt(unix.AT_FDCWD, name, flags); file != (inode{}) {
		s.touch(t, file, what)
	}
}

// changePath returns the handler for a call that changes the file at a path.
func changePath(what change, argument pathArgument) handler {
	return func(s *supervisor, t *thread) bool {
		s.touchPath(t, s.usePathOf(t, argument), 0, what)
		return true
	}
}

// setTimes handles utimensat, which may omit each time, and takes a descriptor if it has no path.
func (s *supervisor) setTimes(t *thread) bool {
	what := ofStatus
	times := t.Load[[2]unix.Timespec](t.Arg(2))
	for i, which := range []change{ofAccess, ofContent} {
		if times[i].Nsec != unix.UTIME_OMIT {
			what |= which
		}
	}
	if t.Arg(1) == 0 {
		return changeDescriptor(what, 0)(s, t)
	}
	s.touchPath(t, s.usePathOf(t, at(0)), int(t.Arg(3)&unix.AT_SYMLINK_NOFOLLOW), what)
	return true
}

// entry is a name in a directory that a call may change. Whether it has done so shows at the next stop of its thread,
// which saves a stop at the end of the call.
type entry struct {
	name   string
	before inode
	// change applies to the file that the name leads to afterwards, if that is another one.
	change change
	// time is what the wall clock has shown at the call.
	time int64
	// births is the number of files that had been created at the call.
	births uint64
}

func (s *supervisor) watchEntry(t *thread, name string, what change) {
	before := inodeAt(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW)
	t.entries = append(t.entries, entry{name, before, what, s.shown(t.process, wallClock), s.files.births})
}

// changeEntries returns the handler for a call that creates, removes or renames entries.
func changeEntries(what change, arguments ...pathArgument) handler {
	return func(s *supervisor, t *thread) bool {
		for _, argument := range arguments {
			s.watchEntry(t, s.usePathOf(t, argument), what)
		}
		return true
	}
}

// touchEntries records which of the entries of its last call a thread has changed.
func (s *supervisor) touchEntries(t *thread) {
	for _, e := range t.entries {
		file := inodeAt(unix.AT_FDCWD, e.name, unix.AT_SYMLINK_NOFOLLOW)
		if file == e.before {
			continue
		}
		s.files.record(inodeAt(unix.AT_FDCWD, path.Dir(e.name), 0), ofContent, e.time)
		if file == (inode{}) {
			continue
		}
		what := e.change
		// A FUSE server that has created the file for this call knows it by its time of birth. If that time changed, the
		// server would take the file for a new one, and an open descriptor would keep its old name after a rename.
		if what == ofBirth && s.files.stamps[file].birth > e.births {
			what = ofAccess | ofContent
		}
		s.files.record(file, what, e.time)
	}
	t.entries = t.entries[:0]
}

// changingFlags are the flags with which open may change a file.
const changingFlags = unix.O_CREAT | unix.O_TRUNC

// open handles the calls that open a file by its path.
func (s *supervisor) open(t *thread) bool {
	argument, flags := at(0), t.Arg(2)
	switch t.Call() {
	case unix.SYS_OPEN:
		argument = plain(0)
		flags = t.Arg(1)
	case unix.SYS_CREAT:
		argument = plain(0)
		flags = changingFlags
	case unix.SYS_OPENAT2:
		flags = t.Load[uint64](t.Arg(2))
	}
	name := s.usePathOf(t, argument)
	if flags&unix.O_CREAT != 0 {
		s.watchEntry(t, name, ofBirth)
	}
	if flags&(unix.O_TRUNC|unix.O_EXCL) == unix.O_TRUNC {
		s.touchPath(t, name, 0, ofContent)
	}
	return true
}
