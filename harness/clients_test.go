package harness

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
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

type answering struct{ workloads.Workload }

func (answering) Perform(context.Context, any, workloads.Op) (histories.Reply, error) {
	return histories.Reply{}, nil
}

func TestFinalReadsDoNotFailOver(t *testing.T) {
	recorder, err := histories.Create(filepath.Join(t.TempDir(), "history.jsonl"), histories.Header{Run: "x"})
	if err != nil {
		t.Fatal(err)
	}
	system := new(staying)
	p := &clientPool{d: &deployment{system: system, cluster: alone{}, run: &run{workload: answering{}, recorder: recorder}}}
	p.router = p.d.newRouter()
	loop := &clientloop.Loop{Record: p.record, OpTimeout: time.Second}
	err = loop.ReadFinalFrom(t.Context(), p.clock, p.open, "n1", []workloads.Op{{F: "read", Final: true}})
	if err := errors.Join(err, recorder.Close()); err != nil {
		t.Fatal(err)
	}
	if !system.stays {
		t.Error("another node may answer for n1")
	}
}

type two struct{ clusters.Cluster }

func (two) Nodes() []string { return []string{"n1", "n2"} }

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
	recorder, err := histories.Create(filepath.Join(t.TempDir(), "history.jsonl"), histories.Header{Run: "x"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = recorder.Close() }() // the test does not read it
	p := &clientPool{d: &deployment{system: firstDown{}, cluster: two{}, run: &run{workload: putting{}, recorder: recorder}}}
	p.router = p.d.newRouter()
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
		client := p.open("n1", c.pinned)
		answer := client.Perform(t.Context(), c.op)
		if got := histories.Outcome(answer.Err); got != c.want || answer.Node != c.answered {
			t.Errorf("%s: %s by %s (%v), want %s by %s", name, got, answer.Node, answer.Err, c.want, c.answered)
		}
		_ = client.Close()
	}
}
