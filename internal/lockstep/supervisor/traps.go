//go:build linux && amd64

package supervisor

import (
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// A handler prepares or performs the system call at which a thread has stopped. It reports whether the thread can
// continue. Otherwise the thread waits, and the handler is called again when it wakes.
type handler func(*supervisor, *thread) bool

// trap names system calls that stop a thread. All others run unobserved, because they neither wait nor reveal anything.
type trap struct {
	// handler is nil for calls that the filter itself fails with ENOSYS.
	handler handler
	calls   []uint32
	// conditions limit the trap to calls with certain arguments. All of them must hold.
	conditions []condition
}

// condition holds if the low 32 bits of an argument pass a test with one of the values, unless it is negated.
type condition struct {
	argument  uint32
	test      uint16 // BPF_JEQ, or BPF_JSET for a common bit
	values    []uint32
	isNegated bool
}

func on(h handler, calls ...uint32) trap { return trap{handler: h, calls: calls} }

func (t trap) when(argument uint32, test uint16, values ...uint32) trap {
	t.conditions = append(t.conditions, condition{argument, test, values, false})
	return t
}

func (t trap) unless(argument uint32, test uint16, values ...uint32) trap {
	t.conditions = append(t.conditions, condition{argument, test, values, true})
	return t
}

// traps returns the traps of a run. The first one that applies to a call counts.
func traps(servesFUSE bool) []trap {
	type s = *supervisor
	const anyBit = 0xffffffff
	const setOwner = 0x8901 // FIOSETOWN
	all := []trap{
		on(s.futex, unix.SYS_FUTEX),
		on(s.read, unix.SYS_READ, unix.SYS_READV, unix.SYS_RECVMSG, unix.SYS_RECVMMSG, unix.SYS_ACCEPT, unix.SYS_ACCEPT4),
		on(s.read, unix.SYS_RECVFROM).unless(5, unix.BPF_JEQ, tracee.Unobserved),
		on(s.write, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_SENDMSG, unix.SYS_SENDMMSG),
		on(s.write, unix.SYS_SENDTO).unless(5, unix.BPF_JEQ, tracee.Unobserved),
		on(keepingItsFile(s.epollWait), unix.SYS_EPOLL_WAIT),
		// Go's scheduler often polls with this call.
		on(keepingItsFile(s.epollWait), unix.SYS_EPOLL_PWAIT).when(3, unix.BPF_JSET, anyBit),
		on(withValidTime(3, keepingItsFile(s.epollWait)), unix.SYS_EPOLL_PWAIT2),
		on(followingItsNumbers(s.poll), unix.SYS_POLL),
		on(withValidTime(2, followingItsNumbers(s.poll)), unix.SYS_PPOLL),
		on(withValidTime(4, followingItsNumbers(s.selectDescriptors)), unix.SYS_SELECT, unix.SYS_PSELECT6),
		on(s.splice, unix.SYS_SPLICE),
		on(s.sendFile, unix.SYS_SENDFILE),
		on(s.bind, unix.SYS_BIND),
		on(s.connect, unix.SYS_CONNECT),
		on(s.namePeer, unix.SYS_GETPEERNAME).unless(5, unix.BPF_JEQ, tracee.Unobserved),
		on(s.listen, unix.SYS_LISTEN),
		on(s.sleep, unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP),
		on(s.yield, unix.SYS_SCHED_YIELD),
		on(s.sync, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNC, unix.SYS_SYNCFS),
		on(s.lockFile, unix.SYS_FLOCK),
		on(s.lockFile, unix.SYS_FCNTL).when(1, unix.BPF_JEQ, unix.F_SETLKW, unix.F_OFD_SETLKW),
		on(s.readLink, unix.SYS_READLINK, unix.SYS_READLINKAT),
		on(s.submitIO, unix.SYS_IO_SUBMIT),
		on(withValidTime(4, s.awaitIO), unix.SYS_IO_GETEVENTS, unix.SYS_IO_PGETEVENTS),
		on(s.readClock, unix.SYS_CLOCK_GETTIME, unix.SYS_GETTIMEOFDAY, unix.SYS_TIME),
		on(s.adjustClock, unix.SYS_ADJTIMEX, unix.SYS_CLOCK_ADJTIME),
		on(s.describeMachine, unix.SYS_GETRANDOM, unix.SYS_GETCPU, unix.SYS_SCHED_GETAFFINITY,
			unix.SYS_SCHED_SETAFFINITY, unix.SYS_GETRUSAGE, unix.SYS_TIMES, unix.SYS_SYSINFO),
		on(s.createTimerFile, unix.SYS_TIMERFD_CREATE),
		on(s.createEventFile, unix.SYS_EVENTFD, unix.SYS_EVENTFD2),
		on(s.useTimerFile, unix.SYS_TIMERFD_SETTIME, unix.SYS_TIMERFD_GETTIME),
		on(s.createTimer, unix.SYS_TIMER_CREATE),
		on(s.useTimer, unix.SYS_TIMER_SETTIME, unix.SYS_TIMER_GETTIME, unix.SYS_TIMER_GETOVERRUN, unix.SYS_TIMER_DELETE),
		on(s.useAlarm, unix.SYS_ALARM, unix.SYS_SETITIMER, unix.SYS_GETITIMER),
		on(s.sendSignal, unix.SYS_KILL, unix.SYS_TKILL, unix.SYS_TGKILL, unix.SYS_RT_SIGQUEUEINFO,
			unix.SYS_RT_TGSIGQUEUEINFO, unix.SYS_PIDFD_SEND_SIGNAL),
		on(s.awaitSignal, unix.SYS_PAUSE, unix.SYS_RT_SIGSUSPEND),
		on(withValidTime(2, s.takeSignal), unix.SYS_RT_SIGTIMEDWAIT),
		on(s.setAction, unix.SYS_RT_SIGACTION).when(0, unix.BPF_JEQ, uint32(unix.SIGCHLD), uint32(unix.SIGSEGV)).
			when(1, unix.BPF_JSET, anyBit),
		on(s.expectSignals, unix.SYS_FCNTL).when(1, unix.BPF_JEQ, unix.F_SETOWN, unix.F_SETOWN_EX, unix.F_NOTIFY,
			unix.F_SETLEASE),
		on(s.expectSignals, unix.SYS_IOCTL).when(1, unix.BPF_JEQ, unix.TIOCSCTTY, unix.SIOCSPGRP, setOwner),
		on(s.createSignalFile, unix.SYS_SIGNALFD, unix.SYS_SIGNALFD4),
		on(s.awaitChild, unix.SYS_WAIT4, unix.SYS_WAITID),
		on(s.execute, unix.SYS_EXECVE, unix.SYS_EXECVEAT),
		on(s.exitThread, unix.SYS_EXIT),
		on(s.setExitAddress, unix.SYS_SET_TID_ADDRESS),
		on(s.openProcess, unix.SYS_PIDFD_OPEN),
		on(s.mapFile, unix.SYS_MMAP).when(2, unix.BPF_JSET, unix.PROT_EXEC),
		on(s.answerGuest, unix.SYS_PRCTL).when(0, unix.BPF_JEQ, guest.Option),
		on(s.useNotification, unix.SYS_IOCTL).when(1, unix.BPF_JEQ, unix.SECCOMP_IOCTL_NOTIF_RECV,
			unix.SECCOMP_IOCTL_NOTIF_SEND),
		// The C library tries these calls in every program, and does without them.
		{calls: []uint32{unix.SYS_RSEQ, unix.SYS_CLONE3}},
	}
	return slices.Concat(all, refusedCalls(), optionTraps(), fileTraps(servesFUSE))
}

// refusedCalls returns the traps for the calls that would wait, or tell the time, where the supervisor cannot see it.
func refusedCalls() []trap {
	return []trap{
		on(refuse("io_uring_setup", unix.ENOSYS), unix.SYS_IO_URING_SETUP),
		on(refuse("semop", unix.ENOSYS), unix.SYS_SEMTIMEDOP),
		on(refuse("mq_open", unix.ENOSYS), unix.SYS_MQ_OPEN),
		on(refuse("futex_waitv", unix.ENOSYS), unix.SYS_FUTEX_WAITV),
		on(refuse("futex_wait", unix.ENOSYS), unix.SYS_FUTEX_WAIT),
		on(refuse("futex_wake", unix.ENOSYS), unix.SYS_FUTEX_WAKE),
		on(refuse("futex_requeue", unix.ENOSYS), unix.SYS_FUTEX_REQUEUE),
		on(refuse("perf_event_open", unix.ENOSYS), unix.SYS_PERF_EVENT_OPEN),
		on(refuse("userfaultfd", unix.ENOSYS), unix.SYS_USERFAULTFD),
		on(refuse("ptrace", unix.EPERM), unix.SYS_PTRACE),
		// These would change the clock of the real machine.
		on(refuse("clock_settime", unix.EPERM), unix.SYS_CLOCK_SETTIME),
		on(refuse("settimeofday", unix.EPERM), unix.SYS_SETTIMEOFDAY),
	}
}

func byCall(traps []trap) map[uint64][]trap {
	found := make(map[uint64][]trap)
	for _, t := range traps {
		for _, call := range t.calls {
			found[uint64(call)] = append(found[uint64(call)], t)
		}
	}
	return found
}

// handlerOf returns the handler for the call of a thread. A call without one was trapped by the program's own filter.
func (s *supervisor) handlerOf(t *thread) handler {
	if t.trapsCounter != t.process.writesCode {
		return (*supervisor).switchCounter
	}
	for _, trap := range s.traps[t.Call()] {
		if !slices.ContainsFunc(trap.conditions, t.violates) {
			return trap.handler
		}
	}
	return func(_ *supervisor, t *thread) bool { return t.fail(unix.ENOSYS) }
}

func (t *thread) violates(c condition) bool {
	argument := uint32(t.Arg(int(c.argument)))
	passes := slices.ContainsFunc(c.values, func(value uint32) bool {
		return c.test == unix.BPF_JEQ && argument == value || c.test == unix.BPF_JSET && argument&value != 0
	})
	return passes == c.isNegated
}

// The offsets in struct seccomp_data.
const callOffset, argumentsOffset = 0, 16

func load(offset uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
}

// filterOf returns the program for seccomp(2) that stops a thread at the traps.
func filterOf(traps map[uint64][]trap) []unix.SockFilter {
	allow := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}
	filter := []unix.SockFilter{load(callOffset)}
	for _, call := range slices.Sorted(maps.Keys(traps)) {
		var decision []unix.SockFilter
		for _, t := range traps[call] {
			decision = append(decision, t.filter()...)
		}
		decision = append(decision, allow)
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: uint32(call), Jf: uint8(len(decision))})
		filter = append(filter, decision...)
	}
	return append(filter, allow)
}

// filter returns instructions that stop a thread if the conditions hold, and otherwise continue after their end.
func (t trap) filter() []unix.SockFilter {
	rest := []unix.SockFilter{{Code: unix.BPF_RET, K: unix.SECCOMP_RET_TRACE}}
	if t.handler == nil {
		rest[0].K = unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)
	}
	for _, c := range t.conditions {
		ifPassed, otherwise := 0, len(rest) // the jumps from the end of the tests
		if c.isNegated {
			ifPassed, otherwise = otherwise, ifPassed
		}
		tests := []unix.SockFilter{load(argumentsOffset + 8*c.argument)}
		for i, value := range c.values {
			later := len(c.values) - 1 - i
			tests = append(tests, unix.SockFilter{Code: unix.BPF_JMP | c.test, K: value, Jt: uint8(later + ifPassed)})
		}
		tests[len(tests)-1].Jf = uint8(otherwise)
		rest = append(tests, rest...)
	}
	return rest
}
