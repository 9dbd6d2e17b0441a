package operations

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestAnErrorOfTheOperatingSystemIsExpectedOnlyAroundItsFault(t *testing.T) {
	for at, want := range map[float64]checkers.Verdict{4: checkers.Unknown, 6: checkers.Valid, 10.9: checkers.Valid, 11.1: checkers.Unknown} {
		var l checktest.Timeline
		invoke := histories.Event{F: "read", Node: "n2"}
		failure := histories.Event{Type: histories.Info, F: "read", Node: "n2", Error: "input/output error"}
		l.At(at, invoke)
		l.At(at+0.01, failure)
		run := checktest.ExcusedRun(t, "", append(l.Events, checktest.StepEvent(5, "disk", histories.Inject), checktest.StepEvent(9, "disk", histories.Healed)))
		run.History = run.History[1:]
		if r := (&Errors{Documented: func(string) bool { return false }}).Check(t.Context(), run); r.Verdict != want {
			t.Errorf("at %v s: %s: %s", at, r.Verdict, r.Summary)
		}
	}
}
