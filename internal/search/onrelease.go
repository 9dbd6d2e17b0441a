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
	"github.com/capsize-raft/capsize/internal/search/tally"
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
	failed, testErr := savedTest(run)
	isReadable := errors.Join(factsErr, judgementErr, testErr) == nil
	if !isReadable || facts.WorkingCopy == nil || judgement.Status != harness.StatusInvalid {
		return ""
	}
	defer rundir.LinkLatest(failed.plan.Runs, string(run))
	s := newSearch(Options{Plan: failed.plan, Out: out})
	s.described.WorkingCopy = facts.WorkingCopy
	answer, err := s.repeatOnRelease(ctx, failed, judgement)
	switch {
	case ctx.Err() != nil:
		return ""
	case err != nil:
		return reports.Lines("it is unknown whether the release fails this test too: " + err.Error())
	}
	return answer
}

func (s *search) repeatOnRelease(ctx context.Context, failed test, original *harness.Judgement) (string, error) {
	release, err := s.buildRelease(ctx)
	if err != nil {
		return "", err
	}
	failed.plan.SystemVersion = release
	failed.plan.Hold = 0
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	began := time.Now()
	var outcomes []*outcome
	for next := failed; ; next = s.variantOf(failed, len(outcomes)%2 == 1) {
		result, err := next.options().Run(ctx, next.plan)
		if err != nil {
			return "", err
		}
		discard(result.Report.Dir)
		o := &outcome{judgement: result.Judgement, run: result.Report, interrupted: ctx.Err() != nil}
		outcomes = append(outcomes, o)
		if o.failsLike(original) || len(outcomes) > maxReleaseVariants || time.Since(began) > releaseVariantTime {
			return "the release " + release + " " + describeRepetitions(outcomes, original), nil
		}
	}
}

// failsLike reports whether a test has a violation of the same kind and cause as another one.
func (o *outcome) failsLike(other *harness.Judgement) bool {
	return o.violation(nil) != nil && o.judgement.Kind == other.Kind &&
		tally.ExitCause(o.judgement.Results) == tally.ExitCause(other.Results)
}

// describeRepetitions says what a release has done in a failed test, which is the first outcome, and in its variants.
func describeRepetitions(outcomes []*outcome, original *harness.Judgement) string {
	same, last := outcomes[0], outcomes[len(outcomes)-1]
	switch {
	case same.failsLike(original):
		return "fails the same test in the same way, so this bug is not new"
	case last.failsLike(original):
		return "fails in the same way, though only in a variant of the test, so this bug is probably not new"
	case same.violation(nil) != nil:
		return "fails the same test too, but in another way: " + same.title()
	case same.hasKnown():
		return "meets a known finding in the same test, and has no other violation in it"
	case same.interrupted || !same.decided():
		return "has no verdict in the same test, so it is unknown whether this bug is new"
	case len(outcomes) == 1:
		return "passes the same test, so this bug is new or depends on timing"
	}
	passed := len(lists.Filter(outcomes[1:], (*outcome).decided))
	return fmt.Sprintf("passes the same test and %d of %s, so this bug is new or rare", passed,
		reports.Plural(len(outcomes)-1, "variant"))
}
