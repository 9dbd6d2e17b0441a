package followup

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file tells the author of a change whether a failure is theirs, by running its test on the unchanged release. A
// bug of the release is a bug of the working copy too, so the answer usually leaves the verdict as it is.
//
// The exception is an open bug, which is a known bug of the release. Its entry may recognize it by a hook, which is a
// check that is inserted into the source. If an edit has changed that place, the hook is lost, and the open bug looks
// like a new violation. Such an entry is called unrecognized. The release still has the hook, so it can tell the two
// apart.

const (
	// releaseTimeout limits the tests for one failure. The build of the release does not count.
	releaseTimeout = 3 * time.Minute
	// maxReleaseVariants and releaseVariantTime bound the variants that look for a failure in the release. They are
	// needed because any edit gives a seed another history, so that one test that passes says little. Lower bounds
	// leave more answers undecided, and higher ones delay the report of the failure.
	maxReleaseVariants = 20
	releaseVariantTime = 10 * time.Second
	// virtualSuspiciousLimit is how long variants may run in virtual time while the failure looks new.
	virtualSuspiciousLimit = 30 * time.Second
	// minSharedVariants is the number of variants that the release must fail before a failure counts as its open bug,
	// if the release does not fail the test itself. With fewer, a new bug would more often be excused by chance.
	minSharedVariants = 3
	// maxOpenBugRatio is how many times as many variants as the release the working copy may fail, if the failure is to
	// count as an open bug. It leaves room for chance, but a higher ratio could hide a new bug of the same kind.
	maxOpenBugRatio = 2
)

// OnRelease repeats the failed run of a working copy with its release, and returns a sentence that says whether the
// bug is new. It returns "" for any other run, for one that cannot be read, or if ctx ends. Its progress goes to out.
func OnRelease(ctx context.Context, runner trial.Runner, run rundir.Directory, out io.Writer) string {
	facts, err := rundir.LoadFacts(run)
	if err != nil || facts.WorkingCopy == nil {
		return ""
	}
	failed, err := trial.LoadOutcome(run)
	if err != nil || failed.Judgement.Status != rundir.StatusInvalid {
		return ""
	}
	test, err := trial.LoadTest(run)
	if err != nil {
		return ""
	}
	failed.Test = test
	// The runs below are removed, so the link to the latest run must point to the failed one afterwards.
	defer rundir.LinkLatest(test.Plan.Runs, string(run))
	runner, end := runner.Begin(&test.Plan)
	defer end()
	release := Release{Runner: runner, Plan: test.Plan, Copy: facts.WorkingCopy, Out: out, Console: NewConsole(out, false)}
	// No verdict depends on the answer, so real processes get no extra time for a failure that looks new.
	answer, err := release.findOrigin(ctx, failed, releaseVariantTime)
	switch {
	case ctx.Err() != nil:
		return ""
	case err != nil:
		return mask.Lines("it is undecided whether this bug is new: " + err.Error())
	}
	return answer.String()
}

// SettleOpenBug keeps the violation of a test from counting if it may be an open bug whose hook the working copy has
// lost. If the release shows that it is this bug, it becomes a known finding. If the release shows neither that nor
// the opposite, the search is at best unknown. In both cases the search goes on, so that it can still find a new bug.
func (r *Release) SettleOpenBug(ctx context.Context, o *trial.Outcome) {
	if o.Facts.WorkingCopy == nil || o.CountedViolation() == nil || len(o.SuspectedEntries()) == 0 {
		return
	}
	// The verdict depends on the answer, so real processes may use all of the time for a failure that looks new.
	answer, err := r.findOrigin(ctx, o, releaseTimeout)
	if err == nil && answer.isViolation() {
		o.Origin = answer.String()
		return
	}
	if (err != nil || !answer.isOpenBug()) && o.HasTwoLeaders() {
		// This violation is too grave to remain a note, whichever bug has caused it.
		return
	}
	o.Ignored = true
	if err == nil && answer.isOpenBug() {
		countAsKnown(o, answer.openBug)
		o.Remarks.Note("a failure counts as the known finding %q, whose hook is lost, because the release %s fails in "+
			"the same way without that entry", answer.openBug.Title(), answer.release)
		return
	}
	o.Remarks.Obstruct("A failure may be an open bug whose hook is lost: " + o.Title())
	if err != nil {
		o.Doubt = "it may be an open bug whose hook is lost: " + err.Error()
	} else {
		o.Doubt = answer.String()
	}
}

