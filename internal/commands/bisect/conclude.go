package bisect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// This file turns the tallies of a search into its result. It does not rely on what the bisection has assumed.

// notReproduced returns the result of a search whose bad commit has not failed.
func (s *search) notReproduced(ctx context.Context) *Result {
	bad := s.tallyOf(s.history.bad)
	text := fmt.Sprintf("the bad commit %s %s, so there is nothing to bisect", short(s.history.bad), bad)
	if ctx.Err() != nil {
		text = fmt.Sprintf("%s before a variant had repeated the failure at %s, so no commit is suspected yet",
			whyEnded(ctx), short(s.history.bad))
	}
	result := &Result{Outcome: NotReproduced, Evidence: text}
	if bad.Inconclusive > 0 && bad.skipped == "" {
		result.Notes = []string{fmt.Sprintf("%s ended in another way, such as: %s",
			words.Plural(bad.Inconclusive, "further variant"), bad.example)}
	}
	return result
}

// conclude returns the result of a search whose bad commit has failed.
func (s *search) conclude(ctx context.Context) *Result {
	// A commit that was not tested in time may lack the bug, so the failures before it prove nothing yet.
	s.findFailing()
	for later := s.untestedLater(); len(later) > 0; later = s.untestedLater() {
		s.screened[later[0]] = true
		s.findFailing()
	}
	// Neither do failures that were only similar.
	for len(s.failing) > 1 && !s.tallies[s.first()].showsWay() {
		s.failing = s.failing[:len(s.failing)-1]
	}
	first := s.first()
	parents := s.history.parents[first]
	isCleared := func(commit string) bool { return s.clears(commit, s.tallies[first].Failures()) }
	// An innocent change of the timing can make a rare bug frequent, but it hardly makes every variant fail.
	const nearlyAll = 0.9
	isConfirmed := lists.All(parents, s.isThorough) || s.tallies[first].Failures().Fraction() >= nearlyAll
	var result *Result
	switch {
	case !s.history.has(first):
		result = s.older()
	case len(parents) > 0 && lists.All(parents, isCleared) && isConfirmed && s.tallies[first].showsWay():
		result = s.found()
	default:
		result = s.rangeOfSuspects(ctx)
	}
	if frequent := s.firstFrequent(); frequent != first {
		result.Notes = append(result.Notes, fmt.Sprintf("the later commit %s %s, which is far more often, so a commit "+
			"up to that one has made the bug more frequent, or has added another of the same kind",
			short(frequent), s.tallies[frequent]))
	}
	if later := len(s.history.after(first)); later > maxLater && result.Outcome != Range {
		result.Notes = append(result.Notes, fmt.Sprintf("%d of the %d later commits were tested", maxLater, later))
	}
	result.Notes = append(result.Notes, s.notesOnSkipped()...)
	result.WasAbsent = slices.ContainsFunc(slices.Collect(maps.Values(s.tallies)), func(t *tally) bool {
		return !t.hasBug() && (t.Lacks(s.allFailures()) || t.Similar >= maxSimilar)
	})
	return result
}

// notesOnSkipped returns a note for each reason for which commits were skipped.
func (s *search) notesOnSkipped() (notes []string) {
	byReason := make(map[string][]string)
	for _, commit := range slices.Sorted(maps.Keys(s.tallies)) {
		if reason := s.tallies[commit].skipped; reason != "" {
			byReason[reason] = append(byReason[reason], short(commit))
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		format := "%s was skipped, because it %s"
		if len(byReason[reason]) > 1 {
			format = "%s were skipped, because each %s"
		}
		notes = append(notes, fmt.Sprintf(format, lists.And(byReason[reason]), reason))
	}
	return notes
}

// clears reports whether the tests of a commit show that it lacks a bug with the given failures.
func (s *search) clears(commit string, failures evidence.Share) bool {
	t := s.tallyOf(commit)
	return t.isCleared(failures) && !t.MayHide(s.tallies[s.first()].Counts) && s.standsOut(commit)
}

func (s *search) isThorough(commit string) bool { return s.tallyOf(commit).isThorough() }

// firstFrequent returns the oldest failing commit that does not fail far less often than a later one. The failures of
// the commits before it may come from another bug of the same kind.
func (s *search) firstFrequent() string {
	frequent := s.history.bad
	for i, commit := range s.failing {
		failsFarMore := func(later string) bool { return s.tallies[later].IsFarMoreThan(s.tallies[commit].Counts) }
		if slices.ContainsFunc(s.failing[:i], failsFarMore) {
			break
		}
		frequent = commit
	}
	return frequent
}

func (s *search) older() *Result {
	first := s.first()
	name := "the good commit " + short(first)
	if first != s.history.good {
		name = short(first) + ", an ancestor of the good commit,"
	}
	return &Result{Outcome: Older, Evidence: fmt.Sprintf("the bug is older, because %s %s too", name, s.tallies[first])}
}

func (s *search) found() *Result {
	first := s.first()
	parents := s.history.parents[first]
	whose := "its parent"
	if len(parents) > 1 {
		whose = "its parents"
	}
	passes := lists.Map(parents, func(parent string) string { return fmt.Sprint("0 of ", s.tallies[parent].Passed) })
	result := &Result{
		Outcome: Found, Commits: []Commit{s.history.commits[first]},
		Evidence: fmt.Sprintf("commit %s %s, and %s %s", short(first), s.tallies[first], whose, lists.And(passes)),
	}
	if lists.All(parents, func(parent string) bool { return s.tallies[parent].Similar == 0 }) {
		result.Further = s.tallies[first].similarWays
	}
	if !lists.All(parents, s.isThorough) {
		result.Notes = []string{"the time did not suffice to look for a rarer form of the bug in " + whose}
	}
	return result
}

// rangeOfSuspects returns the commits that nothing has cleared.
func (s *search) rangeOfSuspects(ctx context.Context) *Result {
	last := s.firstFrequent()
	failures := s.allFailures()
	if last != s.first() {
		failures = s.tallies[s.first()].Failures()
	}
	isCleared := func(commit string) bool { return s.clears(commit, failures) }
	suspects := s.history.suspects(last, isCleared)
	before := s.history.parentsOf(suspects)

	reason := "too few variants fit into this budget"
	isSkipped := func(commit string) bool { return s.tallyOf(commit).skipped != "" }
	if ctx.Err() != nil {
		reason = whyEnded(ctx)
	} else if len(before) == 0 || slices.ContainsFunc(s.history.parents[s.first()], isSkipped) {
		reason = "the commit before the first failing one cannot be tested"
	}
	span := lists.Join(before, "", func(commit string) string { return "^" + short(commit) + " " }) + short(last)
	if len(before) == 1 {
		span = short(before[0]) + ".." + short(last)
	}
	text := fmt.Sprintf("no commit is named, because %s: the bug is in the range %s (%s)",
		reason, span, words.Plural(len(suspects), "commit"))
	if !lists.All(before, isCleared) || !lists.All(before, s.isThorough) {
		text += " or older"
	}
	text += fmt.Sprintf(", and %s %s", short(last), s.tallies[last])
	commits := lists.Map(suspects, func(commit string) Commit { return s.history.commits[commit] })
	return &Result{Outcome: Range, Commits: commits, Evidence: text}
}

// whyEnded says why a context has ended.
func whyEnded(ctx context.Context) string {
	if errors.Is(context.Cause(ctx), errBudget) {
		return errBudget.Error()
	}
	return "the bisection was interrupted"
}
