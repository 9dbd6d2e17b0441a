package search

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/activity"
)

func TestOnlyATestThatHasStalledOutlastsTheBudget(t *testing.T) {
	const budget, never = time.Minute, time.Hour
	for name, c := range map[string]struct{ stalls, recovers, stopped, want time.Duration }{
		"it serves":           {never, never, never, budget},
		"it has just paused":  {budget - time.Second, never, never, budget},
		"it stays stuck":      {budget / 2, never, never, budget + maxProof},
		"it recovers":         {budget / 2, budget + 5*time.Second, never, budget + 5*time.Second},
		"the search ends":     {budget / 2, never, budget + 9*time.Second, budget + 9*time.Second},
		"it ends before then": {budget / 2, never, budget - 9*time.Second, budget - 9*time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			searching, stop := context.WithTimeout(t.Context(), c.stopped)
			defer stop()
			ctx, expire := context.WithTimeout(searching, budget)
			defer expire()
			s := &search{
				Options: Options{Budget: budget}, timing: realTime, started: time.Now(), testers: newTesters(1),
				stopped: searching.Done(),
			}
			running, done := s.watchStall(ctx)
			var counted int64
			for ; running.Err() == nil; time.Sleep(100 * time.Millisecond) {
				if now := time.Since(s.started); now < c.stalls || now >= c.recovers {
					activity.Of(running).Note()
				}
				counted = max(counted, s.testers.stalled.Load())
			}
			done()
			if stuck := errors.Is(context.Cause(running), errStuck); stuck != (name == "it stays stuck") {
				t.Errorf("%s: stuck is %t", name, stuck)
			}
			if took := time.Since(s.started); took < c.want || took > c.want+2*stallPoll {
				t.Errorf("%s: the test ended after %s, want %s", name, took, c.want)
			}
			if (counted == 1) != (c.stalls == budget/2) || s.testers.stalled.Load() != 0 {
				t.Errorf("%s: %d had stalled, and %d remain", name, counted, s.testers.stalled.Load())
			}
		})
	}
}

func TestATestInVirtualTimeIsStuckIfItTakesFarLongerThanTheOthers(t *testing.T) {
	for longest, want := range map[time.Duration]bool{0: false, time.Second: true, 40 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			s := &search{
				Options: Options{Budget: time.Minute}, timing: virtualTime, started: time.Now(), testers: newTesters(1),
				longestTest: longest,
			}
			ctx, expire := context.WithTimeout(t.Context(), s.Budget)
			defer expire()
			running, done := s.watchStall(ctx)
			<-running.Done()
			done()
			if stuck := errors.Is(context.Cause(running), errStuck); stuck != want || (s.left() < 0) != want {
				t.Errorf("after tests of up to %s: stuck is %t, with %s left", longest, stuck, s.left())
			}
		})
	}
}

func TestAnEndlessSimulationIsGivenUpLongBeforeTheBudgetEnds(t *testing.T) {
	for longest, want := range map[time.Duration]time.Duration{time.Second: maxVirtualStall, time.Hour: 2 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			s := &search{
				Options: Options{Budget: 1000 * time.Hour}, timing: virtualTime, started: time.Now(), testers: newTesters(1),
				longestTest: longest,
			}
			running, done := s.watchStall(t.Context())
			<-running.Done()
			done()
			if took := time.Since(s.started); !errors.Is(context.Cause(running), errStuck) || took.Round(time.Second) != want {
				t.Errorf("after tests of up to %s: %v after %s", longest, context.Cause(running), took)
			}
		})
	}
}

func TestASearchIsNotValidIfATestWasStillStuck(t *testing.T) {
	for stuck, want := range map[bool]harness.Status{false: harness.StatusValid, true: harness.StatusUnknown} {
		s := calibrated(t, harness.DefaultPlan())
		for range 5 {
			s.record(ran(t, ""))
		}
		last := ran(t, "")
		last.interrupted = true
		last.stuck = stuck
		const command = "checker run --config last.yaml"
		last.run.Command = command
		s.record(last)
		isNamed := strings.Contains(strings.Join(s.tally.Warnings(), ""), command)
		if got := s.tally.Verdict(); got.Status != want || isNamed != stuck {
			t.Errorf("stuck is %t: %v, with the warnings %q", stuck, got, s.tally.Warnings())
		}
	}
}
