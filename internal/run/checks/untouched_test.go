package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// differsUntil gives n3 another state than the other nodes until a time, after as many changes as own says.
func differsUntil(end time.Duration, own uint64) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnState = func(node string, state *histories.State) {
			*state = histories.State{At: 7, Parts: map[string]string{"keys": "new"}}
			if node == "n3" && c.History.Elapsed() < end {
				*state = histories.State{At: own, Parts: map[string]string{"keys": "old"}}
			}
		}
	}
}

func TestANodeMustHaveTheStateOfAnotherOneAfterTheSameChange(t *testing.T) {
	const unrecorded = "unknown .*ended before the nodes were polled"
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Checkers = append(c.Checkers, &consensus.Agreement{Promised: true})
		Untouched{c.Env}.CompareStates(ctx, "n3", "n2")
	}, map[string]probetest.Case{
		"it keeps its old state":  {Want: "invalid after the same change 7 the nodes", Setup: differsUntil(time.Hour, 7)},
		"it has the same state":   {Want: unrecorded, Setup: differsUntil(0, 7)},
		"it differs for a moment": {Want: unrecorded, Setup: differsUntil(settleTime/2, 7)},
		"it has applied less":     {Want: unrecorded, Setup: differsUntil(time.Hour, 6)},
	})
}

// servesReadsAt lets only some nodes serve reads. Like all others, the leader n1 does so only if it is listed.
func servesReadsAt(serving map[string]bool) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			if !serving[r.Node] {
				return errors.New("no read is served")
			}
			return nil
		}
	}
}

func TestAFollowerMustServeAReadOnlyIfAnotherFollowerDoes(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		Untouched{c.Env}.DemandRead(ctx, "n3", "n2")
	}, map[string]probetest.Case{
		"both serve": {Want: "valid n3 served a read"},
		"only the control serves": {
			Want: "invalid the node n3 serves no read", Setup: servesReadsAt(map[string]bool{"n1": true, "n2": true}),
		},
		"no follower serves": {Want: "nothing", Setup: servesReadsAt(map[string]bool{"n1": true})},
		"the control leads": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			servesReadsAt(map[string]bool{"n2": true})(c)
			c.Env.Observer.Report("n2", histories.Status{Up: true, Role: "leader", Term: 100})
		}},
	})
}

func TestBarrenTermsAreAViolation(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		Untouched{c.Env}.ReportBarrenTerms(ctx, "n3", 4, 0)
	}, map[string]probetest.Case{"four attempts": {Want: "invalid the node n3 wins elections but commits nothing"}})
}
