package nightly

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file tells a failure that is still there from a new bug that looks like it. Neither the symptom nor the test
// can do that, because a bug may be fixed on the day on which another one begins to fail the same test in the same way.

// A reunion is the claim that a failure of this night is an earlier one.
type reunion struct {
	// before is the earlier failure as it was without that claim.
	before results.NightFailure
	found  *results.NightFailure
	// isInOwnTest is true if found comes from the test of the earlier failure, or from one of its variants.
	isInOwnTest bool
}

// followAll examines each earlier failure that was seen again, in a part of the time until end.
func (k *tracker) followAll(ctx context.Context, end time.Time) {
	isWaiting := func(f *results.NightFailure) bool { return k.about(f).reunion != nil }
	for ctx.Err() == nil && slices.ContainsFunc(k.record.Failures, isWaiting) {
		f := k.record.Failures[slices.IndexFunc(k.record.Failures, isWaiting)]
		claim := k.about(f).reunion
		k.about(f).reunion = nil
		// A frequent failure needs little of its time, whereas a rare one would use it up in every night.
		parts := 2
		if isRare(f) {
			parts = 4
		}
		k.follow(ctx, f, claim, shareOf(end, parts))
		k.save()
	}
}

// follow bisects tonight's run of an earlier failure until end. It is the same failure if all commits since the last
// sighting fail in tonight's way. If the commit of the failure was found with another symptom, this one must lead to
// the same commit. Without an answer, the symptoms decide.
func (k *tracker) follow(ctx context.Context, f *results.NightFailure, claim *reunion, end time.Time) {
	head := k.record.Commit
	isUntraced := f.Culprit != "" && !f.Explains(f.Shown())
	since := f.Followed
	if isUntraced {
		since, _ = k.repository().Commit(ctx, f.Culprit+"^") // A rebase may have removed the commit.
	}
	result := new(bisect.Result)
	if since != "" && head != "" && since != head && f.Run != nil && time.Until(end) >= minTraceTime {
		answer, err := k.runBisection(ctx, f, since, head, end, bisect.Background{Followed: recurrence.Identity(f.Shown())})
		if err != nil {
			k.say("the commits since %.12s could not be bisected: %v", since, err)
		} else {
			result = answer
			// If the run has shown no mechanism, its variants may have.
			f.Tonight = result.Followed
		}
	}
	isOlder := result.Outcome == bisect.Older
	switch {
	case ctx.Err() != nil:
	case result.Outcome == bisect.Found && result.Commits[0].Hash == f.Culprit:
		f.Traced = slices.Concat(f.Traced, []results.Symptom{result.Followed}, result.Further)
		f.Followed = head
	case isOlder && !isUntraced && f.Culprit != "" && !f.Explains(result.Followed):
		// The mechanism of the variants is not the one with which the commit was found.
		k.follow(ctx, f, claim, end)
	case isOlder && !isUntraced:
		f.Followed = head
	case isOlder, result.Outcome == bisect.Found, result.WasAbsent && !isUntraced:
		k.separate(ctx, f, claim, since, result)
	case f.Followed != head && !hasShown(&claim.before, f.Shown()):
		k.separate(ctx, f, claim, since, result)
	}
}

// hasShown reports whether a failure has had a symptom before. Once it has shown some mechanism, its runs without one
// no longer stand for every other.
func hasShown(f *results.NightFailure, s results.Symptom) bool {
	symptoms := slices.Concat(f.Symptoms, f.Traced)
	specific := lists.Filter(symptoms, func(own results.Symptom) bool { return own.Mechanism != "" && own.Kind == s.Kind })
	if len(specific) > 0 {
		symptoms = append(specific, f.Traced...)
	}
	return slices.ContainsFunc(symptoms, func(own results.Symptom) bool {
		return recurrence.Identity(own).MayShareBug(recurrence.Identity(s))
	})
}

