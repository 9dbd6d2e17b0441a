package followup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/shrink"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// An Explainer makes the failures of a search smaller, and finds out what their tests have in common.
type Explainer struct {
	Subject *subject.Subject
	Run     Run
	Console *Console
	// Contrast has the tests of the search, and gets those that the explainer runs.
	Contrast *Contrast
	// Parallel is the number of tests that shrinking runs at a time, and MostAtOnce the number for all other tests.
	Parallel, MostAtOnce int
	// By names the checkers whose violations count. If it is empty, all do.
	By []string
	// After has the failures that an earlier search of the series has shrunk. It may be nil.
	After *results.Rotation
	// Draw returns a test that has nothing to do with any failure.
	Draw func() (*trial.Test, error)
	// NeighbourOf returns a test that has some moves in common with a script, if there is one. It is nil unless the
	// system has been calibrated.
	NeighbourOf func(script string) (t trial.Test, has bool)
}

// shrinkConfidence is lower than the default of "checker shrink", since a search has little time for many cases.
const shrinkConfidence = 0.75

// One part in variantsShare of the time for a failure is reserved for its variants, which are the tests that it is
// compared with. Shrinking may use the rest.
const variantsShare = 4

// Shrink returns the result with smaller failures. Each one gets an equal part of what is left of budget. A failure
// that does not happen again remains one, since its run has the evidence.
func (s *Explainer) Shrink(ctx context.Context, result results.Exploration, budget time.Duration) results.Exploration {
	deadline := time.Now().Add(budget)
	result.Failures = slices.Clone(result.Failures)
	for i := range result.Failures {
		f := &result.Failures[i]
		budget := time.Until(deadline) / time.Duration(len(result.Failures)-i)
		if budget <= 0 || ctx.Err() != nil {
			break
		}
		// A start test has neither faults nor clients to remove.
		if f.Checker != trial.StartChecker && !s.After.HasReported(*f) {
			s.shrinkAndCompare(ctx, f, budget, result.Known)
		}
	}
	return result
}

// shrinkAndCompare shrinks one failure, and uses the rest of budget for tests to compare it with. It keeps the runs
// that are examples of known findings.
func (s *Explainer) shrinkAndCompare(
	ctx context.Context, f *results.Failure, budget time.Duration, examples []known.Count,
) {
	s.Console.Sayf("repeating and shrinking for up to %s: %s", words.Seconds(budget), f.Title)
	options := shrink.Options{
		Confidence: shrinkConfidence,
		Budget:     budget - budget/variantsShare,
		Runs:       s.Subject.Plan.Runs,
		Checker:    f.Checker,
		Parallel:   s.Parallel,
	}
	isTimed := func(r checkers.Result) bool { return r.Checker == f.Checker && r.Timed }
	if slices.ContainsFunc(f.Run.Results, isTimed) && s.Subject.Timing.WallClock {
		// The load of other runs could make a smaller test fail.
		options.Parallel = 1
	}
	// The timeout begins before shrinking, so that the variants get whatever time it leaves.
	varying, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	original := f.Run.Dir
	f.Repeated = s.replaceWithSmallest(ctx, f, options)
	attempts := s.runsOfShrinking(original, examples)
	// A checklist compares nothing, because its failures of one kind can be of different bugs.
	compares := s.Subject.OnlyRules == nil
	if compares {
		s.compareShrunk(f, attempts)
	}
	for _, dir := range attempts {
		if dir != f.Run.Dir {
			// Only the smallest run is worth its space.
			trial.Discard(dir)
		}
	}
	if compares {
		s.compareVariants(varying, f)
	}
}

// runsOfShrinking returns the directories of the runs that shrinking has made next to the directory original. It omits
// the runs that the result needs as examples of known findings.
func (s *Explainer) runsOfShrinking(original string, examples []known.Count) (dirs []string) {
	// After an error the runs are merely neither compared nor removed.
	others, _ := os.ReadDir(filepath.Dir(original))
	for _, other := range others {
		dir := filepath.Join(filepath.Dir(original), other.Name())
		showsKnown := func(c known.Count) bool { return filepath.Dir(c.Report) == dir }
		isKept := dir == original || slices.ContainsFunc(examples, showsKnown)
		// A name that is not a time gives the zero time, so its directory counts as older than the search.
		createdAt, _ := rundir.DirectoryTime(other.Name())
		isFromThisSearch := !createdAt.Before(s.Subject.Started.Truncate(time.Second))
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
func (s *Explainer) replaceWithSmallest(ctx context.Context, f *results.Failure, options shrink.Options) string {
	smallest, err := shrink.Run(ctx, s.Subject.Runner, rundir.Directory(f.Run.Dir), options, s.Console)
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
	if err := trial.Redescribe(s.Subject.Runner, f, rundir.Directory(filepath.Dir(smallest.Report))); err != nil {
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
