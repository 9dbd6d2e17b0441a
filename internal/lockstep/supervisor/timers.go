//go:build linux && amd64

package supervisor

import (
	"cmp"
	"math"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

type timerKind int

const (
	// fileTimer is a timerfd. The program gets an eventfd instead, which is read in the same way.
	fileTimer   timerKind = iota
	signalTimer           // of timer_create(2)
	alarmTimer            // of alarm(2) and setitimer(2)
)

type timer struct {
	kind    timerKind
	process *process
	// Only a fileTimer has an eventfd. The id of any other timer is the number that the program knows.
	eventFile
	clock    clock
	event    signalEvent
	expiry   deadline
	interval int64
	// quietUntil is a time before which an expiration would change nothing but the number of overruns.
	quietUntil int64
	// A timer has one signal at a time. overruns counts the further expirations until that signal is taken, and
	// lastOverruns is their number for the signal that was taken last.
	signalState            signalState
	overruns, lastOverruns int64
}

// signalState says where the signal of a timer is.
type signalState int

const (
	noSignal signalState = iota
	queued
	// held is for a signal that the kernel would merge with the same signal of another timer.
	held
)

// signalEvent is struct sigevent.
type signalEvent struct {
	value          uint64
	signal, notify int32
	thread         int32
	_              [44]byte
}

// The values of signalEvent.notify.
const (
	notifyProcess = 0
	notifyNobody  = 1
	notifyThread  = 4
)

// fireTimers fires the timers that have expired, and returns when the next one expires.
func (s *supervisor) fireTimers() (earliest int64, hasFired bool) {
	earliest = never
	hasFired = s.noticeUnseenSignals()
	for _, t := range s.timers {
		if s.dueTime(t) <= s.now {
			s.fire(t, s.countExpirations(t))
			hasFired = true
		}
		earliest = min(earliest, s.dueTime(t))
	}
	return earliest, hasFired
}

func (s *supervisor) dueTime(t *timer) int64 {
	if t.event.notify == notifyNobody {
		return never
	}
	return max(s.timeOf(t.process, t.expiry), t.quietUntil)
}

// countExpirations moves the expiry of a timer into the future, and returns how often it has expired until now.
func (s *supervisor) countExpirations(t *timer) int64 {
	if s.timeOf(t.process, t.expiry) > s.now {
		return 0
	}
	if t.interval == 0 {
		t.expiry = noDeadline
		return 1
	}
	count := 1 + (s.shown(t.process, t.expiry.clock)-t.expiry.at)/t.interval
	t.expiry.at += count * t.interval
	return count
}

func (s *supervisor) fire(t *timer, count int64) {
	if t.kind == fileTimer {
		s.fireFile(t, count)
		return
	}
	if t.process.isDying {
		t.expiry = noDeadline
		return
	}
	hasSameSignal := func(other *timer) bool {
		return other.signalState == queued && other.process == t.process && other.event.signal == t.event.signal
	}
	// The kernel discards a pending signal when the program begins to ignore it.
	isPending := slices.ContainsFunc(s.timers, hasSameSignal) && s.isPending(t)
	if isPending && t.signalState != noSignal {
		const recheckInterval = int64(10 * time.Millisecond)
		t.overruns += count
		t.quietUntil = s.now + recheckInterval
		return
	}
	const firstRealTimeSignal = 32
	t.overruns = count - 1
	if isPending && t.event.signal < firstRealTimeSignal {
		t.signalState = held
		return
	}
	s.signalExpiry(t)
	s.settle()
}

// fireFile adds expirations to a timerfd, which may be left only in a child of its creator.
func (s *supervisor) fireFile(t *timer, count int64) {
	hasFile := func(p *process) bool { return !p.isDying && t.findDescriptor(p) }
	if !hasFile(t.process) {
		heir := slices.IndexFunc(s.processes, func(p *process) bool {
			return p.family == t.process.family && p != t.process && hasFile(p)
		})
		if heir < 0 {
			t.expiry = noDeadline
			return
		}
		t.process = s.processes[heir]
	}
	own := t.process.copyDescriptor(int(t.descriptor))
	_, _ = unix.Write(own, tracee.Bytes([]int64{count})) // the counter cannot overflow
	closeDescriptor(own)
}

// receiverOf returns the thread that a timer signals, or nil if it signals its process or that thread has ended.
func (s *supervisor) receiverOf(t *timer) *thread {
	if t.event.notify != notifyThread {
		return nil
	}
	return s.findThread(int(t.event.thread))
}

func (s *supervisor) isPending(t *timer) bool {
	receiver := cmp.Or(s.receiverOf(t), t.process.threads[0])
	return pendingSignals(receiver.File("status"))&bitOf(unix.Signal(t.event.signal)) != 0
}

// signalID returns the ID that the signal of a timer bears.
func (t *timer) signalID() uint32 {
	if t.kind == alarmTimer {
		return ofAlarm
	}
	return uint32(t.id)
}

// signalExpiry sends the signal of a timer.
func (s *supervisor) signalExpiry(t *timer) {
	receiver := s.receiverOf(t)
	if receiver == nil && t.event.notify == notifyThread {
		return
	}
	t.signalState = queued
	t.process.queueSignal(receiver, signalInfo{signal: t.event.signal, pid: t.signalID(), value: t.event.value})
	t.process.notify()
}

// releaseTimers is called when a process takes a signal. It returns the overruns of the timer that has sent it.
func (s *supervisor) releaseTimers(p *process, taken signalInfo) (overruns int64) {
	var next *timer
	for _, t := range s.timers {
		switch {
		case t.process != p || t.event.signal != taken.signal:
		case t.signalState == held:
			next = cmp.Or(next, t)
		case t.signalState == queued && taken.code == fromTimer && taken.pid == t.signalID():
			if t.interval != 0 {
				t.overruns += s.countExpirations(t)
			}
			overruns = min(t.overruns, math.MaxInt32)
			t.lastOverruns = overruns
			t.signalState = noSignal
			t.quietUntil = 0
		}
	}
	if next != nil {
		s.signalExpiry(next)
	}
	return overruns
}

func descriptorName(fd uint64) string { return strconv.Itoa(int(int32(fd))) }

// eventFileID returns the kernel's number of an eventfd, which is unique while it is open, or -1 for any other file.
func (p *process) eventFileID(fd uint64) int32 {
	id, err := strconv.ParseInt(p.threads[0].File("fdinfo/"+descriptorName(fd)).Text("eventfd-id"), 10, 32)
	if err != nil {
		return -1
	}
	return int32(id)
}

// eventFile is an eventfd that a program has got in place of a timerfd or a signalfd.
type eventFile struct {
	id int32 // see [process.eventFileID]
	// descriptor is where a process last had the file. A copy would keep it in an epoll set after it was closed.
	descriptor uint64
}

// findDescriptor updates the descriptor, and reports false if the process has closed the file.
func (f *eventFile) findDescriptor(p *process) bool {
	if p.eventFileID(f.descriptor) == f.id {
		return true
	}
	entries, _ := os.ReadDir(p.threads[0].Path("fd")) // a process that has ended has none
	for _, entry := range entries {
		if fd, err := strconv.ParseUint(entry.Name(), 10, 32); err == nil && p.eventFileID(fd) == f.id {
			f.descriptor = fd
			return true
		}
	}
	return false
}

// createEventFile notices when the kernel reuses the number of an [eventFile].
func (s *supervisor) createEventFile(t *thread) bool {
	if len(s.timers) == 0 && !slices.ContainsFunc(s.processes, func(p *process) bool { return len(p.signalFiles) > 0 }) {
		return true
	}
	if !s.finishCall(t) {
		return false
	}
	s.adoptEventFile(t)
	return true
}

// adoptEventFile returns the eventfd that a thread has just created, and forgets the closed file that had its number.
func (s *supervisor) adoptEventFile(t *thread) eventFile {
	fd := uint64(t.Result())
	id := t.process.eventFileID(fd)
	s.timers = slices.DeleteFunc(s.timers, func(t *timer) bool { return t.kind == fileTimer && t.id == id })
	for _, p := range s.processes {
		p.signalFiles = slices.DeleteFunc(p.signalFiles, func(file *signalFile) bool { return file.id == id })
	}
	return eventFile{id, fd}
}

func (s *supervisor) createTimerFile(t *thread) bool {
	if !isClockOfSleeps(t.Arg(0)) || uint32(t.Arg(0)) == unix.CLOCK_TAI ||
		uint32(t.Arg(1))&^(unix.TFD_CLOEXEC|unix.TFD_NONBLOCK) != 0 {
		return true // the kernel knows the right error
	}
	if !s.substitute(t, unix.SYS_EVENTFD2, 0) { // its second argument has the same flags
		return false
	}
	if t.Result() >= 0 {
		file := s.adoptEventFile(t)
		s.timers = append(s.timers, &timer{
			kind: fileTimer, process: t.process, eventFile: file, clock: clockOf(t.Arg(0)), expiry: noDeadline,
		})
	}
	return true
}

// findTimer returns a timer, or nil. A fileTimer is found by any process that has inherited it.
func (s *supervisor) findTimer(kind timerKind, p *process, id int32) *timer {
	for _, t := range s.timers {
		if t.kind == kind && t.id == id && (t.process == p || kind == fileTimer) {
			return t
		}
	}
	return nil
}

func (s *supervisor) useTimerFile(t *thread) bool {
	fd := t.Arg(0)
	found := s.findTimer(fileTimer, t.process, t.process.eventFileID(fd))
	if found == nil {
		return true // the kernel knows the right error
	}
	if t.Call() == unix.SYS_TIMERFD_GETTIME {
		s.storeSetting(t, found, t.Arg(1), nanoseconds)
		return t.answer(0)
	}
	if errno := t.checkSetting(t.Arg(2), nanoseconds); errno != 0 {
		return t.fail(errno)
	}
	if uint32(t.Arg(1))&^(unix.TFD_TIMER_ABSTIME|unix.TFD_TIMER_CANCEL_ON_SET) != 0 {
		return t.fail(unix.EINVAL)
	}
	found.process = t.process
	found.descriptor = fd
	if own := t.borrow(fd, unix.POLLIN); anyReady(t.watched) {
		_, _ = unix.Read(own, make([]byte, 8)) // a new setting discards the expirations of the old one
	}
	s.storeSetting(t, found, t.Arg(3), nanoseconds)
	s.loadSetting(t, found, t.Arg(2), nanoseconds, t.Arg(1)&unix.TFD_TIMER_ABSTIME != 0)
	return t.answer(0)
}

// settingValueOffset is the offset of it_value in struct itimerspec and struct itimerval, which begin with it_interval.
const settingValueOffset = 16

// checkSetting returns the error for a setting that cannot be read or is no time, or else 0.
func (t *thread) checkSetting(address uint64, unit int64) unix.Errno {
	var setting [2][2]int64
	if !t.Read(address, tracee.Bytes(setting[:])) {
		return unix.EFAULT
	}
	if !isTime(setting[0], unit) || !isTime(setting[1], unit) {
		return unix.EINVAL
	}
	return 0
}

// storeSetting tells a thread how a timer is set, unless the address is 0.
func (s *supervisor) storeSetting(t *thread, of *timer, address uint64, unit int64) {
	if address == 0 {
		return
	}
	present := *of // its expirations must stay due
	s.countExpirations(&present)
	var left int64
	if present.expiry.at != never {
		left = max(s.remaining(of.process, present.expiry), unit)
	}
	t.storeTime(address, unit, of.interval)
	t.storeTime(address+settingValueOffset, unit, left)
}

// loadSetting sets a timer as a thread asks.
func (s *supervisor) loadSetting(t *thread, of *timer, address uint64, unit int64, isAbsolute bool) {
	of.interval = t.loadTime(address, unit) % never
	of.quietUntil = 0
	of.lastOverruns = 0
	switch value := min(t.loadTime(address+settingValueOffset, unit), longestTime); {
	case value == 0:
		of.expiry = noDeadline
		if of.kind != fileTimer {
			of.interval = 0
		}
	case isAbsolute:
		of.expiry = deadline{of.clock, value}
	default:
		of.expiry = s.after(t, value)
	}
}

// createTimer lets the kernel check the arguments and choose the ID. The kernel's timer is never started.
func (s *supervisor) createTimer(t *thread) bool {
	if !s.finishCall(t) {
		return false
	}
	if t.Result() != 0 {
		return true
	}
	created := &timer{kind: signalTimer, process: t.process, clock: clockOf(t.Arg(0)), expiry: noDeadline}
	created.id = t.Load[int32](t.Arg(2))
	created.event = signalEvent{value: uint64(created.id), signal: int32(unix.SIGALRM), notify: notifyProcess}
	if t.Arg(1) != 0 {
		created.event = t.Load[signalEvent](t.Arg(1))
	}
	if isProcessorClock(t.Arg(0)) {
		created.event.notify = notifyNobody // computation takes no time
	}
	s.timers = append(s.timers, created)
	return true
}

func (s *supervisor) useTimer(t *thread) bool {
	found := s.findTimer(signalTimer, t.process, int32(t.Arg(0)))
	if found == nil {
		return t.fail(unix.EINVAL)
	}
	switch t.Call() {
	case unix.SYS_TIMER_SETTIME:
		if t.Arg(2) == 0 {
			return t.fail(unix.EINVAL)
		}
		if errno := t.checkSetting(t.Arg(2), nanoseconds); errno != 0 {
			return t.fail(errno)
		}
		s.storeSetting(t, found, t.Arg(3), nanoseconds)
		s.loadSetting(t, found, t.Arg(2), nanoseconds, t.Arg(1)&unix.TIMER_ABSTIME != 0)
	case unix.SYS_TIMER_GETTIME:
		s.storeSetting(t, found, t.Arg(1), nanoseconds)
	case unix.SYS_TIMER_GETOVERRUN:
		return t.answer(found.lastOverruns)
	case unix.SYS_TIMER_DELETE:
		s.timers = slices.DeleteFunc(s.timers, func(other *timer) bool { return other == found })
		return true
	}
	return t.answer(0)
}

func (s *supervisor) useAlarm(t *thread) bool {
	which := int32(t.Arg(0))
	if t.Call() == unix.SYS_ALARM {
		which = unix.ITIMER_REAL
	}
	if which < unix.ITIMER_REAL || which > unix.ITIMER_PROF {
		return t.fail(unix.EINVAL)
	}
	found := s.findTimer(alarmTimer, t.process, which)
	if found == nil {
		found = &timer{kind: alarmTimer, process: t.process, expiry: noDeadline}
		found.id = which
		found.event.signal = int32(unix.SIGALRM)
		if which != unix.ITIMER_REAL {
			found.event.notify = notifyNobody // computation takes no time
		}
		s.timers = append(s.timers, found)
	}
	switch t.Call() {
	case unix.SYS_GETITIMER:
		s.storeSetting(t, found, t.Arg(1), microseconds)
	case unix.SYS_SETITIMER:
		if errno := t.checkSetting(t.Arg(1), microseconds); errno != 0 && t.Arg(1) != 0 {
			return t.fail(errno)
		}
		s.storeSetting(t, found, t.Arg(2), microseconds)
		s.loadSetting(t, found, t.Arg(1), microseconds, false)
	default:
		return t.answer(s.setAlarm(t, found, int64(uint32(t.Arg(0)))))
	}
	return t.answer(0)
}

// setAlarm performs alarm(2), and returns the seconds that the last alarm had left.
func (s *supervisor) setAlarm(t *thread, alarm *timer, seconds int64) (left int64) {
	const second = int64(time.Second)
	if alarm.expiry.at != never {
		left = max((s.remaining(t.process, alarm.expiry)+second/2)/second, 1)
	}
	alarm.interval = 0
	alarm.quietUntil = 0
	alarm.expiry = noDeadline
	if seconds > 0 {
		alarm.expiry = s.after(t, seconds*second)
	}
	return left
}
