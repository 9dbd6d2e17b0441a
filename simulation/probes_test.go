package simulation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// fullStore accepts a single write while the clients run, so that this write is the one to repeat after healing.
type fullStore struct {
	*store
	forgets bool // it loses all keys when the clients have ended, and accepts no compare-and-swap
}

func (s *fullStore) clientsRun() bool {
	return s.node.cluster.history.Elapsed() < s.node.cluster.plan.TimeLimit
}

var errFull = histories.Definite(errors.New("the store is full"))

func (s *fullStore) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	s.mu.Lock()
	isFull := s.index > 0
	s.mu.Unlock()
	if isFull && s.clientsRun() {
		return histories.Reply{}, errFull
	}
	return s.store.Put(ctx, key, value)
}

func (s *fullStore) CompareAndSwap(ctx context.Context, key string, old, value int64) (histories.Reply, error) {
	if s.forgets {
		return histories.Reply{}, errFull
	}
	return s.store.CompareAndSwap(ctx, key, old, value)
}

func (s *fullStore) Get(ctx context.Context, key string) (histories.Reply, error) {
	s.mu.Lock()
	if s.forgets && !s.clientsRun() && s.index == 1 {
		clear(s.values)
	}
	s.mu.Unlock()
	return s.store.Get(ctx, key)
}

func TestTheWriteAfterHealingNeitherChangesNorRestoresAnOldKey(t *testing.T) {
	for forgets, want := range map[bool]checkers.Verdict{false: checkers.Valid, true: checkers.Invalid} {
		plan := brief(t, schedule.Step{At: second, Duration: second, Fault: "pause", Target: "n3"})
		plan.Concurrency = 1
		plan.useRegisters(register.Options{Keys: 1, OpsPerKey: 20})
		start := func(n *Node) (Server, error) {
			server, err := open("")(n)
			if err != nil {
				return nil, err
			}
			return &fullStore{store: server.(*store), forgets: forgets}, nil
		}
		run := &checkers.Run{Nodes: plan.nodeNames(), History: play(t, plan, 1, start).History}
		result := plan.Workload.Checkers(checkers.Limits{})[0].Check(t.Context(), run)
		if result.Verdict != want {
			t.Errorf("forgets=%t: %s, want %s: %s", forgets, result.Verdict, want, result.Summary)
		}
	}
}

func TestTheWriteThatAScriptDemandsChangesNoKeyOfTheScript(t *testing.T) {
	plan := brief(t)
	plan.Rules = true
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(plan, 1, nil, open(""))
		if err := <-c.boot("n1"); err != nil {
			t.Fatal(err)
		}
		values := c.server("n1").(*store).values
		c.clients.noteUpdate(workloads.Op{F: register.Write, Key: "k1", Value: histories.Int(7)}, true)
		err := systems.ClientCapabilitiesOf(c.clients.openProbe("n1")).Probe(t.Context())
		if _, isChanged := values["k1"]; err != nil || isChanged || len(values) != 1 {
			t.Errorf("the store has %v, want one other key than k1; error: %v", values, err)
		}
		c.kill("n1", "")
		time.Sleep(endLimit)
	})
}
