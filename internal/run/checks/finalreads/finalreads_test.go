package finalreads

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/workloads"
)

// lags makes the reads of some nodes find nothing until a time.
func lags(until time.Duration, nodes ...string) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			r.IsIgnored = r.Kind == "get" && slices.Contains(nodes, r.Node) && c.History.Elapsed() > c.Env.End && c.History.Elapsed() < until
			return nil
		}
	}
}

func TestOutdatedFinalReadsAreRepeatedUntilTheyShowTheAnomaly(t *testing.T) {
	const lag = 700 * time.Millisecond
	for name, test := range map[string]struct {
		setup   func(*probetest.Cluster)
		anomaly checkers.Anomaly
		rereads int
	}{
		"the nodes agree":        {lags(0), "", 0},
		"a follower lags":        {lags(lag, "n2"), checkers.StaleRead, 1},
		"the write appears late": {lags(4*lag, "n1", "n2", "n3"), checkers.StaleRead, 3},
		"a follower diverges":    {lags(time.Hour, "n2"), checkers.DivergedReplica, 5},
		"the write is lost":      {lags(time.Hour, "n1", "n2", "n3"), checkers.LostWrite, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := probetest.New()
			test.setup(c)
			c.Env.End = 4500 * time.Microsecond
			check := &Check{Env: c.Env}
			err := c.UseRegisters(100, check.Outdated.Observe).Run(t.Context(), t.Context())
			if err != nil || !check.Run(t.Context()) || !c.Env.Recovery.ReadsAnswered {
				t.Fatal(err, check.Err)
			}
			if got := int(c.History.Elapsed() / rereadPause); got != test.rereads {
				t.Errorf("%s: the reads were repeated %d times, want %d", name, got, test.rereads)
			}
			result := c.Checkers[0].Check(t.Context(), &checkers.Run{Nodes: c.Env.Nodes, History: c.History.Events()})
			var anomaly checkers.Anomaly
			for _, v := range checkers.Find[*checkers.LinearizabilityEvidence](result).Violations {
				anomaly = v.Anomaly
			}
			if anomaly != test.anomaly {
				t.Errorf("%s: the anomaly is %q, want %q: %s", name, anomaly, test.anomaly, result.Summary)
			}
		})
	}
}

// Concurrent final reads may differ although the register is correct, because an indeterminate write can take effect
// between them.
func TestNoFinalReadOfACorrectRegisterIsOutdated(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var o Outdated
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
					o.Observe(*op)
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
		if keys := o.Take(); len(keys) > 0 {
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
		var o Outdated
		read := histories.Operation{F: "read", Final: true, Type: histories.OK, Output: histories.Ints(1)}
		for _, op := range append(c.before, enqueue(1, histories.OK), read) {
			op.Key = "k"
			o.Observe(op)
		}
		if outdated := len(o.Take()) > 0; outdated != c.outdated {
			t.Errorf("%s: outdated is %t", name, outdated)
		}
	}
}

func TestUnderAWeakerModelEachNodeMustShowEachWrite(t *testing.T) {
	const lag = 2 * time.Second
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.End = 4500 * time.Microsecond
		c.Env.Consistency = consistency.Sequential
		check := New(c.Env)
		if err := c.UseRegisters(100, check.Outdated.Observe).Run(ctx, ctx); err != nil {
			t.Error(err)
		}
		c.Checkers = nil
		check.Run(ctx)
	}, map[string]probetest.Case{
		"all nodes lag":         {Want: "nothing", Setup: lags(lag, "n1", "n2", "n3")},
		"one node lags":         {Want: "nothing", Setup: lags(lag, "n2")},
		"one node stays behind": {Want: "unknown a write is missing.* on n2 after 5s", Setup: lags(time.Hour, "n2")},
		"the write is lost":     {Want: "unknown a write is missing.* on n1, n2, n3", Setup: lags(time.Hour, "n1", "n2", "n3")},
		"stale reads are known": {Want: "valid", Setup: func(c *probetest.Cluster) {
			lags(time.Hour, "n2")(c)
			c.Env.Known = known.List{{Kind: string(checkers.StaleRead)}}
		}},
	})
}

// fixedKeys is a workload that replaces no keys, and has many final reads.
type fixedKeys struct {
	workloads.Workload
	workloads.Generator
}

func (fixedKeys) Final() (reads []workloads.Op) {
	for i := range 100 {
		reads = append(reads, workloads.Op{F: "read", Key: fmt.Sprint("k", i), Final: true})
	}
	return reads
}

func TestTheFinalReadsContinueForAsLongAsTheyMakeProgress(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.UseRegisters(100)
		c.Env.Workload = fixedKeys{Workload: c.Env.Workload}
		c.Env.Loop.Generator = fixedKeys{}
		c.Checkers = []checkers.Checker{&service.Liveness{Bound: c.Env.RecoveryLimit}}
		(&Check{Env: c.Env}).Run(ctx)
	}, map[string]probetest.Case{
		"the nodes are slow": {Want: "valid .*covered 100 keys", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				r.Delay = 900 * time.Millisecond
				return nil
			}
		}},
		"n2 stops at a key": {Want: "unknown .*n2 has left 60 final reads", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Node == "n2" && r.Key == "k40" })
		}},
		"n2 answers nothing": {Want: "invalid n2 served no operation", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Node == "n2" })
		}},
	})
}