// countAsKnown counts the violation of a test as an occurrence of entry, which is one of its known entries.
func countAsKnown(o *trial.Outcome, entry known.Entry) {
	for i := range o.Judgement.Known {
		if count := &o.Judgement.Known[i]; count.Entry == entry {
			count.Count++
			count.Example = o.Title()
			return
		}
	}
}

// An origin is the evidence on whether a failure of a working copy is new. A test counts as failed only if it fails
// in the same way as the original one.
type origin struct {
	recurrence.Comparison
	runner  trial.Runner
	release string
	// same is the outcome of the failed test with the release.
	same *trial.Outcome
	// openBug is the last unrecognized entry that has excused a failure of the release, and excused counts those failures.
	openBug known.Entry
	excused int
}

// provesNew reports whether the variants show that the failure is new, by either of the two criteria of the evidence.
func (o *origin) provesNew() bool { return o.IsNew() || o.IsOnlyInCopy() }

// releaseFailures returns how often the release has failed, in the same test and in its variants.
func (o *origin) releaseFailures() int { return o.Shared + o.Release.Failed }

// isViolation reports whether the failure is new, or a bug of the release for which there is no entry.
func (o *origin) isViolation() bool {
	isUnlistedBug := o.releaseFailures() > 0 && o.excused == 0
	return o.provesNew() || isUnlistedBug
}

// isOpenBug reports whether the failure is that of an unrecognized entry. Such an entry must have excused every failure
// of the release. If the release has failed only in variants, the working copy must not fail many more of them, because
// that would suggest a new bug of the same kind.
func (o *origin) isOpenBug() bool {
	if o.excused != o.releaseFailures() {
		return false
	}
	isAsFrequent := o.Release.Failed >= minSharedVariants && o.Copy.Failed <= maxOpenBugRatio*o.Release.Failed
	return o.Shared > 0 || isAsFrequent
}

// needsVariant reports whether another variant should run, when the tests have taken the time elapsed. While the
// failure looks new, variants may run until suspiciousLimit. Otherwise a few of them look for it in the release.
func (o *origin) needsVariant(elapsed, suspiciousLimit time.Duration) bool {
	if o.Shared > 0 || o.IsNew() {
		// The question is answered.
		return false
	}
	if o.IsSuspicious() && elapsed < suspiciousLimit {
		return true
	}
	return o.Release.Failed < minSharedVariants && o.Variants() < maxReleaseVariants && elapsed < releaseVariantTime
}

