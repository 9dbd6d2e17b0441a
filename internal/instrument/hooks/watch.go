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
	// slowLimit is the real time that may pass between two heartbeats while virtual time still advances. Computing takes
	// no virtual time, so correct nodes that work through a backlog of large messages can need more than busyLimit.
	slowLimit = 2 * time.Minute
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

	// sinceBeat counts the checks since the last heartbeat, and sinceAdvance those since virtual time last advanced.
	sinceBeat, sinceAdvance atomic.Int64
	// lastStep is the virtual time at which a process had last run, as the previous check saw it.
	lastStep atomic.Int64
	disabled atomic.Bool
}

// Disable turns the watchdog off. That is needed under a debugger, where virtual time can stand still indefinitely.
func (w *Watchdog) Disable() { w.disabled.Store(true) }

// Beat tells the watchdog that virtual time is advancing. Pass it to [Heartbeat].
func (w *Watchdog) Beat() {
	w.sinceBeat.Store(0)
	w.sinceAdvance.Store(0)
}

// Standing returns approximately how long virtual time has stood still.
func (w *Watchdog) Standing() time.Duration { return time.Duration(w.sinceAdvance.Load()) * beatEvery }

// Stall says why virtual time does not advance.
type Stall struct {
	// Explanation is a sentence, which the stacks of the bubble follow. The responsible goroutines come first.
	Explanation string
	// Process is the name of the process whose goroutine holds up virtual time. It is empty if none is known to do so.
	Process string
}

// Watch starts the watchdog, and must be called outside the bubble. If the heartbeats cease before stop is called, it
// calls stalled once.
func (w *Watchdog) Watch(stalled func(Stall)) (stop func()) {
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
			stall := w.check(timeOfLastStep())
			if stall != nil {
				stalled(*stall)
				return
			}
		}
	}()
	return func() {
		close(stopped)
		w.Beat()
	}
}

// timeOfLastStep returns the virtual time in nanoseconds at which a process last ran. Without the hooks it returns 0,
// so that only the heartbeats show that time advances.
func timeOfLastStep() int64 {
	if !Installed() {
		return 0
	}
	return patched.CapsizeLastStep()
}

// check counts one check, and returns why the test must end, or nil if it may continue.
func (w *Watchdog) check(lastStep int64) *Stall {
	if w.lastStep.Swap(lastStep) != lastStep {
		w.sinceAdvance.Store(0)
	}
	standing := time.Duration(w.sinceAdvance.Add(1)) * beatEvery
	withoutBeat := time.Duration(w.sinceBeat.Add(1)) * beatEvery
	if w.disabled.Load() {
		return nil
	}
	if withoutBeat == slowLimit {
		return crawl(goroutinesIn(dump()))
	}
	if standing != blockedLimit && standing != busyLimit {
		return nil
	}
	goroutines := goroutinesIn(dump())
	if standing == blockedLimit && !isBlocked(goroutines) {
		return nil
	}
	return standstill(goroutines, standing)
}

// crawl explains a clock that advances too slowly. One look cannot show which process works most, so it blames none.
func crawl(goroutines []goroutine) *Stall {
	text := fmt.Sprintf("virtual time has advanced by less than %s in %s, because the nodes hardly ever wait",
		beatEvery, slowLimit)
	if g := likeliest(goroutines); g.isBusy() {
		text += "; at the end " + g.String() + " was working"
	}
	return &Stall{Explanation: text + "\n\n" + format(goroutines)}
}

// standstill explains a clock that has not advanced at all for some time.
func standstill(goroutines []goroutine, standing time.Duration) *Stall {
	g := likeliest(goroutines)
	text := fmt.Sprintf("virtual time has stood still for %s, because %s %s", standing, g, g.hindrance())
	return &Stall{Explanation: text + "\n\n" + format(goroutines), Process: g.process()}
}

// likeliest returns the first of the goroutines that hold up virtual time, or zero if none does.
func likeliest(goroutines []goroutine) goroutine {
	if !slices.ContainsFunc(goroutines, goroutine.stopsTime) {
		return goroutine{}
	}
	return slices.MinFunc(goroutines, byRank)
}

// isBlocked reports whether some goroutine holds up virtual time while none is busy. It is not enough that none is
// busy: a large cluster can take seconds between two heartbeats, and if all its goroutines happen to be durably
// blocked, its clock is about to advance.
func isBlocked(goroutines []goroutine) bool {
	return slices.ContainsFunc(goroutines, goroutine.stopsTime) && !slices.ContainsFunc(goroutines, goroutine.isBusy)
}

func (g goroutine) isBusy() bool { return strings.HasPrefix(g.state, "run") || g.state == "syscall" }

// hindrance says how a goroutine holds up virtual time, judging by its state.
func (g goroutine) hindrance() string {
	switch {
	case strings.Contains(g.state, "Mutex") && !Installed():
		return "waits for a lock, which needs the hooks for virtual time if its holder is paused or waits"
	case g.state == "IO wait" || g.state == "syscall":
		return "waits for a real socket, file or process"
	case strings.HasPrefix(g.state, "chan") || g.state == "select":
		return "waits for a channel that was made outside the simulation, such as in a package variable"
	case g.isBusy():
		return "never waits"
	}
	return "waits for something outside the simulation"
}
