package tally

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// Conclude writes the numbers and the verdict to an exploration. The failures and the coverage of e must be complete,
// because the headline counts them.
func (t *Tally) Conclude(e *results.Exploration) {
	e.Tests = t.Tests()
	e.Decided = t.decided()
	e.Calm = t.counts[Calm]
	e.Failed = t.counts[Failed]
	e.Obstacle = results.Obstacle{Status: int(t.obstacle.Status), Reason: mask.Lines(t.obstacle.Reason)}
	e.LeftOut = t.leftOut
	e.Named = t.named
	e.Features = t.features
	e.Known = t.known
	e.KnownTests = t.knownTests
	e.CutOffTests = t.cutOffTests
	t.writeRemarks(e)

	verdict := t.decide()
	// The exploration knows more than the tally: the distinct failures, the faults, and the rules that were tested.
	switch verdict.Status {
	case rundir.StatusInvalid:
		verdict.Reason = fmt.Sprintf("%s in %s", words.Plural(len(e.Failures), "failure"), words.Plural(e.Tests, "test"))
	case rundir.StatusValid:
		verdict.Reason += " with " + words.Plural(e.Coverage.FaultCount(), "fault") + depthOf(e)
	}
	e.InHeadline = results.InHeadline{HasLeftOut: t.namesLeftOut(verdict), HasObstacle: verdict == t.obstacle}
	e.Status = int(verdict.Status)
	e.Verdict = verdict.Status.String()
	e.Headline = mask.Lines(t.qualified(verdict).Reason)
}

// writeRemarks writes the caveats, the observations that were set aside, and the warnings to an exploration.
func (t *Tally) writeRemarks(e *results.Exploration) {
	e.Caveats = lists.Map(t.caveats, mask.Lines)
	e.SetAside = lists.Map(t.setAside, mask.Lines)
	isNew := func(caveat string) bool { return !slices.Contains(e.Notes, caveat) }
	e.Notes = append(e.Notes, lists.Filter(e.Caveats, isNew)...)
	if len(e.SetAside) > 1 {
		// The verdict names only the first observation, so the notes must list them all.
		notes := lists.Map(e.SetAside, func(summary string) string { return aside.Prefix + summary })
		e.Notes = append(e.Notes, lists.Filter(notes, isNew)...)
	}
	for _, w := range t.warnings {
		if !slices.ContainsFunc(e.FirstWarnings, func(first rundir.Warning) bool { return first.Kind == w.Kind }) {
			e.FirstWarnings = append(e.FirstWarnings, rundir.Warning{Kind: w.Kind, Text: mask.Lines(w.Text)})
		}
	}
	e.Warnings = lists.Union(e.Warnings, lists.Map(t.Warnings(), mask.Lines))
}

// Absorb returns err unless a test has found a violation. In that case it adds err to the notes of e and returns nil,
// because the violation counts in spite of the error.
func (t *Tally) Absorb(e *results.Exploration, err error) error {
	if err == nil || t.counts[Violation] == 0 {
		return err
	}
	e.Notes = append(e.Notes, "the search or its results are incomplete: "+mask.Lines(err.Error()))
	return nil
}

// Of returns the tally with which an exploration was concluded, except that it has only the first warning of each kind.
// It counts the violations from e.Failures, so every test with a violation must be in one of them.
func Of(e *results.Exploration) Tally {
	var t Tally
	for _, failure := range e.Failures {
		t.Add(Violation, failure.Tests)
	}
	// An exploration does not store the passed and the undecided tests, so they are what remains of its totals.
	t.Add(Passed, e.Decided-e.Calm-t.counts[Violation])
	t.Add(Calm, e.Calm)
	t.Add(Undecided, e.Tests-e.Decided-e.Failed)
	t.Add(Failed, e.Failed)
	t.Obstruct(rundir.Status(e.Obstacle.Status), e.Obstacle.Reason)
	t.LeaveOut(e.LeftOut...)
	t.Heed(Test{Caveats: e.Caveats, SetAside: e.SetAside, Warnings: e.FirstWarnings, Features: e.Features})
	t.addKnown(e.KnownTests, e.Known)
	t.cutOffTests = e.CutOffTests
	for name, tookEffect := range e.Named {
		t.AddNamed(name, tookEffect)
	}
	return t
}
