package search

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// startedSearch returns a search that begins now, and is not calibrated.
func startedSearch(cluster string, budget time.Duration) *search {
	of := &subject.Subject{Timing: subject.TimingOf(cluster), Budget: budget, Started: time.Now(), Shard: 1, Shards: 1}
	return newSearchOf(Options{Parallel: 1}, of)
}

func TestOnlyATestThatHasStalledOutlastsTheBudget(t *testing.T) {
	const (
		budget = time.Minute
		never  = time.Hour
		// A cluster that stalls at early has been quiet for longer than minStall at withinBudget.
		early        = budget / 2
		withinBudget = budget - 9*time.Second
		// afterBudget is less than maxProof after the budget, so a stalled test is still running then.
		afterBudget = budget + 9*time.Second
		// updateInterval is the time between the updates of a cluster that serves. It is far below minStall.
		updateInterval = 100 * time.Millisecond
		// tolerance allows for one poll of the watcher, and for the loop below to notice the end.
		tolerance = 2 * stallPoll
	)
	// The cases give the times at which the cluster stalls and recovers, the search stops, and the test must end.
	for name, c := range map[string]struct {
		stalls, recovers, stopped, want time.Duration
		// wantCounted is 1 if the testers must learn of the stall, and 0 otherwise.
		wantCounted int64
		// isStuck is true if the test must be given up.
		isStuck bool
	}{
		"it serves":          {stalls: never, recovers: never, stopped: never, want: budget},
		"it has just paused": {stalls: budget - time.Second, recovers: never, stopped: never, want: budget},
		"it stays stuck": {
			stalls: early, recovers: never, stopped: never,
			want: budget + maxProof, wantCounted: 1, isStuck: true,
		},
		"it recovers after the budget": {
			stalls: early, recovers: afterBudget, stopped: never,
			want: afterBudget, wantCounted: 1,
		},
		"the search stops after the budget": {
			stalls: early, recovers: never, stopped: afterBudget,
			want: afterBudget, wantCounted: 1,
		},
		"the search stops within the budget": {
			stalls: early, recovers: never, stopped: withinBudget,
			want: withinBudget, wantCounted: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				searching, stop := context.WithTimeout(t.Context(), c.stopped)
				defer stop()
				ctx, expire := context.WithTimeout(searching, budget)
				defer expire()
				s := startedSearch("local", budget)
				s.runner.stopped = searching.Done()
				running, done := s.runner.watchStall(ctx)
				var counted int64
				for ; running.Err() == nil; time.Sleep(updateInterval) {
					if now := time.Since(s.subject.Started); now < c.stalls || now >= c.recovers {
						announce.MeterOf(running).Note()
					}
					counted = max(counted, s.runner.stalled.Load())
				}
				done()
				if stuck := errors.Is(context.Cause(running), trial.ErrStuck); stuck != c.isStuck {
					t.Errorf("stuck is %t, want %t", stuck, c.isStuck)
				}
				if took := time.Since(s.subject.Started); took < c.want || took > c.want+tolerance {
					t.Errorf("the test ended after %s, want %s", took, c.want)
				}
				if counted != c.wantCounted {
					t.Errorf("%d tests were counted as stalled, want %d", counted, c.wantCounted)
				}
				if remaining := s.runner.stalled.Load(); remaining != 0 {
					t.Errorf("%d tests count as stalled after the end, want 0", remaining)
				}
			})
		})
	}
}

func TestATestInVirtualTimeIsStuckIfItTakesFarLongerThanTheOthers(t *testing.T) {
	// The keys are the durations of the longest other test. The watched test never ends, and the budget is a minute.
	isStuck := map[time.Duration]bool{
		0:                false, // There is no other test to compare with.
		time.Second:      true,  // The test stalls after minVirtualStall.
		40 * time.Second: false, // The test would stall only after the budget.
	}
	for longest, want := range isStuck {
		t.Run(fmt.Sprintf("longest=%v", longest), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startedSearch("virtual", time.Minute)
				s.runner.longest.Store(int64(longest))
				ctx, expire := context.WithTimeout(t.Context(), s.subject.Budget)
				defer expire()
				running, done := s.runner.watchStall(ctx)
				<-running.Done()
				done()
				if stuck := errors.Is(context.Cause(running), trial.ErrStuck); stuck != want {
					t.Errorf("stuck is %t, want %t", stuck, want)
				}
				if left := s.subject.Left(); (left < 0) != want {
					t.Errorf("the test ended with %s left, want it to outlast the budget: %t", left, want)
				}
			})
		})
	}
}

func TestASlowSupervisedTestIsStuckOnlyIfItsProgressHasEnded(t *testing.T) {
	const budget = time.Hour
	for lastProgress, want := range map[time.Duration]bool{budget: false, budget / 2: true} {
		synctest.Test(t, func(t *testing.T) {
			s := startedSearch("virtual", budget)
			s.runner.longest.Store(int64(time.Second))
			ctx, expire := context.WithTimeout(t.Context(), budget)
			defer expire()
			running, done := s.runner.watchStall(ctx)
			for ; running.Err() == nil; time.Sleep(maxSupervisedPause / 2) {
				if time.Since(s.subject.Started) <= lastProgress {
					announce.MeterOf(running).Note()
				}
			}
			done()
			took := time.Since(s.subject.Started)
			if stuck := errors.Is(context.Cause(running), trial.ErrStuck); stuck != want || took < lastProgress {
				t.Errorf("with progress until %s, the test has ended after %s, and stuck is %t", lastProgress, took, stuck)
			}
		})
	}
}

func TestAnEndlessSimulationIsGivenUpLongBeforeTheBudgetEnds(t *testing.T) {
	// A test is given up after maxVirtualStall, but not before it has taken twice as long as the longest other one.
	for longest, want := range map[time.Duration]time.Duration{time.Second: maxVirtualStall, time.Hour: 2 * time.Hour} {
		t.Run(fmt.Sprintf("longest=%v", longest), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startedSearch("virtual", 1000*time.Hour)
				s.runner.longest.Store(int64(longest))
				running, done := s.runner.watchStall(t.Context())
				<-running.Done()
				done()
				took := time.Since(s.subject.Started)
				if cause := context.Cause(running); !errors.Is(cause, trial.ErrStuck) {
					t.Errorf("the test ended with %v, want %v", cause, trial.ErrStuck)
				}
				if took.Round(time.Second) != want {
					t.Errorf("the test ended after %s, want %s", took, want)
				}
			})
		})
	}
}

func TestASearchIsNotValidIfATestWasStillStuck(t *testing.T) {
	for stuck, want := range map[bool]rundir.Status{false: rundir.StatusValid, true: rundir.StatusUnknown} {
		t.Run(fmt.Sprintf("stuck=%v", stuck), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			// The search needs a majority of decided tests, so that only the last test can keep it from being valid.
			for range 5 {
				s.ledger.record(subjecttest.Ran(t, ""))
			}
			last := subjecttest.Ran(t, "")
			last.Interrupted = true
			last.Stuck = stuck
			const command = "checker run --config last.yaml"
			last.Run.Command = command
			s.ledger.record(last)
			isNamed := strings.Contains(strings.Join(s.ledger.tally.Warnings(), ""), command)
			if got := s.ledger.tally.Verdict(); got.Status != want {
				t.Errorf("the verdict is %v, want %s", got, want)
			}
			if isNamed != stuck {
				t.Errorf("the warnings are %q, want the command in them: %t", s.ledger.tally.Warnings(), stuck)
			}
		})
	}
}
