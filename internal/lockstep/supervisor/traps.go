//go:build linux && amd64

package supervisor

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/vdso"
)

// A handler prepares or performs the system call at which a thread has stopped. It reports whether the thread can
// continue. Otherwise the thread waits, and the handler is called again when it wakes.
type handler func(*supervisor, *thread) bool

// trap names system calls that stop a thread. All others run unobserved, because they neither wait nor reveal anything.
type trap struct {
	handler handler
	calls   []uint32
	// only, if not nil, limits the trap to calls with certain arguments.
	only *condition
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
	t.only = &condition{argument, test, values, false}
	return t
}

func (t trap) unless(argument uint32, test uint16, values ...uint32) trap {
	t.only = &condition{argument, test, values, true}
	return t
}

// traps returns the traps of a run. The first one for a call counts.
func traps(servesFUSE bool) []trap {
	type s = *supervisor
	const anyBit = 0xffffffff
	all := []trap{
		on(s.futex, unix.SYS_FUTEX),
		on(s.read, unix.SYS_READ, unix.SYS_READV, unix.SYS_RECVMSG, unix.SYS_RECVMMSG, unix.SYS_ACCEPT, unix.SYS_ACCEPT4),
		on(s.read, unix.SYS_RECVFROM).unless(5, unix.BPF_JEQ, vdso.Unobserved),
		on(s.write, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_SENDMSG, unix.SYS_SENDMMSG),
		on(s.write, unix.SYS_SENDTO).unless(5, unix.BPF_JEQ, vdso.Unobserved),
		on(s.epollWait, unix.SYS_EPOLL_PWAIT).when(3, unix.BPF_JSET, anyBit), // Go's scheduler often polls with this call
		on(s.epollWait, unix.SYS_EPOLL_WAIT, unix.SYS_EPOLL_PWAIT2),
		on(s.poll, unix.SYS_POLL, unix.SYS_PPOLL),
		on(s.selectDescriptors, unix.SYS_SELECT, unix.SYS_PSELECT6),
		on(s.splice, unix.SYS_SPLICE),
		on(s.sendFile, unix.SYS_SENDFILE),
		on(s.bind, unix.SYS_BIND),
		on(s.connect, unix.SYS_CONNECT),
		on(s.namePeer, unix.SYS_GETPEERNAME),
		on(s.listen, unix.SYS_LISTEN),
		on(s.ignoreTimeout, unix.SYS_SETSOCKOPT).when(2, unix.BPF_JEQ, unix.TCP_KEEPIDLE, unix.TCP_USER_TIMEOUT),
		on(s.sleep, unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP),
		on(s.yield, unix.SYS_SCHED_YIELD),
		on(s.sync, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNC, unix.SYS_SYNCFS),
		on(s.lockFile, unix.SYS_FLOCK),
		on(s.lockFile, unix.SYS_FCNTL).when(1, unix.BPF_JEQ, unix.F_SETLKW, unix.F_OFD_SETLKW),
		on(s.readLink, unix.SYS_READLINK, unix.SYS_READLINKAT),
		on(s.submitIO, unix.SYS_IO_SUBMIT),
		on(s.awaitIO, unix.SYS_IO_GETEVENTS, unix.SYS_IO_PGETEVENTS),
		on(s.readClock, unix.SYS_CLOCK_GETTIME, unix.SYS_GETTIMEOFDAY, unix.SYS_TIME),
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
		on(s.awaitSignal, unix.SYS_PAUSE, unix.SYS_RT_SIGSUSPEND, unix.SYS_RT_SIGTIMEDWAIT),
		on(s.createSignalFile, unix.SYS_SIGNALFD, unix.SYS_SIGNALFD4),
		on(s.awaitChild, unix.SYS_WAIT4, unix.SYS_WAITID),
		on(s.execute, unix.SYS_EXECVE, unix.SYS_EXECVEAT),
		on(s.exitThread, unix.SYS_EXIT),
		on(s.mapFile, unix.SYS_MMAP).when(2, unix.BPF_JSET, unix.PROT_EXEC),
		on(s.answerGuest, unix.SYS_PRCTL).when(0, unix.BPF_JEQ, guest.Option),
		on(s.useNotification, unix.SYS_IOCTL).when(1, unix.BPF_JEQ, unix.SECCOMP_IOCTL_NOTIF_RECV,
			unix.SECCOMP_IOCTL_NOTIF_SEND),
		// Programs expect that an older kernel or a container lacks these calls.
		on(failWith(unix.ENOSYS), unix.SYS_RSEQ, unix.SYS_CLONE3, unix.SYS_PIDFD_OPEN, unix.SYS_FUTEX_WAITV,
			unix.SYS_PERF_EVENT_OPEN),
		// These would change the clock of the real machine.
		on(failWith(unix.EPERM), unix.SYS_CLOCK_SETTIME, unix.SYS_SETTIMEOFDAY, unix.SYS_ADJTIMEX, unix.SYS_CLOCK_ADJTIME),
		on(unsupported("io_uring_setup", "configure it to use epoll"), unix.SYS_IO_URING_SETUP),
		on(unsupported("semtimedop", "let it use POSIX semaphores"), unix.SYS_SEMTIMEDOP),
		on(unsupported("mq_open", "let it use a socket or a pipe"), unix.SYS_MQ_OPEN),
		on(unsupported("ptrace", "start it without a debugger, a tracer or LeakSanitizer"), unix.SYS_PTRACE),
	}
	if servesFUSE {
		return append(fileTraps(), all...)
	}
	return all
}

