package phases

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// staying is a client that fails over to other nodes until Stay is called.
type staying struct {
	puts
	stays bool
}

func (s *staying) Open(clusters.Cluster, string) (systems.KV, error) { return s, nil }
func (s *staying) Stay()                                             { s.stays = true }

func TestFinalReadsDoNotFailOver(t *testing.T) {
	for _, pinned := range []bool{false, true} {
		system := new(staying)
		client := newTestRun(System{Adapter: system}).workloadClients()("n1", pinned)
		if err := client.Ready(t.Context(), "n1"); err != nil || system.stays != pinned {
			t.Errorf("pinned: %t, stays: %t: %v", pinned, system.stays, err)
		}
	}
}

// firstDown is a system whose first node is down.
type firstDown struct{ systems.System }

func (firstDown) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return puts{put: func(context.Context) error {
		if node == "n1" {
			return fmt.Errorf("%w: connection refused", histories.ErrNotSent)
		}
		return nil
	}}, nil
}

// putting performs each operation as a put.
type putting struct{ workloads.Workload }

func (putting) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	return client.(systems.KV).Put(ctx, op.Key, 1)
}

func TestTheNextNodeIsAskedOnlyIfTheOperationDoesNotTestItsOwn(t *testing.T) {
	open := newTestRun(System{Adapter: firstDown{}}).workloadClients()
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

// observing is a cluster that keeps the events for its nemesis.
type observing struct {
	Cluster
	origins *[]string
}

func (o observing) Observe(e schedule.Event) { *o.origins = append(*o.origins, e.Node) }

func TestOnlyAnUpdateIsAnAcknowledgementUnlessTheWorkloadHasNone(t *testing.T) {
	var origins []string
	r := New(Config{Cluster: observing{origins: &origins}})
	for _, op := range []histories.Operation{
		{Node: "n1", F: "echo", Type: histories.OK},
		{Node: "n2", F: "write", Type: histories.Info},
		{Node: "n3", F: "read", Type: histories.OK},
		{Node: "n4", F: "write", Type: histories.OK},
	} {
		r.completed(op)
	}
	if got := strings.Join(origins, " "); got != "n1 n4" {
		t.Error(got)
	}
}
