package tally

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// guess is the result of a run that has set a possible violation aside.
var guess = checkers.Result{Checker: aside.Name, Verdict: checkers.Unknown, Summary: "add a line"}

func TestAGuessMakesASearchUnknown(t *testing.T) {
	got := Classify(&rundir.Judgement{Results: []checkers.Result{guess}}).Obstacle
	if got.Status != rundir.StatusUnknown {
		t.Errorf("the obstacle has the status %s, want %s", got.Status, rundir.StatusUnknown)
	}
	if !strings.Contains(got.Reason, guess.Summary) {
		t.Errorf("the reason is %q, want it to contain %q", got.Reason, guess.Summary)
	}
}

func TestAGuessOfAnInterruptedTestIsNoObstacle(t *testing.T) {
	got := Classify(&rundir.Judgement{Kind: rundir.KindInterrupted, Results: []checkers.Result{guess}})
	if got.Obstacle.Status != rundir.StatusValid {
		t.Errorf("the obstacle is %+v, want none", got.Obstacle)
	}
	if got.Outcome != Undecided {
		t.Errorf("the outcome is %d, want %d (undecided)", got.Outcome, Undecided)
	}
}
