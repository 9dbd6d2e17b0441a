package bisect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	// maxRepeated is the number of failed tests with which each commit begins in virtual time. They often fail again,
	// which saves the search for a rare failure.
	maxRepeated = 4
	// maxFailedStarts is the number of clusters that may fail to start before the first one of a commit has started.
	maxFailedStarts = 3
	// Real nodes wait most of the time, so each processor gets realPerProcessor clusters, up to maxRealClusters.
	realPerProcessor = 2
	maxRealClusters  = 8
	// maxReason limits the text that says why a commit was skipped.
	maxReason = 400
)

// A tester runs variants of the failed test with the commits of a repository.
type tester struct {
	builder
	// subject provides the seeds, so that no two variants of a bisection have the same.
	subject *subject.Subject
	budget  *budgetClock
	// built is the commit in the work tree. It is empty if there is none that works.
	built string
	// choice has the system file that has worked for each commit.
	choice map[string]fileChoice
	// repeated has the failed test, followed by the first variants that have failed.
	repeated []trial.Test
}

func newTester(f *failure, tree *workTree, budget *budgetClock) *tester {
	return &tester{
		budget:  budget,
		failure: f, tree: tree, toTree: move{f.checkout, tree.root},
		subject: &subject.Subject{
			Plan: harness.Plan{Seed: plans.NewSeed()}, Shard: 1, Shards: 1, Timing: subject.TimingOf(f.Plan.Cluster),
		},
		choice:   make(map[string]fileChoice),
		repeated: []trial.Test{f.Test},
	}
}

// parallel returns the number of concurrent tests.
func (t *tester) parallel() int {
	switch {
	case t.failure.Plan.Cluster == "ssh" || t.failure.Plan.BasePort != 0:
		// The tests would share the hosts or the ports.
		return 1
	case t.subject.Timing.WallClock:
		return min(realPerProcessor*runtime.GOMAXPROCS(0), maxRealClusters)
	}
	return runtime.GOMAXPROCS(0)
}

// hasUnusedFile reports whether the last commit has a system file of its own, but was tested with that of the run.
func (t *tester) hasUnusedFile() bool { return t.ownFile() != "" && t.choice[t.built] == fileOfRun }

// preferOwnFiles lets each commit be tested with its own system file from now on.
func (t *tester) preferOwnFiles() {
	t.prefersOwnFiles = true
	t.built = ""
	clear(t.choice)
}

// test is a [testFunc]. If the commit does not build or start with one system file, it tries the other.
func (t *tester) test(ctx context.Context, commit string, counts *tally, isDone func() bool) error {
	if commit == t.built {
		return t.runVariants(ctx, counts, isDone)
	}
	t.built = ""
	if err := t.tree.switchTo(ctx, commit); err != nil {
		return t.cannot("cannot be checked out", err)
	}
	t.subject.Runner = harness.Runner{Session: t.tree.session}
	choices := t.choices()
	if chosen, wasTested := t.choice[commit]; wasTested {
		choices = []fileChoice{chosen}
	}
	var firstErr error
	for _, choice := range choices {
		err := t.testWith(ctx, choice, counts, isDone)
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		t.built = commit
		t.choice[commit] = choice
		if firstErr != nil && choice == fileOfCommit {
			t.tree.note("the system file of the run does not suit all commits, so some were tested with their own")
		}
		return nil
	}
	return firstErr
}

// testWith builds the commit in the work tree with a system file, and tests it.
func (t *tester) testWith(ctx context.Context, choice fileChoice, counts *tally, isDone func() bool) error {
	resume := t.budget.pause()
	err := t.build(ctx, choice)
	resume()
	if err != nil {
		return t.cannot("does not build", err)
	}
	return t.runVariants(ctx, counts, isDone)
}

// cannot returns the reason for skipping a commit. It names the user's files, because the work tree will be gone.
func (t *tester) cannot(what string, err error) error {
	if usage, isUsage := errors.AsType[*harness.UsageError](err); isUsage {
		// The rest of its text names the temporary system file.
		err = errors.New(usage.Reason)
	}
	text := strings.ReplaceAll(err.Error(), t.tree.root, t.tree.repository)
	return fmt.Errorf("%s (%s)", what, words.SafeLine(text, maxReason))
}

// A batch is the tests of one commit that run without a pause. Its lock also guards the tester and the tally.
type batch struct {
	*tester
	counts *tally
	isDone func() bool
	// lateness shows an overloaded machine.
	lateness *clock.StallMeter

	mu sync.Mutex
	// pending has the repeated tests that have not begun.
	pending []trial.Test
	// begun counts the other tests.
	begun int
	// counted is the time up to which the tally has the time of the batch.
	counted time.Time
	// failedStarts counts the clusters that have not started, and startErr is the reason of the last one.
	failedStarts int
	startErr     error
}

