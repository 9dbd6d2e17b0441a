package followup

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// Replay runs the test of each failure again in a new process, and returns the result with failures that say whether
// the history was the same. It does nothing in real time.
func (s *Explainer) Replay(ctx context.Context, result results.Exploration) results.Exploration {
	if s.Subject.Timing.WallClock {
		return result
	}
	result.Failures = slices.Clone(result.Failures)
	for i := range result.Failures {
		f := &result.Failures[i]
		if f.Checker == trial.StartChecker {
			// A cluster that did not start has no history.
			continue
		}
		replayed, err := s.replayFailure(ctx, f)
		switch {
		case ctx.Err() != nil:
			return result
		case err != nil:
			f.Repeated = mask.Lines("the test could not be repeated: " + err.Error())
		case !replayed.Exact:
			f.Repeated = replayed.Text + seeTroubleshooting
		default:
			f.Repeated = replayed.Text
		}
	}
	return result
}

// replayFailure runs the saved plan of a failure, as its printed command does, and compares the two histories.
//
// They can differ because the first run shared its process with earlier tests. If new processes agree on a history that
// fails in the same way, the failure gets such a run instead, so that its report shows what its command repeats.
func (s *Explainer) replayFailure(ctx context.Context, f *results.Failure) (trial.RecordComparison, error) {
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
			trial.Discard(second.Run.Dir)
		}
	}()
	if comparison.Exact || !second.FailsLike(first.Judgement) {
		return comparison, nil
	}
	third, amongNew, err := s.repeatInNewProcess(ctx, second, f.Checker)
	if err != nil {
		return comparison, err
	}
	trial.Discard(third.Run.Dir)
	if !amongNew.Exact {
		return comparison, nil
	}
	dir := rundir.Directory(second.Run.Dir)
	second.Facts.Conditions = first.Facts.Conditions
	if err := second.Facts.Save(dir); err != nil {
		return comparison, err
	}
	return amongNew, trial.Redescribe(s.Subject.Runner, f, dir)
}

// repeatInNewProcess runs the saved plan of a run that a checker has failed, and compares the new run with it.
func (s *Explainer) repeatInNewProcess(ctx context.Context, failed *trial.Outcome, checker string) (
	*trial.Outcome, trial.RecordComparison, error,
) {
	saved, err := trial.LoadTest(rundir.Directory(failed.Run.Dir))
	if err != nil {
		return nil, trial.RecordComparison{}, err
	}
	saved.Plan.Runs = s.Subject.Plan.Runs
	saved.NeedsNewProcess = true
	result, err := s.Subject.Runner.Run(ctx, saved)
	if err != nil {
		return nil, trial.RecordComparison{}, err
	}
	again, err := trial.LoadOutcome(rundir.Directory(result.Run.Dir))
	if err != nil {
		trial.Discard(result.Run.Dir)
		return nil, trial.RecordComparison{}, err
	}
	failsAgain := tally.ViolationOf(result.Judgement, []string{checker}) != nil
	first := trial.RecordOf(failed.Run.History)
	return again, trial.CompareRecords(first, trial.RecordOf(again.Run.History), failsAgain), nil
}

// Locate returns the result with failures whose reports name the code of their causes, as far as the runner finds it.
func (s *Explainer) Locate(ctx context.Context, result results.Exploration) results.Exploration {
	locator, canLocate := s.Subject.Runner.(trial.Locator)
	if !canLocate {
		return result
	}
	result.Failures = slices.Clone(result.Failures)
	for i := range result.Failures {
		f := &result.Failures[i]
		isFound, err := locator.Locate(ctx, f.Run)
		if isFound && err == nil {
			err = trial.Redescribe(s.Subject.Runner, f, rundir.Directory(f.Run.Dir))
		}
		if err != nil && ctx.Err() == nil {
			note := "the code of a failure was not found: " + mask.Lines(err.Error())
			result.Notes = append(slices.Clip(result.Notes), note)
		}
	}
	return result
}
