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
			stall := w.check(int64(min(elapsed, c.advancesFor)))
			if stall != nil {
				explanation = stall.Explanation
			}
			if elapsed%c.beatsEvery == 0 {
				w.Beat()
			}
		}
		if elapsed != c.endsAfter || !strings.Contains(explanation, c.says) {
			t.Errorf("%s: ended after %s with %q, want %s and %q", name, elapsed, explanation, c.endsAfter, c.says)
		}
	}
}

func TestAStallNamesOnlyTheNodeThatHoldsUpVirtualTime(t *testing.T) {
	sleeper := "goroutine 5 [sleep (durable), synctest bubble 1, node n1]:\ntime.Sleep()\n\n"
	reader := "goroutine 7 [IO wait, synctest bubble 1, paused node n2]:\nmain.read()\n\n"
	worker := "goroutine 9 [runnable, synctest bubble 1, node n3]:\nmain.work()\n\n"
	for _, c := range []struct {
		stall         *Stall
		process, says string
	}{
		{standstill(goroutinesIn(sleeper+reader), blockedLimit), "n2", "the goroutine 7 of paused node n2 waits for a real"},
		{standstill(goroutinesIn(sleeper+worker), busyLimit), "n3", "the goroutine 9 of node n3 never waits\n"},
		{standstill(goroutinesIn(sleeper), busyLimit), "", "because a goroutine waits for something outside"},
		{crawl(goroutinesIn(sleeper + worker)), "", "at the end the goroutine 9 of node n3 was working\n"},
		{crawl(goroutinesIn(sleeper)), "", "hardly ever wait\n"},
	} {
		if c.stall.Process != c.process || !strings.Contains(c.stall.Explanation, c.says) {
			t.Errorf("got %+v, want %q and %q", c.stall, c.process, c.says)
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
