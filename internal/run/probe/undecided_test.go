package probe_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestAnUndecidedDemandIsJudgedByItsExcuse(t *testing.T) {
	for want, err := range map[string]error{
		"nothing": probe.ErrUndecided,
		"unknown a client for a demand did not start":                     probe.ErrNoClient,
		"valid a node has not caught up in time":                          probe.StillAdvances("n2", 1, 9),
		"unknown a node of the healed cluster does not answer .*n2: mute": probe.SilentNode("n2", "`state`", errors.New("mute")),
	} {
		probetest.Test(t, func(_ context.Context, c *probetest.Cluster) {
			if c.Env.Demands.Record(probe.WriteHealed, probe.Subject{}, err) || c.Env.Demands.AnyUnmet() {
				t.Errorf("%v counts as met or as unmet", err)
			}
		}, map[string]probetest.Case{err.Error(): {Want: want}})
	}
}

func TestAClientThatIgnoresItsTimeoutLeavesTheRunUnknownUnlessTheRunHasEnded(t *testing.T) {
	for runLasts, want := range map[time.Duration]string{
		time.Hour: "unknown a client for a demand did not return", time.Second: "nothing",
	} {
		probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
			ctx, cancel := context.WithTimeout(ctx, runLasts)
			defer cancel()
			release := make(chan error)
			defer close(release)
			err := c.Env.Await(ctx, time.Minute, func(context.Context) error { return <-release })
			c.Env.Demands.Record(probe.WriteHealed, probe.Subject{}, err)
		}, map[string]probetest.Case{runLasts.String(): {Want: want}})
	}
}

func TestOnlyAStatementAllowsAStaleReadOfACheck(t *testing.T) {
	probetest.Test(t, func(_ context.Context, c *probetest.Cluster) {
		c.Env.SetAsideStaleRead("n2 lacks k1")
	}, map[string]probetest.Case{
		"reads are linearizable": {Want: "unknown .*n2 lacks k1.*`consistency: sequential`"},
		"reads are sequential": {Want: "valid a read of a check has missed", Setup: func(c *probetest.Cluster) {
			c.Env.Consistency = consistency.Sequential
		}},
		"stale reads are known": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Env.Known = known.List{{Kind: "stale-read"}}
		}},
		"another bug is known": {Want: "unknown", Setup: func(c *probetest.Cluster) {
			c.Env.Known = known.List{{Kind: "lost-write"}}
		}},
	})
}
