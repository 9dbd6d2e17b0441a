package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/baseline"
	"github.com/capsize-raft/capsize/internal/search/sources/variants"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// This file tells the author of a change whether a failure is theirs, by running its test on the unchanged release. A
// bug of the release is a bug of the working copy too, so the answer changes a verdict only if that bug is a known one
// whose hook the working copy has lost.

const (
	// releaseTimeout limits the tests for one failure. The build of the release does not count.
	releaseTimeout = 3 * time.Minute
	// Any edit gives a seed another history, so one test that passes says little. Variants follow it for a short time.
	maxReleaseVariants = 20
	releaseVariantTime = 10 * time.Second
	// In virtual time, the variants go on for longer while only the working copy fails them.
	suspiciousVariantTime = 30 * time.Second
	// minSharedVariants is the number of variants that the release must fail before a failure counts as its open bug.
	minSharedVariants = 3
)

// OnRelease repeats the failed run of a working copy with its release, and returns a sentence that says whether the
// bug is new. It returns "" for any other run, or if ctx ends. Its progress goes to out.
func OnRelease(ctx context.Context, run harness.Directory, out io.Writer) string {
	facts, factsErr := rundir.LoadFacts(run)
	if factsErr != nil || facts.WorkingCopy == nil {
		return ""
	}
	failed, outcomeErr := trial.LoadOutcome(run)
	test, testErr := trial.LoadTest(run)
	if errors.Join(outcomeErr, testErr) != nil || failed.Judgement.Status != harness.StatusInvalid {
		return ""
	}
	failed.Test = test
	defer rundir.LinkLatest(test.Plan.Runs, string(run))
	s := newSearch(Options{Plan: test.Plan, Out: out})
	s.subject.Described.WorkingCopy = facts.WorkingCopy
	answer, err := s.release.findOrigin(ctx, failed, releaseVariantTime)
	switch {
	case ctx.Err() != nil:
		return ""
	case err != nil:
		return reports.Lines("it is undecided whether this bug is new: " + err.Error())
	}
	return answer.String()
}

// settleOpenBug keeps the violation of a test from counting if it may be an open bug whose hook the working copy has
// lost. If the release shows that it is this bug, it becomes a known finding. If the release shows neither that nor
// the opposite, the search is at best unknown. In both cases the search goes on, so that it can still find a new bug.
func (r *releaseComparison) settleOpenBug(ctx context.Context, o *trial.Outcome) {
	if o.Facts.WorkingCopy == nil || o.CountedViolation() == nil || len(o.UnrecognizedEntries()) == 0 {
		return
	}
	// The verdict depends on the answer, so even real processes get the time for some variants.
	answer, err := r.findOrigin(ctx, o, releaseTimeout)
	if err == nil && answer.isViolation() {
		o.Origin = answer.String()
		return
	}
	o.Ignored = true
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	if err == nil && answer.isOpenBug() {
		at := slices.IndexFunc(o.Judgement.Known, func(c known.Count) bool { return c.Entry == answer.openBug })
		o.Judgement.Known[at].Count++
		o.Judgement.Known[at].Example = o.Title()
		r.ledger.note("a failure counts as the known finding %q, whose hook is lost, because the release %s fails in "+
			"the same way without that entry", answer.openBug.Title(), answer.release)
		return
	}
	r.ledger.tally.Obstruct(harness.StatusUnknown, "A failure may be an open bug whose hook is lost: "+o.Title())
	if err != nil {
		r.ledger.note("%s: %s", o.Title(), reports.Lines(err.Error()))
	} else {
		r.ledger.note("%s: %s", o.Title(), &answer)
	}
}

// An origin is the evidence on whether a failure of a working copy is new. Its tests count if they fail in the same
// way, and the release runs them without the entries that the working copy cannot recognize.
type origin struct {
	baseline.Evidence
	release string
	// same is the outcome of the failed test with the release.
	same *trial.Outcome
	// openBug is the last unrecognized entry that has excused a failure of the release, and excused counts those failures.
	openBug known.Entry
	excused int
}

func (o *origin) isNew() bool { return o.IsNew() || o.IsOnlyInCopy() }

// isViolation reports whether the failure is new, or a bug of the release for which there is no entry.
func (o *origin) isViolation() bool { return o.isNew() || o.Shared+o.InRelease > 0 && o.excused == 0 }

// isOpenBug reports whether the failure is that of an unrecognized entry. Variants show that only if the working copy
// does not fail many more of them, which a new bug of the same kind would cause.
func (o *origin) isOpenBug() bool {
	isAsFrequent := o.InRelease >= minSharedVariants && o.InCopy <= 2*o.InRelease
	return o.excused == o.Shared+o.InRelease && (o.Shared > 0 || isAsFrequent)
}

