//go:build linux && amd64

package supervisor

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// clock is one of the clocks by which a thread can wait.
type clock int

const (
	monotonicClock clock = iota // of its process
	wallClock                   // of its process
	machineClock                // which no fault changes
)

// clockOf returns the clock for an ID of Linux.
func clockOf(id uint64) clock {
	if uint32(id) <= unix.CLOCK_TAI && tracee.WallClocks>>uint32(id)&1 != 0 {
		return wallClock
	}
	return monotonicClock
}

// isProcessorClock reports whether a clock of Linux shows the processor time of a thread or a process.
func isProcessorClock(id uint64) bool {
	return int32(id) < 0 || uint32(id) == unix.CLOCK_PROCESS_CPUTIME_ID || uint32(id) == unix.CLOCK_THREAD_CPUTIME_ID
}

// isClockOfSleeps reports whether a program can wait for a clock of Linux, and the clock advances while it does.
func isClockOfSleeps(id uint64) bool {
	switch uint32(id) {
	case unix.CLOCK_REALTIME, unix.CLOCK_MONOTONIC, unix.CLOCK_BOOTTIME, unix.CLOCK_REALTIME_ALARM,
		unix.CLOCK_BOOTTIME_ALARM, unix.CLOCK_TAI:
		return true
	}
	return false
}

// deadline is a time on one of the clocks, so it follows a fault of that clock.
type deadline struct {
	clock clock
	at    int64
}

var noDeadline = deadline{at: never}

// shown returns what a process reads from a clock now.
func (s *supervisor) shown(p *process, c clock) int64 {
	switch c {
	case monotonicClock:
		return p.clocks.Monotonic.At(s.now)
	case wallClock:
		return p.clocks.Wall.At(s.now + s.epoch)
	}
	return s.now
}

// timeOf returns when a deadline of a process passes, if its clocks stay as they are.
func (s *supervisor) timeOf(p *process, d deadline) int64 {
	if d.clock == machineClock || d.at == never {
		return d.at
	}
	line, offset := p.clocks.Monotonic, int64(0)
	if d.clock == wallClock {
		line, offset = p.clocks.Wall, s.epoch
	}
	at, ok := line.When(d.at)
	if !ok {
		return never
	}
	return at - offset
}

// after returns the deadline for a timeout.
func (s *supervisor) after(t *thread, timeout int64) deadline {
	if timeout == never {
		return noDeadline
	}
	return deadline{monotonicClock, s.shown(t.process, monotonicClock) + timeout}
}

// remaining returns the time until a deadline.
func (s *supervisor) remaining(p *process, d deadline) int64 { return max(d.at-s.shown(p, d.clock), 0) }

// The units of the second field of struct timespec and struct timeval.
const (
	nanoseconds  = 1
	microseconds = 1000
)

// maxSeconds is more than a century, and longestTime is as many nanoseconds.
const (
	maxSeconds  = 1 << 32
	longestTime = maxSeconds * int64(time.Second)
)

// isTime reports whether Linux accepts the fields of a struct timespec or timeval.
func isTime(fields [2]int64, unit int64) bool {
	return fields[0] >= 0 && fields[1] >= 0 && fields[1] < int64(time.Second)/unit
}

// checkTime reads a struct timespec or timeval, and reports whether Linux accepts it. An omitted one, or one that lies
// centuries ahead, is never.
func (t *thread) checkTime(address uint64, unit int64) (_ int64, isValid bool) {
	if address == 0 {
		return never, true
	}
	var fields [2]int64
	isValid = t.Read(address, tracee.Bytes(fields[:]))
	if t.Call() == unix.SYS_SELECT && fields[1] > 0 { // it accepts any number of microseconds
		fields = [2]int64{min(fields[0], maxSeconds) + fields[1]/1e6, fields[1] % 1e6}
	}
	isValid = isValid && isTime(fields, unit)
	if fields[0] >= maxSeconds {
		return never, isValid
	}
	return fields[0]*int64(time.Second) + fields[1]*unit, isValid
}

// loadTime is like checkTime for a time that is known to be valid.
func (t *thread) loadTime(address uint64, unit int64) int64 {
	value, _ := t.checkTime(address, unit)
	return value
}

// withValidTime wraps the handler of a call that has a timeout as an argument. The kernel refuses a wrong one at once.
func withValidTime(argument int, h handler) handler {
	return func(s *supervisor, t *thread) bool {
		if t.hasWaited {
			return h(s, t)
		}
		_, isValid := t.checkTime(t.Arg(argument), nanoseconds)
		return !isValid || h(s, t)
	}
}

// storeTime writes a struct timespec or timeval, and reports whether the address is valid.
func (t *thread) storeTime(address uint64, unit, value int64) bool {
	return t.Write(address, tracee.Bytes([]int64{value / int64(time.Second), value % int64(time.Second) / unit}))
}

// fromMilliseconds converts the timeout of poll or epoll_wait.
func fromMilliseconds(timeout uint64) int64 {
	if int32(timeout) < 0 {
		return never
	}
	return int64(int32(timeout)) * int64(time.Millisecond)
}

