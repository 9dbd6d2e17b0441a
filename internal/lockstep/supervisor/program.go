//go:build linux && amd64

package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// program describes what a process executes.
type program struct {
	name string // for messages
	file fileID
	isGo bool
	// mapsFUSE is true once the program has mapped a file that may be on FUSE.
	mapsFUSE bool
	// writesCode is true once the program has mapped a page for machine code of its own (see counter.go).
	writesCode bool
	// These are the actions that the program has set for SIGCHLD and SIGSEGV.
	childAction, faultAction signalAction
}

type fileID struct {
	device, inode uint64
	size          int64
}

// execute handles execve. In a process with several threads that call ends the others, and gives its own thread the ID
// of the first one.
func (s *supervisor) execute(t *thread) bool {
	p := t.process
	if len(p.threads) == 1 {
		return true
	}
	t.endCall()
	t.resume(unix.PTRACE_SYSCALL)
	for watch := new(watch); !s.hasEnded; {
		id, status, errno := tracee.Wait(-1, 0)
		switch {
		case errno != 0:
			s.checkProgress(t, watch)
		case tracee.Event(status) == unix.PTRACE_EVENT_EXEC:
			for _, other := range slices.Clone(p.threads) {
				if other != t {
					s.forget(other)
				}
			}
			t.ID = p.pid
			t.innerID = p.innerID
			s.handleStop(t, status)
			return false
		case id == t.ID && status.Stopped(): // the call has failed
			s.handleStop(t, status)
			return false
		case status.Stopped():
			(&tracee.Thread{ID: id}).Resume(unix.PTRACE_CONT, 0)
		}
	}
	return false
}

// beginProgram handles the stop of a thread in a successful execve.
func (s *supervisor) beginProgram(t *thread) {
	if !s.finishCall(t) {
		return
	}
	p := t.process
	s.timers = slices.DeleteFunc(s.timers, func(t *timer) bool { return t.process == p && t.kind == signalTimer })
	t.clearedAtExit = 0
	if err := s.prepareProgram(t); err != nil {
		s.giveUp(err)
	}
	if p.family == nil && p.file != s.root.file {
		p.family = &family{id: p.innerID}
	}
	s.assignHost(t)
	s.wakeHeirsOfMutexes()
	p.releaseVforkParent()
	s.buryKilled() // the thread that has started a child may be gone
}

// prepareProgram gives a program that has not begun yet the virtual clock, and random bytes from the seed.
func (s *supervisor) prepareProgram(t *thread) error {
	const codeSegment64 = 0x33
	const entryKey, randomKey, randomSize = 9, 25, 16 // see getauxval(3)
	const mayExecute = 0o100000                       // SHM_EXEC
	p := t.process
	p.program = program{name: filepath.Base(t.Link("exe"))}
	t.LoadRegs()
	if t.Regs.Cs != codeSegment64 {
		return fmt.Errorf("%s is a 32-bit program, which the supervisor does not support: build it for amd64, or test "+
			"it with real processes", p.name)
	}
	if err := t.Inject(unix.SYS_SHMAT, uint64(s.segment.ID), tracee.PageAddress, mayExecute); err != nil {
		return fmt.Errorf("map the virtual clock into %s: %w", p.name, err)
	}
	id, executable := s.examine(t.Path("exe"))
	p.file = id
	p.isGo = executable.IsGo
	edits := executable.Edits
	if p.file == s.root.file { // other programs keep their stops, at which the seed switches and delays their threads
		edits = slices.Concat(edits, executable.SystemCallEdits)
	}
	// The stack has the number of arguments, the arguments, the environment and the auxiliary vector.
	word := func(address uint64) uint64 { return t.Load[uint64](address) }
	at := t.Regs.Rsp + 8*(word(t.Regs.Rsp)+2)
	for word(at) != 0 {
		at += 8
	}
	for at += 8; word(at) != 0; at += 16 {
		switch value := word(at + 8); word(at) {
		case randomKey:
			s.randomize(t, value, randomSize)
		case tracee.AuxiliaryKey:
			t.Store(at+8, uint64(tracee.PageAddress))
		case entryKey:
			for _, edit := range edits {
				if err := t.Patch(value-executable.EntryOffset+edit.Offset, edit.Code); err != nil {
					return fmt.Errorf("edit the code of %s in memory: %w", p.name, err)
				}
			}
		}
	}
	return nil
}

// examine returns the edits for an executable or a library. A file that cannot be read gets none.
func (s *supervisor) examine(path string) (fileID, tracee.Program) {
	file, err := os.Open(path)
	if err != nil {
		return fileID{}, tracee.Program{}
	}
	defer func() { _ = file.Close() }() // it was only read
	info, err := file.Stat()
	if err != nil {
		return fileID{}, tracee.Program{}
	}
	stat := info.Sys().(*syscall.Stat_t)
	id := fileID{stat.Dev, stat.Ino, stat.Size}
	if _, isKnown := s.programs[id]; !isKnown {
		s.programs[id] = s.readProgram(file, stat.Size)
	}
	return id, s.programs[id]
}

// readProgram maps a file to examine it, which is faster than reading it.
func (s *supervisor) readProgram(file *os.File, size int64) tracee.Program {
	contents, err := unix.Mmap(int(file.Fd()), 0, int(size), unix.PROT_READ, unix.MAP_PRIVATE)
	if err != nil {
		return tracee.Program{}
	}
	defer func() { _ = unix.Munmap(contents) }() // it was mapped
	return tracee.ReadProgram(contents, tracee.Targets{
		Counter: tracee.CounterAddress, SystemCall: tracee.SystemCallAddress, IsOwn: s.root.file == fileID{},
	})
}

// mapLibrary edits a library when a process maps its code. One on FUSE stays as it is, because the supervisor
// cannot wait for the server.
func (s *supervisor) mapLibrary(t *thread) bool {
	length, fd, offset := t.Arg(1), t.Arg(4), t.Arg(5)
	mapped := inodeAt(t.process.descriptors, descriptorName(fd), 0)
	if t.usesFUSE && mapped != inodeAt(unix.AT_FDCWD, t.process.nameOf(fd), 0) {
		return true
	}
	_, library := s.examine(t.Path("fd/" + descriptorName(fd)))
	if len(library.Edits) == 0 {
		return true
	}
	if !s.finishCall(t) {
		return false
	}
	for _, edit := range library.Edits {
		if t.Result() > 0 && offset <= edit.Offset && edit.Offset < offset+length {
			_ = t.Patch(uint64(t.Result())+edit.Offset-offset, edit.Code) // the mapping is private, so it can be changed
		}
	}
	return true
}
