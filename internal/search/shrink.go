package search

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/shrink"
	"github.com/capsize-raft/capsize/internal/search/sources/cells"
	"github.com/capsize-raft/capsize/internal/search/sources/drawn"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// A shrinker is the step that makes failures smaller, and finds out what their tests have in common.
type shrinker struct {
	subject *subject.Subject
	ledger  *ledger
	runner  *runner
	// drawn and cells supply tests with which a failure is compared.
	drawn *drawn.Source
	cells *cells.Source
	// budget is the time for all failures.
	budget   time.Duration
	parallel int
	// after has the failures that an earlier search of the series has shrunk. It may be nil.
	after *results.Rotation
}

// shrinkConfidence is lower than the default of "checker shrink", since a search has little time for many cases.
const shrinkConfidence = 0.75

// One part in variantsShare of the time for a failure is reserved for its variants, which are the tests that it is
// compared with. Shrinking may use the rest.
const variantsShare = 4

// shrinkAll repeats and shrinks the failures, each in an equal part of the time that is left. A failure that does not
// happen again remains one, since its run has the evidence.
func (s *shrinker) shrinkAll(ctx context.Context) {
	deadline := time.Now().Add(s.budget)
	for i := range s.ledger.result.Failures {
		f := &s.ledger.result.Failures[i]
		budget := time.Until(deadline) / time.Duration(len(s.ledger.result.Failures)-i)
		if budget <= 0 || ctx.Err() != nil {
			return
		}
		if f.Checker == trial.StartChecker {
			// A start test has neither faults nor clients to remove.
			continue
		}
		if s.after.HasReported(*f) {
			continue
		}
		s.shrinkAndCompare(ctx, f, budget)
	}
}

// shrinkAndCompare shrinks one failure, and uses the rest of budget for tests to compare it with.
func (s *shrinker) shrinkAndCompare(ctx context.Context, f *results.Failure, budget time.Duration) {
	s.ledger.say("repeating and shrinking for up to %s: %s", inSeconds(budget), f.Title)
	options := shrink.Options{
		Confidence: shrinkConfidence,
		Budget:     budget - budget/variantsShare,
		Runs:       s.subject.Plan.Runs,
		Checker:    f.Checker,
		Parallel:   s.parallel,
	}
	if s.ledger.timedCheckers[f.Checker] && s.subject.Timing.WallClock {
		// The load of other runs could make a smaller test fail.
		options.Parallel = 1
	}
	// The timeout begins before shrinking, so that the variants get whatever time it leaves.
	varying, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	original := f.Run.Dir
	f.Repeated = s.replaceWithSmallest(ctx, f, options)
	attempts := s.runsOfShrinking(original)
	s.compareShrunk(f, attempts)
	for _, dir := range attempts {
		if dir != f.Run.Dir {
			// Only the smallest run is worth its space.
			discard(dir)
		}
	}
	s.compareVariants(varying, f)
}

// runsOfShrinking returns the directories of the runs that shrinking has made next to the directory original. It omits
// the runs that the result needs as examples of known findings.
func (s *shrinker) runsOfShrinking(original string) (dirs []string) {
	// After an error the runs are merely neither compared nor removed.
	others, _ := os.ReadDir(filepath.Dir(original))
	for _, other := range others {
		dir := filepath.Join(filepath.Dir(original), other.Name())
		showsKnown := func(c known.Count) bool { return filepath.Dir(c.Report) == dir }
		isKept := dir == original || slices.ContainsFunc(s.ledger.result.Known, showsKnown)
		// A name that is not a time gives the zero time, so its directory counts as older than the search.
		createdAt, _ := rundir.DirectoryTime(other.Name())
		isFromThisSearch := !createdAt.Before(s.subject.Started.Truncate(time.Second))
		if isFromThisSearch && !isKept {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// seeTroubleshooting ends the text about a failure that does not repeat.
const seeTroubleshooting = "; see " + reports.Troubleshooting

// replaceWithSmallest replaces the run of a failure by the smallest one that fails. It returns a text that says how the
// repetitions went, which is empty if ctx ended before they had a result.
func (s *shrinker) replaceWithSmallest(ctx context.Context, f *results.Failure, options shrink.Options) string {
	smallest, err := shrink.Run(ctx, s.subject.Runner, rundir.Directory(f.Run.Dir), options, indented{s.ledger.line})
	if smallest == nil && ctx.Err() != nil {
		return ""
	}
	if errors.Is(err, shrink.ErrNotAgain) {
		return mask.Lines(err.Error()) + seeTroubleshooting
	}
	if smallest == nil {
		return mask.Lines(err.Error())
	}
	if smallest.Otherwise != "" {
		return "it failed again only in another way, so it was not made smaller: " + mask.Lines(smallest.Otherwise)
	}
	if err := redescribe(s.subject.Runner, f, rundir.Directory(filepath.Dir(smallest.Report))); err != nil {
		return mask.Lines(err.Error())
	}
	f.Before = smallest.Before.String()
	f.Shrunk = smallest.After.String()
	how := "it failed again at once"
	if smallest.Runs > 1 {
		how = fmt.Sprintf("it failed again after %d attempts", smallest.Runs)
	}
	if smallest.BudgetEnded {
		how += "; run checker shrink to look for a smaller test"
	}
	return how
}

// redescribe writes the reports of a run again, and makes it the one that shows a failure.
func redescribe(runner trial.Runner, f *results.Failure, dir rundir.Directory) error {
	judgement, run, err := runner.Redraw(dir)
	if err != nil {
		return err
	}
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return err
	}
	describeFailure(f, &trial.Outcome{Judgement: judgement, Run: run, Facts: facts})
	return nil
}
