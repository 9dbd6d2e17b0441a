//go:build linux && amd64

package supervisor

import (
	"cmp"
	"hash/maphash"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// This file preempts a thread that waits for another one in a loop without a stop, as in a spin lock.
//
// Real time decides only when the supervisor looks at a running thread, and a look changes nothing. The thread is
// preempted if each round of its loop leaves its registers and all memory as they were. It then does not matter how
// many rounds it has made, and it always stops at the same instruction, so the history does not depend on the look.
// Single steps are slow, so that instruction then gets a breakpoint, which preempts the thread from there on. On a
// machine without breakpoints, the supervisor instead follows one round in single steps before each preemption.

// round has the states that a thread passes in one round of a loop, one for each instruction.
type round []tracee.State

// spins has what the supervisor has learned about the loops of the programs. It only saves real time.
type spins struct {
	// lastLength has the length of the latest round in each program that has spun.
	lastLength map[fileID]int
	// changeNothing has the loops whose memory was compared, by [round.code].
	changeNothing map[uint64]bool
}

// looks decides when a running thread is examined. Its times are processor time since the thread was resumed.
type looks struct {
	next time.Duration
	// minSteps is the number of instructions that a look follows at least.
	minSteps int
	steps    int
}

const (
	// firstLook applies to a program that has never spun. The thread of any other is examined at once.
	firstLook = 50 * time.Millisecond
	// timePerStep lets the later looks find longer loops, and keeps their cost below a tenth of the computation.
	timePerStep = 200 * time.Microsecond
)

// isDue reports whether it is time for a look, and if so plans the next one.
func (l *looks) isDue(computed time.Duration) bool {
	if computed <= l.next {
		return false
	}
	l.next = 2*computed + time.Millisecond
	l.steps = max(l.minSteps, int(computed/timePerStep))
	return true
}

// proceed lets a thread run to its next stop. It reports false if the thread has blocked, or was preempted.
func (s *supervisor) proceed(t *thread) (status unix.WaitStatus, hasStopped bool) {
	if t.usesFUSE { // one answer of a server may wake several threads, which must not continue side by side
		t.resume(unix.PTRACE_SYSCALL)
		return s.await(t)
	}
	if t.preemptions > 0 && t.nextRound != nil && t.signal == 0 {
		walk := &walk{s: s, t: t}
		if walk.repeatRound() {
			s.preempt(t)
			return 0, false
		}
		if walk.isOver {
			return walk.status, walk.hasStopped
		}
	}
	w := watch{looks: looks{next: firstLook}}
	if length := s.spins.lastLength[t.process.file]; length > 0 {
		w.looks = looks{minSteps: 4 * length}
	}
	for {
		t.resume(unix.PTRACE_CONT)
		t.running = &w
		status, hasStopped = s.await(t)
		t.running = nil
		needsLook := false
		if t.isInterrupted {
			status, hasStopped = s.takeInterrupt(t, status, hasStopped)
			needsLook = hasStopped && isInterrupt(status)
		}
		var isSpinning bool
		switch {
		case needsLook:
			walk := &walk{s: s, t: t}
			isSpinning = walk.findSpin(w.looks.steps)
			if walk.isOver {
				return walk.status, walk.hasStopped
			}
		case hasStopped && t.spin != nil && t.AtBreakpoint(status):
			isSpinning = t.passBreakpoint()
		case hasStopped && t.isGrowingHeap(status):
			if !s.growHeap(t) {
				return 0, false
			}
		default:
			return status, hasStopped
		}
		if isSpinning {
			s.preempt(t)
			return 0, false
		}
	}
}

// spin is a loop in which a thread was preempted.
type spin struct {
	// state is where the thread is preempted. Its instruction has the breakpoint.
	state tracee.State
	// misses counts how often in a row the thread has passed that instruction in another state.
	misses int
}

// passBreakpoint reports whether a thread has reached its breakpoint in the state in which it spins. It removes the
// breakpoint if the instruction does other work too, as in an interpreter.
func (t *thread) passBreakpoint() bool {
	const maxMisses = 64
	t.LoadRegs()
	if t.State() == t.spin.state {
		t.spin.misses = 0
		return true
	}
	t.spin.misses++
	if t.spin.misses > maxMisses {
		t.ClearBreakpoint()
		t.spin = nil
	}
	return false
}

// interrupt asks a running thread to stop for a look.
func (t *thread) interrupt() {
	// The signal would come between the end of execve and the preparation of the new program.
	if t.Call() != unix.SYS_EXECVE && t.Call() != unix.SYS_EXECVEAT && !t.owesStop {
		t.isInterrupted = unix.Tgkill(t.process.pid, t.ID, unix.SIGSTOP) == nil
	}
}

func isInterrupt(status unix.WaitStatus) bool {
	return status.Stopped() && status.StopSignal() == unix.SIGSTOP
}

// takeInterrupt handles the first stop of a thread that was interrupted. If the thread has reached a system call before
// the signal, that call must not find the signal pending, so the thread takes it first and then repeats the call.
func (s *supervisor) takeInterrupt(t *thread, status unix.WaitStatus, hasStopped bool) (unix.WaitStatus, bool) {
	switch {
	case !hasStopped:
		t.owesStop = true
	case tracee.Event(status) == unix.PTRACE_EVENT_SECCOMP:
		t.Postpone()
		t.resume(unix.PTRACE_CONT)
		status, hasStopped = s.await(t)
	case !isInterrupt(status): // the signal comes as soon as the thread continues
		return status, true
	}
	t.isInterrupted = false
	return status, hasStopped
}

// firstSpinPause is the pause of a thread that has just begun to spin.
const firstSpinPause = 16 * callCost

// preempt makes a spinning thread wait like one that yields.
func (s *supervisor) preempt(t *thread) {
	const doublings = 6
	t.lookups = 0
	s.chargeCall()
	s.record(t, 0)
	t.delayedUntil = max(t.delayedUntil, s.now+firstSpinPause<<min(t.preemptions, doublings))
	t.preemptions++
}

// giveWay makes a spinning thread pause after a call that has woken another thread, and reports false like a handler
// whose thread waits. A loop that takes a mutex in each round may always be preempted while it holds that mutex, so the
// other thread could otherwise never get it.
func (s *supervisor) giveWay(t *thread) bool {
	t.handler = nil // the call has its result
	t.delayedUntil = max(t.delayedUntil, s.now+firstSpinPause)
	return false
}

// walk follows a thread one instruction at a time.
type walk struct {
	s *supervisor
	t *thread
	// isOver is true if the thread has stopped for another reason, or has blocked. The other fields then say how.
	isOver     bool
	status     unix.WaitStatus
	hasStopped bool
}

// findSpin reports whether the thread is in a loop that changes nothing. If so, it leads the thread to the state in
// which it is preempted, and sets the breakpoint there.
func (w *walk) findSpin(steps int) bool {
	defer w.t.AllowSteps()()
	w.t.LoadRegs()
	found := w.findRound(steps)
	if found == nil {
		return false
	}
	end := found.firstState() + 1
	if !w.follow(found[:end]) {
		return false
	}
	w.s.spins.lastLength[w.t.process.file] = len(found)
	w.s.interruptWaitsEvery(promptWakePeriod)
	return w.setBreakpoint(slices.Concat(found[end:], found[:end]))
}

// repeatRound reports whether a thread that was preempted makes the same round again.
func (w *walk) repeatRound() bool {
	defer w.t.AllowSteps()()
	w.t.LoadRegs()
	return w.follow(w.t.nextRound)
}

// setBreakpoint sets the breakpoint in a loop that is about to make the given round, and reports whether the thread is
// still in the same state. Some virtual machines accept a breakpoint that never stops the thread. A walk must not wait
// for such a breakpoint, so it is tried at once. Without it, each later round is followed in single steps.
func (w *walk) setBreakpoint(next round) bool {
	t := w.t
	state := t.State()
	t.spin = nil
	t.nextRound = nil
	t.SetBreakpoint()
	if w.step() && t.AtBreakpoint(w.status) {
		t.spin = &spin{state: state}
		return true
	}
	t.ClearBreakpoint()
	t.nextRound = next
	return !w.isOver && t.State() == next[0] && w.follow(next[1:])
}

// findRound returns the round of a loop that changes nothing, or nil. It leaves the thread at the end of that round.
func (w *walk) findRound(steps int) round {
	states := make(round, 0, steps)
	for range steps {
		if !w.step() {
			return nil
		}
		states = append(states, w.t.State())
	}
	// The first round may still have values from before the loop in its registers.
	found := states[steps/3:].period()
	if found == nil {
		return nil
	}
	if code := found.code(); !w.s.spins.changeNothing[code] {
		before := w.t.HashMemory()
		if !w.follow(found) || w.t.HashMemory() != before {
			return nil
		}
		w.s.spins.changeNothing[code] = true
	}
	return found
}

// follow reports whether the next states of the thread are the expected ones. It stops at the first that is not.
func (w *walk) follow(expected round) bool {
	for _, state := range expected {
		if !w.step() || w.t.State() != state {
			return false
		}
	}
	return true
}

// queries are the system calls without a trap that a loop may repeat, because they change nothing and cannot block.
var queries = []uint64{
	unix.SYS_EPOLL_PWAIT, unix.SYS_GETPID, unix.SYS_GETPPID, unix.SYS_GETTID, unix.SYS_STAT, unix.SYS_FSTAT,
	unix.SYS_LSTAT, unix.SYS_NEWFSTATAT, unix.SYS_STATX, unix.SYS_ACCESS, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2,
}

// step performs one instruction, and reports whether the walk can continue.
func (w *walk) step() bool {
	t := w.t
	// A step would hide that the thread has reached its breakpoint.
	if !t.CanStep(queries) || t.spin != nil && t.Regs.Rip == t.spin.state.Address {
		return false
	}
	t.Resume(unix.PTRACE_SINGLESTEP, 0)
	w.status, w.hasStopped = w.s.await(t)
	w.isOver = !w.hasStopped || !tracee.AfterStep(w.status)
	if !w.isOver {
		t.LoadRegs()
	}
	t.owesStep = !w.hasStopped
	return !w.isOver
}

// period returns the shortest round that the states repeat at least twice, so that it would come next; otherwise nil.
func (r round) period() round {
	// border[i] is the length of the longest proper prefix that r[:i+1] also ends with (Knuth, Morris and Pratt, 1977).
	border := make([]int, len(r))
	for i := 1; i < len(r); i++ {
		length := border[i-1]
		for length > 0 && r[i] != r[length] {
			length = border[length-1]
		}
		if r[i] == r[length] {
			border[i] = length + 1
		}
	}
	if len(r) == 0 || 2*border[len(r)-1] < len(r) {
		return nil
	}
	return r[border[len(r)-1]:]
}

// firstState returns the index of a state that does not depend on where the loop was entered. It is among those whose
// instruction is the rarest, and the smallest rotation of the round begins with it.
func (r round) firstState() (first int) {
	counts := make(map[uint64]int)
	for _, state := range r {
		counts[state.Address]++
	}
	twice := slices.Concat(r, r)
	for i := range r {
		rarity := cmp.Compare(counts[r[i].Address], counts[r[first].Address])
		if cmp.Or(rarity, slices.CompareFunc(twice[i:][:len(r)], twice[first:][:len(r)], tracee.State.Compare)) < 0 {
			first = i
		}
	}
	return first
}

var codeSeed = maphash.MakeSeed()

// code returns a hash of the addresses of the instructions, which is the same for all rotations of the round.
func (r round) code() (sum uint64) {
	for _, state := range r {
		sum += maphash.Comparable(codeSeed, state.Address)
	}
	return sum
}
