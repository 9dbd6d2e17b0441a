package processes

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestEachExcuseOfAnExitHasABeginningAndAnEnd(t *testing.T) {
	type events = []histories.Event
	const stops, stale, diskError = "panic: cannot write the log", "panic: stale members", "panic: sync: input/output error"
	inject, missed := checktest.StepEvent(5, "disk", histories.Inject), checktest.StepEvent(7, "disk", histories.Missed)
	heal, healed := checktest.StepEvent(7, "disk", histories.Heal), checktest.StepEvent(9, "disk", histories.Healed)
	remove, removed := checktest.StepEvent(5, "remove", histories.Inject), checktest.StepEvent(9, "remove", histories.Healed)
	requested, givenUp := checktest.StepEvent(5, "remove", histories.Inject), checktest.StepEvent(6, "remove", histories.Missed)
	requested.Fault.Params = map[string]string{"give-up-after": "1s"}
	for name, c := range map[string]struct {
		events events
		want   checkers.Verdict
	}{
		"just before a fault":              {events{checktest.ExitEvent(4.999, 2, stops), inject, heal, healed}, checkers.Invalid},
		"while it is healed":               {events{inject, heal, checktest.ExitEvent(8.999, 2, stops), healed}, checkers.Valid},
		"just after it":                    {events{inject, heal, healed, checktest.ExitEvent(9.001, 2, stops)}, checkers.Invalid},
		"its error is noticed late":        {events{inject, heal, healed, checktest.ExitEvent(10.9, 2, diskError)}, checkers.Valid},
		"it shuts down slowly":             {events{inject, heal, healed, checktest.ExitEvent(60, 2, diskError)}, checkers.Valid},
		"its successor has the error":      {events{inject, checktest.ExitEvent(6, 2, stops), heal, healed, checktest.ExitEvent(11.1, 2, diskError)}, checkers.Invalid},
		"a bug after a line with an error": {events{inject, heal, healed, checktest.ExitEvent(9.1, 2, "panic: index out of range", "input/output error")}, checkers.Invalid},
		"it could not be healed":           {events{inject, heal, checktest.StepEvent(9, "disk", histories.Stuck), checktest.ExitEvent(500, 2, stops)}, checkers.Valid},
		"while a failed step is undone":    {events{inject, missed, heal, checktest.ExitEvent(8.999, 2, stops), healed}, checkers.Valid},
		"just after it was undone":         {events{inject, missed, heal, healed, checktest.ExitEvent(9.001, 2, stops)}, checkers.Invalid},
		"a step that never began":          {events{missed, checktest.ExitEvent(7, 2, stops)}, checkers.Invalid},
		"old history, before the failure":  {events{inject, checktest.ExitEvent(6.999, 2, stops), missed}, checkers.Valid},
		"old history, restarted by undo":   {events{inject, missed, checktest.ExitEvent(7.2, 2, stops), checktest.StatusEvent(8, true)}, checkers.Valid},
		"old history, never restarted":     {events{inject, missed, checktest.ExitEvent(7.2, 2, stops), checktest.StatusEvent(8, false)}, checkers.Invalid},
		"old history, much later":          {events{inject, missed, checktest.ExitEvent(500, 2, stops), checktest.StatusEvent(501, true)}, checkers.Invalid},
		"shutdown while removed":           {events{remove, checktest.ExitEvent(8.999, 0), removed}, checkers.Valid},
		"shutdown just after that":         {events{remove, removed, checktest.ExitEvent(9.001, 0)}, checkers.Invalid},
		"shutdown after giving up":         {events{requested, givenUp, removed, checktest.ExitEvent(20, 0)}, checkers.Valid},
		"a panic after giving up":          {events{requested, givenUp, removed, checktest.ExitEvent(20, 2, stops)}, checkers.Invalid},
		"stale members after the step":     {events{remove, removed, checktest.ExitEvent(12, 2, stale)}, checkers.Valid},
		"stale members just after joining": {events{remove, removed, checktest.StatusEvent(12, true), checktest.ExitEvent(12.001, 2, stale)}, checkers.Invalid},
		"it answered before its removal":   {events{remove, checktest.StatusEvent(5.1, true), checktest.StatusEvent(6, false), checktest.ExitEvent(7, 2, stale)}, checkers.Valid},
	} {
		var log string
		for _, e := range c.events {
			if e.Exit != nil {
				log = strings.Join(e.Exit.Tail, "\n")
			}
		}
		run := checktest.ExcusedRun(t, log, c.events)
		if r := new(Exits).Check(t.Context(), run); r.Verdict != c.want {
			t.Errorf("%s: exits: %s: %s", name, r.Verdict, r.Summary)
		} else if r.Verdict == checkers.Valid && strings.Contains(r.Summary, "unexpected") {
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
		return checktest.ObservedEvent(at, histories.Event{F: histories.CrashLogged, Since: checktest.Second(since)})
	}
	inject, healed := checktest.StepEvent(5, "disk", histories.Inject), checktest.StepEvent(9, "disk", histories.Healed)
	read := checktest.ObservedEvent(20, histories.Event{F: histories.LogRead, Since: checktest.Second(19.9)})
	for name, c := range map[string]struct {
		log    string
		events events
		want   checkers.Verdict
	}{
		"just before":                {one, events{crash(4.7, 4.9), inject, healed, read}, checkers.Invalid},
		"inside":                     {one, events{inject, crash(6, 6.2), healed, read}, checkers.Valid},
		"inside, but seen later":     {one, events{inject, healed, crash(8.9, 15), read}, checkers.Valid},
		"just after":                 {one, events{inject, healed, crash(9.001, 9.2), read}, checkers.Invalid},
		"inside, and again after":    {two, events{inject, crash(6, 6.2), checktest.ExitEvent(6.3, 2, one), healed, crash(10, 10.2), read}, checkers.Invalid},
		"inside, and at shutdown":    {two, events{inject, crash(6, 6.2), checktest.ExitEvent(6.3, 2, one), healed, read}, checkers.Invalid},
		"twice inside":               {two, events{inject, crash(6, 6.2), crash(7, 7.2), healed, read}, checkers.Valid},
		"at an unknown time":         {one, events{inject, healed}, checkers.Unknown},
		"while the fault still acts": {one, events{inject, read}, checkers.Valid},
	} {
		if r := new(Logs).Check(t.Context(), checktest.ExcusedRun(t, c.log, c.events)); r.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
	cut := checktest.ExcusedRun(t, one, nil)
	cut.HistoryCut = true
	if r := new(Logs).Check(t.Context(), cut); r.Verdict != checkers.Unknown {
		t.Errorf("the fault may be missing from the history: %s: %s", r.Verdict, r.Summary)
	}
}

func TestManyExcusedPanicsDoNotHideADataRace(t *testing.T) {
	panics := strings.Repeat("panic: disk full"+strings.Repeat("\n", logLinesAfter+1), 2*maxLogLines)
	run := checktest.ExcusedRun(t, panics+"WARNING: DATA RACE", []histories.Event{checktest.StepEvent(5, "disk", histories.Inject)})
	if r := new(Logs).Check(t.Context(), run); r.Verdict != checkers.Invalid || !strings.Contains(r.Summary, "DATA RACE") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}
