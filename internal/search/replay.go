package search

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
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
		replayed, err := s.replayFailure(ctx, f)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			f.Repeated = mask.Lines("the test could not be repeated: " + err.Error())
		case !replayed.Exact:
			f.Repeated = replayed.Text + seeTroubleshooting
		default:
			f.Repeated = replayed.Text
		}
	}
}

// replayFailure runs the saved plan of a failure, as its printed command does, and compares the two histories.
//
// They can differ because the first run shared its process with earlier tests. If new processes agree on a history that
// fails in the same way, the failure gets such a run instead, so that its report shows what its command repeats.
func (s *shrinker) replayFailure(ctx context.Context, f *results.Failure) (trial.RecordComparison, error) {
	first, err := trial.LoadOutcome(rundir.Directory(f.Run.Dir))
	if err != nil {
		return trial.RecordComparison{}, err
	}
	second, comparison, err := s.repeatInNewProcess(ctx, first, f.Checker)
	if err != nil {
		return comparison, err
	}
	defer func() {
		if f.Run.Dir != second.Run.Dir {
			discard(second.Run.Dir)
		}
	}()
	if comparison.Exact || !second.FailsLike(first.Judgement) {
		return comparison, nil
	}
	third, amongNew, err := s.repeatInNewProcess(ctx, second, f.Checker)
	if err != nil {
		return comparison, err
	}
	discard(third.Run.Dir)
	if !amongNew.Exact {
		return comparison, nil
	}
	dir := rundir.Directory(second.Run.Dir)
	second.Facts.Conditions = first.Facts.Conditions
	if err := second.Facts.Save(dir); err != nil {
		return comparison, err
	}
	return amongNew, redescribe(s.subject.Runner, f, dir)
}

// repeatInNewProcess runs the saved plan of a run that a checker has failed, and compares the new run with it.
func (s *shrinker) repeatInNewProcess(ctx context.Context, failed *trial.Outcome, checker string) (
	*trial.Outcome, trial.RecordComparison, error,
) {
	saved, err := trial.LoadTest(rundir.Directory(failed.Run.Dir))
	if err != nil {
		return nil, trial.RecordComparison{}, err
	}
	saved.Plan.Runs = s.subject.Plan.Runs
	saved.NeedsNewProcess = true
	result, err := s.subject.Runner.Run(ctx, saved)
	if err != nil {
		return nil, trial.RecordComparison{}, err
	}
	again, err := trial.LoadOutcome(rundir.Directory(result.Run.Dir))
	if err != nil {
		discard(result.Run.Dir)
		return nil, trial.RecordComparison{}, err
	}
	failsAgain := tally.ViolationOf(result.Judgement, []string{checker}) != nil
	first := trial.RecordOf(failed.Run.History)
	return again, trial.CompareRecords(first, trial.RecordOf(again.Run.History), failsAgain), nil
}
