// Package guest has the requests that a supervised program can send to its supervisor.
//
// A request is a call of prctl(2) with an option that Linux does not have, so it fails harmlessly without a supervisor.
package guest

import (
	"bytes"
	"math/bits"
	"sync"
	"time"
	"unsafe"
)

// Option is the first argument of prctl(2) in a request.
const Option = 0x43415053

// The requests, which are the second argument. The third is a number, and the fourth is the address of further data.
const (
	Ping = iota
	GetClocks
	SetClocks
	DelayThreads
	UseNetwork
	FindProgram
	AskIfPrivate
	FollowLogAt
	GetRefusal
	FindState
)

// IsSupervised reports whether this process runs under a supervisor.
var IsSupervised = sync.OnceValue(func() bool { return request(Ping, 0, nil) == nil })

// NormalRate is the rate of a clock that runs as fast as the clock of the machine.
const NormalRate = 1 << 32

// Line maps a clock of the machine to what a process reads from it: Fake + (machine-Real)*Rate/NormalRate. The times
// are in nanoseconds.
type Line struct {
	Real, Fake int64
	Rate       uint64
}

// At returns what the process reads when the machine's clock shows a time that is not before Real.
func (l Line) At(machine int64) int64 {
	high, low := bits.Mul64(uint64(machine-l.Real), l.Rate)
	return l.Fake + int64(high<<32|low>>32)
}

// When returns the first time of the machine, from Real on, at which the process reads at least shown. It reports false
// if that does not happen within a century.
func (l Line) When(shown int64) (machine int64, ok bool) {
	if shown <= l.Fake {
		return l.Real, true
	}
	high, low := bits.Mul64(uint64(shown-l.Fake), NormalRate)
	if high >= l.Rate {
		return 0, false
	}
	span, rest := bits.Div64(high, low, l.Rate)
	if span > 1<<62 {
		return 0, false
	}
	return l.Real + int64(span+min(rest, 1)), true
}

// Clocks are the clocks of one process. Its children inherit them.
type Clocks struct{ Wall, Monotonic Line }

// ClocksOf returns the clocks of a process. The error is ESRCH if it has ended.
func ClocksOf(pid int) (Clocks, error) {
	var clocks Clocks
	err := request(GetClocks, int64(pid), unsafe.Pointer(&clocks))
	return clocks, err
}

// SetClocksOf changes the clocks of a process. Its sleeps, timeouts and timers follow them.
func SetClocksOf(pid int, clocks Clocks) error {
	return request(SetClocks, int64(pid), unsafe.Pointer(&clocks))
}

// DelayThreadsFor lets one thread after the other fall behind, from now on for some time. It spares the processes that
// run the same program as the first one.
func DelayThreadsFor(span time.Duration) error { return request(DelayThreads, int64(span), nil) }

// RawRefusal is the answer to GetRefusal. Its call is padded with zeros.
type RawRefusal struct {
	Ago  time.Duration
	Call [64]byte
}

// RefusalOf returns a system call that may have ended a program, and how long ago it was made. The supervisor has
// refused it to the process with an ID or to a descendant, and the program has not kept working after it. The call is
// empty if there is none, and always without a supervisor.
func RefusalOf(pid int) (call string, ago time.Duration) {
	var answer RawRefusal
	_ = request(GetRefusal, int64(pid), unsafe.Pointer(&answer)) // without a supervisor it stays empty
	return string(bytes.TrimRight(answer.Call[:], "\x00")), answer.Ago
}
