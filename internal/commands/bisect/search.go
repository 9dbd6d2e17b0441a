package bisect

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
)

const (
	// estimateFailures is the number of failures of the bad commit from which the rate is first estimated.
	estimateFailures = 3
	// mechanismVariants is the number of variants of the bad commit after which no mechanism is expected any more.
	mechanismVariants = 20
	// screenFailures is the number of failures that a commit with the bug would have had, on average, when the bisection
	// takes it for good. That is wrong once in twenty times, which the confirmation notices.
	screenFailures = 3
	// confirmFailures is the number of failures with which the first failing commit is measured. With more or fewer of
	// them, that commit and its parent together need more variants.
	confirmFailures = 7
	// maxComparedFailures replaces confirmFailures if the parent fails in a similar way.
	maxComparedFailures = 50
	// progressInterval is the time between two lines about a commit that is still being tested.
	progressInterval = 30 * time.Second
	// A parent that is cleared continues until it has passed [recurrence.MaxPasses] variants, or has had thoroughTime.
	// That reveals a bug which the child has only made much more frequent.
	thoroughTime = time.Minute
	// maxSimilar is the number of similar failures that show a commit to lack the followed way of failing. It is high in
	// real time too, because one bug may show that way in only a few of its failures.
	maxSimilar = 80
	// maxLater is the number of commits after the first failing one that must fail too. Each needs a build, so of a
	// longer history only so many are tested, at equal distances.
	maxLater = 50
)

// limits keep one commit from using up the whole budget.
type limits struct {
	// measure is the time for finding the failures of a commit, and screen the time for one step of the bisection.
	measure, screen time.Duration
	// unfailed is the number of passes after which the bad commit counts as not failing.
	unfailed int
	// inconclusive is the number of inconclusive variants for each decided one at which a commit is skipped.
	inconclusive int
}

// limitsOf returns the limits of a search with a budget. A real test takes about a hundred times as long as a
// simulation, so it gets lower counts.
func limitsOf(budget time.Duration, isReal bool) limits {
	l := limits{measure: budget / 4, screen: budget / 12, unfailed: 1000, inconclusive: 40}
	if isReal {
		l.unfailed = 50
		l.inconclusive = 10
	}
	return l
}

// A testFunc adds tests of a commit to its tally, until isDone returns true or ctx ends. Its error says why the commit
// cannot be tested, in words that follow the name of the commit.
type testFunc func(ctx context.Context, commit string, t *tally, isDone func() bool) error

// A search chooses the commits to test, and how long.
type search struct {
	history *history
	runner  testFunc
	limits  limits
	out     io.Writer

	followed *target
	tallies  map[string]*tally
	// failing has commits with the bug. Each is an ancestor of the one before it, and no commit between them is known to
	// lack the bug.
	failing []string
	// screened has the commits that the bisection takes for good, although they may have passed by chance.
	screened map[string]bool
}

func newSearch(h *history, runner testFunc, l limits, out io.Writer) *search {
	return &search{
		history: h, runner: runner, limits: l, out: out,
		tallies: make(map[string]*tally), screened: make(map[string]bool),
	}
}

// runAfter follows the way of failing that the background names. It begins with the variants of earlier bisections, and
// returns the sum in the result.
func (s *search) runAfter(ctx context.Context, background Background) *Result {
	earlier := background.Variants
	s.followed = newTarget(background.Followed)
	s.followed.isOpen = s.followed.isOpen && len(earlier) == 0
	for commit, counts := range earlier {
		s.tallyOf(commit).addEarlier(counts)
	}
	result := s.run(ctx)
	result.Followed = results.Symptom(s.followed.Identity)
	result.Variants = make(map[string]results.VariantCounts)
	for commit, t := range s.tallies {
		// The reason for skipping a commit may be gone by the next bisection.
		if t.Decided()+t.Similar > 0 && t.skipped == "" {
			result.Variants[commit] = results.VariantCounts(t.exactCounts())
		}
	}
	if len(earlier) > 0 && result.Outcome == Found {
		result.Notes = append(result.Notes, "these counts include the variants of earlier bisections")
	}
	return result
}

// run narrows the commits down until nothing is left to learn, or ctx ends.
func (s *search) run(ctx context.Context) *Result {
	bad := s.tallyOf(s.history.bad)
	s.measureBad(ctx)
	s.followed.isOpen = false
	if bad.exact > 0 && 2*bad.exact >= bad.Failed {
		// Most failures show the way, so it costs little to demand it of every commit.
		s.narrow()
	}
	if !bad.hasBug() {
		return s.notReproduced(ctx)
	}
	// The good commit comes first, because a rare bug that a search has just found is often an old one.
	s.screen(ctx, s.history.good)
	for isFinal := false; !isFinal && bad.hasBug() && ctx.Err() == nil; {
		isFinal = s.step(ctx)
	}
	if !bad.hasBug() {
		return s.notReproduced(ctx)
	}
	result := s.conclude(ctx)
	result.BadFailures = bad.Failed
	result.GoodPasses = s.tallyOf(s.history.good).Passed
	return result
}