// separate withdraws the claim that an earlier failure is still there, and lists what was found as a failure of its
// own. result is that of the bisection since a commit, and has no outcome if there was none.
func (k *tracker) separate(
	ctx context.Context, f *results.NightFailure, claim *reunion, since string, result *bisect.Result,
) {
	found := claim.found
	found.Symptoms = []results.Symptom{f.Shown()}
	k.say("not taken for the earlier failure: %s", found.Title)
	k.restore(ctx, f, claim, result)

	culprit := ""
	if result.Outcome == bisect.Found {
		culprit = result.Commits[0].Hash
	}
	isListed := func(other *results.NightFailure) bool {
		hasOtherCommit := culprit != "" && other.Culprit != "" && other.Culprit != culprit
		return other.IsOpen() && other.Resembles(found) && !hasOtherCommit && !k.about(other).wasMistaken && !k.isFixed(other)
	}
	if i := slices.IndexFunc(k.record.Failures, isListed); i >= 0 {
		if listed := k.record.Failures[i]; !listed.WasSeen() {
			k.confirm(listed, found)
		}
		return
	}
	k.begin(found)
	k.list(found)
	// Until it has a commit, it may still be the earlier failure.
	found.State = results.FailureFirstSeen
	k.unsampled = append(k.unsampled, found)
	if result.Outcome == bisect.Found || result.Outcome == bisect.Older {
		found.Good = since
		k.applyBisection(ctx, found, result, nil)
	}
}

// restore makes an earlier failure what it was before a mistaken claim. It is gone if the bisection has found a commit
// after its last sighting with which its test passes.
func (k *tracker) restore(ctx context.Context, f *results.NightFailure, claim *reunion, result *bisect.Result) {
	*f = claim.before
	k.about(f).wasMistaken = true
	k.about(f).frequent = sighting{}
	k.unsampled = lists.Filter(k.unsampled, func(other *results.NightFailure) bool { return other != f })
	isOwn := func(s results.Symptom) bool { return f.Explains(s) || s != claim.found.Shown() }
	if own := lists.Filter(f.Symptoms, isOwn); f.Culprit != "" && len(own) > 0 {
		f.Symptoms = own
	}
	if !claim.isInOwnTest {
		return
	}
	f.Why = "its tests have failed in other ways"
	for _, commit := range slices.Sorted(maps.Keys(result.Variants)) {
		counts := result.Variants[commit]
		hasPassed := counts.Failed+counts.Similar == 0 && counts.Passed >= passesNeeded(f)
		if hasPassed && isAncestor(ctx, k.repository(), f.Followed, commit) {
			f.State = results.FailureGone
			f.Passed = counts.Passed
			f.Why = fmt.Sprintf("they passed with the commit %.12s, and fail again for a later bug", commit)
			return
		}
	}
}

// isFixed reports whether the commits since its last sighting have made the tests of a failure pass. If the night finds
// a failure like it all the same, that is a new bug or a remainder, and must not inherit its commit.
func (k *tracker) isFixed(f *results.NightFailure) bool {
	hasPassed := f.State == results.FailureUndecided && k.about(f).hasPassed && f.Passed >= passesNeeded(f)
	return hasPassed && passesShowFix(f) && f.Followed != k.record.Commit
}

// passesShowFix reports whether a failure was so frequent that its tests cannot have passed by chance.
func passesShowFix(f *results.NightFailure) bool { return passesNeeded(f) < recurrence.MaxPasses }

// isOfFixedBug reports whether the commit that a bisection has found belongs to a failure that is gone. If a new bug
// begins before or with the fix of an old one, its test may fail alike with both, and no commit between them passes.
func (k *tracker) isOfFixedBug(ctx context.Context, result *bisect.Result) bool {
	commit := result.Commits[0].Hash
	found := &results.NightFailure{Symptoms: []results.Symptom{result.Followed}}
	tonight := lists.Filter(k.record.Failures, func(f *results.NightFailure) bool { return isGone(f) || k.isFixed(f) })
	fixed := slices.Concat(tonight, lists.Filter(k.failuresElsewhere(), isGone), k.job.gone[k.test.System])
	return slices.ContainsFunc(lists.Filter(fixed, passesShowFix), func(f *results.NightFailure) bool {
		if f.Culprit != "" {
			return f.Culprit == commit && (f.Resembles(found) || sharesKind(f, found))
		}
		return f.Resembles(found) && isAncestor(ctx, k.repository(), commit, f.SinceCommit)
	})
}
