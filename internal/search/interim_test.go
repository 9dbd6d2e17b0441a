package search

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestASearchPublishesItsResultEveryFewSecondsAndAtEachNewViolation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var published []*results.Exploration
		l := newLedger(&subject.Subject{Runner: harness.Runner{}, Budget: time.Minute, Started: time.Now()}, Options{
			Interim: func(e *results.Exploration) { published = append(published, e) },
		})
		l.result.Dir = t.TempDir()
		l.tally.Add(tally.Passed, 3)
		l.publishInterim()
		l.publishInterim()
		time.Sleep(interimInterval)
		l.publishInterim()
		l.tally.Add(tally.Violation, 1)
		l.result.Failures = []results.Failure{{Title: "Stale read", Tests: 1, Run: new(results.Run)}}
		l.publishInterim()
		got := lists.Map(published, func(e *results.Exploration) string { return e.Verdict + ": " + e.Headline })
		want := []string{
			"unknown: No violation in 3 tests so far, after 0 s of 60 s",
			"unknown: No violation in 3 tests so far, after 5 s of 60 s",
			"invalid: 1 failure in 4 tests so far, after 5 s of 60 s",
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		saved, err := publish.LoadSearch(l.result.Dir)
		if err != nil || !saved.InProgress || len(saved.Failures) != 1 || l.tally.Obstacle() != "" {
			t.Errorf("the record is %+v (%v), and the search has the obstacle %q", saved, err, l.tally.Obstacle())
		}
	})
}

func TestTheSearchOfANightStopsOnlyAtAFailureThatTheNightLacks(t *testing.T) {
	l := newLedger(new(subject.Subject), Options{After: &results.Rotation{Reported: []results.Symptom{{Kind: "stale-read"}}}})
	for _, kind := range []string{"stale-read", "lost-write"} {
		l.result.Failures = append(l.result.Failures, results.Failure{Kind: kind})
		if got := l.hasFoundEnough(); got != (kind == "lost-write") {
			t.Errorf("after a %s it stops: %t", kind, got)
		}
	}
}

func TestAnUndecidedViolationIsKeptOnceAndIsNoFailure(t *testing.T) {
	l := newLedger(&subject.Subject{Runner: harness.Runner{}}, Options{})
	judged := []checkers.Result{{Checker: "linearizability", Verdict: checkers.Invalid}}
	for _, want := range []bool{true, false} {
		o := &trial.Outcome{
			Judgement: &rundir.Judgement{Kind: "stale-read", Results: judged}, Run: &results.Run{Dir: t.TempDir()},
			Ignored: true, Doubt: "the release had no time",
		}
		if isKept := l.keepUndecidedFailure(o); isKept != want {
			t.Errorf("its run is kept: %t, want %t", isKept, want)
		}
	}
	if s := l.result.Suspects; len(s) != 1 || s[0].Tests != 2 || s[0].Doubt == "" || len(l.result.Failures) > 0 {
		t.Errorf("the result is %+v", l.result)
	}
}
