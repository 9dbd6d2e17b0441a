package nightly

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/recurrence"
	"github.com/capsize-raft/capsize/reports"
)

// A tracker follows the failures of one test through a night. It repeats the earlier ones before the test runs, adds
// those that the test finds, and decides at the end which are gone.
type tracker struct {
	job   *job
	test  Test
	index int // in the record of the night
	// record is the tracker's own copy of the test's record. [tracker.save] publishes its failures and its rotation.
	record reports.NightTest

	// hasPassed has the earlier failures whose tests have passed in this night, and isIdle those whose tests have decided
	// nothing.
	hasPassed, isIdle map[*reports.NightFailure]bool
	// isBisected has the failures that this night has bisected.
	isBisected map[*reports.NightFailure]bool
	// echoes has, for a new failure, an earlier one that some of its variants have shown, and relatives an earlier one
	// with its kind, another form of that kind, or its hint.
	echoes, relatives map[*reports.NightFailure]*reports.NightFailure
}

// maxFailures bounds the failures of one test that a night passes on. Further ones only make the test invalid.
const maxFailures = 20

func (j *job) newTracker(index int) *tracker {
	j.mu.Lock()
	defer j.mu.Unlock()
	record := j.record.Tests[index]
	record.Failures = copyFailures(record.Failures)
	t := j.tests[index]
	t.Plan.Runs = j.Runs
	return &tracker{
		job: j, test: t, index: index, record: record,
		hasPassed:  make(map[*reports.NightFailure]bool),
		isIdle:     make(map[*reports.NightFailure]bool),
		isBisected: make(map[*reports.NightFailure]bool),
		echoes:     make(map[*reports.NightFailure]*reports.NightFailure),
		relatives:  make(map[*reports.NightFailure]*reports.NightFailure),
	}
}

// isActive reports whether the failures of the test are followed. Those that are expected or quarantined are not.
func (k *tracker) isActive() bool {
	return k.job.tracksFailures() && k.test.Expect == reports.ExpectValid && !k.record.Quarantined()
}

// save writes what the tracker knows to the record of the night, so that it survives if the checker is killed.
func (k *tracker) save() {
	j := k.job
	j.mu.Lock()
	defer j.mu.Unlock()
	j.record.Tests[k.index].Failures = copyFailures(k.record.Failures)
	j.record.Tests[k.index].Rotation = k.record.Rotation
	_ = j.save() // saved again after the test, which reports an error
}

// say prints a line of progress.
func (k *tracker) say(format string, args ...any) {
	k.job.mu.Lock()
	defer k.job.mu.Unlock()
	fmt.Fprintf(k.job.Out, "%s: %s\n", k.record.Title(), reports.Lines(fmt.Sprintf(format, args...)))
}

func (k *tracker) inState(state reports.FailureState) []*reports.NightFailure {
	return lists.Filter(k.record.Failures, func(f *reports.NightFailure) bool { return f.State == state })
}

// shareOf returns the end of the first of some equal parts of the time until end.
func shareOf(end time.Time, parts int) time.Time {
	return time.Now().Add(time.Until(end) / time.Duration(parts))
}

// repeatEarlier repeats the failures of earlier nights, each in an equal part of the time until end. It returns the
// other failures that their tests have shown.
func (k *tracker) repeatEarlier(ctx context.Context, end time.Time) (others []*reports.NightFailure) {
	if !k.isActive() {
		return nil
	}
	earlier := k.inState(reports.FailureUndecided)
	// If the time does not suffice for all, those that have had the fewest repetitions come first.
	slices.SortStableFunc(earlier, func(a, b *reports.NightFailure) int { return a.Test.Series - b.Test.Series })
	for i, f := range earlier {
		if ctx.Err() != nil || i > 0 && time.Now().After(end) {
			break
		}
		others = append(others, k.repeat(ctx, f, shareOf(end, len(earlier)-i))...)
		k.save()
	}
	return others
}

// add adds the failures that the night has found. Until about end, it runs variants of the new ones, which show how
// often they occur and which of them are one bug.
func (k *tracker) add(ctx context.Context, found []*reports.NightFailure, end time.Time) {
	if !k.isActive() {
		return
	}
	for i, f := range found {
		added := k.match(f)
		k.save()
		// Without a sample, a symptom of an old bug passes for a new one, and is gone only after very many tests.
		hasTime := k.test.fillsNight || time.Now().Before(end)
		// Only later nights use the sample of a single run, and on a worker it would delay the result.
		isUseful := k.test.fixed != nil || !k.job.IsWorker
		if added != nil && isUseful && ctx.Err() == nil && hasTime {
			k.sample(ctx, added, shareOf(end, len(found)-i))
			k.save()
		}
	}
}

