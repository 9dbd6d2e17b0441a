//go:build linux && amd64

package supervisor

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

type process struct {
	pid     int
	innerID int // in the namespace of the programs
	pidfd   int
	// descriptors is the open directory /proc/PID/fd.
	descriptors int
	threads     []*thread // the first one has the ID of the process
	clocks      guest.Clocks
	host        netip.Addr // zero unless the process belongs to a [guest.Host]
	program

	isPaused bool // by SIGSTOP
	isDying  bool
	// vforkParent waits until this process executes a program or ends.
	vforkParent *thread
	// fuseDevice is the descriptor from which the process reads requests of FUSE, or 0.
	fuseDevice int
	// promptMonitorSleeps is the number of sleeps of Go's monitor thread that are not prolonged.
	promptMonitorSleeps int
	lastRead            machineFile
	signalFiles         []*signalFile
	// taker is the thread that gets the next signal of the process, or nil.
	taker *thread
	// mayGetUnseenSignals is true if the kernel may send it a signal on its own, such as SIGIO. Of these, seenSignals
	// were pending when the supervisor last looked.
	mayGetUnseenSignals bool
	seenSignals         uint64
	news                childNews
	// usedTime is the virtual processor time of all threads that it has had. Its descendants that have ended have used
	// childrenTime.
	usedTime, childrenTime int64
	// hasOwnView is true if it may have other rights or mounts than the supervisor.
	hasOwnView bool
	// creator is the process that has started it, or nil.
	creator *process
	// family is nil for the processes of the first program.
	family *family
}

// copyDescriptor returns a copy of one of the process's descriptors, or -1.
func (p *process) copyDescriptor(fd int) int {
	own, _, errno := unix.RawSyscall(unix.SYS_PIDFD_GETFD, uintptr(p.pidfd), uintptr(fd), 0)
	if errno != 0 {
		return -1
	}
	return int(own)
}

// nameOf returns what a descriptor refers to: a path, or a name such as socket:[4711].
func (p *process) nameOf(fd uint64) string {
	var number [16]byte
	var name [1024]byte
	strconv.AppendInt(number[:0], int64(int32(fd)), 10)
	n, _, errno := unix.RawSyscall6(unix.SYS_READLINKAT, uintptr(p.descriptors), uintptr(unsafe.Pointer(&number)),
		uintptr(unsafe.Pointer(&name)), uintptr(len(name)), 0, 0)
	if errno != 0 {
		return ""
	}
	return string(name[:n])
}

// adoptThread records a new thread of a process.
func (s *supervisor) adoptThread(id int, p *process) *thread {
	t := &thread{ID: id, process: p}
	t.innerID = int(t.File("status").Number("NSpid", 10))
	p.threads = append(p.threads, t)
	s.threads = append(s.threads, t)
	return t
}

// adoptProcess records a new process, and returns its thread. The first process has no parent.
func (s *supervisor) adoptProcess(pid int, parent *process) (_ *thread, err error) {
	unchanged := guest.Line{Rate: guest.NormalRate}
	p := &process{pid: pid, clocks: guest.Clocks{Wall: unchanged, Monotonic: unchanged}}
	if parent != nil {
		p.clocks = parent.clocks
		p.program = parent.program
		p.host = parent.host
		p.family = parent.family
		p.creator = parent
		p.hasOwnView = parent.hasOwnView
		p.signalFiles = slices.Clone(parent.signalFiles)
	}
	p.pidfd, err = unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil, fmt.Errorf("open a new process, which needs Linux 5.6: %w", err)
	}
	p.descriptors, err = unix.Open(fmt.Sprintf("/proc/%d/fd", pid), unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open the descriptors of a new process in /proc: %w", err)
	}
	s.processes = append(s.processes, p)
	t := s.adoptThread(pid, p)
	p.innerID = t.innerID
	return t, nil
}

