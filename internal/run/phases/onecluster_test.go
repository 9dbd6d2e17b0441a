package phases

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

const startFaults = 8 * time.Second

// founding is a store whose node n3 behaves in some way after faults of the start. It is also their nemesis.
type founding struct {
	systems.System
	n3     string
	began  time.Time
	values sync.Map
	reads  atomic.Int64
}

func (f *founding) Observe(schedule.Event) {}

func (f *founding) Run(context.Context) error {
	time.Sleep(startFaults)
	return nil
}

func (f *founding) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return foundingClient{store: f, node: node}, nil
}

type foundingClient struct {
	systems.KV
	store *founding
	node  string
}

// does reports whether the node has a behavior, and whether that lasts until now.
func (c foundingClient) does(behavior string, until time.Duration) bool {
	return c.node == "n3" && c.store.n3 == behavior && time.Since(c.store.began) < until
}

func (c foundingClient) locate(key string) (string, error) {
	switch {
	case c.does("never serves", time.Hour), c.does("waits", 2*startFaults):
		return "", errors.New("no quorum")
	case c.does("refuses", time.Hour):
		return "", &histories.NotLeader{}
	case c.does("stays alone", time.Hour), c.does("is alone at first", startFaults):
		return "own " + key, nil
	}
	return key, nil
}

func (c foundingClient) Close() error { return nil }

func (c foundingClient) Put(_ context.Context, key string, value int64) (histories.Reply, error) {
	key, err := c.locate(key)
	if err == nil {
		c.store.values.Store(key, value)
	}
	return histories.Reply{}, err
}

func (c foundingClient) Get(_ context.Context, key string) (histories.Reply, error) {
	key, err := c.locate(key)
	if c.store.n3 == "stays alone" && c.store.reads.Add(1)%7 == 0 { // which must not hide the other answers
		return histories.Reply{}, context.DeadlineExceeded
	}
	if value, has := c.store.values.Load(key); has && !c.does("lags", startFaults+3*time.Second) {
		return histories.Reply{Value: histories.Int(value.(int64))}, nil
	}
	return histories.Reply{}, err
}

func TestAStartUnderFaultsMustEndInExactlyOneCluster(t *testing.T) {
	for behavior, want := range map[string]string{
		"waits": "valid", "refuses": "valid", "lags": "valid",
		"never serves":      "invalid the cluster did not form",
		"stays alone":       "invalid the nodes have formed more than one cluster",
		"is alone at first": "invalid the nodes have formed more than one cluster",
	} {
		t.Run(behavior, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &founding{n3: behavior, began: time.Now()}
				r := newTestRun(System{Adapter: store})
				steps := []schedule.Step{{Duration: startFaults, Fault: "pause", DuringStart: true}}
				if err := r.StartUnder(t.Context(), started{}, steps, store); (err == nil) != (want == "valid") {
					t.Errorf("got %v", err)
				}
				wantProbes(t, r, want)
			})
		})
	}
}

func TestAnEmptyNodeIsAccusedOnlyIfItMakesNoProgress(t *testing.T) {
	for perSecond, want := range map[uint64]string{
		500: "valid n3 caught up", 1: "nothing", 0: "invalid the node n3 started empty and does not join",
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			system := System{Adapter: new(founding)}
			system.Can.Status = func(_ context.Context, _ clusters.Cluster, node string) (histories.Status, error) {
				if node == "n3" {
					return histories.Status{Applied: perSecond * uint64(time.Since(began)/time.Second)}, nil
				}
				return histories.Status{Applied: 1000}, nil
			}
			r := newTestRun(system)
			r.demandJoined(t.Context(), "n3")
			wantProbes(t, r, want)
		})
	}
}
