package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/sources/variants"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// This file tells the author of a change whether a failure is theirs, by running its test on the unchanged release. The
// answer never changes a verdict, because a bug of the release is a bug of the working copy too.

const (
	// releaseTimeout limits the tests for one failure. The build of the release does not count.
	releaseTimeout = 3 * time.Minute
	// Any edit gives a seed another history, so one test that passes says little. Variants follow it for a short time.
	maxReleaseVariants = 20
	releaseVariantTime = 10 * time.Second
)

// OnRelease repeats the failed run of a working copy with its release, and returns a sentence that says whether the
// release fails too. It returns "" for any other run, or if ctx ends. Its progress goes to out.
func OnRelease(ctx context.Context, run harness.Directory, out io.Writer) string {
	facts, factsErr := rundir.LoadFacts(run)
	judgement, judgementErr := rundir.LoadJudgement(run)
	failed, testErr := trial.LoadTest(run)
	isReadable := errors.Join(factsErr, judgementErr, testErr) == nil
	if !isReadable || facts.WorkingCopy == nil || judgement.Status != harness.StatusInvalid {
		return ""
	}
	defer rundir.LinkLatest(failed.Plan.Runs, string(run))
	s := newSearch(Options{Plan: failed.Plan, Out: out})
	s.subject.Described.WorkingCopy = facts.WorkingCopy
	answer, err := s.releaseComparison().repeatOnRelease(ctx, failed, judgement)
	switch {
	case ctx.Err() != nil:
		return ""
	case err != nil:
		return reports.Lines("it is unknown whether the release fails this test too: " + err.Error())
	}
	return answer
}

// repeatOnRelease runs a failed test with the release, and then its variants, until one fails in the same way or the
// time is up.
func (r *releaseComparison) repeatOnRelease(
	ctx context.Context, failed trial.Test, original *harness.Judgement,
) (string, error) {
	release, err := r.buildRelease(ctx)
	if err != nil {
		return "", err
	}
	failed.Plan.SystemVersion = release
	failed.Plan.Hold = 0
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	began := time.Now()
	var outcomes []*trial.Outcome
	next := failed
	for {
		result, err := next.Options().Run(ctx, next.Plan)
		if err != nil {
			return "", err
		}
		discard(result.Report.Dir)
		o := &trial.Outcome{Judgement: result.Judgement, Run: result.Report, Interrupted: ctx.Err() != nil}
		outcomes = append(outcomes, o)
		if o.FailsLike(original) || len(outcomes) > maxReleaseVariants || time.Since(began) > releaseVariantTime {
			return "the release " + release + " " + describeRepetitions(outcomes, original), nil
		}
		keepsSeed := len(outcomes)%2 == 1
		next = variants.Of(r.subject, failed, keepsSeed)
	}
}

// describeRepetitions says what a release has done in a failed test, which is the first outcome, and in its variants.
func describeRepetitions(outcomes []*trial.Outcome, original *harness.Judgement) string {
	same, last := outcomes[0], outcomes[len(outcomes)-1]
	switch {
	case same.FailsLike(original):
		return "fails the same test in the same way, so this bug is not new"
	case last.FailsLike(original):
		return "fails in the same way, though only in a variant of the test, so this bug is probably not new"
	case same.Violation(nil) != nil:
		return "fails the same test too, but in another way: " + same.Title()
	case same.HasKnown():
		return "meets a known finding in the same test, and has no other violation in it"
	case same.Interrupted || !same.Decided():
		return "has no verdict in the same test, so it is unknown whether this bug is new"
	case len(outcomes) == 1:
		return "passes the same test, so this bug is new or depends on timing"
	}
	passed := len(lists.Filter(outcomes[1:], (*trial.Outcome).Decided))
	return fmt.Sprintf("passes the same test and %d of %s, so this bug is new or rare", passed,
		reports.Plural(len(outcomes)-1, "variant"))
}
