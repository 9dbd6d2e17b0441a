//go:build linux && amd64

package supervisor

import (
	"os"
	"slices"
	"strconv"
	"time"
	"unsafe"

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
}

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
	for _, t := range s.timers {
		if s.timeOf(t.process, t.expiry) <= s.now {
			count := int64(1)
			if t.interval == 0 {
				t.expiry = noDeadline
			} else {
				count += (s.shown(t.process, t.expiry.clock) - t.expiry.at) / t.interval
				t.expiry.at += count * t.interval
			}
			s.fire(t, count)
			hasFired = true
		}
		earliest = min(earliest, s.timeOf(t.process, t.expiry))
	}
	return earliest, hasFired
}

func (s *supervisor) fire(t *timer, count int64) {
	p := t.process
	switch {
	case p.isDying:
		t.expiry = noDeadline
	case t.kind == fileTimer:
		if !t.findDescriptor(p) {
			t.expiry = noDeadline
			return
		}
		own := p.copyDescriptor(int(t.descriptor))
		_, _ = unix.Write(own, tracee.Bytes([]int64{count})) // the counter cannot overflow
		closeDescriptor(own)
	case t.event.notify != notifyNobody:
		s.signalExpiry(t)
		p.notify()
		s.settle()
	}
}

// signalExpiry sends the signal of a timer.
func (s *supervisor) signalExpiry(t *timer) {
	info := signalInfo{signal: t.event.signal, code: fromTimer, pid: uint32(t.id), value: t.event.value}
	pid, signal := uintptr(t.process.pid), uintptr(t.event.signal)
	if t.event.notify != notifyThread {
		_, _, _ = unix.RawSyscall(unix.SYS_RT_SIGQUEUEINFO, pid, signal, uintptr(unsafe.Pointer(&info)))
	} else if receiver := s.findThread(int(t.event.thread)); receiver != nil {
		_, _, _ = unix.RawSyscall6(unix.SYS_RT_TGSIGQUEUEINFO, pid, uintptr(receiver.ID), signal,
			uintptr(unsafe.Pointer(&info)), 0, 0)
	}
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

// storeSetting tells a thread how a timer is set, unless the address is 0.
func (s *supervisor) storeSetting(t *thread, of *timer, address uint64, unit int64) {
	if address == 0 {
		return
	}
	var left int64
	if of.expiry.at != never {
		left = max(s.remaining(of.process, of.expiry), unit)
	}
	t.storeTime(address, unit, of.interval)
	t.storeTime(address+settingValueOffset, unit, left)
}

// loadSetting sets a timer as a thread asks.
func (s *supervisor) loadSetting(t *thread, of *timer, address uint64, unit int64, isAbsolute bool) {
	of.interval = t.loadTime(address, unit) % never
	switch value := t.loadTime(address+settingValueOffset, unit); {
	case value == 0:
		of.expiry = noDeadline
	case isAbsolute:
		of.expiry = deadline{of.clock, value}
	default:
		of.expiry = s.after(t, value)
	}
}

func (s *supervisor) createTimer(t *thread) bool {
	p := t.process
	p.lastTimerID++
	created := &timer{kind: signalTimer, process: p, clock: clockOf(t.Arg(0)), expiry: noDeadline}
	created.id = p.lastTimerID
	created.event = signalEvent{value: uint64(created.id), signal: int32(unix.SIGALRM), notify: notifyProcess}
	if t.Arg(1) != 0 {
		created.event = t.Load[signalEvent](t.Arg(1))
	}
	if id := int32(t.Arg(0)); id < 0 || id == unix.CLOCK_PROCESS_CPUTIME_ID || id == unix.CLOCK_THREAD_CPUTIME_ID {
		created.event.notify = notifyNobody // computation takes no time
	}
	s.timers = append(s.timers, created)
	t.Store(t.Arg(2), created.id)
	return t.answer(0)
}

func (s *supervisor) useTimer(t *thread) bool {
	found := s.findTimer(signalTimer, t.process, int32(t.Arg(0)))
	if found == nil {
		return t.fail(unix.EINVAL)
	}
	switch t.Call() {
	case unix.SYS_TIMER_SETTIME:
		s.storeSetting(t, found, t.Arg(3), nanoseconds)
		s.loadSetting(t, found, t.Arg(2), nanoseconds, t.Arg(1)&unix.TIMER_ABSTIME != 0)
	case unix.SYS_TIMER_GETTIME:
		s.storeSetting(t, found, t.Arg(1), nanoseconds)
	case unix.SYS_TIMER_DELETE:
		s.timers = slices.DeleteFunc(s.timers, func(other *timer) bool { return other == found })
	}
	return t.answer(0)
}

func (s *supervisor) useAlarm(t *thread) bool {
	which := int32(t.Arg(0))
	if t.Call() == unix.SYS_ALARM {
		which = unix.ITIMER_REAL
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
	alarm.expiry = noDeadline
	if seconds > 0 {
		alarm.expiry = s.after(t, seconds*second)
	}
	return left
}
