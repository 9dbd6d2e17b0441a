package crashes

import (
	"cmp"
	"strings"
	"testing"
)

// scan returns the last report in a log.
func scan(log string) (last Report) {
	var s Scanner
	for line := range strings.SplitSeq(log, "\n") {
		last = cmp.Or(s.Next(line), last)
	}
	return last
}

const traceback = "Traceback (most recent call last):\n  File \"raft.py\", line 7, in step\n    f(x)\n"

func TestAnErrorThatNoProgramWantsIsFoundAlthoughItWasCaught(t *testing.T) {
	inJSON := strings.NewReplacer("\n", `\n`, `"`, `\"`).Replace
	for log, want := range map[string]Report{
		"http: panic serving 10.0.0.1:4711: runtime error: invalid memory address or nil pointer dereference": SurvivedError,
		`{"level":"error","msg":"recovered","panic":"runtime error: index out of range [3] with length 2"}`:   SurvivedError,
		"http: panic serving 10.0.0.1:4711: net/http: abort Handler":                                          "",

		"ERROR handler failed\njava.lang.NullPointerException: leader\n\tat Raft.step(Raft.java:7)": SurvivedError,
		"ERROR handler failed\nCaused by: java.lang.AssertionError":                                 SurvivedError,
		"ERROR handler failed\njava.io.IOException: Broken pipe\n\tat Raft.send(Raft.java:9)":       "",

		"retry policy: abortOn=[java.lang.NullPointerException, java.lang.ClassCastException]": "",

		`{"err": {"type": "TypeError", "message": "Cannot read properties of undefined (reading 'term')"}}`:     SurvivedError,
		"ERROR:root:failed: 'NoneType' object has no attribute 'term'":                                          SurvivedError,
		"Exception ignored in: <function close>\n" + traceback + "TypeError: 'NoneType' object is not callable": LoggedException,

		"task failed: called `Option::unwrap()` on a `None` value":        SurvivedError,
		"TypeError: Cannot read properties of undefined (reading 'term')": SurvivedError,
		"TypeError: fetch failed":                                         "",

		traceback + "AttributeError: 'NoneType' object has no attribute 'term'":           SurvivedError,
		`{"msg": "` + inJSON(traceback+"AttributeError: no term") + `"}`:                  SurvivedError,
		"the client sent TypeError: bad value":                                            "",
		traceback + "    raise TypeError(text)\nConnectionResetError: reset":              "",
		traceback + "KeyError: 'n4'":                                                      LoggedException,
		"Exception in thread Thread-1:\n" + traceback + "KeyError: 'n4'":                  SurvivedError,
		"Exception ignored in: <function close>\n" + traceback + "AttributeError: closed": LoggedException,
	} {
		if got := scan(log); got != want {
			t.Errorf("the report is %q, want %q:\n%s", got, want, log)
		}
	}
}

func FuzzScanner(f *testing.F) {
	f.Add(traceback + "KeyError: 1\n\n" + handlerHeading)
	f.Fuzz(func(t *testing.T, log string) {
		if !strings.HasSuffix(log, "\x1b") && scan(log+"\npanic: boom") != Panic {
			t.Errorf("%q hides the panic after it", log)
		}
	})
}