// measureBad tests the bad commit until its rate of failures can be estimated, and looks for a mechanism if the run has
// shown none.
func (s *search) measureBad(ctx context.Context) {
	bad := s.tallyOf(s.history.bad)
	s.test(ctx, s.history.bad, func() bool {
		awaitsMechanism := s.followed.isOpen && bad.Decided() < mechanismVariants
		isMeasured := bad.Failed >= estimateFailures && !awaitsMechanism
		return isMeasured || bad.Passed >= s.limits.unfailed || bad.spent >= s.limits.measure
	})
}

// narrow lets only the followed way of failing count, also in the tests so far.
func (s *search) narrow() {
	s.followed.isLenient = false
	for _, t := range s.tallies {
		t.narrow()
	}
}

// demandWay tests a failing commit of a lenient search until it fails in the followed way, or has had some time. If it
// does not, its failures come from another bug, and the bisection continues without those. A later commit than the
// first failing one gets the benefit of the doubt if it has had too few failures.
func (s *search) demandWay(ctx context.Context, commit string, limit time.Duration) {
	t := s.tallyOf(commit)
	t.wasDemanded = true
	s.test(ctx, commit, func() bool { return t.showsWay() || t.Failed >= maxSimilar || t.spent >= limit })
	if !t.showsWay() && (commit == s.first() || s.isUnlike(t)) && ctx.Err() == nil {
		s.narrow()
		s.measureBad(ctx)
	}
}

// isUnlike reports whether a commit has failed too often without the followed way, given how often the others show it.
// It may be wrong once in twenty times, because a search that is no longer lenient is only slower.
func (s *search) isUnlike(t *tally) bool {
	const significance = 0.05
	var others evidence.Share
	for _, other := range s.tallies {
		if other.exact > 0 {
			others.With += other.exact
			others.Of += other.Failed
		}
	}
	return t.Failed >= maxSimilar || evidence.Fisher(others, evidence.Share{Of: t.Failed}) <= significance
}

// step tests the commit that says most at present, and reports whether nothing is left to learn.
func (s *search) step(ctx context.Context) (isFinal bool) {
	s.findFailing()
	suspects := s.history.suspects(s.first(), s.interrupts)
	if untested := lists.Filter(suspects, s.isUntested); len(untested) > 0 {
		s.screen(ctx, untested[len(untested)/2])
		return false
	}
	later := s.laterCommits()
	for _, commit := range later {
		if s.isUntested(commit) {
			s.verify(ctx, commit)
			return false
		}
		if t := s.tallyOf(commit); s.followed.isLenient && t.hasBug() && !t.showsWay() && !t.wasDemanded {
			s.demandWay(ctx, commit, s.limits.screen/time.Duration(len(later)))
			return false
		}
	}
	if s.followed.isLenient && !s.tallyOf(s.first()).showsWay() {
		s.demandWay(ctx, s.first(), s.limits.measure)
		return false
	}
	return !s.history.has(s.first()) || s.confirm(ctx, suspects)
}

// findFailing derives s.failing from the tallies.
func (s *search) findFailing() { s.failing = s.history.chain(s.hasBug, s.interrupts) }

func (s *search) hasBug(commit string) bool { return s.tallyOf(commit).hasBug() }

// interrupts reports whether a commit seems to lack the bug, so that the failures before it have another origin. That
// includes a commit that fails only in similar ways.
func (s *search) interrupts(commit string) bool {
	t := s.tallyOf(commit)
	return !t.hasBug() && (s.screened[commit] || t.skipped != "" && t.Similar > 0)
}

// isUntested reports whether a commit can be tested, and is taken neither for good nor for bad.
func (s *search) isUntested(commit string) bool {
	return !s.hasBug(commit) && !s.screened[commit] && s.tallyOf(commit).skipped == ""
}

// untestedLater returns the later commits that have yet to show the bug, the newest first.
func (s *search) untestedLater() []string { return lists.Filter(s.laterCommits(), s.isUntested) }

// laterCommits returns the commits after the first failing one that must fail too, the newest first.
func (s *search) laterCommits() []string {
	later := s.history.after(s.first())
	tested := min(len(later), maxLater)
	var sample []string
	for i := range tested {
		sample = append(sample, later[i*len(later)/tested])
	}
	return sample
}

// first returns the oldest commit since which the bug is known to occur.
func (s *search) first() string { return s.failing[len(s.failing)-1] }

func (s *search) tallyOf(commit string) *tally {
	if s.tallies[commit] == nil {
		s.tallies[commit] = &tally{followed: s.followed}
	}
	return s.tallies[commit]
}

// allFailures returns the failures of all commits with the bug together.
func (s *search) allFailures() (all evidence.Share) {
	for _, commit := range s.failing {
		all.With += s.tallies[commit].Failed
		all.Of += s.tallies[commit].Decided()
	}
	return all
}

