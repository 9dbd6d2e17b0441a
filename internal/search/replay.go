package search

import (
	"context"
	"errors"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/replay"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// replayAll runs the test of each failure again in a new process, and records in the failure whether the history was
// the same. It does nothing in real time.
func (s *shrinker) replayAll(ctx context.Context) {
	if s.subject.Timing.WallClock {
		return
	}
	for i := range s.ledger.result.Failures {
		f := &s.ledger.result.Failures[i]
		if f.Checker == trial.StartChecker {
			// A cluster that did not start has no history.
			continue
		}
		replayed, err := replayFailure(ctx, f)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			f.Repeated = reports.Lines("the test could not be repeated: " + err.Error())
		case !replayed.Exact:
			f.Repeated = replayed.Text + seeTroubleshooting
		default:
			f.Repeated = replayed.Text
		}
	}
}

// replayFailure runs the saved plan of a failure, as its printed command does, and compares the two histories.
func replayFailure(ctx context.Context, f *reports.Failure) (replay.Comparison, error) {
	dir := harness.Directory(f.Run.Dir)
	saved, err := trial.LoadTest(dir)
	if err != nil {
		return replay.Comparison{}, err
	}
	// The simulators of earlier tests are ended, so that this run gets a new process.
	virtual.EndSimulators()
	result, err := trial.RunOptions.Run(ctx, saved.Plan)
	if err != nil {
		return replay.Comparison{}, err
	}
	defer discard(result.Report.Dir)
	first, firstErr := trial.LoadOutcome(dir)
	second, secondErr := trial.LoadOutcome(harness.Directory(result.Report.Dir))
	if err := errors.Join(firstErr, secondErr); err != nil {
		return replay.Comparison{}, err
	}
	failsAgain := tally.ViolationOf(result.Judgement, []string{f.Checker}) != nil
	return replay.Compare(replay.RecordOf(first.Run.History), replay.RecordOf(second.Run.History), failsAgain), nil
}
