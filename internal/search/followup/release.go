package followup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file compares a working copy with its release. Capsize ships entries that excuse the known bugs of a release,
// but a new bug can have the same symptom as one of them. The comparison runs after the search, so that it takes no
// time from the tests.

// A Release compares the tests of a working copy with its release. It is safe for concurrent use.
type Release struct {
	Runner trial.Runner
	// Plan names the working copy, and Copy is its state.
	Plan plans.Plan
	Copy *workcopy.State
	// Out receives the progress of the build. It may be nil.
	Out     io.Writer
	Console *Console

	// building guards version, which is empty until the release has been built.
	building sync.Mutex
	version  string
}

// Excused is what the tests of a working copy have shown about the shipped entries. Its zero value has no test.
type Excused struct{ entries []*entryComparison }

// Searched describes the search whose excused tests are compared with the release.
type Searched struct {
	Excused
	// Spent is the time that its tests have taken.
	Spent time.Duration
	// IsOfNight is true if the search is a part of a night, which keeps its budget.
	IsOfNight bool
	// Parallel is the number of tests that may run at the same time.
	Parallel int
	Run      Run
	// EndsAt reports whether the search wants no further violation after this one.
	EndsAt func(*trial.Outcome) bool
}

// Findings are what a comparison adds to the result of its search.
type Findings struct {
	trial.Remarks
	// Violations has the tests that the working copy has failed. Their directories are kept.
	Violations []*trial.Outcome
}

// A releaseComparison is a call of [Release.Compare] in progress.
type releaseComparison struct {
	*Release
	Searched
	found    Findings
	nextSeed func() uint64
}

const (
	// comparisonShare divides the time of the search to give the time for all comparisons together. Most findings are
	// not new, so comparing them should add little to a search.
	comparisonShare = 10
	// minSuspiciousTime is the least time that a comparison gets while it is likely to show a new bug. Such a
	// comparison may take as long as the search, but a short search would leave too few variants for a decision.
	minSuspiciousTime = time.Minute
	// nightShare divides the time of a night's search to give that limit instead, because a night keeps its budget.
	nightShare = 5
	// maxExcusedTests bounds the tests that are remembered for one entry, which may excuse most tests of a long search.
	maxExcusedTests = 50
)

// An entryComparison collects the evidence on whether the findings of one shipped entry are new.
type entryComparison struct {
	recurrence.Comparison
	entry known.Entry
	// listed has all known entries of the first excused test.
	listed known.List
	// untried has the tests that the entry has excused, until they are repeated with the release.
	untried []trial.Test
	// passedByRelease has the excused tests that the release has passed.
	passedByRelease []trial.Test
	// failedVariants has the variants that have failed with the working copy.
	failedVariants []trial.Test
}

// Add notes the shipped entries that have excused a test of a working copy.
func (e *Excused) Add(o *trial.Outcome) {
	for _, count := range known.Occurred(o.Judgement.Known) {
		if !shipped.Has(count.Entry) {
			continue
		}
		at := slices.IndexFunc(e.entries, func(c *entryComparison) bool { return c.entry == count.Entry })
		if at < 0 {
			at = len(e.entries)
			listed := lists.Map(o.Judgement.Known, func(c known.Count) known.Entry { return c.Entry })
			e.entries = append(e.entries, &entryComparison{entry: count.Entry, listed: listed})
		}
		if c := e.entries[at]; len(c.untried) < maxExcusedTests {
			c.untried = append(c.untried, o.Test)
		}
	}
}

// Compare finds the known findings that the working copy has far more often than the release, and returns them as
// violations. It returns what it has found so far together with an error.
func (r *Release) Compare(ctx context.Context, s Searched) (Findings, error) {
	c := releaseComparison{Release: r, Searched: s, nextSeed: seedsAfter(trial.Test{Plan: r.Plan})}
	err := c.compare(ctx)
	return c.found, err
}