// standsOut reports whether a commit has passed enough variants to lack the bug of all failing commits together. The
// few failures of its child may have come early by chance, and would then make the bug seem more frequent than it is.
func (s *search) standsOut(commit string) bool {
	var all evidence.Share
	for _, t := range s.tallies {
		if t.hasBug() {
			all.With += t.Failed
			all.Of += t.Decided()
		}
	}
	return s.tallyOf(commit).Lacks(all)
}

// test tests a commit until isDone returns true. It skips a commit that does not build or whose tests decide nothing.
func (s *search) test(ctx context.Context, commit string, isDone func() bool) {
	t := s.tallyOf(commit)
	if t.skipped == "" && !isDone() && ctx.Err() == nil {
		s.addVariants(ctx, commit, isDone)
	}
	s.findFailing()
}

// addVariants runs the tests of a commit that needs more of them, and prints its tally.
func (s *search) addVariants(ctx context.Context, commit string, isDone func() bool) {
	t := s.tallyOf(commit)
	isFutile := func() bool {
		return t.Inconclusive-t.Similar >= s.limits.inconclusive*(1+t.Decided()) || t.Similar >= maxSimilar*(1+t.Decided())
	}
	reported := t.spent
	err := s.runner(ctx, commit, t, func() bool {
		if t.spent >= reported+progressInterval {
			reported = t.spent
			fmt.Fprintf(s.out, "%s: %s so far\n", s.history.commits[commit], t)
		}
		return isDone() || isFutile()
	})
	switch {
	case t.hasBug():
	case ctx.Err() != nil:
		return
	case err != nil:
		t.skipped = err.Error()
	case isFutile():
		t.skipped = "ends its tests in another way (" + t.example + ")"
	}
	others := ""
	if t.Inconclusive > 0 && t.skipped == "" {
		others = fmt.Sprintf("; %d more ended in another way, such as: %s", t.Inconclusive, t.example)
	}
	fmt.Fprintf(s.out, "%s: %s%s\n", s.history.commits[commit], t, others)
}

// screen is one step of the bisection. It tests a commit until its first failure, or until it is probably good.
func (s *search) screen(ctx context.Context, commit string) {
	t := s.tallyOf(commit)
	rate := s.allFailures()
	s.test(ctx, commit, func() bool {
		// If only repeated tests have failed, the rate is taken to be one in all the variants so far.
		hasPassedEnough := t.Passed*max(1, rate.With) >= screenFailures*max(1, rate.Of)
		return t.hasBug() || hasPassedEnough || t.spent >= s.limits.screen
	})
	s.screened[commit] = !t.hasBug() && t.skipped == "" && ctx.Err() == nil
}

// verify tests a commit that should have the bug, because one of its ancestors has. If it passes instead, that older
// failure was fixed, and the bisection continues after this commit.
func (s *search) verify(ctx context.Context, commit string) {
	t := s.tallyOf(commit)
	rate := s.allFailures()
	s.test(ctx, commit, func() bool { return t.hasBug() || t.Lacks(rate) || t.spent >= s.limits.screen })
	s.screened[commit] = !t.hasBug() && t.skipped == "" && ctx.Err() == nil
}

// confirm measures the first failing commit, and then tries to clear the commits that precede the suspects. It returns
// false if one of them turns out to have the bug or to be of no use, so that the bisection must continue.
func (s *search) confirm(ctx context.Context, suspects []string) (isFinal bool) {
	first := s.tallyOf(s.first())
	s.test(ctx, s.first(), func() bool { return first.Failed >= confirmFailures || first.spent >= s.limits.measure })
	if first.Failed < estimateFailures {
		// No affordable number of passes could clear a commit.
		return true
	}
	for _, commit := range s.history.parentsOf(suspects) {
		t := s.tallyOf(commit)
		if t.hasBug() {
			// Its bug is gone on another branch, so further tests cannot show where the present one comes from.
			continue
		}
		s.test(ctx, commit, func() bool {
			return t.hasBug() || t.isThorough() && t.isCleared(first.Failures()) && s.standsOut(commit)
		})
		if t.hasBug() {
			// The bug is rarer than it seemed, so the other commits may have passed by chance too.
			clear(s.screened)
			return false
		}
		if t.skipped == "" && t.Similar > 0 {
			// Two bugs fail more variants than one, but a few variants of the child cannot show that.
			s.test(ctx, s.first(), func() bool {
				return !t.MayHide(first.Counts) || first.Failed >= maxComparedFailures || first.spent >= s.limits.measure
			})
		}
		if t.skipped == "" && t.MayHide(first.Counts) {
			t.skipped = "often ends its tests in another way, which may hide the failure (" + t.example + ")"
		}
		if t.skipped != "" && s.screened[commit] {
			delete(s.screened, commit)
			return false
		}
	}
	return true
}
