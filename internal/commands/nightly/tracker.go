package nightly

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/results"
)

// A tracker follows the failures of one test through a night. It repeats the earlier ones before the test runs, adds
// those that the test finds, and decides at the end which are gone.
type tracker struct {
	job   *job
	test  Test
	index int // in the record of the night
	// record is the tracker's own copy of the test's record. [tracker.save] publishes its failures and its rotation.
	record results.NightTest

	// notes has what only this night needs to know about each failure. Use [tracker.about].
	notes map[*results.NightFailure]*failureNotes
	// unsampled has the failures whose tests wait for their variants.
	unsampled []*results.NightFailure
	// isNoted has the reports of the failures that the searches have announced, and reported has the symptoms of
	// those that have stopped a search.
	isNoted  map[string]bool
	reported []results.Symptom
}

// failureNotes is what a night knows about a failure besides its record.
type failureNotes struct {
	// hasPassed is true if its tests have passed, and isIdle if they have decided nothing.
	hasPassed, isIdle bool
	// isSuspected is true if a test has shown it, but the search could not decide whether that counts.
	isSuspected bool
	// These say which steps it has had.
	isBisected, isExplained, isRetried bool
	// frequent is the run of the test that fails most often, if that is not the run of the failure.
	frequent sighting
	// reunion is set from when an earlier failure is seen again until [tracker.follow] has examined that.
	reunion *reunion
	// wasMistaken is true if it seemed to be still there, but that has turned out to be another failure.
	wasMistaken bool
	// echo is an earlier failure that some of its variants have shown. relative is one with its kind, another form of that
	// kind, or its hint. joined is the failure of which it has become a symptom.
	echo, relative, joined *results.NightFailure
}

// A sighting is a run of this night with the way in which it has failed.
type sighting struct {
	run     *results.NightRun
	symptom results.Symptom
}

// maxFailures bounds the failures of one test that a night passes on. Further ones only make the test invalid.
const maxFailures = 20

func (j *job) newTracker(index int) *tracker {
	j.mu.Lock()
	defer j.mu.Unlock()
	record := j.record.Tests[index]
	record.Failures = copyFailures(record.Failures)
	record.Suspects = copyFailures(record.Suspects)
	t := j.tests[index]
	t.Plan.Runs = j.Runs
	return &tracker{
		job: j, test: t, index: index, record: record,
		notes: make(map[*results.NightFailure]*failureNotes), isNoted: make(map[string]bool),
	}
}

func (k *tracker) about(f *results.NightFailure) *failureNotes {
	if k.notes[f] == nil {
		k.notes[f] = new(failureNotes)
	}
	return k.notes[f]
}

// isActive reports whether the failures of the test are followed. Those that are expected or quarantined are not.
func (k *tracker) isActive() bool {
	return k.job.tracksFailures() && k.test.Expect == results.ExpectValid && !k.record.Quarantined()
}

// save writes what the tracker knows to the record of the night, so that it survives if the checker is killed.
func (k *tracker) save() {
	j := k.job
	j.mu.Lock()
	defer j.mu.Unlock()
	t := &j.record.Tests[k.index]
	t.Failures = copyFailures(k.record.Failures)
	t.Suspects = copyFailures(k.record.Suspects)
	t.Rotation = k.record.Rotation
	t.Searches = slices.Clone(k.record.Searches)
	t.Search = k.record.Search
	t.OtherSearch = k.record.OtherSearch
	t.Tested = k.record.Tested
	_ = j.save() // saved again after the test, which reports an error
}

// say prints a line of progress, and shows it on the page. Unlike the other methods, it is safe for concurrent use.
func (k *tracker) say(format string, args ...any) {
	j := k.job
	j.mu.Lock()
	defer j.mu.Unlock()
	t := &j.record.Tests[k.index]
	t.Activity = mask.Lines(fmt.Sprintf(format, args...))
	fmt.Fprintf(j.Out, "%s: %s\n", t.Title(), t.Activity)
	_ = j.save() // saved again after the test, which reports an error
}

// relay prints a line of a child process.
func (k *tracker) relay(line string) { k.say("%s", line) }