// fillPage shows its clocks to the next thread, and returns the time that a reading takes.
func (s *supervisor) fillPage(t *thread) (cost int64) {
	s.chargeReadings()
	p := t.process
	if p.file != s.root.file { // how often Go's runtime reads the clock depends on the sizes of its allocations
		cost = readingCost
	}
	monotonic := s.shown(p, monotonicClock)
	*s.segment.Page = tracee.Page{
		Readings: maxReadings, Monotonic: monotonic, Wall: s.shown(p, wallClock),
		MonotonicStep: int64(uint64(cost) * p.clocks.Monotonic.Rate / guest.NormalRate),
		WallStep:      int64(uint64(cost) * p.clocks.Wall.Rate / guest.NormalRate),
		ProcessOffset: p.usedTime - monotonic, ThreadOffset: t.processorTime - monotonic,
	}
	s.pageOwner = t
	return cost
}

// chargeReadings adds the time of its readings to the processor time of the thread that has had the page.
func (s *supervisor) chargeReadings() {
	if t := s.pageOwner; t != nil {
		t.spend(max(s.segment.Page.Monotonic+s.segment.Page.ThreadOffset-t.processorTime, 0))
		s.pageOwner = nil
	}
}

// paceReadings lets a thread pause that keeps reading a clock, and reports whether it may continue.
func (s *supervisor) paceReadings(t *thread) bool {
	const freeReadings = 20 // an ordinary thread may exhaust the page a few times while it computes
	if t.idleCalls < freeReadings {
		t.idleCalls++
		return true
	}
	if !s.backOff(t) {
		return false
	}
	t.spend(min(s.now-t.stoppedAt, retryInterval)) // a longer time has passed in a fault
	return true
}

// readClock answers a reading that has not used the page, or that was one too many.
func (s *supervisor) readClock(t *thread) bool {
	if !s.paceReadings(t) {
		return false
	}
	wall := s.shown(t.process, wallClock)
	switch t.Call() {
	case unix.SYS_CLOCK_GETTIME:
		value, exists := s.clockOfID(t, t.Arg(0))
		if !exists {
			return t.fail(unix.EINVAL)
		}
		if !t.storeTime(t.Arg(1), nanoseconds, value) {
			return t.fail(unix.EFAULT)
		}
	case unix.SYS_GETTIMEOFDAY:
		t.storeTime(t.Arg(0), microseconds, wall)
		t.Store(t.Arg(1), uint64(0))
	case unix.SYS_TIME:
		seconds := wall / int64(time.Second)
		t.Store(t.Arg(0), seconds)
		return t.answer(seconds)
	}
	return t.answer(0)
}

// clockOfID returns what a thread reads from a clock of Linux.
func (s *supervisor) clockOfID(t *thread, id uint64) (value int64, exists bool) {
	if !isProcessorClock(id) {
		return s.shown(t.process, clockOf(id)), uint32(id) <= unix.CLOCK_TAI && uint32(id) != tracee.UnusedClock
	}
	const ofThread, kindBits, ofDevice = 4, 3, 3 // see clock_getcpuclockid(3) and the kernel's posix-timers.h
	owner := t
	isOfThread := uint32(id) == unix.CLOCK_THREAD_CPUTIME_ID
	if int32(id) < 0 {
		isOfThread = id&ofThread != 0
		if number := int(^int32(id) >> 3); number != 0 {
			owner = s.findThread(number)
		}
	}
	switch {
	case owner == nil || int32(id) < 0 && id&kindBits == ofDevice:
		return 0, false
	case isOfThread:
		return owner.processorTime, owner.process == t.process
	}
	return owner.process.usedTime, true
}

// adjustClock handles adjtimex and clock_adjtime, with which a program may also ask how exact its clock is.
func (s *supervisor) adjustClock(t *thread) bool {
	const readsOffset = 0xa001 // ADJ_OFFSET_SS_READ
	const maxErrorMicroseconds, tickMicroseconds, maxFrequencyError = 1000, 10000, 500 << 16
	address := t.Arg(0)
	if t.Call() == unix.SYS_CLOCK_ADJTIME {
		address = t.Arg(1)
		if uint32(t.Arg(0)) != unix.CLOCK_REALTIME {
			return t.fail(unix.EOPNOTSUPP)
		}
	}
	modes := t.Load[uint32](address)
	if modes != 0 && modes != readsOffset {
		return refuse("adjtimex", unix.EPERM)(s, t)
	}
	state := unix.Timex{
		Modes: modes, Maxerror: maxErrorMicroseconds, Status: unix.STA_PLL, Constant: 2, Precision: 1,
		Tolerance: maxFrequencyError, Time: unix.NsecToTimeval(s.shown(t.process, wallClock) / 1000 * 1000),
		Tick: tickMicroseconds,
	}
	if !t.Write(address, tracee.Bytes([]unix.Timex{state})) {
		return t.fail(unix.EFAULT)
	}
	return t.answer(unix.TIME_OK)
}