// adoptChild records the thread or process that a thread has just created.
func (s *supervisor) adoptChild(parent *thread) {
	child := tracee.Thread{ID: int(parent.Message())}
	child.Await() // it begins with a stop
	parent.LoadRegs()
	var flags uint64
	switch parent.Call() {
	case unix.SYS_CLONE:
		flags = parent.Arg(0)
	case unix.SYS_VFORK:
		flags = unix.CLONE_VFORK
	}
	var t *thread
	var err error
	if flags&unix.CLONE_THREAD != 0 {
		t = s.adoptThread(child.ID, parent.process)
	} else {
		t, err = s.adoptProcess(child.ID, parent.process)
	}
	if err != nil {
		s.giveUp(err)
		return
	}
	t.trapsCounter = parent.trapsCounter
	t.process.hasOwnView = t.process.hasOwnView || flags&unix.CLONE_NEWNS != 0
	if flags&unix.CLONE_CHILD_CLEARTID != 0 {
		t.clearedAtExit = parent.Arg(3)
	}
	if flags&unix.CLONE_VFORK != 0 {
		t.process.vforkParent = parent
		parent.wakeAt = never
	}
}

func (p *process) releaseVforkParent() {
	if p.vforkParent != nil {
		p.vforkParent.wake()
		p.vforkParent = nil
	}
}

func (s *supervisor) findProcess(innerID int) *process {
	for _, p := range s.processes {
		if p.innerID == innerID && !p.isDying {
			return p
		}
	}
	return nil
}

func (s *supervisor) findThread(innerID int) *thread {
	for _, t := range s.threads {
		if t.innerID == innerID {
			return t
		}
	}
	return nil
}

func (s *supervisor) forget(t *thread) {
	t.endCall()
	t.state = gone
	isSame := func(other *thread) bool { return other == t }
	s.threads = slices.DeleteFunc(s.threads, isSame)
	t.process.threads = slices.DeleteFunc(t.process.threads, isSame)
}

// exitThread handles the end of a single thread.
func (s *supervisor) exitThread(t *thread) bool {
	p := t.process
	if t == p.threads[0] { // it stays until the others have ended, because /proc and pidfds need it
		if len(p.threads) > 1 {
			t.wakeAt = never
			t.Store(t.clearedAtExit, uint32(0))
			s.wakeFutex(p, t.clearedAtExit, anyWaiter, never)
		}
		return len(p.threads) == 1
	}
	t.resume(unix.PTRACE_CONT)
	if !s.awaitEnd(t) {
		return false
	}
	s.wakeFutex(p, t.clearedAtExit, anyWaiter, never)
	s.wakeHeirsOfMutexes()
	if first := p.threads[0]; len(p.threads) == 1 && first.handler != nil && first.Call() == unix.SYS_EXIT {
		first.wake()
	}
	s.buryKilled() // a child may have asked for a signal at the end of this thread
	return false
}

// awaitEnd lets a thread that is exiting or was killed end. It reports false if the thread has blocked.
func (s *supervisor) awaitEnd(t *thread) bool {
	t.endCall()
	for {
		if t.state == exiting {
			t.resume(unix.PTRACE_CONT)
		}
		status, hasStopped := s.await(t)
		if !hasStopped {
			return false
		}
		if !status.Stopped() {
			s.forget(t)
			return true
		}
		t.state = exiting
		t.usesFUSE = false
	}
}

