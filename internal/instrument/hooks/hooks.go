// Package hooks runs ordinary Go code as the processes of a cluster inside one bubble of testing/synctest.
//
// It needs a program that package overlay has built. In such a program virtual time also passes while goroutines wait
// for a lock or run a busy loop, and a [Process] has its own clock and can be paused and killed. In any other program
// [Installed] is false, and the functions do as much as the unchanged runtime allows.
//
// Code of the simulator that a process calls is like a system call. It begins with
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

// patched is the interface of the overlay's runtime. It is nil without the overlay.
var patched, _ = any(new(runtime.Frames)).(interface {
	CapsizeProcess(name string, value any) any
	CapsizeValue() any
	CapsizeSetOutside(outside bool) (before bool)
	CapsizeRun(f func())
	CapsizeWait()
	CapsizeReset()
	CapsizeSeed(seed uint64)
	CapsizeRecordOrigins(record bool)
})

// Installed reports whether the program was built with the overlay.
func Installed() bool { return patched != nil }

// Reset prepares for the next bubble. It empties every sync.Pool, because a timer or a channel of another bubble is
// fatal.
func Reset() {
	if Installed() {
		patched.CapsizeReset()
		return
	}
	runtime.GC()
	runtime.GC() // a pool keeps its values for one more cycle
}

// Seed determines the order of goroutines, the choices of selects, the order of maps and all random numbers in the
// bubbles that begin on one processor from now on. Code that depends on nothing else then does the same in each.
func Seed(seed uint64) {
	if Installed() {
		patched.CapsizeSeed(seed)
	}
}

// Run runs a function in a new bubble, on one processor. It needs the hooks, but no test. Goroutines can remain, but f
// must kill its processes, so that they hold no locks.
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

// Process is one life of a node: the goroutines of [Process.Go], and the goroutines and timers that those start.
// Without the hooks it is nil, and only Go has an effect.
type Process struct{ runtime process }

type process interface {
	Join()
	Pause()
	Resume()
	Kill()
	SetClock(rate, wallRate float64, wallOffset int64)
	Waits(nanoseconds int64) map[uint64][]uint64
}

// NewProcess returns a process in the caller's bubble, which must run with GOMAXPROCS=1. Stacks show its name.
//
// The overlay's packages ask value, if it is not nil, to simulate the operating system, and the process then has no
// finalizers. If value has the methods CapsizePanic(any) and CapsizeFatal(string), they get each panic which would end
// the program, and each fatal error of a lock or a map.
func NewProcess(name string, value any) *Process {
	if !Installed() {
		return nil
	}
	return &Process{patched.CapsizeProcess(name, value).(process)}
}

// Current returns the value of the caller's process. It is nil outside a process, and between Leave and Enter.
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

// whenBlocked calls f when all other goroutines are blocked, so that none is stopped between two of its steps.
func whenBlocked(f func()) {
	defer Leave().Enter()
	settling.Lock()
	defer settling.Unlock()
	patched.CapsizeWait()
	f()
}

// Pause holds each goroutine of the process where it next wakes. Its clock continues.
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

// Clock describes the clocks of a process from now on. A rate of 1 is right, and 0 stands still.
type Clock struct {
	Rate       float64 // of the monotonic clock, and thus of durations and timers, including those that are running
	WallRate   float64
	WallOffset time.Duration // from the true time, at this moment
}

// slowestRate stands for 0, from which the remaining time of a timer could not be restored.
const slowestRate = 1e-6

// SetClock changes the clocks of the process.
func (p *Process) SetClock(c Clock) {
	if p != nil {
		p.runtime.SetClock(max(c.Rate, slowestRate), c.WallRate, int64(c.WallOffset))
	}
}

// Left is the state of a goroutine before [Leave].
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
