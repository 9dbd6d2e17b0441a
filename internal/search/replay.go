package search

import (
	"context"
	"errors"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/replay"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// replayAll says of each failure in virtual time whether its test gives the same history in a new process.
func (s *search) replayAll(ctx context.Context) {
	if s.timing.wallClock {
		return
	}
	for i := range s.result.Failures {
		f := &s.result.Failures[i]
		if f.Checker == startChecker {
			// A cluster that did not start has no history.
			continue
		}
		comparison, err := replayFailure(ctx, f)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			f.Repeated = reports.Lines("the test could not be repeated: " + err.Error())
		case !comparison.Exact:
			f.Repeated = comparison.Text + seeTroubleshooting
		default:
			f.Repeated = comparison.Text
		}
	}
}

// replayFailure runs the saved plan of a failure, as its printed command does.
func replayFailure(ctx context.Context, f *reports.Failure) (replay.Comparison, error) {
	dir := harness.Directory(f.Run.Dir)
	saved, err := savedTest(dir)
	if err != nil {
		return replay.Comparison{}, err
	}
	virtual.EndSimulators()
	result, err := testOptions.Run(ctx, saved.plan)
	if err != nil {
		return replay.Comparison{}, err
	}
	defer discard(result.Report.Dir)
	first, firstErr := loadOutcome(dir)
	second, secondErr := loadOutcome(harness.Directory(result.Report.Dir))
	if err := errors.Join(firstErr, secondErr); err != nil {
		return replay.Comparison{}, err
	}
	failsAgain := tally.ViolationOf(result.Judgement, []string{f.Checker}) != nil
	return replay.Compare(replay.RecordOf(first.run.History), replay.RecordOf(second.run.History), failsAgain), nil
}

// savedTest returns the test of a run directory.
func savedTest(dir harness.Directory) (t test, err error) {
	t.plan, err = harness.LoadPlan(dir.Plan())
	if err != nil {
		return t, err
	}
	if t.plan.SystemFile != "" {
		t.plan.SystemFile = dir.System()
	}
	t.plan.Schedule = dir.Schedule()
	t.faults, err = schedule.Load(t.plan.Schedule)
	return t, err
}
