package tally

import (
	"slices"
	"testing"

	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestEachCaveatAndKindOfWarningOfAWorkerReachesTheSummaryOnce(t *testing.T) {
	firstSlow := rundir.Warning{Kind: "slow", Text: "n1 was slow"}
	secondSlow := rundir.Warning{Kind: "slow", Text: "n2 was slow"}
	states := rundir.Warning{Kind: "states", Text: "the states differ"}
	var worker Tally
	worker.Heed(Test{Caveats: []string{"not compared"}, Warnings: []rundir.Warning{firstSlow, secondSlow, states}})
	var part results.Exploration
	worker.Conclude(&part)
	// The summary already has the caveat among the notes of the worker, and must not add it again.
	all := results.Exploration{Notes: part.Notes}
	sum := Of(&part)
	sum.Conclude(&all)
	wantWarnings := []rundir.Warning{firstSlow, states}
	if !slices.Equal(all.FirstWarnings, wantWarnings) {
		t.Errorf("the first warnings are %v, want %v", all.FirstWarnings, wantWarnings)
	}
	wantCaveats := []string{"not compared"}
	if !slices.Equal(all.Caveats, wantCaveats) {
		t.Errorf("the caveats are %q, want %q", all.Caveats, wantCaveats)
	}
	if !slices.Equal(all.Notes, wantCaveats) {
		t.Errorf("the notes are %q, want %q", all.Notes, wantCaveats)
	}
}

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