// during announces a step, and reminds of it until done is called.
func (k *tracker) during(format string, args ...any) (done func()) {
	k.say(format, args...)
	return k.remind(fmt.Sprintf(format, args...))
}

// remind says from time to time that a step goes on. The intervals grow, but stay below the ten minutes of silence
// after which some CI systems end a job.
func (k *tracker) remind(step string) (done func()) {
	const firstPause, maxPause = 30 * time.Second, 8 * time.Minute
	ctx, cancel := context.WithCancel(context.Background())
	began := time.Now()
	var reminding sync.WaitGroup
	reminding.Go(func() {
		for pause := firstPause; wait.Sleep(ctx, pause); pause = min(2*pause, maxPause) {
			k.say("after %s still %s", time.Since(began).Round(time.Second), step)
		}
	})
	return func() {
		cancel()
		reminding.Wait()
	}
}

func (k *tracker) inState(state results.FailureState) []*results.NightFailure {
	return lists.Filter(k.record.Failures, func(f *results.NightFailure) bool { return f.State == state })
}

// shareOf returns the end of the first of some equal parts of the time until end.
func shareOf(end time.Time, parts int) time.Time {
	return time.Now().Add(time.Until(end) / time.Duration(parts))
}

// repeatEarlier repeats the failures and the suspects of earlier nights, each in an equal part of the time until end.
func (k *tracker) repeatEarlier(ctx context.Context, end time.Time) {
	if !k.isActive() {
		return
	}
	earlier := k.inState(results.FailureUndecided)
	// If the time does not suffice for all, those that have had the fewest repetitions come first.
	slices.SortStableFunc(earlier, func(a, b *results.NightFailure) int { return a.Test.Series - b.Test.Series })
	for i, f := range earlier {
		if ctx.Err() != nil || i > 0 && time.Now().After(end) {
			break
		}
		if !f.WasSeen() { // the variants of another failure may have shown it
			k.repeat(ctx, f, shareOf(end, len(earlier)-i+len(k.record.Suspects)))
			k.save()
		}
	}
	k.retrySuspects(ctx, end)
}

// conclude decides about the earlier failures that this night has not seen. The test must have run to its end.
func (k *tracker) conclude() {
	for _, f := range k.inState(results.FailureUndecided) {
		switch {
		case k.about(f).isSuspected:
			f.Why = "a test has shown it, but could not decide whether that counts"
		case k.about(f).hasPassed && f.Passed >= passesNeeded(f):
			f.State = results.FailureGone
			f.Why = ""
		case k.about(f).isIdle:
			f.IdleNights++
			if f.IdleNights >= maxIdleNights {
				f.State = results.FailureDropped
				f.Why = fmt.Sprintf("for %d nights %s", f.IdleNights, f.Why)
			}
		}
	}
}

// symptoms returns those of some failures.
func (k *tracker) symptoms(of func(*results.NightFailure) bool) (symptoms []results.Symptom) {
	for _, f := range lists.Filter(k.record.Failures, of) {
		symptoms = append(symptoms, f.Symptoms...)
	}
	return symptoms
}

// isFollowedElsewhere reports whether another test of the same system has a failure like this one. One bug may fail
// every run of a matrix, and repeating all of them would take the next night.
func (k *tracker) isFollowedElsewhere(found *results.NightFailure) bool {
	isAlike := func(f *results.NightFailure) bool { return f.IsOpen() && f.Resembles(found) }
	return !slices.ContainsFunc(k.record.Failures, isAlike) && slices.ContainsFunc(k.failuresElsewhere(), isAlike)
}

// isOldElsewhere reports whether another test of the same system has a matching open failure from an earlier night.
func (k *tracker) isOldElsewhere(matches func(*results.NightFailure) bool) bool {
	return slices.ContainsFunc(lists.Filter(k.failuresElsewhere(), isEarlier), matches)
}

// failuresElsewhere returns the failures that the other tests of the same system have published.
func (k *tracker) failuresElsewhere() (failures []*results.NightFailure) {
	k.job.mu.Lock()
	defer k.job.mu.Unlock()
	for i, t := range k.job.record.Tests {
		if i != k.index && t.System == k.test.System && !t.Quarantined() {
			failures = append(failures, t.Failures...)
		}
	}
	return failures
}
