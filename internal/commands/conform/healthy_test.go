package conform

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/systems"
)

// guarded is a system whose clients first ask a function whether a request to their node fails.
type guarded struct {
	systems.System
	refuse func(node string) error
}

func (g guarded) Open(c clusters.Cluster, node string) (systems.KV, error) {
	kv, err := g.System.Open(c, node)
	return guardedClient{kv, func() error { return g.refuse(node) }}, err
}

type guardedClient struct {
	systems.KV
	refuse func() error
}

func (g guardedClient) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	if err := g.refuse(); err != nil {
		return histories.Reply{}, err
	}
	return g.KV.Put(ctx, key, value)
}

func (g guardedClient) Get(ctx context.Context, key string) (histories.Reply, error) {
	if err := g.refuse(); err != nil {
		return histories.Reply{}, err
	}
	return g.KV.Get(ctx, key)
}

func guardedBench(t *testing.T, refuse func(node string) error) *bench {
	t.Helper()
	spec, err := command.Parse("store.yaml", []byte(file), ".")
	if err != nil {
		t.Fatal(err)
	}
	system, err := command.New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	return &bench{
		System: guarded{system, refuse}, Cluster: newStore(t, ""), Limit: time.Minute,
		Serves: func(context.Context) (string, error) { return "", nil },
	}
}

func TestAReadThatIsSentToTheLeaderDoesNotCountForItsFollower(t *testing.T) {
	t.Parallel()
	b := guardedBench(t, func(node string) error {
		if node != "n2" {
			return &histories.NotLeader{Leader: "n2"}
		}
		return nil
	})
	if outcome, seen := readsSeeWrites(t.Context(), b); outcome != Kept || seen != "10 writes, found 30 times at 1 node" {
		t.Errorf("%s: %s", outcome, seen)
	}
}
