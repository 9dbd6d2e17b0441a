package checkers

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func second(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// stepEvent is a phase of step 1 on n1. A process may exit under the fault disk.
func stepEvent(seconds float64, name string, phase histories.Phase) histories.Event {
	return histories.Event{Time: second(seconds), Process: histories.Nemesis, Type: histories.Info, Fault: &histories.Fault{
		ID: 1, Name: name, Phase: phase, Nodes: []string{"n1"}, MayEnd: name == "disk",
	}}
}

// observedEvent is an event of the observer about n1.
func observedEvent(seconds float64, e histories.Event) histories.Event {
	e.Time, e.Process, e.Type, e.Node = second(seconds), histories.Observer, histories.Info, "n1"
	return e
}

func exitEvent(seconds float64, code int, tail ...string) histories.Event {
	return observedEvent(seconds, histories.Event{F: histories.Exited, Exit: &histories.Exit{Code: code, Tail: tail}})
}

func statusEvent(seconds float64, up bool) histories.Event {
	return observedEvent(seconds, histories.Event{F: "status", Status: &histories.Status{Up: up}})
}

// excusedRun is a run with a log and with these events after a first operation.
func excusedRun(t *testing.T, log string, events []histories.Event) *Run {
	t.Helper()
	run := logged(t, log)
	run.Faults, run.JoinErrors = effects, regexp.MustCompile("stale members")
	run.History = append([]histories.Event{{F: "read", Node: "n1"}}, events...)
	return run
}

func TestEachExcuseOfAnExitHasABeginningAndAnEnd(t *testing.T) {
	type events = []histories.Event
	const stops, stale, diskError = "panic: cannot write the log", "panic: stale members", "panic: sync: input/output error"
	inject, missed := stepEvent(5, "disk", histories.Inject), stepEvent(7, "disk", histories.Missed)
	heal, healed := stepEvent(7, "disk", histories.Heal), stepEvent(9, "disk", histories.Healed)
	remove, removed := stepEvent(5, "remove", histories.Inject), stepEvent(9, "remove", histories.Healed)
	requested, givenUp := stepEvent(5, "remove", histories.Inject), stepEvent(6, "remove", histories.Missed)
	requested.Fault.Params = map[string]string{"give-up-after": "1s"}
	for name, c := range map[string]struct {
		events events
		want   Verdict
	}{
		"just before a fault":              {events{exitEvent(4.999, 2, stops), inject, heal, healed}, Invalid},
		"while it is healed":               {events{inject, heal, exitEvent(8.999, 2, stops), healed}, Valid},
		"just after it":                    {events{inject, heal, healed, exitEvent(9.001, 2, stops)}, Invalid},
		"its error is noticed late":        {events{inject, heal, healed, exitEvent(10.9, 2, diskError)}, Valid},
		"its error comes too late":         {events{inject, heal, healed, exitEvent(11.1, 2, diskError)}, Invalid},
		"a bug after a line with an error": {events{inject, heal, healed, exitEvent(9.1, 2, "panic: index out of range", "input/output error")}, Invalid},
		"it could not be healed":           {events{inject, heal, stepEvent(9, "disk", histories.Stuck), exitEvent(500, 2, stops)}, Valid},
		"while a failed step is undone":    {events{inject, missed, heal, exitEvent(8.999, 2, stops), healed}, Valid},
		"just after it was undone":         {events{inject, missed, heal, healed, exitEvent(9.001, 2, stops)}, Invalid},
		"a step that never began":          {events{missed, exitEvent(7, 2, stops)}, Invalid},
		"old history, before the failure":  {events{inject, exitEvent(6.999, 2, stops), missed}, Valid},
		"old history, restarted by undo":   {events{inject, missed, exitEvent(7.2, 2, stops), statusEvent(8, true)}, Valid},
		"old history, never restarted":     {events{inject, missed, exitEvent(7.2, 2, stops), statusEvent(8, false)}, Invalid},
		"old history, much later":          {events{inject, missed, exitEvent(500, 2, stops), statusEvent(501, true)}, Invalid},
		"shutdown while removed":           {events{remove, exitEvent(8.999, 0), removed}, Valid},
		"shutdown just after that":         {events{remove, removed, exitEvent(9.001, 0)}, Invalid},
		"shutdown after giving up":         {events{requested, givenUp, removed, exitEvent(20, 0)}, Valid},
		"a panic after giving up":          {events{requested, givenUp, removed, exitEvent(20, 2, stops)}, Invalid},
		"stale members after the step":     {events{remove, removed, exitEvent(12, 2, stale)}, Valid},
		"stale members just after joining": {events{remove, removed, statusEvent(12, true), exitEvent(12.001, 2, stale)}, Invalid},
		"it answered before its removal":   {events{remove, statusEvent(5.1, true), statusEvent(6, false), exitEvent(7, 2, stale)}, Valid},
	} {
		var log string
		for _, e := range c.events {
			if e.Exit != nil {
				log = strings.Join(e.Exit.Tail, "\n")
			}
		}
		run := excusedRun(t, log, c.events)
		if r := new(Exits).Check(t.Context(), run); r.Verdict != c.want {
			t.Errorf("%s: exits: %s: %s", name, r.Verdict, r.Summary)
		} else if r.Verdict == Valid && strings.Contains(r.Summary, "unexpected") {
			t.Errorf("%s: %s", name, r.Summary)
		}
		if r := new(Logs).Check(t.Context(), run); log != "" && r.Verdict != c.want {
			t.Errorf("%s: logs: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestAPanicWithoutAnExitIsExcusedOnlyInsideItsWindow(t *testing.T) {
	type events = []histories.Event
	const one = "panic: a write failed"
	two := one + strings.Repeat("\nframe", logLinesAfter) + "\npanic: a sync failed"
	crash := func(since, at float64) histories.Event {
		return observedEvent(at, histories.Event{F: histories.CrashLogged, Since: second(since)})
	}
	inject, healed := stepEvent(5, "disk", histories.Inject), stepEvent(9, "disk", histories.Healed)
	read := observedEvent(20, histories.Event{F: histories.LogRead, Since: second(19.9)})
	for name, c := range map[string]struct {
		log    string
		events events
		want   Verdict
	}{
		"just before":                {one, events{crash(4.7, 4.9), inject, healed, read}, Invalid},
		"inside":                     {one, events{inject, crash(6, 6.2), healed, read}, Valid},
		"inside, but seen later":     {one, events{inject, healed, crash(8.9, 15), read}, Valid},
		"just after":                 {one, events{inject, healed, crash(9.001, 9.2), read}, Invalid},
		"inside, and again after":    {two, events{inject, crash(6, 6.2), exitEvent(6.3, 2, one), healed, crash(10, 10.2), read}, Invalid},
		"inside, and at shutdown":    {two, events{inject, crash(6, 6.2), exitEvent(6.3, 2, one), healed, read}, Invalid},
		"twice inside":               {two, events{inject, crash(6, 6.2), crash(7, 7.2), healed, read}, Valid},
		"at an unknown time":         {one, events{inject, healed}, Unknown},
		"while the fault still acts": {one, events{inject, read}, Valid},
	} {
		if r := new(Logs).Check(t.Context(), excusedRun(t, c.log, c.events)); r.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
	cut := excusedRun(t, one, nil)
	cut.HistoryCut = true
	if r := new(Logs).Check(t.Context(), cut); r.Verdict != Unknown {
		t.Errorf("the fault may be missing from the history: %s: %s", r.Verdict, r.Summary)
	}
}

func TestManyExcusedPanicsDoNotHideADataRace(t *testing.T) {
	panics := strings.Repeat("panic: disk full"+strings.Repeat("\n", logLinesAfter+1), 2*maxLogLines)
	run := excusedRun(t, panics+"WARNING: DATA RACE", []histories.Event{stepEvent(5, "disk", histories.Inject)})
	if r := new(Logs).Check(t.Context(), run); r.Verdict != Invalid || !strings.Contains(r.Summary, "DATA RACE") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestAnErrorOfTheOperatingSystemIsExpectedOnlyAroundItsFault(t *testing.T) {
	for at, want := range map[float64]Verdict{4: Unknown, 6: Valid, 10.9: Valid, 11.1: Unknown} {
		var l timeline
		invoke := histories.Event{F: "read", Node: "n2"}
		failure := histories.Event{Type: histories.Info, F: "read", Node: "n2", Error: "input/output error"}
		l.at(at, invoke)
		l.at(at+0.01, failure)
		run := excusedRun(t, "", append(l.events, stepEvent(5, "disk", histories.Inject), stepEvent(9, "disk", histories.Healed)))
		run.History = run.History[1:]
		if r := (&Errors{Documented: func(string) bool { return false }}).Check(t.Context(), run); r.Verdict != want {
			t.Errorf("at %v s: %s: %s", at, r.Verdict, r.Summary)
		}
	}
}

func TestAKillAtALimitDoesNotExcuseLaterSilence(t *testing.T) {
	for at, want := range map[float64]Verdict{2: Invalid, 0.5: Unknown} {
		var l timeline
		killed := observedEvent(0, histories.Event{F: histories.Exited, Exit: &histories.Exit{Signal: "SIGKILL"}})
		if at < 1 {
			l.at(at, killed)
		}
		l.at(1, stepEvent(0, "disk", histories.Inject))
		if at > 1 {
			l.at(at, killed)
		}
		l.at(3, stepEvent(0, "disk", histories.Healed))
		l.asks("n2", 5, 6, histories.OK, true)
		l.asks("n3", 6, 7, histories.OK, true)
		l.asks("n1", 7, 18, histories.Info, true)
		if r := judged(t, &Liveness{Bound: 10 * time.Second}, l.events); r.Verdict != want {
			t.Errorf("killed at %v s: %s: %s", at, r.Verdict, r.Summary)
		}
	}
}
