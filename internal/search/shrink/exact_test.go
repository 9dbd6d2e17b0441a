package shrink

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/minimize"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// acceptingRunner is a [fakeRunner] for tests that have no valid plan.
type acceptingRunner struct{ fakeRunner }

func (acceptingRunner) Validate(trial.Test) error { return nil }

func TestASupervisedTestIsRepeatedUpToItsViolationOnlyIfNoShortcutFails(t *testing.T) {
	const violation, short, cut = 20 * time.Second, 2 * time.Second, 20050 * time.Millisecond
	lost := &rundir.Judgement{Verdict: "invalid", Kind: "lost-write", Results: []checkers.Result{
		{Checker: "linearizability", Verdict: checkers.Invalid},
	}}
	first := minimize.Case{
		TimeLimit: time.Minute, Steps: []schedule.Step{{At: violation - short/4, Duration: time.Second, Fault: "kill"}},
	}
	failure := minimize.Failure{At: violation, Faults: []minimize.Fault{{Began: first.Steps[0].At, Ended: violation}}}
	for failsFrom, want := range map[time.Duration][]time.Duration{short: {short}, cut: {short, cut}} {
		s := &search{seeded: true, isSupervised: true, prepared: []string{"disk"}, failure: failure, progress: io.Discard}
		s.wanted = recurrence.IdentityOf(lost.Kind, lost.Results)
		s.result.Checker = "linearizability"
		var limits []time.Duration
		s.runner = acceptingRunner{fakeRunner{judge: func(test trial.Test) *rundir.Judgement {
			limit := test.Plan.TimeLimit
			limits = append(limits, limit)
			if hasDisk := slices.Contains(test.Faults.Prepared, "disk"); hasDisk != (limit == cut) {
				t.Errorf("the test of %s is prepared for %q", limit, test.Faults.Prepared)
			}
			if limit < failsFrom {
				return new(rundir.Judgement)
			}
			return lost
		}}}
		got, fails, err := s.repeat(t.Context(), first)
		if err != nil || !fails || got.TimeLimit != failsFrom || s.result.Trials != 1 {
			t.Errorf("got %s after %d trials: %t, %v", got, s.result.Trials, fails, err)
		}
		if failsFrom == cut { // The shortcut has passed, so it is not run again.
			_, _ = s.attempt(t.Context(), minimize.Shortcuts(first, failure)[0], 0)
		}
		if !slices.Equal(limits, want) {
			t.Errorf("the tests have taken %s, want %s", limits, want)
		}
	}
}