// bury lets a process end, of which a thread has exited or was killed. If one of its threads is blocked, bury is called
// again when that thread stops.
func (s *supervisor) bury(p *process) {
	if p == s.root {
		s.endWithRoot()
		return
	}
	p.isDying = true
	for _, t := range p.threads {
		t.endCall()
	}
	for len(p.threads) > 0 { // the kernel reports the first thread only after the others
		if !s.awaitEnd(p.threads[len(p.threads)-1]) {
			return
		}
	}
	p.creator.childrenTime += p.usedTime + p.childrenTime
	closeDescriptor(p.pidfd)
	closeDescriptor(p.descriptors)
	p.releaseVforkParent()
	s.processes = slices.DeleteFunc(s.processes, func(other *process) bool { return other == p })
	s.timers = slices.DeleteFunc(s.timers, func(t *timer) bool { return t.process == p && t.kind != fileTimer })
	for _, t := range s.threads {
		if t.awaitsChild {
			t.wake()
		}
	}
	s.network.noticeClosings(s.now)
	s.wakeHeirsOfMutexes()
	s.buryKilled()
	s.noticeSignals()
	s.settle() // the kernel fails the requests to a server that has ended
}

// endWithRoot ends the run, because the first process is exiting.
func (s *supervisor) endWithRoot() {
	for _, t := range s.root.threads {
		if t.state != exiting {
			continue
		}
		status := unix.WaitStatus(t.Message())
		s.result.Status = status.ExitStatus()
		if status.Signaled() {
			s.result.Status = 128 + int(status.Signal())
		}
		s.hasEnded = true
	}
	s.giveUp(fmt.Errorf("%s was killed from outside", s.root.name))
}

// buryKilled buries the processes that SIGKILL has hit.
func (s *supervisor) buryKilled() {
	for _, p := range slices.Clone(s.processes) {
		if !p.isDying && p.wasKilled() {
			s.bury(p)
		}
	}
}

func (p *process) wasKilled() bool {
	for _, t := range p.threads {
		if t.state == stopped {
			return t.WasKilled()
		}
	}
	return p.threads[0].File("status").Number("ShdPnd", 16)&bitOf(unix.SIGKILL) != 0
}

// awaitChild tries wait4 or waitid without blocking, and repeats it when a process has ended.
func (s *supervisor) awaitChild(t *thread) bool {
	options, usage := 2, 3
	if t.Call() == unix.SYS_WAITID {
		options, usage = 3, 4
	}
	blocks := t.Arg(options)&unix.WNOHANG == 0
	if s.reportNews(t, t.Arg(options)) {
		return true
	}
	if !s.attempt(t, options, t.Arg(options)|unix.WNOHANG) {
		return false
	}
	t.Store(t.Arg(usage), unix.Rusage{})
	hasChild := t.Result() != 0 || t.Call() == unix.SYS_WAITID && t.Load[signalInfo](t.Arg(2)).pid != 0
	if hasChild || !blocks {
		return true
	}
	t.awaitsChild = true
	return s.repeatAt(t, never)
}

// setExitAddress handles set_tid_address, with which the first thread lets others wait for its end.
func (s *supervisor) setExitAddress(t *thread) bool {
	t.clearedAtExit = t.Arg(0)
	return true
}

// openProcess handles pidfd_open. The first program does without it, which saves it many calls.
func (s *supervisor) openProcess(t *thread) bool {
	return t.process.file != s.root.file || t.fail(unix.ENOSYS)
}

// effects is what the supervisor keeps of a thread from one stop to the next, to do the work of the kernel.
type effects struct {
	// stoppedAt is the time of its last stop, and processorTime the virtual time that it has not spent waiting.
	stoppedAt, processorTime int64
	// entries are those that its last call may have changed.
	entries []entry
	// awaitsStatus is true during a call like stat.
	awaitsStatus bool
	// trapsCounter is true if PR_SET_TSC applies to the thread.
	trapsCounter    bool
	counterReadings int
}

// observeStop does what is due whenever a thread has run.
func (s *supervisor) observeStop(t *thread) {
	t.stoppedAt = s.now
	s.chargeReadings()
	t.spend(callCost)
	s.touchEntries(t)
	s.network.noticeClosings(s.now)
	if t.process.taker == t {
		t.process.chooseTaker()
	}
}

func (t *thread) spend(span int64) {
	t.processorTime += span
	t.process.usedTime += span
}
