package service

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestAKillAtALimitDoesNotExcuseLaterSilence(t *testing.T) {
	for at, want := range map[float64]checkers.Verdict{2: checkers.Invalid, 0.5: checkers.Unknown} {
		var l checktest.Timeline
		killed := checktest.ObservedEvent(0, histories.Event{F: histories.Exited, Exit: &histories.Exit{Signal: "SIGKILL"}})
		if at < 1 {
			l.At(at, killed)
		}
		l.At(1, checktest.StepEvent(0, "disk", histories.Inject))
		if at > 1 {
			l.At(at, killed)
		}
		l.At(3, checktest.StepEvent(0, "disk", histories.Healed))
		l.Asks("n2", 5, 6, histories.OK, true)
		l.Asks("n3", 6, 7, histories.OK, true)
		l.Asks("n1", 7, 18, histories.Info, true)
		if r := checktest.Judged(t, &Liveness{Bound: 10 * time.Second}, l.Events); r.Verdict != want {
			t.Errorf("killed at %v s: %s: %s", at, r.Verdict, r.Summary)
		}
	}
}
