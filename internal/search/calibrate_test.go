package search

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/followup"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestAnElectionIsSlowOnlyIfItFarExceedsTheTimeoutsOfItsSystem(t *testing.T) {
	for _, c := range []struct {
		election, start time.Duration
		timeout         string
		isSlow          bool
	}{
		{election: 20 * time.Second, start: time.Second, isSlow: true},
		{election: 20 * time.Second, start: 10 * time.Second},
		{election: 20 * time.Second, start: 10 * time.Second, timeout: "300ms", isSlow: true},
		{election: 20 * time.Second, start: time.Second, timeout: "10s"},
		{election: 20 * time.Second},
		{election: 20 * time.Second, timeout: "300ms", isSlow: true},
		{election: 2 * time.Second, start: 100 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("election=%v,start=%v,timeout=%v", c.election, c.start, c.timeout), func(t *testing.T) {
			settings := []explore.Setting{{Name: "election-timeout", Values: []string{c.timeout}}}
			got := slowElection(results.Calibration{Election: c.election, Start: c.start}, settings)
			if (got != "") != c.isSlow {
				t.Errorf("the warning is %q, want one: %t", got, c.isSlow)
			}
		})
	}
}

// leaderless is a runner whose working copy elects no leader. Its release does if releaseElects is true.
type leaderless struct {
	cutShort
	releaseElects bool
}

func (*leaderless) Describe(context.Context, plans.Plan, io.Writer) (d trial.Description, err error) {
	return d, nil
}

func (r *leaderless) Run(_ context.Context, test trial.Test) (*trial.Outcome, error) {
	o := subjecttest.Ran(r.t, "")
	o.Test = test
	if test.Plan.SystemVersion == "." || !r.releaseElects {
		problem := rundir.Problem{Kind: rundir.NodeFailed, Leaderless: true}
		o.Judgement = &rundir.Judgement{Status: rundir.StatusFailed, Failures: []rundir.Problem{problem}}
	}
	return o, nil
}

func TestAClusterWithoutAFirstLeaderIsAFailureOnlyIfTheReleaseElectsOne(t *testing.T) {
	for releaseElects, want := range map[bool]int{true: 1, false: 0} {
		plan := plans.Default()
		plan.System, plan.SystemVersion, plan.Cluster = "hashicorp-raft", ".", plans.Virtual
		s := calibrated(t, plan)
		s.subject.Runner = &leaderless{t: t, releaseElects: releaseElects}
		s.release = &followup.Release{
			Runner: s.subject.Runner, Plan: plan, Copy: &workcopy.State{Directory: t.TempDir()}, Console: s.ledger.console,
		}
		ctx, stop := context.WithCancel(t.Context())
		s.ledger.stop = stop
		if err := s.calibrateBesideRules(ctx); err != nil || len(s.ledger.result.Failures) != want {
			t.Errorf("the release elects: %t, and the failures are %+v: %v", releaseElects, s.ledger.result.Failures, err)
		}
		stop()
	}
}
