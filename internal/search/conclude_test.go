package search

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/virtual/libraries"
)

func TestASearchOfAWorkingCopyThatHasLostACheckIsNotValid(t *testing.T) {
	const votes = "the invariants of votes"
	for name, c := range map[string]struct {
		lost            string
		isRelease       bool
		isVariant       bool
		requireComplete *bool
		want            rundir.Status
	}{
		"the hook of the votes":         {lost: votes, want: rundir.StatusUnknown},
		"the hook of one invariant":     {lost: "membership (I15)", want: rundir.StatusUnknown},
		"the state machines":            {lost: "the state machines", want: rundir.StatusUnknown},
		"with --require-complete":       {lost: votes, requireComplete: new(true), want: rundir.StatusUnknown},
		"with --require-complete=false": {lost: votes, requireComplete: new(false)},
		"the hook of an open bug":       {lost: "hashicorp-raft-late-snapshot"},
		"a release that has no hooks":   {lost: "Raft's invariants", isRelease: true},
		"the variants of a failure":     {lost: votes, isVariant: true},
	} {
		t.Run(name, func(t *testing.T) {
			plan := plans.Default()
			plan.RequireComplete = c.requireComplete
			s := calibrated(t, plan)
			s.subject.Described.Judges = libraries.Judges
			s.options.Near = c.isVariant
			if !c.isRelease {
				s.subject.Described.WorkingCopy = new(workcopy.State)
			}
			s.ledger.tally.Add(tally.Passed, 10)
			s.ledger.result.LostChecks = []string{c.lost}
			s.conclusion().conclude(false /* interrupted */)
			got := s.ledger.result
			if rundir.Status(got.Status) != c.want || strings.Contains(got.Headline, c.lost) != (c.want != rundir.StatusValid) {
				t.Errorf("the status is %d, want %d: %s", got.Status, c.want, got.Headline)
			}
		})
	}
}
