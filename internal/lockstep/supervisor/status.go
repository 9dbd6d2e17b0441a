//go:build linux && amd64

package supervisor

import (
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file handles the calls like stat, which show the times that filetimes.go records.

// showStatus returns the handler for a call like stat. A thread that has to wait for a FUSE server continues
// in [supervisor.endBlockedCall].
func showStatus(use handler) handler {
	return func(s *supervisor, t *thread) bool {
		use(s, t)
		if status, isKnown := s.lookUpStatus(t); isKnown && s.storeStatus(t, status) {
			return t.answer(0)
		}
		t.awaitsStatus = true
		if !s.finishCall(t) {
			return false
		}
		s.reviseStatus(t)
		return true
	}
}

// lookUpStatus performs a call like stat in place of its thread, if that is sure to give the same result. This saves
// the stop at the end of the call, which an interpreter makes for each of its modules.
func (s *supervisor) lookUpStatus(t *thread) (status unix.Stat_t, isKnown bool) {
	var name string
	flags := uint64(unix.AT_EMPTY_PATH)
	if t.Call() == unix.SYS_NEWFSTATAT {
		name = t.loadText(t.Arg(1))
		flags = t.Arg(3)
	} else if t.Call() != unix.SYS_FSTAT {
		return status, false
	}
	if s.job.ServesFUSE && (t.usesFUSE || t.process.fuseDevice != 0) {
		return status, false
	}
	if name == "" && flags == unix.AT_EMPTY_PATH {
		if s.job.ServesFUSE {
			return status, unix.Fstatat(t.process.descriptors, descriptorName(t.Arg(0)), &status, 0) == nil
		}
		own := t.borrow(t.Arg(0), 0)
		return statusOf(own), own >= 0
	}
	if flags != 0 || t.process.hasOwnView || !strings.HasPrefix(name, "/") || strings.Contains(name, "/proc") {
		return status, false
	}
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_MAGICLINKS}
	own, err := unix.Openat2(unix.AT_FDCWD, name, &how)
	if err != nil {
		return status, false
	}
	defer closeDescriptor(own)
	status = statusOf(own)
	return status, status.Size > 0 // a link may have led into /proc, which is another one for the thread
}

// changeView handles the calls after which a process may find other files than the supervisor, or fewer.
func (s *supervisor) changeView(t *thread) bool {
	t.process.hasOwnView = true
	return true
}

// endBlockedCall handles the stop at the end of a call that has waited for a FUSE server.
func (s *supervisor) endBlockedCall(t *thread) {
	if t.awaitsStatus {
		t.LoadRegs()
		s.reviseStatus(t)
	}
}

// reviseStatus changes the result of a call like stat that has just ended.
func (s *supervisor) reviseStatus(t *thread) {
	t.awaitsStatus = false
	if t.Result() != 0 {
		return
	}
	if t.Call() == unix.SYS_STATX {
		s.reviseExtendedStatus(t, t.Arg(4))
		return
	}
	s.storeStatus(t, t.Load[unix.Stat_t](t.statusAddress()))
}

func (t *thread) statusAddress() uint64 {
	if t.Call() == unix.SYS_NEWFSTATAT {
		return t.Arg(2)
	}
	return t.Arg(1)
}

// storeStatus gives a thread the revised form of a status, and reports whether its address is valid.
func (s *supervisor) storeStatus(t *thread, status unix.Stat_t) bool {
	file := inode{status.Dev, status.Ino}
	var born unix.Timespec
	s.reviseTimes(t, file, &born, &status.Atim, &status.Mtim, &status.Ctim)
	file = s.shownInode(file)
	status.Dev = file.device
	status.Ino = file.number
	return t.Write(t.statusAddress(), tracee.Bytes([]unix.Stat_t{status}))
}

func (s *supervisor) reviseExtendedStatus(t *thread, address uint64) {
	status := t.Load[unix.Statx_t](address)
	file := inode{unix.Mkdev(status.Dev_major, status.Dev_minor), status.Ino}
	fields := []*unix.StatxTimestamp{&status.Btime, &status.Atime, &status.Mtime, &status.Ctime}
	var times [4]unix.Timespec
	for i, field := range fields {
		times[i] = unix.Timespec{Sec: field.Sec, Nsec: int64(field.Nsec)}
	}
	s.reviseTimes(t, file, &times[0], &times[1], &times[2], &times[3])
	for i, field := range fields {
		*field = unix.StatxTimestamp{Sec: times[i].Sec, Nsec: uint32(times[i].Nsec)}
	}
	file = s.shownInode(file)
	status.Dev_minor = unix.Minor(file.device)
	status.Ino = file.number
	t.Store(address, status)
}

// reviseTimes replaces the kernel's stamps from this run. Reading a file changes none of its times, as with noatime.
func (s *supervisor) reviseTimes(t *thread, file inode, born, accessed, modified, changed *unix.Timespec) {
	latest := time.Now().Unix() + 1
	isOfRun := func(stamp *unix.Timespec) bool {
		return stamp.Sec <= latest && stamp.Sec >= 0 && stamp.Nano() >= s.files.began
	}
	if !isOfRun(changed) {
		if isOfRun(accessed) || unix.Major(file.device) != 0 {
			*accessed = *modified // the run has not changed this file, and earlier runs may have read it
		}
		return
	}
	if _, isKnown := s.files.stamps[file]; !isKnown {
		s.touch(t, file, ofBirth)
	}
	times := s.files.stamps[file]
	replace := func(stamp *unix.Timespec, virtual int64) {
		if isOfRun(stamp) {
			*stamp = unix.NsecToTimespec(virtual)
		}
	}
	replace(born, times.born)
	replace(accessed, times.accessed)
	replace(modified, times.modified)
	replace(changed, times.changed)
}

// shownInode replaces the numbers that depend on what else runs on the machine.
func (s *supervisor) shownInode(file inode) inode {
	if file.device == s.files.pipeDevice || file.device == s.files.socketDevice {
		file.number, _ = strconv.ParseUint(s.machine().Inode(strconv.FormatUint(file.number, 10)), 10, 64)
	}
	if unix.Major(file.device) != 0 {
		return file
	}
	if s.files.devices[file.device] == 0 {
		s.files.devices[file.device] = unix.Mkdev(0, uint32(len(s.files.devices)+1))
	}
	file.device = s.files.devices[file.device]
	return file
}
