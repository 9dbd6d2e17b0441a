package tally

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

func TestAGuessMakesASearchUnknownUnlessItsControlWasCutOff(t *testing.T) {
	guess := checkers.Result{Checker: aside.Name, Verdict: checkers.Unknown, Summary: "add a line"}
	j := &rundir.Judgement{Results: []checkers.Result{guess}}
	if got := Classify(j).Obstacle; got.Status != rundir.StatusUnknown || !strings.Contains(got.Reason, "add a line") {
		t.Errorf("a guess has the obstacle %+v, want unknown with the summary of the guess", got)
	}
	j.Kind = rundir.KindInterrupted
	if got := Classify(j); got.Obstacle.Status != rundir.StatusValid || got.Outcome != Undecided {
		t.Errorf("an interrupted test is %+v, want it undecided and without an obstacle", got)
	}
}
