package harness

import (
	"context"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

func shardsOf(p *Plan) (systems.Groups, error) {
	g := systems.Groups{Max: 1000}
	for i := range p.Groups {
		g.Names = append(g.Names, strconv.Itoa(i))
		g.Of = func(key string) string { return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(key))) % p.Groups) }
	}
	return g, nil
}

// registerShards adds a system with groups for the time of a test, which must not be parallel.
func registerShards(t *testing.T) {
	systemsByName.add("shards", System{Client: always(new(shards)), Groups: shardsOf})
	t.Cleanup(func() {
		systemsByName.mu.Lock()
		defer systemsByName.mu.Unlock()
		delete(systemsByName.byName, "shards")
	})
}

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
	registerShards(t)
	for bug, want := range map[string]string{
		"sleepy":     "valid a write was accepted after healing in 1000 groups, and a leader was found in 1 group",
		"dead":       "invalid in group 37: no write was accepted after healing",
		"forgetful":  "invalid in group 37: a write from before the faults was lost",
		"leaderless": "unknown in group meta: no leader was found",
	} {
		synctest.Test(t, func(t *testing.T) {
			d, path := deployToy(t, "")
			d.run.plan.System, d.run.plan.Groups, d.run.dir = "shards", 1000, Directory(t.TempDir())
			groups, _ := d.run.plan.groups()
			store := &shards{of: groups.Of}
			d.system = store
			prober, observer := d.run.prepareGroups(t.Context(), d), newObserver(d)
			meta := histories.GroupStatus{Group: "meta", Status: histories.Status{Role: "leader"}}
			if store.bug = bug; bug == "leaderless" {
				meta.Role = "candidate"
			}
			observer.event = func(schedule.Event) {}
			observer.note(t.Context(), "n1", new(histories.StatusChanges),
				histories.Status{Up: true, Groups: &[]histories.GroupStatus{meta}})
			prober.demand(t.Context(), 10*time.Second)
			prober.demandLeaders(t.Context(), observer, 10*time.Second)
			time.Sleep(time.Minute) // for the clients of the other nodes
			closeErr := d.run.recorder.Close()
			history, err := histories.ReadFile(path)
			if err != nil || closeErr != nil {
				t.Fatal(err, closeErr)
			}
			r := checkers.Probes(history.Events)[0].Check(t.Context(), &checkers.Run{History: history.Events})
			if got := string(r.Verdict) + " " + r.Summary; !strings.HasPrefix(got, want) {
				t.Errorf("%s: %s", bug, got)
			}
		})
	}
}

func TestAPlanThatDoesNotFitTheGroupsIsRejected(t *testing.T) {
	registerShards(t)
	file := filepath.Join(t.TempDir(), "schedule.yaml")
	steps := "steps: [{at: 1s, duration: 1s, fault: pause, target: leader, group: 3}]"
	if err := os.WriteFile(file, []byte(steps), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		system string
		groups int
		want   string
	}{
		{"shards", 4, ""}, {"shards", 3, "want one of 0, 1, 2"}, {"shards", 0, "want none, or --groups"},
		{"shards", 1001, "at most 1000"}, {"shards", -1, "1 to"}, {"etcd", 4, "a fixed number"},
	} {
		plan := DefaultPlan()
		plan.System, plan.Groups, plan.Schedule = c.system, c.groups, file
		err := plan.Validate()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v", c, err)
		}
	}
}
