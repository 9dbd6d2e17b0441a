//go:build linux && amd64

package supervisor

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

const traceOptions = unix.PTRACE_O_EXITKILL | unix.PTRACE_O_TRACESECCOMP | unix.PTRACE_O_TRACESYSGOOD |
	unix.PTRACE_O_TRACECLONE | unix.PTRACE_O_TRACEFORK | unix.PTRACE_O_TRACEVFORK | unix.PTRACE_O_TRACEEXEC |
	unix.PTRACE_O_TRACEEXIT

// maxOutput is the number of bytes in [job.Result.Output].
const maxOutput = 1 << 20

// start starts the first program, and stops it before its first instruction. finish ends all processes, and completes
// the result.
func (s *supervisor) start() (finish func(), err error) {
	s.segment, err = tracee.NewPage()
	if err != nil {
		return nil, err
	}
	s.files = newFileTimes()
	// A pipe would be full at times that depend on its reader.
	fd, err := unix.MemfdCreate("output", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a file for the output: %w", err)
	}
	output := os.NewFile(uintptr(fd), "output")
	if s.job.Trace != "" {
		file, err := os.Create(s.job.Trace)
		if err != nil {
			return nil, err
		}
		s.trace = bufio.NewWriter(file)
	}
	if err := s.prepareTracer(); err != nil {
		return nil, err
	}
	if err := s.startRoot(output); err != nil {
		return nil, err
	}
	return func() {
		s.killAll()
		size, _ := output.Seek(0, io.SeekEnd) // a file in memory cannot fail
		text, _ := io.ReadAll(io.NewSectionReader(output, max(size-maxOutput, 0), maxOutput))
		s.result.Output = string(text)
		if s.trace != nil {
			_ = s.trace.Flush() // it only helps to debug
		}
	}, nil
}

// prepareTracer sets up this thread, from which the programs inherit their addresses, limits and scheduling policy.
func (s *supervisor) prepareTracer() error {
	const noRandomAddresses = 0x40000
	if _, _, errno := unix.RawSyscall(unix.SYS_PERSONALITY, noRandomAddresses, 0, 0); errno != 0 {
		return fmt.Errorf("it cannot turn off random addresses: %w", errno)
	}
	// The following only save time.
	useBatchPolicy()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	_ = unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{})
	changeSignal(unix.SIGCHLD, func(a *signalAction) { *a = signalAction{} }) // Go's handler would run at every stop
	if err := s.createWakeTimer(); err != nil {
		return err
	}
	if s.job.ServesFUSE {
		_ = unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0) // a sleep for the kernel's work on huge pages looks like a block
		s.interruptWaitsEvery(promptWakePeriod)
	} else {
		s.interruptWaitsEvery(firstLook / 2)
	}
	return nil
}

// useBatchPolicy gives this thread the policy SCHED_BATCH, with which a thread that is woken does not preempt the one
// that has woken it, which is about to wait anyway. Unlike sched_setattr, this call keeps the user's nice value.
func useBatchPolicy() {
	var priority int32 // struct sched_param
	_, _, _ = unix.RawSyscall(unix.SYS_SCHED_SETSCHEDULER, 0, unix.SCHED_BATCH, uintptr(unsafe.Pointer(&priority)))
}

// signalAction is the kernel's struct sigaction.
type signalAction struct{ handler, flags, restorer, mask uint64 }

func changeSignal(signal unix.Signal, change func(*signalAction)) {
	var action signalAction
	size := unsafe.Sizeof(action.mask)
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(signal), 0, uintptr(unsafe.Pointer(&action)), size, 0, 0)
	change(&action)
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(signal), uintptr(unsafe.Pointer(&action)), 0, size, 0, 0)
}

// wakeSignal ends a wait of the tracer. Go's runtime expects this signal at any time.
const wakeSignal = unix.SIGURG

// promptWakePeriod is for runs in which threads block or spin. Any other run would only pay for these signals.
const promptWakePeriod = time.Millisecond

// createWakeTimer creates a timer that interrupts this thread, so that it can look after a thread that does not stop.
func (s *supervisor) createWakeTimer() error {
	const restartsCalls = 0x10000000 // SA_RESTART
	changeSignal(wakeSignal, func(a *signalAction) { a.flags &^= restartsCalls })
	event := signalEvent{signal: int32(wakeSignal), notify: notifyThread, thread: int32(unix.Gettid())}
	_, _, errno := unix.RawSyscall(unix.SYS_TIMER_CREATE, unix.CLOCK_MONOTONIC, uintptr(unsafe.Pointer(&event)),
		uintptr(unsafe.Pointer(&s.wakeTimer)))
	if errno != 0 {
		return fmt.Errorf("start a timer: %w", errno)
	}
	return nil
}