// match adds a failure, unless the test has one like it. It returns the failure whose test has changed, or nil.
func (k *tracker) match(found *reports.NightFailure) *reports.NightFailure {
	alike := lists.Filter(k.record.Failures, found.Resembles)
	alike = lists.Filter(alike, (*reports.NightFailure).IsOpen)
	switch {
	case slices.ContainsFunc(alike, (*reports.NightFailure).WasSeen):
		return nil
	case len(alike) > 0:
		// Its own test has not shown the failure, so the one that has is kept for the next night.
		f := alike[0]
		confirm(f, found)
		f.Test = found.Test
		f.Failed = found.Failed
		f.Tried = found.Tried
		return f
	case len(k.record.Failures) >= maxFailures:
		return nil
	}
	isRelative := func(f *reports.NightFailure) bool {
		return f.WasSeen() && (sharesKind(f, found) || f.LookAt != "" && f.LookAt == found.LookAt)
	}
	isOtherForm := func(f *reports.NightFailure) bool { return f.WasSeen() && missesWrite(f) && missesWrite(found) }
	if i := slices.IndexFunc(k.record.Failures, isRelative); i >= 0 {
		relative := k.record.Failures[i]
		if relative.IsFresh() {
			relative.Symptoms = append(relative.Symptoms, found.Symptoms...)
			return nil
		}
		k.relatives[found] = relative
	} else if i := slices.IndexFunc(k.record.Failures, isOtherForm); i >= 0 {
		k.relatives[found] = k.record.Failures[i]
	}
	found.State = reports.FailureNew
	if k.record.Uncompared != "" {
		found.State = reports.FailureFirstSeen
	}
	found.Since = k.job.record.Started
	found.SinceCommit = k.record.Commit
	found.Good = k.record.LastCommit
	k.record.Failures = append(k.record.Failures, found)
	k.say("%s: %s", found.State, found.Title)
	return found
}

// sharesKind reports whether a failure has had the kind of one that was just found, whatever their mechanisms are.
func sharesKind(f, found *reports.NightFailure) bool {
	return slices.ContainsFunc(wanted(f).Symptoms, recurrence.Identity(found.Symptoms[0]).Matches)
}

// missesWrite reports whether a failure has shown as an answer without an acknowledged write. Whether that is a lost
// write or only a stale read often depends on the reads that follow.
func missesWrite(f *reports.NightFailure) bool {
	kinds := []string{"lost-write", "stale-read", known.StaleUpdate}
	return slices.ContainsFunc(f.Symptoms, func(s reports.Symptom) bool { return slices.Contains(kinds, s.Kind) })
}

// joinRelatives makes each new failure with a relative a symptom of that, unless it has a commit of its own. One bug
// often gets several likely causes, so only a commit shows that there are two.
func (k *tracker) joinRelatives() {
	for _, f := range slices.Clone(k.record.Failures) {
		if relative := k.relatives[f]; relative != nil && f.Culprit == "" {
			k.merge(f, relative)
		}
	}
}

// sample runs variants of a failure that this night has found. Whatever they show belongs to the same bug, unless an
// earlier night has found it too.
func (k *tracker) sample(ctx context.Context, f *reports.NightFailure, end time.Time) {
	var r repetition
	k.runVariants(ctx, f, sampleVariants, end, &r)
	f.Failed = r.Failed
	var sibling *reports.NightFailure
	for _, other := range r.others {
		i := slices.IndexFunc(k.record.Failures, func(listed *reports.NightFailure) bool {
			return listed != f && listed.IsOpen() && listed.Resembles(other.NightFailure)
		})
		switch {
		case i < 0:
			f.Symptoms = append(f.Symptoms, other.Symptoms...)
			f.Failed += other.tests
		case k.record.Failures[i].IsFresh():
			sibling = k.record.Failures[i]
		default:
			k.echoes[f] = k.record.Failures[i]
			k.match(other.NightFailure)
		}
	}
	f.Tried = f.Failed + r.Passed
	if sibling != nil && f.IsFresh() {
		k.merge(f, sibling)
	}
}

// merge makes a new failure a further symptom of another one.
func (k *tracker) merge(f, into *reports.NightFailure) {
	into.Symptoms = append(into.Symptoms, f.Symptoms...)
	k.record.Failures = slices.DeleteFunc(k.record.Failures, func(other *reports.NightFailure) bool { return other == f })
}

// conclude decides about the earlier failures that this night has not seen. The test must have run to its end.
func (k *tracker) conclude() {
	for _, f := range k.inState(reports.FailureUndecided) {
		switch {
		case k.hasPassed[f] && f.Passed >= passesNeeded(f):
			f.State = reports.FailureGone
			f.Why = ""
		case k.isIdle[f]:
			f.IdleNights++
			if f.IdleNights >= maxIdleNights {
				f.State = reports.FailureDropped
				f.Why = fmt.Sprintf("for %d nights %s", f.IdleNights, f.Why)
			}
		}
	}
}

// seenSymptoms returns the symptoms of the failures that this night has seen, which a search need not shrink again.
func (k *tracker) seenSymptoms() (symptoms []reports.Symptom) {
	for _, f := range k.record.Failures {
		if f.WasSeen() {
			symptoms = append(symptoms, f.Symptoms...)
		}
	}
	return symptoms
}

// isFollowedElsewhere reports whether another test of the same system has a failure like this one. One bug may fail
// every run of a matrix, and repeating all of them would take the next night.
func (k *tracker) isFollowedElsewhere(found *reports.NightFailure) bool {
	k.job.mu.Lock()
	defer k.job.mu.Unlock()
	isAlike := func(f *reports.NightFailure) bool { return f.IsOpen() && f.Resembles(found) }
	return !slices.ContainsFunc(k.record.Failures, isAlike) &&
		slices.ContainsFunc(k.job.record.Tests, func(t reports.NightTest) bool {
			return t.System == k.test.System && !t.Quarantined() && slices.ContainsFunc(t.Failures, isAlike)
		})
}
