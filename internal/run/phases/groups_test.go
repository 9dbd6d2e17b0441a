package phases

import (
	"context"
	"hash/crc32"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// shards is a store in memory, and its own client. Its bug begins with the faults.
type shards struct {
	systems.System
	systems.KV
	of     func(key string) string
	values sync.Map
	woken  sync.Map // the time of the first request to each group
	bug    string
}

func (s *shards) Open(clusters.Cluster, string) (systems.KV, error) { return s, nil }
func (s *shards) Close() error                                      { return nil }

func (s *shards) await(ctx context.Context, key string) error {
	woken, _ := s.woken.LoadOrStore(s.bug+s.of(key), time.Now())
	if s.bug == "dead" && s.of(key) == "37" || s.bug == "sleepy" && time.Since(woken.(time.Time)) < 5*time.Second {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (s *shards) Get(ctx context.Context, key string) (histories.Reply, error) {
	if _, written := s.values.Load(key); !written || s.bug == "forgetful" && s.of(key) == "37" {
		return histories.Reply{}, s.await(ctx, key)
	}
	return histories.Reply{Value: histories.Int(1)}, s.await(ctx, key)
}

func (s *shards) Put(ctx context.Context, key string, _ int64) (histories.Reply, error) {
	s.values.Store(key, true)
	return histories.Reply{}, s.await(ctx, key)
}

func TestEveryGroupMustKeepItsValueAndAcceptAWrite(t *testing.T) {
	for bug, want := range map[string]string{
		"sleepy":     "valid a write was accepted after healing in 1000 groups, and a leader was found in 1 group",
		"dead":       "invalid in group 37: no write was accepted after healing",
		"forgetful":  "invalid in group 37: a write from before the faults was lost",
		"leaderless": "unknown in group meta: no leader was found",
	} {
		synctest.Test(t, func(t *testing.T) {
			groups := systems.Groups{Of: func(key string) string { return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(key)) % 1000)) }}
			for i := range 1000 {
				groups.Names = append(groups.Names, strconv.Itoa(i))
			}
			store := &shards{of: groups.Of}
			run := newTestRun(System{Adapter: store, Groups: Groups{Keys: groups.Keys()}})
			prober := run.writeToGroups(t.Context())
			store.bug = bug
			meta := histories.GroupStatus{Group: "meta", Status: histories.Status{Role: "leader"}}
			if bug == "leaderless" {
				meta.Role = "candidate"
			}
			run.Observer.Report("n1", histories.Status{Up: true, Groups: &[]histories.GroupStatus{meta}})
			prober.demandWrites(t.Context())
			run.demandLeaders(t.Context())
			events := eventsOf(run)
			r := checkers.Probes(events)[0].Check(t.Context(), &checkers.Run{History: events})
			if got := string(r.Verdict) + " " + r.Summary; !strings.HasPrefix(got, want) {
				t.Errorf("%s: %s", bug, got)
			}
		})
	}
}
