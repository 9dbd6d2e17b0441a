package nightly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// This file repeats the test of a failure with its variants, and decides whether the failure is gone.

const (
	// falseGoneChance is the most probability that enough tests pass in a row although the bug is still there.
	falseGoneChance = 0.001
	// A failure is gone after at least minPasses and at most maxPasses tests. The rarest bugs of ci/compat fail about
	// one variant in eighty, which maxPasses finds 39 times in 40.
	minPasses = 12
	maxPasses = 300
	// sampleVariants is the number of variants that measure how often a failure occurs. Each night that sees the failure
	// adds as many, until there are maxSample.
	sampleVariants = 12
	maxSample      = 48
	// minVariantsTime is the least budget of a series of variants, because an interrupted variant has no result.
	minVariantsTime = 15 * time.Second
	// maxIdleNights is the number of nights after which a failure whose test cannot run is dropped. It would otherwise
	// fail all later nights.
	maxIdleNights = 7
	// variantSeries is the number of series of variants after which their seeds repeat.
	variantSeries = 100
)

// passesNeeded returns how many tests must pass in a row to show that a failure is gone, if it has failed some of the
// tried variants. By Laplace's rule of succession, the next test of a bug that is still there passes with the
// probability (passed+1)/(tried+2).
func passesNeeded(failed, tried int) int {
	chance := 1.0
	for passes := range maxPasses {
		if passes >= minPasses && chance <= falseGoneChance {
			return passes
		}
		chance *= float64(tried-failed+passes+1) / float64(tried+passes+2)
	}
	return maxPasses
}

// A repetition is what some tests of a failure have shown.
type repetition struct {
	passed int
	// failed counts the tests that have shown the failure, and shownBy is one of them.
	failed  int
	shownBy *reports.NightFailure
	// others has the failures with other symptoms.
	others []otherFailure
	// accepted is an entry of the known findings that accepts the failure, and that its run did not have.
	accepted string
	// doubt says why the tests that have passed show nothing. It is nil if they do.
	doubt error
}

// otherFailure is a failure in the tests of another one, with the number of those tests.
type otherFailure struct {
	*reports.NightFailure
	tests int
}

// addFailure counts tests with a violation. It ignores the mechanism, because the kind suffices in the failure's own
// test.
func (r *repetition) addFailure(of, found *reports.NightFailure, tests int) {
	if !of.Resembles(found) && !sharesKind(of, found) {
		r.others = append(r.others, otherFailure{found, tests})
		return
	}
	r.failed += tests
	r.shownBy = found
}

func (r *repetition) addKnown(of *reports.NightFailure, counts []known.Count) {
	for _, met := range known.Occurred(counts) {
		if !slices.Contains(of.Test.Known, entryOf(met)) && accepts(met, of) {
			r.accepted = entryOf(met)
		}
	}
}

// accepts reports whether an entry that has occurred matches a finding of a failure's run, or another of its symptoms.
func accepts(met known.Count, f *reports.NightFailure) bool {
	symptoms := lists.Map(f.Symptoms, func(s reports.Symptom) reports.SavedFinding {
		return reports.SavedFinding{Kind: known.KindOf(s.Kind), Title: f.Title, Text: s.Exit + "\n" + f.LikelyCause}
	})
	return slices.ContainsFunc(slices.Concat(f.Test.Findings, symptoms), func(own reports.SavedFinding) bool {
		if met.Kind == known.Any {
			// Such an entry matches every finding, so only its example says which bug it has accepted.
			return slices.Equal(loglines.Words(met.Example), loglines.Words(own.Title))
		}
		return met.Matches(own.Kind, own.Text) || own.IsLiveness && met.Matches(known.Outage, own.Text)
	})
}

// withTest calls use with the plan of a failure's test. It returns why there is no such plan, or else what use returns.
func (k *tracker) withTest(f *reports.NightFailure, use func(harness.Plan) error) error {
	work, err := scratch.New(os.TempDir(), "capsize-nightly-")
	if err != nil {
		return err
	}
	defer func() { _ = work.Remove() }()
	plan, err := restoreTest(f.Test, k.test.Plan, harness.Directory(work.Path))
	if err != nil {
		return err
	}
	return use(plan)
}

