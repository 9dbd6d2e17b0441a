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

	// These describe the time since the last step.
	preemptions int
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
)

// capsizeCount counts a step. Each sleep is a little longer than the one before, up to a millisecond, so that a long
// calculation loses little time, and an endless loop costs little.
func capsizeCount(gp *g) {
	s := &gp.capsize
	s.preemptions = 0
	if s.instant != gp.bubble.now {
		// A loop that has only waited for a lock is still busy. To find that out again would take thousands of steps.
		if s.instant = gp.bubble.now; s.sleeps == 0 || !gp.waitreason.isMutexWait() {
			s.steps, s.sleeps = 0, 0
		}
	}
	if s.steps++; s.steps < capsizeFreeSteps || s.steps < capsizeFreeStepsLocked && capsizeHoldsLock(gp) {
		return
	}
	s.sleeps++
	s.outside = true // so the sleep is no step, and does not depend on the clock of the process
	timeSleep(min(s.sleeps*250, 1e6))
	s.outside = false
	s.instant, s.steps = gp.bubble.now, s.steps-capsizeStepsPerSleep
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
	t, g0 := new(timer), getg()
	t.init(capsizeWake, gp)
	t.isFake, g0.bubble = true, gp.bubble
	t.reset(gp.bubble.now+duration, 0)
	g0.bubble = nil
	gp.waitreason, g0.m.waitTraceBlockReason, g0.m.waitTraceSkip = waitReasonSleep, traceBlockSleep, 0
	park_m(gp)
}

// sleepAfterPreemption tells a loop that waits from a calculation: the former comes back to the same stack. After an
// asynchronous preemption the stack also has the registers, which makes the result almost certain.
func (s *capsizeSpin) sleepAfterPreemption(gp *g) int64 {
	if s.preemptions++; s.preemptions == 1 {
		s.states, s.busySince, s.slept = [len(s.states)]uintptr{}, nanotime(), 0
	}
	state := memhash(unsafe.Pointer(gp.sched.sp), gp.sched.pc, gp.stack.hi-gp.sched.sp)
	for _, before := range s.states {
		if before == state {
			longest := int64(10e6)
			if gp.asyncSafePoint {
				longest = 250e6
			}
			duration := min(max(s.slept/2, 200e3), longest)
			capsize.spinning, s.slept = true, s.slept+duration
			return duration
		}
	}
	s.states[s.preemptions%len(s.states)] = state
	if nanotime()-s.busySince < 100e6 {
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
