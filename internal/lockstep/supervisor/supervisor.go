//go:build linux && amd64

// Package supervisor traces a program and its descendants, and runs one of their threads at a time.
//
// A seccomp filter stops a thread at each system call that could wait, or that could reveal the real time or the real
// machine. The handler of that call then answers it, lets the kernel perform it once it cannot block, or makes the
// thread wait. Futexes and sleeps never reach the kernel. A seed chooses the next thread, and when none can run, the
// clock jumps to the earliest deadline. No history depends on real time, except that the supervisor may give up.
package supervisor

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// Times are nanoseconds on the monotonic clock of the virtual machine, unless they are part of a [deadline].
const (
	never = math.MaxInt64
	// bootTime is the time at which a run begins.
	bootTime = int64(1000 * time.Second)
	// callCost and readingCost are the usual time of a stop and of a reading of the clock. Computation takes no
	// time, and neither does a reading by the first program.
	callCost    = int64(time.Microsecond)
	readingCost = 100
	// maxReadings is how often a thread can read the clock before it stops.
	maxReadings = 500

	// switchEvery is the mean number of stops after which a thread that could continue gives way to another one.
	switchEvery = 8
	// pollEvery is the number of choices after which the waiting threads are examined although others can run.
	pollEvery = 16
)

type supervisor struct {
	job           *job.Job
	traps         map[uint64][]trap // by the number of the system call
	segment       tracee.Segment
	pageOwner     *thread // see [supervisor.chargeReadings]
	programs      map[fileID]tracee.Program
	isInterrupted *atomic.Bool
	wakeTimer     int32 // see [supervisor.createWakeTimer]

	now int64
	// skipped is the time for which all threads have waited since the job was last told of progress.
	skipped int64
	// backlog counts the stops for which no rest has made up yet.
	backlog int64
	// epoch is what the wall clock shows more than the monotonic one.
	epoch int64
	// order chooses threads and durations, and entropy the random bytes of the programs.
	order, entropy *rand.Rand

	root      *process
	processes []*process // the oldest first
	threads   []*thread  // likewise
	timers    []*timer
	delays    delays
	spins     spins
	logs      []*hostLog
	choices   int
	network   network
	files     fileTimes
	refusals  refusals
	inodes    map[string]string // see [tracee.Machine]

	// These are reused by each choice.
	runnable []*thread
	polled   []unix.PollFd

	// calls has those that the watch of the job asks for.
	calls []calls.Call

	result   job.Result
	hasEnded bool
	trace    *bufio.Writer
}

// Run runs a job in the namespaces of this process, which must have no other children. When isInterrupted becomes true,
// the first program gets SIGINT. The process must exit after the call.
func Run(j *job.Job, isInterrupted *atomic.Bool) job.Result {
	runtime.LockOSThread() // a tracer is a thread
	runtime.GOMAXPROCS(2)  // this thread keeps its processor while it waits
	s := &supervisor{
		job: j, programs: make(map[fileID]tracee.Program), inodes: make(map[string]string),
		isInterrupted: isInterrupted, now: bootTime, epoch: j.Start.UnixNano() - bootTime,
		order: rand.New(rand.NewPCG(j.Seed, 1)), entropy: rand.New(rand.NewPCG(j.Seed, 2)),
		spins: spins{lastLength: make(map[fileID]int), changeNothing: make(map[uint64]bool)},
	}
	if err := s.createLinks(); err != nil {
		return job.Result{Unavailable: err.Error()}
	}
	finish, err := s.start()
	if err != nil {
		return job.Result{Unavailable: err.Error()}
	}
	for last := (*thread)(nil); !s.hasEnded; {
		last = s.next(last)
		switch inspection := s.job.Inspection; {
		case last == nil:
		case inspection != nil && s.now >= s.inspectionTime():
			s.inspect(inspection, last)
		default:
			s.run(last)
		}
	}
	if j.Watch != nil {
		s.result.Moments = j.Watch.Moments(s.calls, nil)
	}
	s.result.Elapsed = time.Duration(s.now - bootTime)
	if err := s.saveLogs(); err != nil && s.result.Failure == "" {
		s.result.Failure = "save the times of the logs: " + err.Error()
	}
	finish()
	return s.result
}

// giveUp ends the run with a failure of the supervisor.
func (s *supervisor) giveUp(err error) {
	if !s.hasEnded {
		s.result.Failure = err.Error()
		s.hasEnded = true
	}
}

// next returns the thread to run, which is usually the last one. It returns nil if the run has ended.
func (s *supervisor) next(last *thread) *thread {
	if s.isInterrupted.Load() {
		s.isInterrupted.Store(false)
		_ = unix.Kill(s.root.pid, unix.SIGINT) // it is our child, and has not been reaped
		s.noticeSignals()
	}
	if last != nil && s.wakeTime(last) <= s.now && (last.isLookingUp() || s.order.IntN(switchEvery) != 0) {
		return last
	}
	return s.choose()
}

// wakeTime returns when a thread can run, unless something wakes it earlier.
func (s *supervisor) wakeTime(t *thread) int64 {
	if t.state != stopped || t.process.isPaused || t.process.isDying || s.yieldsToTaker(t) {
		return never
	}
	return max(t.wakeAt, t.delayedUntil)
}

