package nightly

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file repeats the test of a failure with its variants, and decides whether the failure is gone.

const (
	// sampleVariants is the number of variants that measure how often a failure occurs. Each night that sees the failure
	// adds as many, until there are maxSample.
	sampleVariants = 12
	maxSample      = 48
	// maxIdleNights is the number of nights after which a failure whose test cannot run is dropped. It would otherwise
	// fail all later nights.
	maxIdleNights = 7
	// variantSeries is the number of series of variants after which their seeds repeat.
	variantSeries = 100
)

// passesNeeded returns how many tests must pass in a row to show that a failure is gone.
func passesNeeded(f *results.NightFailure) int {
	return recurrence.Counts{Failed: f.Failed, Passed: f.Tried - f.Failed}.PassesNeeded()
}

// wanted returns a failure as its repetitions look for it.
func wanted(f *results.NightFailure) recurrence.Failure {
	return recurrence.Failure{
		Symptoms:  lists.Map(f.Symptoms, func(s results.Symptom) recurrence.Identity { return recurrence.Identity(s) }),
		HadFaults: f.Test.HasFaults, LostChecks: f.Test.LostChecks, Known: f.Test.Known,
	}
}

// A repetition is what some tests of a failure have shown.
type repetition struct {
	recurrence.Counts
	// shownBy is one of the tests that have shown the failure, or nil.
	shownBy *results.NightFailure
	// others has the failures with other symptoms.
	others []otherFailure
	// accepted is an entry of the known findings that accepts the failure, and that its run did not have.
	accepted string
	// doubt says why the tests that have passed show nothing. It is empty if they do.
	doubt string
}

// otherFailure is a failure in the tests of another one, with the number of those tests.
type otherFailure struct {
	*results.NightFailure
	tests int
}

func (r *repetition) addKnown(of *results.NightFailure, counts []known.Count) {
	for _, met := range known.Occurred(counts) {
		if !slices.Contains(of.Test.Known, entryOf(met)) && accepts(met, of) {
			r.accepted = entryOf(met)
		}
	}
}

// accepts reports whether an entry that has occurred matches a finding of a failure's run, or another of its symptoms.
func accepts(met known.Count, f *results.NightFailure) bool {
	symptoms := lists.Map(f.Symptoms, func(s results.Symptom) results.SavedFinding {
		return results.SavedFinding{Kind: known.KindOf(s.Kind), Title: f.Title, Text: s.Exit + "\n" + f.LikelyCause}
	})
	return slices.ContainsFunc(slices.Concat(f.Test.Findings, symptoms), func(own results.SavedFinding) bool {
		if met.Kind == known.Any {
			// Such an entry matches every finding, so only its example says which bug it has accepted.
			return slices.Equal(loglines.Words(met.Example), loglines.Words(own.Title))
		}
		return met.Matches(own.Kind, own.Text) || own.IsLiveness && met.Matches(known.Outage, own.Text)
	})
}

