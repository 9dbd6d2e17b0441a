package service

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestSilenceAfterALossIsNoEvidence(t *testing.T) {
	for since, want := range map[float64]checkers.Verdict{6: checkers.Unknown, 30: checkers.Invalid} {
		var l checktest.Timeline
		l.Asks("n1", 5, 6, histories.OK, true)
		l.Asks("n2", 6, 7, histories.OK, true)
		l.Asks("n3", 7, 18, histories.Info, true)
		l.Lose(40, since, "n3")
		if result := checktest.Judged(t, &Liveness{Bound: 10 * time.Second}, l.Events); result.Verdict != want {
			t.Errorf("lost since %.0f s: %s: %s", since, result.Verdict, result.Summary)
		}
	}
}
