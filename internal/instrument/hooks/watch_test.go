package hooks

import "testing"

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
