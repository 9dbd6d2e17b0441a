package conform

import (
	"context"
	"errors"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/systems"
)

func TestAPutCountsOnlyInThePeriodThatItsSentenceNames(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	e := episode{state: "n2 was paused", injecting: at(10), injected: at(20), healing: at(30), healed: at(40)}
	failure := histories.Definite(errors.New("no leader"))
	put := func(sent, ended int64, err error) write { return write{sent: at(sent), ended: at(ended), err: err} }
	for _, c := range []struct {
		writes  []write
		outcome Outcome
		seen    string
	}{
		{
			[]write{put(1, 2, nil), put(3, 4, failure), put(41, 42, failure), put(21, 22, errors.New("timeout"))}, Untested,
			"none of these puts failed definitely; 1 puts while n2 was paused: 0 ok, 0 failed, 1 indeterminate; " +
				"0 puts were open as that began or ended: 0 ok, 0 failed, 0 indeterminate",
		},
		{
			[]write{put(21, 22, failure), put(23, 29, nil), put(9, 11, nil), put(19, 21, nil), put(25, 45, nil)}, Kept,
			"2 puts while n2 was paused: 1 ok, 1 failed, 0 indeterminate; " +
				"3 puts were open as that began or ended: 3 ok, 0 failed, 0 indeterminate",
		},
		{
			[]write{put(5, 45, failure)}, Kept,
			"0 puts while n2 was paused: 0 ok, 0 failed, 0 indeterminate; " +
				"1 puts were open as that began or ended: 0 ok, 1 failed, 0 indeterminate",
		},
	} {
		if outcome, seen := e.summarize(c.writes); outcome != c.outcome || seen != c.seen {
			t.Errorf("%s: %s\nwant %s: %s", outcome, seen, c.outcome, c.seen)
		}
	}
}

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
		Serves: func(context.Context, string) error { return nil },
	}
}

func TestNoPutSucceedsDuringAPauseThatStopsAllWrites(t *testing.T) {
	t.Parallel()
	var isPaused atomic.Bool
	b := guardedBench(t, func(string) error {
		if isPaused.Load() {
			return histories.Definite(errors.New("no quorum"))
		}
		return nil
	})
	b.Signal = func(_ context.Context, _, signal string) error {
		isPaused.Store(signal == "stop")
		return nil
	}
	outcome, seen := failAfterPause(t.Context(), b)
	want := regexp.MustCompile(`^[1-9]\d+ puts while n1 was paused: 0 ok, [1-9]\d+ failed`)
	if outcome != Kept || !want.MatchString(seen) {
		t.Errorf("%s: %s", outcome, seen)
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