// interruptWaitsEvery sets the period of that timer, which cannot fail.
func (s *supervisor) interruptWaitsEvery(period time.Duration) {
	every := unix.NsecToTimespec(int64(period))
	setting := unix.ItimerSpec{Interval: every, Value: every}
	_, _, _ = unix.RawSyscall6(unix.SYS_TIMER_SETTIME, uintptr(s.wakeTimer), 0, uintptr(unsafe.Pointer(&setting)), 0, 0, 0)
}

// startRoot starts the first process of a new namespace, in which process IDs are the same in every run.
func (s *supervisor) startRoot(output *os.File) error {
	input, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer func() { _ = input.Close() }() // the child has its own copy
	pid, err := syscall.ForkExec(s.job.Argv[0], s.job.Argv, &syscall.ProcAttr{
		Dir: job.Root, Env: s.job.Env, Files: []uintptr{input.Fd(), output.Fd(), output.Fd()},
		Sys: &syscall.SysProcAttr{Ptrace: true, Setsid: true, Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS},
	})
	if errors.Is(err, unix.EPERM) || errors.Is(err, unix.ENOSYS) {
		return fmt.Errorf("it needs ptrace, which is not allowed here (%w)", err)
	}
	if err != nil {
		return fmt.Errorf("start %s: %w", s.job.Argv[0], err)
	}
	first := tracee.Thread{ID: pid}
	first.Await()
	if err := unix.PtraceSetOptions(pid, traceOptions); err != nil {
		_ = unix.Kill(pid, unix.SIGKILL) // it is our child, and has not been reaped
		return fmt.Errorf("it needs ptrace, which is not allowed here (%w)", err)
	}
	t, err := s.adoptProcess(pid, nil)
	if err != nil {
		return err
	}
	s.root = t.process
	if t.borrow(0, 0) < 0 {
		return errors.New("it needs the system call pidfd_getfd of Linux 5.6, which is missing or not allowed here")
	}
	t.endCall()
	if err := s.prepareProgram(t); err != nil {
		return err
	}
	if function := t.File("wchan"); s.job.ServesFUSE && (function == "" || function == "0") {
		return errors.New("with faults of the disk it must know where a thread sleeps, which this kernel does not show " +
			"in /proc/PID/wchan: use Linux 5.16 or later, or leave those faults out")
	}
	return s.confine(t)
}

// confine makes the first process mount its own /proc, and install the filter that all others inherit. Unless the user
// is root, it then gives up the capabilities that it needed for that.
func (s *supervisor) confine(t *thread) error {
	free := uint64(tracee.ScratchAddress)
	place := func(data []byte) uint64 {
		address := free
		t.Write(address, data)
		free += uint64(len(data)+7) &^ 7
		return address
	}
	kind := place([]byte("proc\x00"))
	const flags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	if err := t.Inject(unix.SYS_MOUNT, kind, place([]byte("/proc\x00")), kind, flags, 0); err != nil {
		return fmt.Errorf("it must mount /proc, which is not allowed here (%w)", err)
	}
	s.traps = byCall(traps(s.job.ServesFUSE))
	filter := filterOf(s.traps)
	program := place(tracee.Bytes([]uint64{uint64(len(filter)), place(tracee.Bytes(filter))}))
	if err := t.Inject(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, program); err != nil {
		return fmt.Errorf("it needs a seccomp filter, which is not allowed here (%w)", err)
	}
	if os.Geteuid() == 0 {
		return nil
	}
	header := place(tracee.Bytes([]unix.CapUserHeader{{Version: unix.LINUX_CAPABILITY_VERSION_3}}))
	if err := t.Inject(unix.SYS_CAPSET, header, place(tracee.Bytes(make([]unix.CapUserData, 2)))); err != nil {
		return fmt.Errorf("drop the capabilities of the user namespace: %w", err)
	}
	return nil
}

// killAll ends all processes, and waits for them.
func (s *supervisor) killAll() {
	for _, t := range s.threads {
		t.endCall() // a copy of the device of FUSE would keep its requests waiting
	}
	for _, p := range s.processes {
		_ = unix.PidfdSendSignal(p.pidfd, unix.SIGKILL, nil, 0) // it may have ended
	}
	for _, t := range s.threads {
		t.resume(unix.PTRACE_CONT)
	}
	// The kernel ends the rest when this process exits, so a thread that hangs in it is not worth a long wait.
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); {
		id, status, errno := tracee.Wait(-1, 0)
		if errno == unix.ECHILD {
			return
		}
		if errno == 0 && status.Stopped() {
			(&tracee.Thread{ID: id}).Resume(unix.PTRACE_CONT, 0)
		}
	}
}