// findOrigin runs a failed test with the release. Unless that fails too, variants follow with both programs; see
// [origin.needsVariant] for how long. While the failure looks new, they may run until realSuspiciousLimit with real
// processes, and until virtualSuspiciousLimit in virtual time.
func (r *Release) findOrigin(
	ctx context.Context, failed *trial.Outcome, realSuspiciousLimit time.Duration,
) (o origin, err error) {
	o.runner = r.Runner
	o.release, err = r.build(ctx)
	if err != nil {
		return o, err
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	suspiciousLimit := virtualSuspiciousLimit
	if r.Plan.Cluster != plans.Virtual {
		suspiciousLimit = realSuspiciousLimit
	}
	began := time.Now()
	o.Repeated = 1
	same, answer, err := o.runOnRelease(ctx, failed.Test, failed)
	if err != nil {
		return o, err
	}
	o.same = same
	if answer == recurrence.Fails {
		o.Shared++
	}
	nextSeed := seedsAfter(failed.Test)
	for ctx.Err() == nil && o.needsVariant(time.Since(began), suspiciousLimit) {
		if err := o.addVariant(ctx, r.variantOf(failed.Test, nextSeed()), failed); err != nil {
			return o, err
		}
	}
	return o, nil
}

// variantOf returns a variant with another seed, because the same seed would favour the program that has failed.
func (r *Release) variantOf(t trial.Test, seed uint64) trial.Test {
	return sources.VariantOf(r.Runner, t, seed, false /* keepsSeed */)
}

// addVariant runs a variant with the release and with the working copy, and counts which of them fail like failed.
func (o *origin) addVariant(ctx context.Context, variant trial.Test, failed *trial.Outcome) error {
	_, answer, err := o.runOnRelease(ctx, variant, failed)
	if err != nil {
		return err
	}
	o.Release.Add(answer)
	own, err := variant.RunAndDiscard(ctx, o.runner)
	if err != nil {
		return err
	}
	answer, _ = own.AnswerTo(failed.Failure())
	o.Copy.Add(answer)
	return nil
}

// runOnRelease runs t with the release, and returns what that shows about failed, the outcome of the
// working copy. If an unrecognized entry excuses t, it runs again without the unrecognized entries, which shows what
// their bugs do. A failure of that second run counts too, and is noted in o.excused and o.openBug. The outcome that is
// returned is always that of the first run.
func (o *origin) runOnRelease(
	ctx context.Context, t trial.Test, failed *trial.Outcome,
) (first *trial.Outcome, answer recurrence.Answer, err error) {
	t.Plan.SystemVersion = o.release
	first, err = t.RunAndDiscard(ctx, o.runner)
	if err != nil {
		return nil, answer, err
	}
	answer, _ = first.AnswerTo(failed.Failure())
	unrecognized := failed.SuspectedEntries()
	met := slices.IndexFunc(unrecognized, first.HasMet)
	if answer == recurrence.Fails || met < 0 {
		return first, answer, nil
	}
	isRecognized := func(c known.Count) bool { return !slices.Contains(unrecognized, c.Entry) }
	t.Plan.Known = lists.Map(lists.Filter(first.Judgement.Known, isRecognized), known.Count.JSON)
	second, err := t.RunAndDiscard(ctx, o.runner)
	if err != nil {
		return nil, answer, err
	}
	if !second.FailsLike(failed.Judgement) {
		// The open bug has done no such harm, so it is no explanation of the failure.
		return first, recurrence.Passes, nil
	}
	o.excused++
	o.openBug = unrecognized[met]
	return first, recurrence.Fails, nil
}

// String says what the release has done, and whether the bug is new, not new or undecided.
func (o *origin) String() string {
	text := "the release " + o.release + " " + o.describeSameTest()
	if o.Variants() > 0 {
		text += fmt.Sprintf("; of %s, the working copy fails %d in this way and the release %d",
			words.Plural(o.Variants(), "variant"), o.Copy.Failed, o.Release.Failed)
	}
	switch {
	case o.provesNew():
		return text + ", so this bug is new"
	case o.isOpenBug():
		return fmt.Sprintf("%s, so this bug is not new: it is %q, whose hook is lost", text, o.openBug.Title())
	case o.Shared > 0:
		return text + ", so this bug is not new"
	case o.Release.Failed > 0 && o.excused > 0:
		return text + ", so it is undecided whether this bug is new, or an open bug whose hook is lost"
	case o.Release.Failed > 0:
		return text + ", so this bug is probably not new"
	case o.Variants() == 0:
		return text + ", and there was no time for variants, so it is undecided whether this bug is new"
	}
	return text + ", which are too few failures, so it is undecided whether this bug is new"
}

// describeSameTest says what the release has done in the test that the working copy has failed.
func (o *origin) describeSameTest() string {
	switch {
	case o.Shared > 0:
		return "fails the same test in the same way"
	case o.same.Violation(nil) != nil:
		return "fails the same test in another way (" + o.same.Title() + ")"
	case o.same.HasKnown():
		return "meets a known finding in the same test"
	case o.same.Interrupted || !o.same.Decided():
		return "has no verdict in the same test"
	}
	return "passes the same test"
}

// Starts reports whether the release starts in a test in which the working copy has elected no leader. It reports false
// if the release cannot be built or run.
func (r *Release) Starts(ctx context.Context, t trial.Test) bool {
	version, err := r.build(ctx)
	if err != nil {
		return false
	}
	t.Plan.SystemVersion = version
	o, err := t.RunAndDiscard(ctx, r.Runner)
	return err == nil && o.Began()
}
