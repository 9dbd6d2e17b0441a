package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/search/baseline"
	"github.com/capsize-raft/capsize/reports"
)

// This file compares a working copy with its release, because a new bug can lead to the cause of an open one. That
// happens after the search, which therefore loses no tests to it.

const (
	// All comparisons together take one part in so many of the search's time.
	comparisonShare = 10
	// A suspicious comparison may take as long as the search, or minSuspiciousTime.
	minSuspiciousTime = time.Minute
	// maxCompared bounds the tests that are remembered for one entry.
	maxCompared = 50
)

// A comparison collects the evidence on whether the findings of one shipped entry are new.
type comparison struct {
	baseline.Evidence
	entry known.Entry
	// listed has all known entries of the first excused test.
	listed known.List
	// untried has the tests that the entry has excused, until they are repeated with the release.
	untried []test
	// passedByRelease has the excused tests that the release has passed.
	passedByRelease []test
	// failed has the variants that have failed with the working copy.
	failed []test
}

// rememberExcused notes the shipped entries that have excused a test of a working copy. The caller holds the lock.
func (s *search) rememberExcused(o *outcome) {
	for _, count := range known.Occurred(o.judgement.Known) {
		if s.described.WorkingCopy == nil || !shipped.Has(count.Entry) {
			continue
		}
		at := slices.IndexFunc(s.comparisons, func(c *comparison) bool { return c.entry == count.Entry })
		if at < 0 {
			at = len(s.comparisons)
			listed := lists.Map(o.judgement.Known, func(c known.Count) known.Entry { return c.Entry })
			s.comparisons = append(s.comparisons, &comparison{entry: count.Entry, listed: listed})
		}
		if c := s.comparisons[at]; len(c.untried) < maxCompared {
			c.untried = append(c.untried, o.test)
		}
	}
}

// compareWithRelease turns the known findings into failures that the release has far more rarely.
func (s *search) compareWithRelease(ctx context.Context) error {
	mayContinue := func() bool { return ctx.Err() == nil && !s.hasFoundEnough() }
	if len(s.comparisons) == 0 || !mayContinue() {
		return nil
	}
	release, err := s.buildRelease(ctx)
	if err != nil {
		s.tally.Obstruct(harness.StatusUnknown, "The known findings may be new, because the release was not built")
		s.note("%v", err)
		return nil
	}
	slices.SortStableFunc(s.comparisons, func(a, b *comparison) int { return cmp.Compare(len(b.untried), len(a.untried)) })
	began := time.Now()
	needsMore := func(c *comparison) bool {
		limit := s.result.Spent / comparisonShare
		if c.IsSuspicious() {
			limit = max(s.result.Spent, minSuspiciousTime)
		}
		return len(c.untried)+len(c.passedByRelease) > 0 && !c.IsNew() && (c.Repeated == 0 || time.Since(began) < limit)
	}
	for turn := 0; mayContinue() && slices.ContainsFunc(s.comparisons, needsMore); turn++ {
		c := s.comparisons[turn%len(s.comparisons)]
		if !needsMore(c) {
			continue
		}
		if err := s.compareOnce(ctx, c, release); err != nil {
			return err
		}
	}
	for _, c := range s.comparisons {
		if !mayContinue() || c.IsNew() || !c.IsOnlyInCopy() {
			continue
		}
		if err := s.showNewFinding(ctx, c); err != nil {
			return err
		}
	}
	s.describeComparisons(release, time.Since(began))
	return nil
}

// buildRelease builds the release on which the working copy is based, or else the one that the entries describe.
func (s *search) buildRelease(ctx context.Context) (release string, err error) {
	described := shipped.Release(s.Plan.System)
	base := cmp.Or(s.described.WorkingCopy.Base(ctx, described), described)
	if base == "" {
		return "", errors.New("the history of the working copy has no tag of a release")
	}
	plan := s.Plan
	// The tag of a fork may name no release, so the described one is tried next.
	for _, plan.SystemVersion = range slices.Compact([]string{base, cmp.Or(described, base)}) {
		s.say("comparing with the release %s", plan.SystemVersion)
		_, err = harness.RunOptions{Out: s.Out}.Describe(ctx, plan)
		if err == nil {
			break
		}
	}
	return plan.SystemVersion, err
}

