package results

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Bug has the tests of a night that have failed for one reason.
type Bug struct {
	// First is the most important of the tests, and More has the others.
	First *NightTest
	More  []*NightTest
	// Failure has the history of the bug. It is nil if no test of the bug passes a failure on to the next night.
	Failure *NightFailure
}

// OpenBugs groups the open failures and the other failed tests. New ones are first, then those that repetitions
// reproduced most often.
func (n *Night) OpenBugs() []Bug {
	bugs := lists.Filter(n.bugs(), func(b Bug) bool { return b.Failure.IsOpen() })
	tests := n.Which(func(t *NightTest) bool { return t.Red() && !t.HasOpenFailure() })
	slices.SortStableFunc(tests, func(a, b *NightTest) int {
		return cmp.Or(lists.TrueFirst(a.New(), b.New()), lists.TrueFirst(a.Quarantine != nil, b.Quarantine != nil),
			cmp.Compare(b.share(), a.share()), cmp.Compare(a.Title(), b.Title()))
	})
	for _, t := range tests {
		if i := slices.IndexFunc(bugs, func(b Bug) bool { return b.First.kind() == t.kind() }); i >= 0 {
			bugs[i].More = append(bugs[i].More, t)
		} else {
			bugs = append(bugs, Bug{First: t})
		}
	}
	slices.SortStableFunc(bugs, func(a, b Bug) int { return lists.TrueFirst(a.IsNew(), b.IsNew()) })
	return bugs
}

// kind is the same for the tests of one system in which the same checkers have found the same kind of violation.
func (t *NightTest) kind() string {
	kind := string(t.Outcome) + t.System
	if t.Run != nil {
		kind += t.Run.Kind + strings.Join(t.Run.By, " ")
	}
	return kind
}

// share returns the share of repetitions that reproduced the failure; 0.5 without repetitions.
func (t *NightTest) share() float64 {
	of, again := t.repeats()
	if of == 0 {
		return 0.5
	}
	return float64(again) / float64(of)
}

// isBugOf reports whether a failure belongs to the bug of one that is at least as old.
func (f *NightFailure) isBugOf(first *NightFailure, isOfSameTest bool) bool {
	switch {
	case f.IsOpen() != first.IsOpen() && (isOfSameTest || f.IsFresh()):
		// A fix has not failed merely because a new bug looks like the old one.
		return false
	case f.Culprit != "" && (first.Culprit != "" || first.Since.Before(f.Since)):
		return f.Culprit == first.Culprit
	case isOfSameTest:
		// The night has had a reason to list both.
		return false
	case first.Since.Before(f.Since) && f.WasSeen() && !first.WasSeen():
		// The older one may have been fixed.
		return false
	}
	return f.Resembles(first)
}

// bugs returns each bug with a failure in one of the tests. A bug is open if any of its failures is.
func (n *Night) bugs() []Bug {
	var all []Bug
	for _, t := range n.Which(func(t *NightTest) bool { return !t.Quarantined() }) {
		for _, f := range t.Failures {
			shown := *t
			shown.Run = f.Run
			all = append(all, Bug{First: &shown, Failure: f})
		}
	}
	slices.SortStableFunc(all, func(x, y Bug) int {
		a, b := x.Failure, y.Failure
		return cmp.Or(
			lists.TrueFirst(a.IsOpen(), b.IsOpen()),
			lists.TrueFirst(a.State != FailureUndecided, b.State != FailureUndecided),
			a.Since.Compare(b.Since),
			lists.TrueFirst(a.Culprit != "", b.Culprit != ""),
		)
	})
	var bugs []Bug
	for _, next := range all {
		i := slices.IndexFunc(bugs, func(b Bug) bool {
			older, younger := b.Failure, next.Failure
			if younger.Since.Before(older.Since) {
				older, younger = younger, older
			}
			return b.First.System == next.First.System && younger.isBugOf(older, b.First.Title() == next.First.Title())
		})
		if i < 0 {
			bugs = append(bugs, next)
			continue
		}
		bugs[i].add(next)
	}
	return bugs
}

// add adds a further failure of the bug. The bug is as old as the oldest of its failures.
func (b *Bug) add(next Bug) {
	if next.Failure.Since.Before(b.Failure.Since) {
		merged := *b.Failure
		merged.Since = next.Failure.Since
		merged.SinceCommit = next.Failure.SinceCommit
		if merged.IsFresh() {
			merged.State = FailureRemains
		}
		b.Failure = &merged
	}
	if next.Failure.WasSeen() {
		joined := *b.Failure
		joined.Join(next.Failure)
		b.Failure = &joined
		b.First.Run = joined.Run
	}
	if next.First.Title() != b.First.Title() && next.Failure.IsOpen() {
		b.More = append(b.More, next.First)
	}
}

// ClosedBugs returns the bugs that are gone or dropped.
func (n *Night) ClosedBugs() []Bug {
	return lists.Filter(n.bugs(), func(b Bug) bool { return !b.Failure.IsOpen() })
}

// SuspectedBugs returns a bug for each violation that is still undecided.
func (n *Night) SuspectedBugs() (bugs []Bug) {
	for _, t := range n.Which(func(t *NightTest) bool { return !t.Quarantined() }) {
		for _, f := range t.Suspects {
			shown := *t
			shown.Run = f.Run
			bugs = append(bugs, Bug{First: &shown, Failure: f})
		}
	}
	return bugs
}

// IsNew reports whether the bug has not failed in an earlier night.
func (b Bug) IsNew() bool {
	if b.Failure == nil {
		return b.First.New()
	}
	return b.Failure.IsFresh()
}

// IsOpen reports whether the bug is neither gone nor dropped.
func (b Bug) IsOpen() bool { return b.Failure == nil || b.Failure.IsOpen() }

// Label returns the state of the bug in a few words.
func (b Bug) Label() string {
	switch {
	case b.Failure != nil:
		return string(b.Failure.State)
	case b.First.New():
		return string(FailureNew)
	}
	return string(FailureRemains)
}

// countStates counts bugs by their labels, as in "1 new, 2 still there". It counts only the given states.
func countStates(bugs []Bug, states ...FailureState) string {
	var parts []string
	for _, state := range states {
		if count := len(lists.Filter(bugs, func(b Bug) bool { return b.Label() == string(state) })); count > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", count, state))
		}
	}
	return strings.Join(parts, ", ")
}
