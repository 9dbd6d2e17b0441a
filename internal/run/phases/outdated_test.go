package phases

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/workloads"
)

// laggingStore is a register that was written once, and whose nodes show that write after their lag.
type laggingStore struct {
	workloads.Generator
	lags map[string]time.Duration

	mu      sync.Mutex
	written time.Time
}

func (*laggingStore) Final() []workloads.Op {
	return []workloads.Op{{F: "read", Key: "k", Final: true}, {F: "read", Key: "unused", Final: true}}
}

type laggingClient struct {
	*laggingStore
	node string
}

func (laggingClient) Ready(context.Context, string) error { return nil }
func (laggingClient) Close() error                        { return nil }

func (c laggingClient) Perform(_ context.Context, op workloads.Op) clientloop.Answer {
	time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	answer := clientloop.Answer{Node: c.node}
	switch {
	case op.F == "write":
		c.written = time.Now()
	case op.Key == "k" && time.Since(c.written) >= c.lags[c.node]:
		answer.Reply.Value = histories.Int(1)
	}
	return answer
}

func TestOutdatedFinalReadsAreRepeatedUntilTheyShowTheAnomaly(t *testing.T) {
	const lag, forever = 700 * time.Millisecond, time.Hour
	for name, c := range map[string]struct {
		lags    map[string]time.Duration
		anomaly checkers.Anomaly
		rereads int // of each node
	}{
		"the nodes agree":        {},
		"a follower lags":        {map[string]time.Duration{"n2": lag}, checkers.StaleRead, 1},
		"the write appears late": {map[string]time.Duration{"n1": 4 * lag, "n2": 4 * lag, "n3": 4 * lag}, checkers.StaleRead, 3},
		"a follower diverges":    {map[string]time.Duration{"n2": forever}, checkers.DivergedReplica, 5},
		"the write is lost":      {map[string]time.Duration{"n1": forever, "n2": forever, "n3": forever}, checkers.LostWrite, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := &laggingStore{lags: c.lags}
			r := newTestRun(System{
				Generator: store, Client: func(home string, _ bool) clientloop.Client { return laggingClient{store, home} },
			})
			r.Disturbed = false
			r.OpTimeout = time.Second
			loop := r.newLoop()
			loop.Nodes = r.Nodes[:1]
			write := workloads.Op{F: "write", Key: "k", Value: histories.Int(1)}
			if _, err := loop.StartReads(t.Context(), []workloads.Op{write}).Await(t.Context()); err != nil {
				t.Fatal(err)
			}
			loop.Nodes = r.Nodes
			if _, err := r.readFinal(t.Context(), loop, r.RecoveryLimit); err != nil {
				t.Fatal(err)
			}
			before := r.History.Elapsed()
			if _, err := r.rereadOutdated(t.Context(), loop, loop.FinalReads(), r.RecoveryLimit); err != nil {
				t.Fatal(err)
			}
			waited := r.History.Elapsed() - before
			events := r.History.(*Memory).Events()
			if got := (len(events)/2-1)/len(r.Nodes) - 2; got != c.rereads || c.rereads == 0 && waited > 0 ||
				waited > consistency.Convergence+time.Second {
				t.Errorf("%s: each node was read %d more times in %s, want %d", name, got, waited, c.rereads)
			}
			checker := &linearizability.Checker{Object: linearizability.Register, Model: linearizability.Register.Model()}
			result := checker.Check(t.Context(), &checkers.Run{Nodes: r.Nodes, History: events})
			var anomaly checkers.Anomaly
			for _, v := range checkers.Find[*checkers.LinearizabilityEvidence](result).Violations {
				anomaly = v.Anomaly
			}
			if anomaly != c.anomaly {
				t.Errorf("%s: the anomaly is %q, want %q: %s", name, anomaly, c.anomaly, result.Summary)
			}
		})
	}
}

// Concurrent final reads may differ although the register is correct, because an indeterminate write can take effect
// between them.
func TestNoFinalReadOfACorrectRegisterIsOutdated(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var o outdatedReads
		var value histories.Value
		var open, late []histories.Operation
		const steps, finalFrom = 80, 50
		for now := range steps {
			final := now >= finalFrom && !slices.ContainsFunc(open, func(op histories.Operation) bool { return !op.Final })
			switch dice := random.IntN(8); {
			case dice == 0 && len(late) > 0:
				value, late = late[0].Input, late[1:]
			case dice < 4 && (now < finalFrom || final):
				op := histories.Operation{F: "read", Key: "k", Invoked: now, Final: final, Type: histories.Invoke}
				if !final && dice < 3 {
					op.F, op.Input = "write", histories.Int(int64(now))
				}
				open = append(open, op)
			case len(open) > 0:
				at := random.IntN(len(open))
				switch op := &open[at]; {
				case op.Type != histories.Invoke:
					op.Returned = now
					o.observe(*op)
					open = slices.Delete(open, at, at+1)
				case op.F == "read":
					op.Type, op.Output = histories.OK, value
				case random.IntN(3) == 0:
					op.Type, late = histories.Info, append(late, *op)
				default:
					op.Type, value = histories.OK, op.Input
				}
			}
		}
		if keys := o.take(); len(keys) > 0 {
			t.Fatalf("seed %d: %v is outdated", seed, keys)
		}
	}
}

func TestAFinalReadOfACollectionIsOutdatedIfItLacksAnElementThatNothingRemoved(t *testing.T) {
	enqueue := func(n int64, result histories.Type) histories.Operation {
		return histories.Operation{F: "enqueue", Input: histories.Int(n), Type: result}
	}
	taken := histories.Operation{F: "dequeue", Output: histories.Int(2), Type: histories.OK}
	for name, c := range map[string]struct {
		before   []histories.Operation
		outdated bool
	}{
		"acknowledged":              {[]histories.Operation{enqueue(2, histories.OK)}, true},
		"indeterminate":             {[]histories.Operation{enqueue(2, histories.Info)}, false},
		"removed before its answer": {[]histories.Operation{taken, enqueue(2, histories.OK)}, false},
		"perhaps removed":           {[]histories.Operation{enqueue(2, histories.OK), {F: "dequeue", Type: histories.Info}}, false},
		"an unknown operation":      {[]histories.Operation{enqueue(2, histories.OK), {F: "clear", Type: histories.OK}}, false},
	} {
		var o outdatedReads
		read := histories.Operation{F: "read", Final: true, Type: histories.OK, Output: histories.Ints(1)}
		for _, op := range append(c.before, enqueue(1, histories.OK), read) {
			op.Key = "k"
			o.observe(op)
		}
		if outdated := len(o.take()) > 0; outdated != c.outdated {
			t.Errorf("%s: outdated is %t", name, outdated)
		}
	}
}