// runOnce runs the unchanged test of a failure.
func (k *tracker) runOnce(ctx context.Context, f *reports.NightFailure) (r repetition) {
	r.doubt = k.withTest(f, func(plan harness.Plan) error {
		run := k.job.runPlan(ctx, plan)
		if run.Path == "" || run.Verdict == harness.StatusFailed.String() {
			return errors.New(run.Finding())
		}
		f.Run = &run
		dir := k.job.directoryOf(&run)
		if run.Verdict == string(reports.Invalid) {
			found, err := failureOfRun(dir)
			if err == nil {
				r.addFailure(f, found, 1)
			}
			return err
		}
		judgement, err := rundir.LoadJudgement(dir)
		if err != nil {
			return err
		}
		r.addKnown(f, judgement.Known)
		hadFaults := len(run.Faults) > 0 || !f.Test.HasFaults
		if run.Verdict == string(reports.Valid) && hadFaults && !run.HasKnown && ctx.Err() == nil {
			r.passed = 1
		}
		return nil
	})
	return r
}

// runVariants runs up to count variants of a failure's test, with seeds that no earlier night has used for it.
func (k *tracker) runVariants(ctx context.Context, f *reports.NightFailure, count int, end time.Time) (r repetition) {
	r.doubt = k.withTest(f, func(plan harness.Plan) error {
		series := Shard{f.Test.Series%variantSeries + 1, variantSeries}
		f.Test.Series++
		found, err := k.job.search(ctx, searchOrder{
			plan: plan, fixed: plankey.Names(plankey.All...), budget: max(time.Until(end), minVariantsTime),
			variants: count, shard: series,
		})
		if err != nil {
			return err
		}
		_ = os.RemoveAll(found.Dir) // the night reports the result, and a page would pass for that of a search
		r.addKnown(f, found.Known)
		r.passed = found.Decided - found.KnownTests
		if f.Test.HasFaults {
			r.passed -= found.Calm
		}
		for _, failure := range found.Failures {
			r.addFailure(f, failureOfSearch(failure), failure.Tests)
			r.passed -= failure.Tests
		}
		r.passed = max(r.passed, 0)
		switch {
		case found.Failed > 0:
			return fmt.Errorf("the harness failed in %s", reports.Plural(found.Failed, "variant"))
		case found.Obstacle.Reason != "":
			return errors.New(found.Obstacle.Reason)
		}
		return nil
	})
	return r
}

// repeat runs the test of an earlier failure and then its variants, until end. It returns the other failures that
// these have shown.
func (k *tracker) repeat(ctx context.Context, f *reports.NightFailure, end time.Time) []*reports.NightFailure {
	k.say("repeating an earlier failure: %s", f.Title)
	once := k.runOnce(ctx, f)
	var variants repetition
	switch {
	case ctx.Err() != nil || once.doubt != nil:
	case once.failed == 0:
		missing := passesNeeded(f.Failed, f.Tried) - f.Passed
		// Twice as many may begin, because some variants decide nothing, or meet another bug.
		variants = k.runVariants(ctx, f, min(2*max(missing, minPasses), maxPasses), end)
	case f.Tried < maxSample:
		variants = k.runVariants(ctx, f, sampleVariants, end)
	}
	k.judge(f, once, variants)
	others := slices.Concat(once.others, variants.others)
	return lists.Map(others, func(other otherFailure) *reports.NightFailure { return other.NightFailure })
}

// judge updates a failure after its repetition. It does not declare it gone, because the night may still find it.
func (k *tracker) judge(f *reports.NightFailure, once, variants repetition) {
	passed := once.passed + variants.passed
	doubt := errors.Join(once.doubt, variants.doubt)
	switch {
	case once.failed+variants.failed > 0:
		confirm(f, cmp.Or(once.shownBy, variants.shownBy))
		f.Failed += variants.failed
		f.Tried += variants.failed + variants.passed
	case once.accepted != "" || variants.accepted != "":
		f.State = reports.FailureDropped
		f.Why = "a new entry of the known findings accepts it: " + cmp.Or(once.accepted, variants.accepted)
	case doubt == nil && passed > 0:
		f.IdleNights = 0
		f.Passed += passed
		f.PassedNights++
		f.Why = fmt.Sprintf("%d must pass", passesNeeded(f.Failed, f.Tried))
		k.hasPassed[f] = true
	case len(once.others)+len(variants.others) > 0:
		f.Why = "its tests have failed in other ways"
	default:
		f.Why = "no repetition of its test was decided"
		if doubt != nil {
			f.Why = "its test could not be repeated: " + text.Short(reports.Lines(doubt.Error()), maxReason)
		}
		k.isIdle[f] = true
	}
}

// maxReason bounds the characters of an error in the record of a failure.
const maxReason = 300

// confirm records that this night has seen an earlier failure again, in the run of found.
func confirm(f, found *reports.NightFailure) {
	f.State = reports.FailureRemains
	f.Why = ""
	f.Run = found.Run
	f.LookAt = found.LookAt // the line may have moved
	f.IdleNights = 0
	// The bug was there while those tests passed, so it is rarer than it seemed.
	f.Tried += f.Passed
	f.Passed = 0
	f.PassedNights = 0
}
