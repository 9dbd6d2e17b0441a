package conform

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// play plays a script on the store of an adapter, with the clients of a run.
func (a *adapter) play(ctx context.Context, script string) (played, error) {
	played := played{Keep: func() (string, error) { return "report.html", nil }}
	var mu sync.Mutex
	now := clock.Goroutines{Origin: time.Now()}
	record := func(e histories.Event) histories.Event {
		mu.Lock()
		defer mu.Unlock()
		e.Index, e.Time = len(played.History), now.Now()
		played.History = append(played.History, e)
		return e
	}
	loop := &clientloop.Loop{
		Nodes: a.store.Nodes(), Clock: now, Record: record, OpTimeout: time.Second, Backoff: clientloop.DefaultBackoff,
		Open: func(home string, _ bool) clientloop.Client { return &loopClient{adapter: a, node: home} },
	}
	cluster := moves.Cluster{
		Nodes: loop.Nodes, Clock: now, Callers: loop.NewCallers(), Perform: a.store.perform,
		Record: func(e histories.Event) { record(ofObserver(e)) }, Snapshots: new(moves.SnapshotLog),
		Election: 500 * time.Millisecond, OpTimeout: 5 * time.Second, Patience: 2 * time.Second, TimeLimit: 10 * time.Second,
	}
	rule, _ := rules.Named(script)
	rule.Describe(&cluster)
	err := moves.New(cluster).Play(ctx, rule.Script, rule.Rounds, rule.Repeats)
	return played, err
}

// perform is [moves.Cluster].Perform.
func (s *store) perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	heal, _ := s.inject(step) // A server of the store can always be closed.
	listen(histories.Event{Fault: &histories.Fault{Phase: histories.TookEffect}})
	return func() {
		if err := heal(); err != nil {
			listen(histories.Event{Fault: &histories.Fault{Phase: histories.Stuck}, Error: err.Error()})
			return
		}
		listen(histories.Event{Fault: &histories.Fault{Phase: histories.Healed}})
	}
}

// loopClient performs reads and writes at one node.
type loopClient struct {
	*adapter
	node string
	kv   systems.KV
}

func (c *loopClient) Ready(context.Context, string) (err error) {
	if c.kv == nil {
		c.kv, err = c.Open(c.store, c.node)
	}
	return err
}

func (c *loopClient) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	answer := clientloop.Answer{Node: c.node}
	if value, isWrite := op.Value.Int(); isWrite {
		answer.Reply, answer.Err = c.kv.Put(ctx, op.Key, value)
	} else {
		answer.Reply, answer.Err = c.kv.Get(ctx, op.Key)
	}
	return answer
}

func (c *loopClient) Close() error { return nil }

func TestAScriptThatDoesNotEndIsBrokenOnlyIfItsFaultsHaveWorked(t *testing.T) {
	stalled := []histories.Event{
		ofObserver(histories.Event{F: evidence.ScriptEvent, Key: evidence.ScriptBegan, Value: histories.Int(0)}),
		ofObserver(histories.Event{F: evidence.ScriptEvent, Key: evidence.ScriptMissed, Error: "no write succeeded"}),
	}
	missed := histories.Event{Fault: &histories.Fault{Phase: histories.Missed}}
	for _, c := range []struct {
		played  played
		outcome Outcome
		seen    string
	}{
		{played{History: stalled}, Broken, "no write succeeded"},
		{played{History: append(stalled, missed)}, Untested, "no write succeeded"},
		{played{Headline: "the script needs three nodes"}, Untested, "the script needs three nodes"},
	} {
		if outcome, seen := judgeScript(c.played); outcome != c.outcome || seen != c.seen {
			t.Errorf("%s: %s, want %s: %s", outcome, seen, c.outcome, c.seen)
		}
	}
}

func ofObserver(e histories.Event) histories.Event {
	e.Process = histories.Observer
	return e
}
