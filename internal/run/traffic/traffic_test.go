package traffic_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// staying is a client that would fail over to other nodes until Stay is called.
type staying struct {
	systems.KV
	stays bool
}

func (s *staying) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Stay: func() { s.stays = true }}
}

func TestFinalReadsDoNotFailOver(t *testing.T) {
	for _, pinned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := probetest.New()
			client := new(staying)
			c.Env.Adapter = simulated.Adapter(func(string) systems.KV { return client })
			c.UseRegisters(100)
			if err := c.Env.Loop.Open("n1", pinned).Ready(t.Context(), "n1"); err != nil || client.stays != pinned {
				t.Errorf("pinned: %t, stays: %t: %v", pinned, client.stays, err)
			}
		})
	}
}

// putting performs each operation as a put.
type putting struct{ workloads.Workload }

func (putting) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	return client.(systems.KV).Put(ctx, op.Key, 1)
}

func TestTheNextNodeIsAskedOnlyIfTheOperationDoesNotTestItsOwn(t *testing.T) {
	fake := probetest.New()
	fake.Fail(histories.ErrNotSent, func(r *probetest.Request) bool { return r.Node == "n1" })
	fake.UseRegisters(100)
	fake.Env.Workload = putting{}
	open := fake.Env.Loop.Open
	for name, c := range map[string]struct {
		op       workloads.Op
		pinned   bool
		want     histories.Type
		answered string
	}{
		"a write":             {workloads.Op{F: "write"}, false, histories.OK, "n2"},
		"a stale read":        {workloads.Op{F: "read", Stale: true}, false, histories.Fail, "n1"},
		"with a node":         {workloads.Op{F: "read", Node: "n1"}, false, histories.Fail, "n1"},
		"a final read":        {workloads.Op{F: "read", Final: true}, true, histories.Fail, "n1"},
		"of a node that runs": {workloads.Op{F: "read", Node: "n2"}, true, histories.OK, "n2"},
	} {
		client := open("n1", c.pinned)
		answer := client.Perform(t.Context(), c.op)
		if got := histories.Outcome(answer.Err); got != c.want || answer.Node != c.answered {
			t.Errorf("%s: %s by %s (%v), want %s by %s", name, got, answer.Node, answer.Err, c.want, c.answered)
		}
		_ = client.Close()
	}
}

func TestOnlyAnUpdateIsAnAcknowledgementUnlessTheWorkloadHasNone(t *testing.T) {
	var origins []string
	clients := probetest.New().UseRegisters(100)
	clients.Notify = func(e schedule.Event) { origins = append(origins, e.Node) }
	for _, op := range []histories.Operation{
		{Node: "n1", F: "echo", Type: histories.OK},
		{Node: "n2", F: "write", Type: histories.Info},
		{Node: "n3", F: "read", Type: histories.OK},
		{Node: "n4", F: "write", Type: histories.OK},
	} {
		clients.Loop.Completed(op)
	}
	if got := strings.Join(origins, " "); got != "n1 n4" {
		t.Error(got)
	}
}

func TestARunContinuesUntilAnUpdateHasSucceededAfterAFault(t *testing.T) {
	const s, limit, extension = time.Second, 3 * time.Second, 10 * time.Second
	for name, c := range map[string]struct{ faultAt, servesAt, want time.Duration }{
		"no fault":            {time.Hour, time.Hour, limit},
		"an update in time":   {s, 2 * s, limit},
		"a late update":       {s, 5 * s, 5 * s},
		"it never serves one": {s, time.Hour, limit + extension},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := probetest.New()
			r := fake.UseRegisters(100)
			r.End = limit
			r.Extension = extension
			fake.Fail(errors.New("no leader"), func(*probetest.Request) bool {
				return c.faultAt <= r.Clock.Now() && r.Clock.Now() < c.servesAt
			})
			defer time.AfterFunc(c.faultAt, func() {
				r.Observer.Record(histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{Phase: histories.TookEffect}})
			}).Stop()
			if err := r.Run(context.Background(), t.Context()); err != nil {
				t.Fatal(err)
			}
			if took := r.History.Elapsed(); took < c.want || took > c.want+s/2 {
				t.Errorf("%s: the clients ran for %s, want %s", name, took, c.want)
			}
		})
	}
}

func TestOneReadOfGarbageLeavesTheRunUnknown(t *testing.T) {
	firstReadGets := func(text string, err error) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			reads := 0
			c.OnRequest = func(r *probetest.Request) error {
				if r.Kind != "get" || reads > 0 {
					return nil
				}
				reads++
				r.Text = text
				return err
			}
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.End = 200 * time.Millisecond
		if err := c.UseRegisters(100).Run(ctx, ctx); err != nil {
			t.Error(err)
		}
	}, map[string]probetest.Case{
		"an error": {Want: "valid", Setup: firstReadGets("", errors.New("no leader"))},
		"garbage":  {Want: "unknown a successful answer has no result .*1x7", Setup: firstReadGets("1x7", nil)},
	})
}
