package hooks

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// beatEvery is both the virtual time between two heartbeats and the real time between two checks by the watchdog.
	// The watchdog counts its checks instead of reading a clock, so that a suspended or overloaded machine does not
	// look like a standstill.
	beatEvery = 100 * time.Millisecond
	// blockedLimit and busyLimit say for how much real time virtual time may stand still. The longer busyLimit applies
	// if a goroutine is computing or in a system call, because that can end by itself.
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
	// AtEachCheck, unless it is nil, is called regularly in real time and outside the bubble. It must not block.
	AtEachCheck func()

	// missed counts the checks since the last heartbeat.
	missed   atomic.Int64
	disabled atomic.Bool
}

// Disable turns the watchdog off. That is needed under a debugger, where virtual time can stand still indefinitely.
func (w *Watchdog) Disable() { w.disabled.Store(true) }

// Beat tells the watchdog that virtual time is advancing. Pass it to [Heartbeat].
func (w *Watchdog) Beat() { w.missed.Store(0) }

// Standing returns approximately how long virtual time has stood still.
func (w *Watchdog) Standing() time.Duration { return time.Duration(w.missed.Load()) * beatEvery }

// Watch starts the watchdog, and must be called outside the bubble. If the heartbeats cease before stop is called, it
// calls stalled once, with an explanation and the stacks of the bubble. The responsible goroutines come first.
func (w *Watchdog) Watch(stalled func(explanation string)) (stop func()) {
	w.Beat()
	stopped := make(chan struct{})
	// The ticker is created before the goroutine starts, because the first ticker of a program takes a lock that the
	// timers of the bubble need too. If the goroutine were preempted while holding it, virtual time would pass while
	// they wait, and the same seed would produce a different history.
	looks := time.NewTicker(beatEvery)
	go func() {
		defer looks.Stop()
		for {
			select {
			case <-stopped:
				return
			case <-looks.C:
			}
			if w.AtEachCheck != nil {
				w.AtEachCheck()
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

// isBlocked reports whether some goroutine holds up virtual time while none is busy. It is not enough that none is
// busy: a large cluster can take seconds between two heartbeats, and if all its goroutines happen to be durably
// blocked, its clock is about to advance.
func isBlocked(goroutines []goroutine) bool {
	return slices.ContainsFunc(goroutines, goroutine.stopsTime) && !slices.ContainsFunc(goroutines, goroutine.isBusy)
}

func (g goroutine) isBusy() bool { return strings.HasPrefix(g.state, "run") || g.state == "syscall" }

// cause explains why virtual time stands still, judging by the state of the goroutine that is shown first.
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