// choose picks one of the threads that can run. While there is none, time jumps to the next deadline.
func (s *supervisor) choose() *thread {
	s.choices++
	for hasPolled := false; !s.hasEnded; {
		earliest, hasFired := s.fireTimers()
		hasPolled = hasPolled && !hasFired
		s.runnable = s.runnable[:0]
		for _, t := range s.threads {
			if at := s.wakeTime(t); at <= s.now {
				s.runnable = append(s.runnable, t)
			} else {
				earliest = min(earliest, at)
			}
		}
		switch {
		case !hasPolled && (len(s.runnable) == 0 || s.choices%pollEvery == 0 || s.isOverworked()):
			s.settle()
			s.wakeReady()
			hasPolled = true
		case len(s.runnable) > 0:
			return s.runnable[s.order.IntN(len(s.runnable))]
		case earliest == never:
			s.giveUp(errors.New("every thread waits, and none of them has a timeout"))
		default:
			s.skipTo(earliest)
		}
	}
	return nil
}

// skipTo advances the clock while all threads wait.
func (s *supervisor) skipTo(deadline int64) {
	const progressInterval = int64(100 * time.Millisecond)
	s.rest(deadline - s.now)
	s.skipped += deadline - s.now
	s.now = deadline
	if s.skipped >= progressInterval {
		s.skipped = 0
		s.job.OnProgress()
	}
}

// wakeReady asks the kernel which of the descriptors that threads wait for are ready.
func (s *supervisor) wakeReady() {
	s.polled = s.polled[:0]
	for _, t := range s.threads {
		s.polled = append(s.polled, t.watched...)
	}
	if !anyReady(s.polled) {
		return
	}
	results := s.polled
	for _, t := range s.threads {
		for _, fd := range results[:len(t.watched)] {
			if fd.Revents != 0 {
				t.wake()
			}
		}
		results = results[len(t.watched):]
	}
}

// run lets a thread complete its system call, and continue to its next stop.
func (s *supervisor) run(t *thread) {
	t.wakeAt = 0
	t.updateSignalFiles()
	isInCall := t.handler != nil
	if isInCall {
		s.watchCall(t)
	}
	if isInCall && !t.handler(s, t) {
		return
	}
	if t.state != stopped || t.process.isDying || s.hasEnded {
		return
	}
	t.updateSignalFiles() // the call may have sent or taken a signal
	if isInCall {
		s.noticeLogRead(t)
		s.noticePolling(t)
	}
	t.endCall()
	cost := s.fillPage(t)
	readings := readingsOf(t)
	s.segment.Page.Readings = readings
	status, hasStopped := s.proceed(t)
	s.now += (readings - min(max(s.segment.Page.Readings, 0), readings)) * cost
	s.segment.Page.Readings = 0 // a thread that the kernel wakes must not read the clocks of this process
	if hasStopped {
		s.handleStop(t, status)
	}
}

// finishCall lets the kernel perform the call of a thread, and stops the thread at its end. It reports false if the
// thread has blocked or ended instead.
func (s *supervisor) finishCall(t *thread) bool {
	t.endCall()
	t.resume(unix.PTRACE_SYSCALL)
	status, hasStopped := s.await(t)
	switch {
	case !hasStopped:
		return false
	case !tracee.AtCallBorder(status):
		s.handleStop(t, status)
		return false
	}
	t.usesFUSE = false
	t.LoadRegs()
	return true
}

// handleStop handles what has stopped or ended a thread.
func (s *supervisor) handleStop(t *thread, status unix.WaitStatus) {
	t.state = stopped
	t.usesFUSE = false
	event := tracee.Event(status)
	switch {
	case event == unix.PTRACE_EVENT_SECCOMP:
		t.countLookup()
	case !tracee.AtCallBorder(status):
		t.lookups = 0
	}
	if !t.isLookingUp() {
		s.chargeCall()
	}
	t.wasPreempted = t.preemptions > 0
	t.preemptions = 0
	s.record(t, status)
	s.observeStop(t)
	switch {
	case !status.Stopped():
		s.forget(t)
		s.bury(t.process)
	case event == unix.PTRACE_EVENT_SECCOMP:
		t.handler = s.handlerOf(t)
		s.delays.consider(s, t)
	case event == unix.PTRACE_EVENT_CLONE || event == unix.PTRACE_EVENT_FORK || event == unix.PTRACE_EVENT_VFORK:
		s.adoptChild(t)
	case event == unix.PTRACE_EVENT_EXEC:
		t.spin = nil
		s.beginProgram(t)
	case event == unix.PTRACE_EVENT_EXIT:
		t.state = exiting
		s.bury(t.process)
	case tracee.AtCallBorder(status): // the call has used FUSE
		s.endBlockedCall(t)
	case t.owesStep && tracee.AfterStep(status), t.spin != nil && t.AtBreakpoint(status): // after it was blocked
		t.owesStep = false
	default:
		s.receiveSignal(t, status.StopSignal())
	}
}

// record adds a stop to the digest and to the trace.
func (s *supervisor) record(t *thread, status unix.WaitStatus) {
	const prime = 0x100000001b3 // of the hash FNV
	s.result.Calls++
	for _, word := range [...]uint64{uint64(t.innerID), uint64(status), t.Call(), t.Regs.Rip, uint64(s.now)} {
		s.result.Digest = (s.result.Digest ^ word) * prime
	}
	if s.trace != nil {
		fmt.Fprintf(s.trace, "%d ns: %s %d/%d, stop %x, call %d (%x, %x, %x) at %x\n", s.now-bootTime, t.process.name,
			t.process.innerID, t.innerID, int(status), int64(t.Call()), t.Arg(0), t.Arg(1), t.Arg(2), t.Regs.Rip)
	}
}
