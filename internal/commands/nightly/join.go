package nightly

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file adds the failures that a night finds to those of its test, and joins the ones that come from one bug.

// noteSearch adds the failures and the suspects of a search that are not yet known. The search may be in progress.
func (k *tracker) noteSearch(e *results.Exploration) {
	for _, f := range slices.Concat(e.Failures, e.Suspects) {
		if k.isNoted[f.Report] || !k.isActive() {
			continue
		}
		k.isNoted[f.Report] = true
		if f.Doubt != "" {
			k.noteSuspect(f)
			continue
		}
		if !k.rotation().HasReported(f) {
			k.reported = append(k.reported, f.Symptom())
		}
		k.note(failureOfSearch(f))
	}
}

// note adds a failure, unless the test has one like it, and publishes it at once.
func (k *tracker) note(found *results.NightFailure) {
	defer k.save()
	alike := lists.Filter(k.record.Failures, func(f *results.NightFailure) bool {
		return f.IsOpen() && f.Resembles(found) && !k.isFixed(f)
	})
	seen := lists.Filter(alike, (*results.NightFailure).WasSeen)
	switch {
	case len(seen) > 0:
		k.addSymptom(found, seen[0])
	case len(alike) > 0:
		// Its own test has not shown the failure, so the one that has is kept for the next night.
		k.confirm(alike[0], found)
		k.useTest(found, alike[0])
		k.unsampled = append(k.unsampled, alike[0])
	case len(k.record.Failures) < maxFailures:
		k.noteUnlike(found)
	}
}

// noteUnlike adds a failure that has no symptom of the others.
func (k *tracker) noteUnlike(found *results.NightFailure) {
	isRelative := func(f *results.NightFailure) bool {
		return f.WasSeen() && (sharesKind(f, found) || f.LookAt != "" && f.LookAt == found.LookAt)
	}
	isOtherForm := func(f *results.NightFailure) bool { return f.WasSeen() && missesWrite(f) && missesWrite(found) }
	if i := slices.IndexFunc(k.record.Failures, isRelative); i >= 0 {
		relative := k.record.Failures[i]
		if relative.IsFresh() && relative.Culprit == "" {
			k.addSymptom(found, relative)
			return
		}
		k.about(found).relative = relative
	} else if i := slices.IndexFunc(k.record.Failures, isOtherForm); i >= 0 {
		k.about(found).relative = k.record.Failures[i]
	}
	k.begin(found)
	k.adoptSuspects(found)
	k.list(found)
	k.unsampled = append(k.unsampled, found)
}

// begin dates a failure that no earlier night has. Without such a night, its bisection goes back from tonight's commit.
func (k *tracker) begin(f *results.NightFailure) {
	f.Since = k.job.record.Started
	f.SinceCommit = k.record.Commit
	f.Followed = k.record.Commit
	f.Good = cmp.Or(k.record.LastCommit, k.record.Commit)
}

// list makes a failure one of the test's, and announces it.
func (k *tracker) list(f *results.NightFailure) {
	f.State = results.FailureNew
	if k.record.Uncompared != "" || k.isOldElsewhere(f.Resembles) {
		f.State = results.FailureFirstSeen
	}
	k.record.Failures = append(k.record.Failures, f)
	k.save()
	k.say("%s: %s", f.State, f.Title)
}

// addSymptom joins a failure that is not listed to one that is. Its test gets variants if the other one is rare, and so
// may replace that.
func (k *tracker) addSymptom(found, into *results.NightFailure) {
	k.about(into).frequent = k.frequentRun(into)
	into.Join(found)
	k.about(found).joined = into
	if isRare(into) {
		k.unsampled = append(k.unsampled, found)
	}
}

// merge makes a listed failure a further symptom of another one.
func (k *tracker) merge(f, into *results.NightFailure) {
	k.say("taken for one bug: %s; %s", into.Title, f.Title)
	k.about(into).frequent = k.frequentRun(into)
	into.Join(f)
	k.about(f).joined = into
	k.keepMoreFrequent(f)
	k.record.Failures = slices.DeleteFunc(k.record.Failures, func(other *results.NightFailure) bool { return other == f })
}

// keepMoreFrequent gives the test of a joined failure to the listed one, if it fails more often. A bisection then needs
// less time, and a fix fewer passes.
func (k *tracker) keepMoreFrequent(f *results.NightFailure) {
	into := k.listedAs(f)
	if f.Failed*max(into.Tried, 1) > into.Failed*f.Tried && f.Test.Plan != "" && into.Admits(f) {
		k.useTest(f, into)
		k.about(into).isBisected = false
	}
}

// listedAs returns the failure that another has been joined to, or that one itself.
func (k *tracker) listedAs(f *results.NightFailure) *results.NightFailure {
	for k.about(f).joined != nil {
		f = k.about(f).joined
	}
	return f
}