// findOrigin runs a failed test with the release. Unless that fails too, variants follow with both programs. With
// real processes, no variant begins after the time longest.
func (r *releaseComparison) findOrigin(
	ctx context.Context, failed *trial.Outcome, longest time.Duration,
) (o origin, err error) {
	o.release, err = r.buildRelease(ctx)
	if err != nil {
		return o, err
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	if !r.subject.Timing.WallClock {
		longest = suspiciousVariantTime
	}
	began := time.Now()
	o.Repeated = 1
	o.same, err = o.runOnRelease(ctx, failed.Test, failed, &o.Shared)
	needsMore := func() bool {
		hasTime := o.Variants < maxReleaseVariants && time.Since(began) < releaseVariantTime
		mayBeNew := o.IsSuspicious() && time.Since(began) < longest
		return o.Shared == 0 && !o.IsNew() && (mayBeNew || hasTime && o.InRelease < minSharedVariants)
	}
	for err == nil && ctx.Err() == nil && needsMore() {
		err = o.addVariant(ctx, r.variantOf(failed.Test), failed)
	}
	return o, err
}

// variantOf returns a variant with another seed, because the same seed would favour the program that has failed.
func (r *releaseComparison) variantOf(t trial.Test) trial.Test {
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	return variants.Of(r.subject, t, false)
}

func (o *origin) addVariant(ctx context.Context, variant trial.Test, failed *trial.Outcome) error {
	if _, err := o.runOnRelease(ctx, variant, failed, &o.InRelease); err != nil {
		return err
	}
	own, err := runAndDiscard(ctx, variant)
	if err != nil {
		return err
	}
	o.Variants++
	if own.FailsLike(failed.Judgement) {
		o.InCopy++
	}
	return nil
}

// runOnRelease runs a test with the release, and adds 1 to failures if it fails like the working copy. If an
// unrecognized entry excuses the test, it runs again without those entries, which shows what their bugs do.
func (o *origin) runOnRelease(
	ctx context.Context, t trial.Test, failed *trial.Outcome, failures *int,
) (*trial.Outcome, error) {
	t.Plan.SystemVersion = o.release
	first, err := runAndDiscard(ctx, t)
	if err != nil {
		return nil, err
	}
	if first.FailsLike(failed.Judgement) {
		*failures++
		return first, nil
	}
	unrecognized := failed.UnrecognizedEntries()
	met := slices.IndexFunc(unrecognized, first.HasMet)
	if met < 0 {
		return first, nil
	}
	isRecognized := func(c known.Count) bool { return !slices.Contains(unrecognized, c.Entry) }
	t.Plan.Known = lists.Map(lists.Filter(first.Judgement.Known, isRecognized), known.Count.JSON)
	second, err := runAndDiscard(ctx, t)
	if err == nil && second.FailsLike(failed.Judgement) {
		*failures++
		o.excused++
		o.openBug = unrecognized[met]
	}
	return first, err
}

func runAndDiscard(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
	t.Plan.Hold = 0
	result, err := t.Options().Run(ctx, t.Plan)
	if err != nil {
		return nil, err
	}
	discard(result.Report.Dir)
	return &trial.Outcome{Judgement: result.Judgement, Run: result.Report, Interrupted: ctx.Err() != nil}, nil
}

// String says what the release has done, and whether the bug is new, not new or undecided.
func (o *origin) String() string {
	text := "the release " + o.release + " " + o.describeSameTest()
	if o.Variants > 0 {
		text += fmt.Sprintf("; of %s, the working copy fails %d in this way and the release %d",
			reports.Plural(o.Variants, "variant"), o.InCopy, o.InRelease)
	}
	switch {
	case o.isNew():
		return text + ", so this bug is new"
	case o.isOpenBug():
		return fmt.Sprintf("%s, so this bug is not new: it is %q, whose hook is lost", text, o.openBug.Title())
	case o.Shared > 0:
		return text + ", so this bug is not new"
	case o.InRelease > 0 && o.excused > 0:
		return text + ", so it is undecided whether this bug is new, or an open bug whose hook is lost"
	case o.InRelease > 0:
		return text + ", so this bug is probably not new"
	case o.Variants == 0:
		return text + ", and there was no time for variants, so it is undecided whether this bug is new"
	}
	return text + ", which are too few failures, so it is undecided whether this bug is new"
}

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
