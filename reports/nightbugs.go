package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

// group is a bug of a night as every format lists it.
type group struct {
	results.Bug
	// Fields are shown below [group.What].
	Fields []Field
}

func (n night) groups(bugs ...[]results.Bug) []group {
	return lists.Map(slices.Concat(bugs...), func(bug results.Bug) group {
		return group{bug, group{Bug: bug}.fields(n.Runs)}
	})
}

// listed returns all that a summary lists, in its order.
func (n night) listed() []group { return n.groups(n.OpenBugs(), n.SuspectedBugs(), n.ClosedBugs()) }

// historyOf says since when the failure is known, and what its state rests on.
func historyOf(f *results.NightFailure) string {
	parts := []string{"first seen on " + dateAndCommit(f.Since, f.SinceCommit)}
	if f.Passed > 0 {
		passed := "its test and its variants passed " + plural(f.Passed, "time")
		if f.PassedNights > 1 {
			passed += fmt.Sprintf(" in %d nights", f.PassedNights)
		}
		parts = append(parts, passed)
	}
	switch {
	case f.Tried > 0 && f.Passed > 0:
		parts = append(parts, fmt.Sprintf("before, %d of %s failed", f.Failed, plural(f.Tried, "variant")))
	case f.Tried > 0:
		parts = append(parts, fmt.Sprintf("%d of %s failed", f.Failed, plural(f.Tried, "variant")))
	}
	if f.Why != "" {
		parts = append(parts, f.Why)
	}
	return strings.Join(parts, "; ")
}

// Tone returns the verdict in whose colour the label is shown.
func (g group) Tone() string {
	switch results.FailureState(g.Label()) {
	case results.FailureGone:
		return string(results.Valid)
	case results.FailureUndecided, results.FailureDropped, results.FailureSuspected:
		return string(results.Unknown)
	default:
		return string(results.Invalid)
	}
}

// What describes the violation in a sentence.
func (g group) What() string {
	if g.Failure == nil {
		return g.First.What()
	}
	return g.Failure.Title
}

// fields returns what every report says below [group.What]. runs is the store.
func (g group) fields(runs string) []Field {
	fields := g.causeAndCommit()
	if g.Failure != nil {
		fields = append(fields, Field{"tonight", g.Failure.ChangedTitle()})
		if g.IsOpen() {
			fields = append(fields, Field{"also", strings.Join(g.Failure.Also, "; ")})
		}
		fields = append(fields, Field{"history", historyOf(g.Failure)})
	}
	if g.Failure == nil || g.Failure.IsFresh() && g.First.Search == "" {
		fields = append(fields, Field{"test", describeTest(g.First)})
	}
	if len(g.More) > 0 {
		fields = append(fields, Field{"similar", "also in " + titles(g.More, 5)})
	}
	if g.IsOpen() {
		fields = append(fields, Field{"rerun", rerunOf(g.First, runs)})
	}
	return lists.Filter(fields, hasValue)
}

// lines returns the state, the violation and the fields as plain text.
func (g group) lines() []string {
	return append([]string{g.Label() + ": " + oneLine(g.What())}, lists.Map(g.Fields, fieldLine)...)
}

// causeAndCommit returns what is known of those two. An old failure has had its cause in an earlier summary.
func (g group) causeAndCommit() []Field {
	f := g.Failure
	if f == nil {
		return []Field{{"reason", reasonOf(g.First)}}
	}
	var fields []Field
	if f.IsFresh() {
		cause := cmp.Or(f.LikelyCause, reasonOf(g.First))
		fields = []Field{{"cause", short(oneLine(cause), 400)}, {"hint", f.LookAt}, {"release", f.Release}}
	}
	if f.IsOpen() {
		fields = append(fields, Field{"commit", f.OriginAt(g.First.Commit)})
	}
	return fields
}