func failWith(errno unix.Errno) handler {
	return func(_ *supervisor, t *thread) bool { return t.fail(errno) }
}

// unsupported ends the run. An error of the call could make a correct program crash, which would look like its bug.
func unsupported(call, remedy string) handler {
	return func(s *supervisor, t *thread) bool {
		s.giveUp(fmt.Errorf("%s calls %s, which the supervisor does not support: %s, or test it with real processes",
			t.process.name, call, remedy))
		return false
	}
}

// maxCall exceeds the number of every system call that has a trap.
const maxCall = 512

func handlersOf(traps []trap) []handler {
	handlers := make([]handler, maxCall)
	for _, t := range traps {
		for _, call := range t.calls {
			if handlers[call] == nil {
				handlers[call] = t.handler
			}
		}
	}
	return handlers
}

// handlerOf returns the handler for the call of a thread. A call without one was trapped by the program's own filter.
func (s *supervisor) handlerOf(t *thread) handler {
	if t.Call() < maxCall && s.handlers[t.Call()] != nil {
		return s.handlers[t.Call()]
	}
	return failWith(unix.ENOSYS)
}

// filterOf returns the program for seccomp(2) that stops a thread at the traps.
func filterOf(traps []trap) []unix.SockFilter {
	const callOffset, argumentsOffset = 0, 16 // in struct seccomp_data
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	skipUnless := func(test uint16, value uint32, count int) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | test, K: value, Jf: uint8(count)}
	}
	allow := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}
	stop := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_TRACE}
	filter := []unix.SockFilter{load(callOffset)}
	for _, t := range traps {
		decision := []unix.SockFilter{stop}
		if t.only != nil {
			ifPassed, otherwise := stop, allow
			if t.only.isNegated {
				ifPassed, otherwise = allow, stop
			}
			decision = []unix.SockFilter{load(argumentsOffset + 8*t.only.argument)}
			for _, value := range t.only.values {
				decision = append(decision, skipUnless(t.only.test, value, 1), ifPassed)
			}
			decision = append(decision, otherwise)
		}
		for _, call := range t.calls {
			filter = append(filter, skipUnless(unix.BPF_JEQ, call, len(decision)))
			filter = append(filter, decision...)
		}
	}
	return append(filter, allow)
}
