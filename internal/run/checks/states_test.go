package checks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestOnlyAReplicaThatDiffersAtTheSameChangeIsAccused(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Checkers = []checkers.Checker{&consensus.Agreement{Promised: true}}
		c.Update(func() { c.Committed = 5 })
		States{Env: c.Env}.Run(ctx)
		c.Env.Say("lags: %t", c.Env.Recovery.NodeLags)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*lags: false"},
		"n3 catches up slowly": {Want: "valid .*lags: false", Setup: func(c *probetest.Cluster) {
			c.OnState = func(node string, state *histories.State) {
				if node == "n3" {
					state.At = uint64(c.History.Elapsed() / time.Second)
				}
			}
		}},
		"n3 stays behind": {Want: ".*lags: true", Setup: func(c *probetest.Cluster) {
			c.OnState = func(node string, state *histories.State) {
				if node == "n3" {
					state.At = 1
				}
			}
		}},
		"n3 has diverged": {Want: "invalid", Setup: func(c *probetest.Cluster) {
			c.OnState = func(node string, state *histories.State) {
				if node == "n3" {
					state.Parts = map[string]string{"content": "other"}
				}
			}
		}},
	})
}

func TestStatesAreComparedWhenEveryReplicaReportsItsParts(t *testing.T) {
	for name, c := range map[string]struct {
		from map[string]time.Duration // when a node begins to report parts
		want time.Duration
	}{
		"all do at once":    {nil, 0},
		"n3 catches up":     {map[string]time.Duration{"n3": 20 * time.Second}, 20 * time.Second},
		"no node has parts": {map[string]time.Duration{"n1": time.Hour, "n2": time.Hour, "n3": time.Hour}, 0},
	} {
		for _, grouped := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				stateOf := func(_ context.Context, _ clusters.Cluster, node string) (histories.State, error) {
					state := histories.State{At: 7}
					if time.Since(began) >= c.from[node] {
						state.Parts = map[string]string{"content": "a"}
					}
					if grouped {
						return histories.State{Groups: map[string]histories.State{"0": state}}, nil
					}
					return state, nil
				}
				r := States{Env: probetest.New().Env}
				r.Can.State = stateOf
				err := r.recordStates(t.Context(), time.Minute)
				if waited := time.Since(began); err != nil || (waited-c.want).Abs() > time.Second {
					t.Errorf("%s, with groups: %t: waited for %s, want %s: %v", name, grouped, waited, c.want, err)
				}
			})
		}
	}
}
