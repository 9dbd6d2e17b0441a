// Package hooks runs ordinary Go code as the processes of a cluster inside one bubble of testing/synctest. A bubble is
// a group of goroutines that share a virtual clock, which advances only when all of them are blocked.
//
// The package needs a program that package overlay has built. In such a program virtual time also passes while
// goroutines wait for a lock or run a busy loop, and [Seed] makes a run repeatable. Each [Process] has its own clock,
// and can be paused and killed. In any other program [Installed] is false, and the functions do as much as the
// unchanged runtime allows.
//
// When a process calls into the simulator, the call acts like a system call. The simulator's function begins with
//
//	defer hooks.Leave().Enter()
//
// so that it reads the true clock, is not stopped halfway, and returns nothing to a process that was killed.
package hooks

import (
	"runtime"
	"strings"
	"sync"
	"time"
)

// patched gives access to the functions that the overlay adds to the runtime, and is nil without the overlay. They are
// found by a type assertion, so that this package also compiles with an unchanged runtime.
var patched, _ = any(new(runtime.Frames)).(interface {
	CapsizeProcess(name string, value any) any
	CapsizeValue() any
	CapsizeSetOutside(outside bool) (before bool)
	CapsizeRun(f func())
	CapsizeWait()
	CapsizeLastStep() int64
	CapsizeReset()
	CapsizeSeed(seed uint64)
	CapsizeRecordOrigins(record bool)
})

// Installed reports whether the program was built with the overlay.
func Installed() bool { return patched != nil }

// Reset prepares for the next bubble. It empties every sync.Pool, because using a timer or a channel from an earlier
// bubble is a fatal error.
func Reset() {
	if Installed() {
		patched.CapsizeReset()
		return
	}
	runtime.GC()
	runtime.GC() // The values in a pool survive the first collection.
}

// Seed sets the seed for all later bubbles that begin with GOMAXPROCS=1. It determines the order of goroutines, the
// choices of select statements, the order of maps and all random numbers. Code that depends on nothing else therefore
// behaves the same in each of these bubbles.
func Seed(seed uint64) {
	if Installed() {
		patched.CapsizeSeed(seed)
	}
}

// Run calls f in a new bubble with GOMAXPROCS=1. It requires the hooks, but works outside of a test. Blocked goroutines
// may outlive f, but f must kill its processes, so that their locks are released.
func Run(f func()) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	Reset()
	defer func() {
		if cause := recover(); cause != nil && !GoroutinesRemain(cause) {
			panic(cause)
		}
	}()
	patched.CapsizeRun(f)
}

// GoroutinesRemain reports whether synctest has panicked only because goroutines outlive their bubble.
func GoroutinesRemain(cause any) bool {
	err, isError := cause.(error)
	return isError && strings.Contains(err.Error(), "blocked goroutines remain")
}

// Process represents a node from one start until it is killed. It consists of the goroutines that [Process.Go] starts,
// and all goroutines and timers that descend from them. Without the hooks a *Process is nil, and only Go has an effect.
type Process struct{ runtime process }

type process interface {
	Join()
	Pause()
	Resume()
	Kill()
	SetClock(rate, wallRate float64, wallOffset int64)
	Waits(nanoseconds int64) map[uint64][]uint64
}

// NewProcess returns a process in the caller's bubble, which must run with GOMAXPROCS=1. The name appears in stack
// traces.
//
// If value is not nil, the modified standard library calls it to simulate the operating system, and the process has no
// finalizers. If value has the methods CapsizePanic(any) and CapsizeFatal(string), they receive each unrecovered panic
// and each fatal misuse of a lock, a map or an address, which would otherwise end the whole program.
func NewProcess(name string, value any) *Process {
	if !Installed() {
		return nil
	}
	return &Process{patched.CapsizeProcess(name, value).(process)}
}

// Current returns the value that was passed to [NewProcess] for the caller's process. It returns nil outside a process,
// and between [Leave] and [Left.Enter].
func Current() any {
	if !Installed() {
		return nil
	}
	return patched.CapsizeValue()
}

// Go starts a goroutine of the process.
func (p *Process) Go(f func()) {
	go func() {
		if p != nil {
			p.runtime.Join()
		}
		f()
	}()
}

// settling allows only one goroutine at a time to wait for the others, as synctest demands.
var settling sync.Mutex

// whenBlocked calls f once all other goroutines are blocked, so that f stops none of them in the middle of its work.
func whenBlocked(f func()) {
	defer Leave().Enter()
	settling.Lock()
	defer settling.Unlock()
	patched.CapsizeWait()
	f()
}

// Pause suspends each goroutine of the process when it next wakes. The clock of the process keeps running.
func (p *Process) Pause() {
	if p != nil {
		whenBlocked(p.runtime.Pause)
	}
}

// Resume ends a pause.
func (p *Process) Resume() {
	if p != nil {
		p.runtime.Resume()
	}
}

// Kill ends the process: none of its code runs again, not even deferred calls, and the locks that it holds are
// released. A goroutine that kills its own process does not return.
func (p *Process) Kill() {
	if p != nil {
		whenBlocked(p.runtime.Kill)
	}
}

// Clock describes how the clocks of a process run. A rate of 1 is normal speed, and 0 stops a clock.
type Clock struct {
	// Rate is the speed of the monotonic clock. It affects all durations and timers, including running timers.
	Rate     float64
	WallRate float64
	// WallOffset is how far the wall clock is ahead of the true time when [Process.SetClock] is called.
	WallOffset time.Duration
}

// slowestRate replaces a rate of 0, because the remaining time of a timer could not be restored after scaling by 0.
const slowestRate = 1e-6

// SetClock changes the clocks of the process.
func (p *Process) SetClock(c Clock) {
	if p != nil {
		p.runtime.SetClock(max(c.Rate, slowestRate), c.WallRate, int64(c.WallOffset))
	}
}

// Left remembers whether a goroutine was already outside its process when it called [Leave].
type Left struct{ outside bool }

// Leave takes the calling goroutine out of its process. Calls can be nested.
func Leave() Left { return Left{Installed() && patched.CapsizeSetOutside(true)} }

// Enter undoes Leave. It waits while the process is paused, and does not return if it was killed.
func (l Left) Enter() {
	if Installed() {
		patched.CapsizeSetOutside(l.outside)
	}
}

// TrueTime converts a deadline on the caller's clock to the time of the bubble. It ignores the rate of that clock,
// because the result cannot follow when the rate changes.
func TrueTime(deadline time.Time) time.Time {
	if !Installed() || deadline.IsZero() {
		return deadline
	}
	remaining := time.Until(deadline)
	defer Leave().Enter()
	return time.Now().Add(remaining)
}
