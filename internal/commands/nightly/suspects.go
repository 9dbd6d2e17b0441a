package nightly

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file keeps the violations that a search could neither count nor excuse, and tries them again.

// noteSuspect adds a suspect of a search, unless the test has a failure or a suspect like it.
func (k *tracker) noteSuspect(suspect results.Failure) {
	found := failureOfSearch(suspect)
	if i := slices.IndexFunc(k.record.Failures, found.Resembles); i >= 0 && k.record.Failures[i].IsOpen() {
		k.about(k.record.Failures[i]).isSuspected = true
		return
	}
	f := found
	if i := slices.IndexFunc(k.record.Suspects, found.Resembles); i >= 0 {
		f = k.record.Suspects[i]
	} else if len(k.record.Suspects) < maxFailures {
		k.begin(f)
		f.Test.Known = nil // so that any entry which turns out to explain it accepts it
		k.record.Suspects = append(k.record.Suspects, f)
	}
	f.State = results.FailureSuspected
	f.Why = suspect.Doubt
	f.Run = found.Run
	f.IdleNights = 0
	f.Passed = 0
	k.save()
}

// adoptSuspects gives a new failure the age of the suspects that it has decided, and removes them.
func (k *tracker) adoptSuspects(f *results.NightFailure) {
	k.record.Suspects = slices.DeleteFunc(k.record.Suspects, func(suspect *results.NightFailure) bool {
		isSame := suspect.Resembles(f) || sharesKind(suspect, f)
		if isSame && suspect.Since.Before(f.Since) {
			f.Since = suspect.Since
			f.SinceCommit = suspect.SinceCommit
			f.Good = suspect.Good
		}
		return isSame
	})
}

// retrySuspects runs the tests of the suspects and their variants, once in a night and until about end. A suspect
// becomes a failure if one of them has a violation that counts. It is forgotten if a known finding explains it, or
// after [maxIdleNights] nights without it.
func (k *tracker) retrySuspects(ctx context.Context, end time.Time) {
	waiting := lists.Filter(k.record.Suspects, func(f *results.NightFailure) bool { return !k.about(f).isRetried })
	for i, f := range waiting {
		if ctx.Err() != nil || time.Now().After(end) {
			return
		}
		k.about(f).isRetried = true
		done := k.during("trying an undecided failure again: %s", f.Title)
		share := shareOf(end, len(waiting)-i)
		var r repetition
		k.runVariants(ctx, f, 0, share, &r)
		if r.shownBy == nil && time.Now().Before(share) {
			k.runVariants(ctx, f, maxSample, share, &r)
		}
		done()
		if f.Run == nil && ctx.Err() == nil {
			f.IdleNights++
			f.Passed += r.Passed
			f.Why = "this night has not seen it"
		}
		if r.shownBy != nil {
			k.note(r.shownBy)
		}
		for _, other := range r.others {
			k.note(other.NightFailure)
		}
		if r.shownBy != nil || r.accepted != "" || f.IdleNights >= maxIdleNights {
			k.record.Suspects = lists.Filter(k.record.Suspects, func(other *results.NightFailure) bool { return other != f })
		}
		k.save()
	}
}
