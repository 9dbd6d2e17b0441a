package hooks

import (
	"strings"
	"testing"
	"time"
)

func TestVirtualTimeIsBlockedOnlyIfAGoroutineHoldsItUpAndNoneWorks(t *testing.T) {
	durable := goroutine{state: "select (durable)"}
	outside := goroutine{state: "IO wait"}
	for name, c := range map[string]struct {
		goroutines []goroutine
		want       bool
	}{
		"one waits for a real socket": {[]goroutine{durable, outside}, true},
		"another one works meanwhile": {[]goroutine{outside, {state: "runnable"}}, false},
		"all wait for the next timer": {[]goroutine{{state: "synctest.Run (durable)"}, durable}, false},
	} {
		if got := isBlocked(c.goroutines); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestTheWatchdogWaitsLongerWhileVirtualTimeStillAdvances(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		advancesFor, beatsEvery time.Duration
		endsAfter               time.Duration
		says                    string
	}{
		"a standstill":       {0, never, busyLimit, "has stood still for 10s"},
		"a later standstill": {time.Minute + beatEvery, never, time.Minute + busyLimit, "has stood still for 10s"},
		"an endless flood":   {never, never, slowLimit, "has advanced by less than 100ms"},
		"long backlogs":      {never, slowLimit / 2, never, ""},
	} {
		var w Watchdog
		var elapsed time.Duration
		var explanation string
		for explanation == "" && elapsed < never {
			elapsed += beatEvery
			explanation = w.check(int64(min(elapsed, c.advancesFor)))
			if elapsed%c.beatsEvery == 0 {
				w.Beat()
			}
		}
		if elapsed != c.endsAfter || !strings.Contains(explanation, c.says) {
			t.Errorf("%s: ended after %s with %q, want %s and %q", name, elapsed, explanation, c.endsAfter, c.says)
		}
	}
}

func TestHookedLastStepFollowsVirtualTimeBetweenHeartbeats(t *testing.T) {
	hooked(t, func(p, _ *Process) {
		want := time.Now().Add(time.Microsecond).UnixNano()
		p.Go(func() { time.Sleep(time.Microsecond) })
		time.Sleep(time.Millisecond)
		if got := timeOfLastStep(); got != want {
			t.Errorf("the last step was at %d, want %d", got, want)
		}
	})
}