func (k *tracker) useTest(of, into *results.NightFailure) {
	into.Test = of.Test
	into.Failed = of.Failed
	into.Tried = of.Tried
	k.about(into).frequent = k.frequentRun(of)
}

// frequentRun returns the run of this night whose test shows the failure most often.
func (k *tracker) frequentRun(f *results.NightFailure) sighting {
	if frequent := k.about(f).frequent; frequent.run != nil {
		return frequent
	}
	return sighting{f.Run, f.Shown()}
}

// isRare reports whether fewer than one in five variants of a failure are known to fail.
func isRare(f *results.NightFailure) bool { return 5*f.Failed < max(f.Tried, 1) }

// sharesKind reports whether a failure has had the kind of one that was just found, whatever their mechanisms are.
func sharesKind(f, found *results.NightFailure) bool {
	return slices.ContainsFunc(wanted(f).Symptoms, recurrence.Identity(found.Symptoms[0]).Matches)
}

// missesWrite reports whether a failure has shown as an answer without an acknowledged write. Whether that is a lost
// write or only a stale read often depends on the reads that follow.
func missesWrite(f *results.NightFailure) bool {
	kinds := []string{"lost-write", "stale-read", known.StaleUpdate}
	return slices.ContainsFunc(f.Symptoms, func(s results.Symptom) bool { return slices.Contains(kinds, s.Kind) })
}

// joinRelatives makes each new failure with a relative a symptom of that, unless it has a commit of its own. One bug
// often gets several likely causes, so only a commit shows that there are two.
func (k *tracker) joinRelatives() {
	for _, f := range slices.Clone(k.record.Failures) {
		if relative := k.about(f).relative; relative != nil && k.listedAs(relative) != f {
			relative = k.listedAs(relative)
			if relative.WasSeen() && (f.Culprit == "" || f.Culprit == relative.Culprit) {
				k.merge(f, relative)
			}
		}
	}
}

// doubtRareOnes keeps a rare failure without a commit from being called new while an earlier one is open. The earlier
// nights may have missed it, so it may be a further symptom of that bug.
func (k *tracker) doubtRareOnes() {
	if !slices.ContainsFunc(slices.Concat(k.record.Failures, k.failuresElsewhere()), isEarlier) {
		return
	}
	for _, f := range k.inState(results.FailureNew) {
		if f.Culprit == "" && isRare(f) {
			f.State = results.FailureFirstSeen
		}
	}
}

// isEarlier reports whether a failure is open, and comes from an earlier night.
func isEarlier(f *results.NightFailure) bool { return f.IsOpen() && !f.IsFresh() }

// sampleAll runs variants of the tests that this night has found, until about end. They show how often the failures
// occur and which of them are one bug.
func (k *tracker) sampleAll(ctx context.Context, end time.Time) {
	// Only later nights use the sample of a single run, and on a worker it would delay the result.
	isUseful := k.test.fixed != nil || !k.job.IsWorker
	for isUseful && len(k.unsampled) > 0 && ctx.Err() == nil && time.Now().Before(end) {
		f := k.unsampled[0]
		share := shareOf(end, len(k.unsampled))
		k.unsampled = k.unsampled[1:]
		if listed := k.listedAs(f); listed == f || isRare(listed) {
			k.sample(ctx, f, share)
			k.save()
		}
	}
}

// sample runs variants of a failure. Whatever they show belongs to the same bug, unless an earlier night has found it
// too.
func (k *tracker) sample(ctx context.Context, f *results.NightFailure, end time.Time) {
	defer k.during("running variants: %s", f.Title)()
	var r repetition
	k.runVariants(ctx, f, sampleVariants, end, &r)
	f.Failed = r.Failed
	own := k.listedAs(f)
	k.about(f).frequent = k.frequentRun(f)
	var sibling *results.NightFailure
	for _, other := range r.others {
		i := slices.IndexFunc(k.record.Failures, func(listed *results.NightFailure) bool {
			return listed != own && listed.IsOpen() && listed.Resembles(other.NightFailure)
		})
		switch {
		case i < 0:
			own.Join(other.NightFailure)
			f.Failed += other.tests
		case k.record.Failures[i].IsFresh():
			sibling = k.record.Failures[i]
		default:
			k.about(own).echo = k.record.Failures[i]
			k.note(other.NightFailure)
		}
	}
	f.Tried = f.Failed + r.Passed
	if f.Tried == 0 && r.doubt != "" {
		f.Why = "its variants show nothing: " + text.Short(mask.Lines(r.doubt), maxReason)
	}
	switch {
	case own != f:
		k.keepMoreFrequent(f)
	case sibling != nil && f.IsFresh() && sibling.Culprit == "":
		k.merge(f, sibling)
	case sibling != nil && f.IsFresh():
		k.about(f).relative = sibling
	}
}