func (s *supervisor) yield(t *thread) bool { return s.backOff(t) && t.answer(0) }

// shortestSleep is the default timer slack of Linux.
const shortestSleep = int64(50 * time.Microsecond)

func (s *supervisor) sleep(t *thread) bool {
	request, rest, isAbsolute := t.Arg(0), t.Arg(1), false
	if t.Call() == unix.SYS_CLOCK_NANOSLEEP {
		request, rest, isAbsolute = t.Arg(2), t.Arg(3), t.Arg(1)&unix.TIMER_ABSTIME != 0
	}
	var until deadline
	if !t.hasWaited {
		span, isValid := t.checkTime(request, nanoseconds)
		switch hasClock := t.Call() == unix.SYS_CLOCK_NANOSLEEP; {
		case !isValid || request == 0:
			return true // the kernel knows the right error
		case hasClock && isProcessorClock(t.Arg(0)):
			return refuse("clock_nanosleep on processor time", unix.EINVAL)(s, t)
		case hasClock && !isClockOfSleeps(t.Arg(0)):
			return true
		case isAbsolute:
			until = deadline{clockOf(t.Arg(0)), span}
		case t.process.monitor() == t:
			until = deadline{machineClock, s.now + t.process.monitorSleep(span)}
		default:
			until = s.after(t, max(span, shortestSleep))
		}
	}
	switch s.wait(t, until) {
	case expired:
		return t.answer(0)
	case interrupted:
		if !isAbsolute {
			t.storeTime(rest, nanoseconds, s.remaining(t.process, t.deadline))
		}
		return t.fail(unix.EINTR)
	}
	return false
}

// monitor returns the thread sysmon of a Go program, which is the first that the runtime starts, or nil.
//
// It wakes every 20 µs while the program is busy, which would cause most of the program's stops. Its only urgent task
// is to take the processor from a thread that waits in a system call. So it sleeps for its longest period, unless such
// a call has begun.
func (p *process) monitor() *thread {
	if !p.isGo || len(p.threads) < 2 {
		return nil
	}
	return p.threads[1]
}

const (
	longestMonitorSleep = int64(10 * time.Millisecond)
	// rootMonitorSleep applies to the first process, which waits only in calls that hurry its monitor.
	rootMonitorSleep = int64(100 * time.Millisecond)
)

func (p *process) idleMonitorSleep() int64 {
	if p.creator == nil {
		return rootMonitorSleep
	}
	return longestMonitorSleep
}

func (p *process) monitorSleep(requested int64) int64 {
	switch {
	case requested > longestMonitorSleep: // a library in C has started this thread before the runtime could
		return min(requested, never/2)
	case p.promptMonitorSleeps == 0:
		return p.idleMonitorSleep()
	}
	p.promptMonitorSleeps--
	return shortestSleep
}

// hurryMonitor is called when a thread begins to wait in a call during which Go keeps its processor.
func (s *supervisor) hurryMonitor(p *process) {
	monitor := p.monitor()
	if monitor == nil {
		return
	}
	p.promptMonitorSleeps = 2 // it must see the same call twice
	isSleeping := monitor.hasWaited && monitor.Call() == unix.SYS_NANOSLEEP && monitor.deadline.clock == machineClock
	if isSleeping && monitor.deadline.at <= s.now+p.idleMonitorSleep() {
		p.promptMonitorSleeps--
		monitor.deadline.at = min(monitor.deadline.at, s.now+shortestSleep)
		monitor.wakeAt = min(monitor.wakeAt, monitor.deadline.at)
	}
}

// answerGuest answers a request of package guest.
func (s *supervisor) answerGuest(t *thread) bool {
	kind, number, address := t.Arg(1), int64(t.Arg(2)), t.Arg(3)
	switch kind {
	case guest.Ping:
		return t.answer(0)
	case guest.UseNetwork:
		return s.useNetwork(t, address, number)
	case guest.FindProgram, guest.AskIfPrivate, guest.FollowLogAt, guest.FindState:
		return s.answerAboutPath(t, kind, number, address)
	case guest.GetRefusal:
		return s.tellRefusal(t, int(number), address)
	case guest.DelayThreads:
		s.delays = delays{until: s.now + number}
		return t.answer(0)
	}
	p := s.findProcess(int(number))
	switch {
	case p == nil:
		return t.fail(unix.ESRCH)
	case kind == guest.GetClocks:
		t.Store(address, p.clocks)
	case kind == guest.SetClocks:
		before := s.shown(p, monotonicClock)
		p.clocks = t.Load[guest.Clocks](address)
		// The process may have run at its old rate since the caller has read the time.
		p.clocks.Monotonic.Fake += max(before-s.shown(p, monotonicClock), 0)
		for _, other := range p.threads {
			if other.hasWaited {
				other.wake() // its handler finds out when the deadline passes now
			}
		}
	default:
		return t.fail(unix.EINVAL)
	}
	return t.answer(0)
}