func (r *releaseComparison) compare(ctx context.Context) error {
	if len(r.entries) == 0 || ctx.Err() != nil {
		return nil
	}
	release, err := r.build(ctx)
	if err != nil {
		r.found.Obstruct("The known findings may be new, because the release was not built")
		r.found.Note("%v", err)
		return nil
	}
	// The entries that have excused the most tests come first, because the time may not suffice for all.
	slices.SortStableFunc(r.entries, func(a, b *entryComparison) int {
		return cmp.Compare(len(b.untried), len(a.untried))
	})
	began := time.Now()
	if err := r.compareInTurns(ctx, release, began); err != nil {
		return err
	}
	for _, c := range r.entries {
		// [releaseComparison.compareOnce] has already shown the findings for which IsNew is true. IsOnlyInCopy needs
		// less evidence, so it is asked only now, when no more will come.
		if r.mayContinue(ctx) && !c.IsNew() && c.IsOnlyInCopy() {
			if err := r.showNewFinding(ctx, c); err != nil {
				return err
			}
		}
	}
	r.describeComparisons(release, time.Since(began))
	return nil
}

// mayContinue reports whether the search is neither interrupted, nor has found all that it was asked for.
func (r *releaseComparison) mayContinue(ctx context.Context) bool {
	return ctx.Err() == nil && !slices.ContainsFunc(r.found.Violations, r.EndsAt)
}

// compareInTurns lets the comparisons take one step each, again and again, until none of them needs another.
func (r *releaseComparison) compareInTurns(ctx context.Context, release string, began time.Time) error {
	searched := r.Spent
	suspiciousLimit := max(searched, minSuspiciousTime)
	if r.IsOfNight {
		suspiciousLimit = searched / nightShare
	}
	needsMore := func(c *entryComparison) bool { return c.needsMore(time.Since(began), searched, suspiciousLimit) }
	for slices.ContainsFunc(r.entries, needsMore) {
		for _, c := range r.entries {
			if !r.mayContinue(ctx) {
				return nil
			}
			if !needsMore(c) {
				continue
			}
			if err := r.compareOnce(ctx, c, release); err != nil {
				return err
			}
		}
	}
	return nil
}

// needsMore reports whether a comparison should take another step. elapsed is the time that all comparisons have taken
// so far, and searched is the time that the search took. The first step is taken however late it is.
func (c *entryComparison) needsMore(elapsed, searched, suspiciousLimit time.Duration) bool {
	limit := searched / comparisonShare
	if c.IsSuspicious() {
		limit = suspiciousLimit
	}
	hasTests := len(c.untried)+len(c.passedByRelease) > 0
	hasTime := c.Repeated == 0 || elapsed < limit
	return hasTests && hasTime && !c.IsNew()
}

// build builds the release on which the working copy is based. If no tag names that release, it is the
// one that the entries describe. It returns the version, and builds nothing once it has succeeded.
func (r *Release) build(ctx context.Context) (release string, err error) {
	r.building.Lock()
	defer r.building.Unlock()
	if r.version != "" {
		return r.version, nil
	}
	described := shipped.Release(r.Plan.System)
	base := cmp.Or(r.Copy.Base(ctx, described), described)
	if base == "" {
		return "", errors.New("the history of the working copy has no tag of a release")
	}
	plan := r.Plan
	// No other release may stand in for this one, because its bugs would be taken for those of the working copy's.
	r.Console.Sayf("comparing with the release %s", base)
	plan.SystemVersion = base
	if _, err := r.Runner.Describe(ctx, plan, r.Out); err != nil {
		return "", fmt.Errorf("the release %s, on which the working copy is based, cannot be built: %w", base, err)
	}
	r.version = base
	return base, nil
}

// compareOnce takes one step of a comparison. It repeats the next excused test with the release, or runs a variant with
// both programs. Each test that the release has passed is followed by a variant, but in a step of its own, so that a
// comparison with real processes does not exceed its time by two long tests.
func (r *releaseComparison) compareOnce(ctx context.Context, c *entryComparison, release string) error {
	if len(c.untried) > 0 && c.Variants() >= len(c.passedByRelease) {
		next := c.untried[0]
		c.untried = c.untried[1:]
		answers, err := r.failsWith(ctx, next, c.entry, release)
		if err != nil || ctx.Err() != nil {
			// A repetition that was interrupted shows nothing.
			return err
		}
		c.Repeated++
		if answers[0] == recurrence.Fails {
			c.Shared++
		} else {
			c.passedByRelease = append(c.passedByRelease, next)
		}
		return nil
	}
	// The tests that the release has passed are varied in turn. There is at least one: either it waits for its variant,
	// or none is left to repeat, in which case [entryComparison.needsMore] allows a step only if there is one.
	variant := r.variantOf(c.passedByRelease[c.Variants()%len(c.passedByRelease)], r.nextSeed())
	answers, err := r.failsWith(ctx, variant, c.entry, release, r.Plan.SystemVersion)
	if err != nil || ctx.Err() != nil {
		return err
	}
	c.Release.Add(answers[0])
	c.Copy.Add(answers[1])
	if answers[1] == recurrence.Fails {
		c.failedVariants = append(c.failedVariants, variant)
	}
	if !c.IsNew() {
		return nil
	}
	return r.showNewFinding(ctx, c)
}