// compareOnce repeats the next excused test with the release. If the release has passed any of them, it then runs a
// variant with both programs.
func (s *search) compareOnce(ctx context.Context, c *comparison, release string) error {
	if len(c.untried) > 0 {
		next := c.untried[0]
		c.untried = c.untried[1:]
		failed, err := s.failsWith(ctx, next, c.entry, release)
		if err != nil {
			return err
		}
		c.Repeated++
		if failed[0] {
			c.Shared++
			return nil
		}
		c.passedByRelease = append(c.passedByRelease, next)
	}
	// The same seed would favour the program that failed.
	variant := s.variantOf(c.passedByRelease[c.Variants%len(c.passedByRelease)], false)
	failed, err := s.failsWith(ctx, variant, c.entry, release, s.Plan.SystemVersion)
	if err != nil || ctx.Err() != nil {
		return err
	}
	c.Variants++
	if failed[0] {
		c.InRelease++
	}
	if failed[1] {
		c.InCopy++
		c.failed = append(c.failed, variant)
	}
	if !c.IsNew() {
		return nil
	}
	return s.showNewFinding(ctx, c)
}

// failsWith runs a test with some versions, and reports for each whether it has met an entry or a violation.
func (s *search) failsWith(ctx context.Context, t test, entry known.Entry, versions ...string) ([]bool, error) {
	failed := make([]bool, len(versions))
	var group errgroup.Group
	group.SetLimit(s.Parallel)
	for i, version := range versions {
		group.Go(func() error {
			t := t
			t.plan.SystemVersion = version
			o, err := s.run(ctx, t)
			if err != nil {
				return err
			}
			failed[i] = o.hasMet(entry) || o.violation(nil) != nil
			s.recordIfViolated(o)
			return nil
		})
	}
	return failed, group.Wait()
}

func (o *outcome) hasMet(entry known.Entry) bool {
	return slices.ContainsFunc(o.judgement.Known, func(c known.Count) bool { return c.Entry == entry && c.Count > 0 })
}

// recordIfViolated records a test of the working copy with a violation, and discards any other.
func (s *search) recordIfViolated(o *outcome) bool {
	if o.facts.WorkingCopy == nil || s.violationOf(o) == nil {
		discard(o.run.Dir)
		return false
	}
	s.record(o)
	return true
}

// showNewFinding repeats the failed tests without the entry, until one shows what the bug does. Other shipped entries
// that they meet then are consequences, and are left out too.
func (s *search) showNewFinding(ctx context.Context, c *comparison) error {
	listed := lists.Filter(c.listed, func(e known.Entry) bool { return e != c.entry })
	for _, t := range slices.Concat(c.passedByRelease, c.failed, c.untried) {
		t.plan.Known = lists.Map(listed, known.Entry.JSON)
		o, err := s.run(ctx, t)
		if err != nil || s.recordIfViolated(o) || o.interrupted {
			return err
		}
		listed = slices.DeleteFunc(listed, func(e known.Entry) bool { return shipped.Has(e) && o.hasMet(e) })
	}
	return nil
}

// describeComparisons says what the comparisons have shown. A difference keeps the search from being valid even if no
// test has shown its harm.
func (s *search) describeComparisons(release string, took time.Duration) {
	var all baseline.Evidence
	for _, c := range s.comparisons {
		all.Repeated += c.Repeated
		all.Shared += c.Shared
		all.Variants += c.Variants
		if !c.IsNew() && !c.IsOnlyInCopy() {
			continue
		}
		difference := fmt.Sprintf("%q occurs in %d of %s with the working copy, but in %d with the release %s",
			c.entry.Title(), c.InCopy, reports.Plural(c.Variants, "variant"), c.InRelease, release)
		s.note("a finding does not count as known: %s", difference)
		s.tally.Obstruct(harness.StatusUnknown, "A known finding may be new: "+difference)
	}
	s.note("the release %s failed %d of %s with known findings too; the comparison took %s, with %s of the others",
		release, all.Shared, reports.Plural(all.Repeated, "repeated test"), reports.Duration(took),
		reports.Plural(all.Variants, "variant"))
}