// runVariants runs tests of the built commit until isDone returns true. It waits for those that have begun, because
// failures end sooner than passes, and would otherwise seem too frequent.
func (t *tester) runVariants(ctx context.Context, counts *tally, isDone func() bool) error {
	b := &batch{tester: t, counts: counts, isDone: isDone, counted: time.Now()}
	if counts.Decided() == 0 && !counts.hasBug() {
		b.pending = slices.Clone(t.repeated)
	}
	b.lateness = &clock.StallMeter{Clock: clock.Goroutines{Origin: b.counted}}
	stopMeasuring := b.lateness.Start()
	defer stopMeasuring()
	var workers sync.WaitGroup
	for range t.parallel() {
		workers.Go(func() { b.work(ctx) })
	}
	workers.Wait()
	if b.doesNotStart() {
		return t.cannot("does not start", b.startErr)
	}
	return nil
}

func (b *batch) doesNotStart() bool {
	return b.failedStarts >= maxFailedStarts && b.counts.Decided() == 0 && !b.counts.hasBug()
}

// work runs one test after the other.
func (b *batch) work(ctx context.Context) {
	for ctx.Err() == nil {
		test, isCounted := b.next()
		if test == nil {
			return
		}
		overloaded := b.lateness.Watch()
		outcome, err := test.RunAndDiscard(ctx, b.subject.Runner)
		if err == nil {
			outcome.WasOverloaded = b.subject.Timing.WallClock && overloaded()
		}
		if ctx.Err() == nil {
			b.record(outcome, isCounted, err)
		}
	}
}

// next returns the next test, or nil if the batch is complete. Only a variant with new seeds is counted.
func (b *batch) next() (test *trial.Test, isCounted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isDone() || b.doesNotStart() {
		return nil, false
	}
	if len(b.pending) > 0 {
		test = b.inTree(b.pending[0])
		b.pending = b.pending[1:]
		return test, false
	}
	b.begun++
	// As long as no variant has failed, the bug may need the choices of the original seed.
	isRare := len(b.repeated) == 1 && !b.counts.hasBug() && !b.subject.Timing.WallClock
	keepsSeed := isRare && b.begun%sources.SimilarOneIn == 0
	original := b.failure.tests[b.begun%len(b.failure.tests)]
	return new(sources.VariantOf(b.subject.Runner, *b.inTree(original), b.subject.NextSeed(), keepsSeed)), !keepsSeed
}

// record adds the outcome of a test to the tally. If the test could not run, err says why.
func (b *batch) record(o *trial.Outcome, isCounted bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.counts.spent += now.Sub(b.counted)
	b.counted = now
	isOfStart := b.failure.Judgement.Kind == recurrence.NoStart
	if err == nil && isOfStart && o.NodeDidNotStart() {
		o.AccuseOfNoStart()
	}
	if err == nil && !o.Began() && o.Violation(nil) == nil {
		err = errors.New(cmp.Or(o.Judgement.Headline, o.Title()))
	}
	if err != nil {
		b.recordFailedStart(err)
		return
	}
	answer, reason := o.AnswerTo(b.failure.wanted)
	if isOfStart && o.Began() {
		answer = recurrence.Passes
	}
	var way recurrence.Identity
	if answer == recurrence.Fails {
		way = wayOf(o)
	}
	if !isCounted {
		if answer == recurrence.Fails {
			b.counts.addFailedRepetition(way)
		}
		return
	}
	if b.counts.addVariant(answer, way) {
		answer = recurrence.FailsOtherwise
		reason = o.Title() + ", which may have another cause"
	}
	if answer != recurrence.Fails && answer != recurrence.Passes {
		b.counts.example = words.SafeLine(cmp.Or(reason, o.Title()), maxReason)
	}
	if answer == recurrence.Fails && len(b.repeated) < maxRepeated && !b.subject.Timing.WallClock {
		b.repeated = append(b.repeated, o.Test)
	}
}

// recordFailedStart counts a test whose clients have not begun. Until a test is decided it stays out of the tally,
// because the commit may yet start with another system file.
func (b *batch) recordFailedStart(err error) {
	b.failedStarts++
	b.startErr = err
	if b.counts.Decided() > 0 || b.counts.hasBug() {
		b.counts.Inconclusive++
		b.counts.example = words.SafeLine(err.Error(), maxReason)
	}
}