// failsWith runs a test with each of the versions of the system. It returns their answers in the same order. A run
// fails if it meets the entry or a violation. A violation of the working copy is recorded as a failure.
func (r *releaseComparison) failsWith(
	ctx context.Context, t trial.Test, entry known.Entry, versions ...string,
) ([]recurrence.Answer, error) {
	outcomes := make([]*trial.Outcome, len(versions))
	var group errgroup.Group
	group.SetLimit(r.Parallel)
	for i, version := range versions {
		group.Go(func() (err error) {
			withVersion := t
			withVersion.Plan.SystemVersion = version
			outcomes[i], err = r.Run(ctx, withVersion)
			return err
		})
	}
	err := group.Wait()
	answers := make([]recurrence.Answer, len(versions))
	for i, o := range outcomes {
		if o == nil {
			continue
		}
		if o.HasMet(entry) || o.Violation(nil) != nil {
			answers[i] = recurrence.Fails
		} else if o.Decided() {
			answers[i] = recurrence.Passes
		}
		r.recordIfViolated(o)
	}
	return answers, err
}

// recordIfViolated records a test of the working copy with a violation, and discards any other. It reports
// whether it has recorded the test.
func (r *releaseComparison) recordIfViolated(o *trial.Outcome) bool {
	r.found.Notes = append(r.found.Notes, o.Remarks.Notes...)
	r.found.Obstacles = append(r.found.Obstacles, o.Remarks.Obstacles...)
	if o.Facts.WorkingCopy == nil || o.CountedViolation() == nil {
		trial.Discard(o.Run.Dir)
		return false
	}
	r.found.Violations = append(r.found.Violations, o)
	return true
}

// showNewFinding turns a finding that has proved new into a failure with a report. It repeats the tests that have
// failed with the working copy, without the entry that has excused them, until one ends with a violation. If another
// shipped entry excuses such a test instead, that is taken as a consequence of the same bug, so the following tests run
// without that entry too.
func (r *releaseComparison) showNewFinding(ctx context.Context, c *entryComparison) error {
	listed := lists.Filter(c.listed, func(e known.Entry) bool { return e != c.entry })
	for _, t := range slices.Concat(c.passedByRelease, c.failedVariants, c.untried) {
		t.Plan.Known = lists.Map(listed, known.Entry.JSON)
		o, err := r.Run(ctx, t)
		if err != nil {
			return err
		}
		isShown := r.recordIfViolated(o)
		if isShown || o.Interrupted {
			return nil
		}
		listed = slices.DeleteFunc(listed, func(e known.Entry) bool { return shipped.Has(e) && o.HasMet(e) })
	}
	return nil
}

// describeComparisons says what the comparisons have shown. A difference keeps the search from being valid even if no
// test has shown its harm.
func (r *releaseComparison) describeComparisons(release string, took time.Duration) {
	var repeated, shared, variants int
	for _, c := range r.entries {
		repeated += c.Repeated
		shared += c.Shared
		variants += c.Variants()
		if !c.IsNew() && !c.IsOnlyInCopy() {
			continue
		}
		difference := fmt.Sprintf("%q occurs in %d of %s with the working copy, but in %d with the release %s",
			c.entry.Title(), c.Copy.Failed, words.Plural(c.Variants(), "variant"), c.Release.Failed, release)
		r.found.Note("a finding does not count as known: %s", difference)
		r.found.Obstruct("A known finding may be new: " + difference)
	}
	r.found.Note("the release %s failed %d of %s with known findings too; the comparison took %s, with %s of the others",
		release, shared, words.Plural(repeated, "repeated test"), words.Duration(took),
		words.Plural(variants, "variant"))
}
