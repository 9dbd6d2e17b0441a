package hooks

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// beatEvery is the virtual time between two beats, and the real time between two looks of the watchdog. It counts
	// its looks instead of reading a clock, so that a suspended or overloaded machine does not look like a standstill.
	beatEvery = 100 * time.Millisecond
	// blockedLimit and busyLimit are the real time for which virtual time may stand still. The latter applies if a
	// goroutine calculates or is in a system call, which can end by itself.
	blockedLimit = 3 * time.Second
	busyLimit    = 10 * time.Second
)

// Heartbeat calls beat regularly in virtual time, until the caller's bubble ends.
func Heartbeat(beat func()) {
	beat()
	time.AfterFunc(beatEvery, func() { Heartbeat(beat) })
}

// Watchdog notices when virtual time stands still. The zero value is ready for use.
type Watchdog struct {
	missed   atomic.Int64 // looks since the last beat
	disabled atomic.Bool
}

// Disable lets virtual time stand still for any time from now on, as it does under a debugger.
func (w *Watchdog) Disable() { w.disabled.Store(true) }

// Beat is the argument of [Heartbeat].
func (w *Watchdog) Beat() { w.missed.Store(0) }

// Standing returns for about how long virtual time has stood still.
func (w *Watchdog) Standing() time.Duration { return time.Duration(w.missed.Load()) * beatEvery }

// Watch is called outside the bubble. Until stop is called, it calls stalled once if the beats cease, with an
// explanation and the stacks of the bubble, first those that are responsible.
func (w *Watchdog) Watch(stalled func(explanation string)) (stop func()) {
	w.Beat()
	stopped := make(chan struct{})
	// The first ticker of a program takes a lock that the timers of the bubble need too. If the goroutine were preempted
	// with that lock, virtual time would pass while they wait for it, and the seed would have another history.
	looks := time.NewTicker(beatEvery)
	go func() {
		defer looks.Stop()
		for {
			select {
			case <-stopped:
				return
			case <-looks.C:
			}
			standing := time.Duration(w.missed.Add(1)) * beatEvery
			if w.disabled.Load() || standing != blockedLimit && standing != busyLimit {
				continue
			}
			goroutines := goroutinesIn(dump())
			if standing == busyLimit || isBlocked(goroutines) {
				stalled(fmt.Sprintf("virtual time has stood still for %s, because %s\n\n%s",
					standing, cause(goroutines), format(goroutines)))
				return
			}
		}
	}()
	return func() {
		close(stopped)
		w.Beat()
	}
}

// isBlocked reports whether a goroutine holds up virtual time, and none works. A large cluster can take seconds from
// one beat to the next, and if all its goroutines wait durably just then, its clock is about to advance.
func isBlocked(goroutines []goroutine) bool {
	return slices.ContainsFunc(goroutines, goroutine.stopsTime) && !slices.ContainsFunc(goroutines, goroutine.isBusy)
}

func (g goroutine) isBusy() bool { return strings.HasPrefix(g.state, "run") || g.state == "syscall" }

// cause explains the state of the goroutine that is shown first.
func cause(goroutines []goroutine) string {
	var first goroutine
	if len(goroutines) > 0 {
		first = slices.MinFunc(goroutines, byRank)
	}
	switch {
	case strings.Contains(first.state, "Mutex") && !Installed():
		return "a goroutine waits for a lock, which needs the hooks for virtual time if its holder is paused or waits"
	case first.state == "IO wait" || first.state == "syscall":
		return "a goroutine waits for a real socket, file or process"
	case strings.HasPrefix(first.state, "chan") || first.state == "select":
		return "a goroutine waits for a channel that was made outside the simulation, such as in a package variable"
	case first.isBusy():
		return "a goroutine never waits"
	}
	return "a goroutine waits for something outside the simulation"
}