// searchTest runs a search of the variants of a failure's test.
func (k *tracker) searchTest(ctx context.Context, test results.SavedTest, o searchOrder) (*results.Exploration, error) {
	work, err := scratch.New(os.TempDir(), "capsize-nightly-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = work.Remove() }()
	o.fixed = plankey.Names(plankey.All...)
	o.plan, err = restoreTest(test, k.test.Plan, harness.Directory(work.Path))
	if err != nil {
		return nil, err
	}
	return k.job.search(ctx, o)
}

// runVariants runs up to count variants of a failure's test, with seeds that no earlier night has used for it. A count
// of 0 runs the unchanged test instead. What they show is added to r.
func (k *tracker) runVariants(ctx context.Context, f *results.NightFailure, count int, end time.Time, r *repetition) {
	order := searchOrder{budget: max(time.Until(end), regress.MinTime), variants: max(count, 1)}
	if count > 0 {
		order.shard = Shard{f.Test.Series%variantSeries + 1, variantSeries}
		f.Test.Series++
	}
	order.after = &results.Rotation{Reported: f.Symptoms}
	if f.Symptoms[0].Kind != recurrence.NoStart {
		// The symptoms of other bugs must not end the variants.
		order.after.Reported = k.symptoms(func(other *results.NightFailure) bool {
			return other != f && other.Symptoms[0].Kind != recurrence.NoStart
		})
	}
	// A failure that waits for its bisection need only be seen, because the time is better spent on the commits.
	order.stops = f.Good != "" && f.State == results.FailureUndecided && r.shownBy == nil
	found, err := k.searchTest(ctx, f.Test, order)
	if err != nil {
		r.doubt = err.Error()
		return
	}
	if count == 0 && f.State == results.FailureUndecided {
		f.Run = loadRun(harness.Directory(found.Latest)) // so that the summary can say how to repeat it
	}
	r.addKnown(f, found.Known)
	for _, failure := range found.Failures {
		switch shown := failureOfSearch(failure); {
		case !f.Resembles(shown) && !sharesKind(f, shown):
			r.others = append(r.others, otherFailure{shown, failure.Tests})
		case k.belongsToAnother(f, shown):
			// A search keeps only the first failure of each kind, so the further ones may be those of f.
			r.others = append(r.others, otherFailure{shown, failure.Tests})
			r.doubt = "another failure of the same kind may hide it"
		default:
			r.Failed += failure.Tests
			r.shownBy = cmp.Or(r.shownBy, shown)
		}
	}
	for _, suspect := range found.Suspects {
		k.noteSuspect(suspect)
	}
	passes, doubt := regress.Passes(found, wanted(f))
	r.Passed += passes
	r.doubt = cmp.Or(r.doubt, doubt)
}

// belongsToAnother reports whether a failure in the tests of an earlier one is known as that of another bug.
func (k *tracker) belongsToAnother(f, shown *results.NightFailure) bool {
	isOwner := func(other *results.NightFailure) bool { return other.IsOpen() && hasShown(other, shown.Shown()) }
	return f.State == results.FailureUndecided && !isOwner(f) && slices.ContainsFunc(k.record.Failures, isOwner)
}

// repeat runs the test of an earlier failure and then its variants, until end. It does not declare the failure gone,
// because the night may still find it.
func (k *tracker) repeat(ctx context.Context, f *results.NightFailure, end time.Time) {
	defer k.during("repeating an earlier failure: %s", f.Title)()
	var r repetition
	k.runVariants(ctx, f, 0, end, &r)
	r.Failed = 0 // Only new seeds count towards the rate.
	switch {
	case ctx.Err() != nil || r.shownBy == nil && r.doubt != "":
	case r.shownBy == nil:
		// Twice as many as are missing may begin, because some variants decide nothing, or meet another bug.
		k.runVariants(ctx, f, min(2*max(passesNeeded(f)-f.Passed, recurrence.MinPasses), recurrence.MaxPasses), end, &r)
	case f.Tried < maxSample:
		k.runVariants(ctx, f, sampleVariants, end, &r)
	}
	switch {
	case r.shownBy != nil:
		k.confirm(f, r.shownBy)
		k.about(f).reunion.isInOwnTest = true
		f.Failed += r.Failed
		f.Tried += r.Decided()
	case r.accepted != "":
		f.State = results.FailureDropped
		f.Why = "a new entry of the known findings accepts it: " + r.accepted
	case r.doubt == "" && r.Passed > 0:
		f.IdleNights = 0
		f.Passed += r.Passed
		f.PassedNights++
		f.Why = fmt.Sprintf("%d must pass", passesNeeded(f))
		k.about(f).hasPassed = true
	case len(r.others) > 0:
		f.Why = "its tests have failed in other ways"
	default:
		f.Why = "its repetitions show nothing: " + text.Short(mask.Lines(cmp.Or(r.doubt, "none was decided")), maxReason)
		k.about(f).isIdle = true
	}
	for _, other := range r.others {
		k.note(other.NightFailure)
	}
}

// maxReason bounds the characters of an error in the record of a failure.
const maxReason = 300

// confirm records that this night has seen an earlier failure again, in the run of found. That stands unless
// [tracker.follow] shows that found is another bug.
func (k *tracker) confirm(f, found *results.NightFailure) {
	k.about(f).reunion = &reunion{before: *f, found: found}
	k.say("%s: %s", results.FailureRemains, f.Title)
	f.State = results.FailureRemains
	f.Why = ""
	f.Run = found.Run
	f.Tonight = found.Shown()
	f.LookAt = found.LookAt // the line may have moved
	f.IdleNights = 0
	// The bug was there while those tests passed, so it is rarer than it seemed.
	f.Tried += f.Passed
	f.Passed = 0
	f.PassedNights = 0
}
