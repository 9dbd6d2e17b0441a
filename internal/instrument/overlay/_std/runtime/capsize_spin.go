package runtime

// Virtual time passes only while all goroutines wait, so a busy loop is made to sleep. Most loops take steps (see
// CapsizeStep), which are counted. The others, such as a loop around an atomic load, are found when they are preempted.

import (
	"internal/stringslite"
	"unsafe"
)

type capsizeSpin struct {
	instant int64 // of the bubble, at which the steps were taken
	steps   int64
	sleeps  int64 // in a row
	// generations counts the ancestors that have each started the next one without waiting for time to pass.
	generations int64
	// waitedForLock describes its last wait. The garbage collector overwrites waitreason.
	waitedForLock bool

	// These describe the time since the last step.
	preemptions int
	repeats     int        // preemptions that found an earlier state
	states      [8]uintptr // hashes of the stack at the last preemptions
	busySince   int64      // in real time
	slept       int64
}

const (
	capsizeFreeSteps = 1000 // at one instant, which ordinary code rarely takes
	// A kill during the sleep would leave half changed what a lock protects, and that can be a table of the standard
	// library. So a goroutine with a lock sleeps much later.
	capsizeFreeStepsLocked = 20000
	capsizeStepsPerSleep   = 32
	// A chain of goroutines that is longer than this counts as a single busy loop.
	capsizeFreeGenerations = 1000
	// Ordinary code must never sleep for a preemption, or its seed would not repeat. On a busy machine it can be
	// preempted twice at one place, and any real time can pass between two of its instructions.
	capsizeFreeRepeats     = 3
	capsizeFreePreemptions = 100
)

// capsizeCount counts a step. Each sleep is a little longer than the one before, up to a millisecond, so that a long
// calculation loses little time, and an endless loop costs little.
func capsizeCount(gp *g) {
	s := &gp.capsize
	s.preemptions = 0
	if s.instant != gp.bubble.now {
		// A loop that has only waited for a lock is still busy. To find that out again would take thousands of steps.
		if s.sleeps == 0 || !s.waitedForLock {
			s.steps, s.sleeps, s.generations = 0, 0, 0
		}
		s.instant = gp.bubble.now
	}
	s.steps++
	if s.steps < capsizeFreeSteps || s.steps < capsizeFreeStepsLocked && capsizeHoldsLock(gp) {
		return
	}
	s.sleeps++
	s.outside = true // so the sleep is no step, and does not depend on the clock of the process
	timeSleep(min(s.sleeps*250, 1e6))
	s.outside = false
	s.instant = gp.bubble.now
	s.steps -= capsizeStepsPerSleep
}

// capsizeLoad slows down a process that works without end although each of its goroutines often waits, as in a flood of
// messages that grows. Its steps then take time one after the other, as on a single slow processor.
type capsizeLoad struct {
	// backlog counts the steps for which no rest has made up yet.
	backlog int64
	// busyUntil is the time of the bubble at which the process has paid for its steps.
	busyUntil int64
}

const (
	// A rest of capsizeRestPerStep nanoseconds makes up for one step, which is less than a real processor needs.
	capsizeRestPerStep = 250
	capsizeFreeBacklog = 1e6
	// Each capsizeBacklogPerCost further steps make a step one nanosecond slower, up to capsizeMaxCost.
	capsizeBacklogPerCost = 200
	capsizeMaxCost        = 10e3
	// A goroutine sleeps only when this many nanoseconds are due, because a sleep is far more work than a step.
	capsizeShortestCharge = 200e3
)

func (l *capsizeLoad) charge(gp *g) {
	now := gp.bubble.now
	if now > l.busyUntil {
		l.backlog = max(l.backlog-(now-l.busyUntil)/capsizeRestPerStep, 0)
		l.busyUntil = now
	}
	l.backlog = min(l.backlog+1, capsizeFreeBacklog+capsizeMaxCost*capsizeBacklogPerCost)
	l.busyUntil += max(l.backlog-capsizeFreeBacklog, 0) / capsizeBacklogPerCost
	if l.busyUntil-now < capsizeShortestCharge || capsizeHoldsLock(gp) {
		return
	}
	gp.capsize.outside = true
	timeSleep(l.busyUntil - now)
	gp.capsize.outside = false
}

