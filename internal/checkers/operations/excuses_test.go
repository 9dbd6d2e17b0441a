package operations

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestAnErrorOfTheOperatingSystemIsExpectedOnlyAroundItsFault(t *testing.T) {
	for at, want := range map[float64]check.Verdict{4: check.Unknown, 6: check.Valid, 10.9: check.Valid, 11.1: check.Unknown} {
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