// capsizeInheritSteps detects a loop that starts a new goroutine for each attempt, as Pebble does when a flush fails.
// None of those goroutines takes enough steps to be put to sleep, so in a long chain each continues its parent's count.
func capsizeInheritSteps(child, parent *capsizeSpin) {
	child.instant = parent.instant
	child.generations = parent.generations + 1
	if child.generations > capsizeFreeGenerations {
		child.steps = parent.steps
		child.sleeps = parent.sleeps
	}
}

// CapsizeResetSteps begins a new count for a sync.Once, so that its lock is never the step at which a goroutine sleeps.
// It returns the arguments of CapsizeForgetSteps.
func CapsizeResetSteps() (now int64, before capsizeSpin) {
	gp := getg()
	if gp.bubble == nil {
		return 0, before
	}
	before = gp.capsize.capsizeSpin
	gp.capsize.steps = 0
	return gp.bubble.now, before
}

// CapsizeForgetSteps takes back the steps of a sync.Once. In the standard library only the first bubble takes them.
func CapsizeForgetSteps(now int64, before capsizeSpin) {
	if gp := getg(); gp.bubble != nil && gp.bubble.now == now {
		s := &gp.capsize
		s.instant = before.instant
		s.steps = before.steps
		s.sleeps = before.sleeps
	}
}

// capsizePreempted does not return if it lets the goroutine sleep.
//
//go:yeswritebarrierrec
func capsizePreempted(gp *g) {
	if gp.capsize.current() == nil || gp.bubble == nil {
		return
	}
	if name := funcname(findfunc(gp.sched.pc)); !gp.asyncSafePoint &&
		(stringslite.HasPrefix(name, "runtime.") || stringslite.HasPrefix(name, "internal/")) {
		return // it may be about to park
	}
	duration := gp.capsize.sleepAfterPreemption(gp)
	if duration == 0 {
		return
	}
	t := new(timer)
	t.init(capsizeWake, gp)
	t.isFake = true
	g0 := getg()
	g0.bubble = gp.bubble
	t.reset(gp.bubble.now+duration, 0)
	g0.bubble = nil
	gp.waitreason = waitReasonSleep
	g0.m.waitTraceBlockReason = traceBlockSleep
	g0.m.waitTraceSkip = 0
	park_m(gp)
}

// sleepAfterPreemption tells a loop that waits from a calculation: the former comes back to the same stack. After an
// asynchronous preemption the stack also has the registers, which makes the result almost certain.
func (s *capsizeSpin) sleepAfterPreemption(gp *g) int64 {
	s.preemptions++
	if s.preemptions == 1 {
		s.states = [len(s.states)]uintptr{}
		s.repeats = 0
		s.busySince = nanotime()
		s.slept = 0
	}
	state := memhash(unsafe.Pointer(gp.sched.sp), gp.sched.pc, gp.stack.hi-gp.sched.sp)
	for _, before := range s.states {
		if before == state {
			s.repeats++
			if s.repeats <= capsizeFreeRepeats {
				return 0
			}
			longest := int64(10e6)
			if gp.asyncSafePoint {
				longest = 250e6
			}
			duration := min(max(s.slept/2, 200e3), longest)
			capsize.spinning = true
			s.slept += duration
			return duration
		}
	}
	s.states[s.preemptions%len(s.states)] = state
	if s.preemptions <= capsizeFreePreemptions || nanotime()-s.busySince < 1e9 {
		return 0
	}
	s.busySince += 10e6 // a long calculation takes about as much virtual time as real time
	return 10e6
}

func capsizeWake(arg any, _ uintptr, _ int64) {
	gp := arg.(*g)
	if p := gp.capsize.process; !p.killed && !capsizeHold(gp, unsafe.Pointer(p)) {
		goready(gp, 0)
	}
}

// capsizeSoon shortens a time of sysmon while there is a busy loop, which runs for that long after each sleep.
func capsizeSoon[T uint32 | int64](usual, short T) T {
	if capsize.spinning {
		return short
	}
	return usual
}
