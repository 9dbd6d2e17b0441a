package checks

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/locks"
)

const limit = 100

var errTooLarge = histories.Definite(errors.New("too large"))

// storesWith stores a value that is too large, but answers with an error.
func storesWith(err error) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			if len(r.Text) > limit {
				c.Values[r.Key] = r.Text
				return err
			}
			return nil
		}
	}
}

func TestOnlyAStoreThatMishandlesItsLimitsIsAccused(t *testing.T) {
	probetest.TestSeeds(t, 4, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.Limits = systems.Limits{KeyBytes: limit, ValueBytes: limit, BatchBytes: 10 * limit}
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Limits)
	}, map[string]probetest.Case{
		"it accepts more": {Want: "valid"},
		"it refuses more": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errTooLarge, func(r *probetest.Request) bool { return len(r.Text) > limit })
		}},
		"it stores and does not answer": {Want: "valid", Setup: storesWith(errors.New("connection reset"))},
		"it is off by one": {
			Want: "invalid .*within the limit of values is not served",
			Setup: func(c *probetest.Cluster) {
				c.Fail(errTooLarge, func(r *probetest.Request) bool { return len(r.Text) >= limit })
			},
		},
		"it cuts keys": {Want: "invalid .*limit of keys has a wrong result", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				r.Key = r.Key[:min(len(r.Key), limit)]
				return nil
			}
		}},
		"it cuts values": {Want: "invalid .*limit of values has a wrong result", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				r.Text = r.Text[:min(len(r.Text), limit)]
				return nil
			}
		}},
		"it stores what it refuses": {
			Want:  "invalid .*limit of values has a wrong result",
			Setup: storesWith(errTooLarge),
		},
		"it drops what it accepts": {
			Want: "invalid .*limit of values has a wrong result",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.IsIgnored = len(r.Text) > limit
					return nil
				}
			},
		},
	})
}

const sessionLimit = 300

// sessionStore recognizes the retries of sessionLimit sessions.
type sessionStore struct {
	// drops says which session makes room for a new one.
	drops string

	mu sync.Mutex
	// kept begins with the session that is dropped next.
	kept []*session
}

// remember reports whether the store has known a session before.
func (s *sessionStore) remember(used *session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.Index(s.kept, used)
	switch {
	case at >= 0 && s.drops == "the first created":
	case at >= 0:
		s.kept = append(slices.Delete(s.kept, at, at+1), used)
	case len(s.kept) < sessionLimit:
		s.kept = append(s.kept, used)
	case s.drops != "the newest":
		s.kept = append(s.kept[1:], used)
	}
	return at >= 0
}

type session struct {
	systems.KV
	*sessionStore
	retries bool
}

func (s *session) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Rewind: func() { s.retries = true }}
}

func (s *session) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	known := s.remember(s)
	isRetry := s.retries
	s.retries = false
	if known && isRetry {
		return histories.Reply{}, nil
	}
	return s.KV.Put(ctx, key, value)
}

func TestOnlyAStoreThatDropsARecentSessionIsAccused(t *testing.T) {
	drops := func(which string) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			store := &sessionStore{drops: which}
			c.Env.Adapter = simulated.Adapter(func(node string) systems.KV {
				return &session{KV: c.Client(node), sessionStore: store}
			})
		}
	}
	// Each seed probes only one of the limits that need many requests.
	probetest.TestSeeds(t, 24, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.Limits = systems.Limits{Sessions: sessionLimit}
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Limits)
	}, map[string]probetest.Case{
		"the least recent":  {Want: "valid", Setup: drops("the least recent")},
		"the first created": {Want: "invalid .*limit of sessions", Setup: drops("the first created")},
		"the newest":        {Want: "invalid .*limit of sessions", Setup: drops("the newest")},
	})
}

// lockStore has locks that the release of a former owner frees a number of times.
type lockStore struct {
	systems.KV
	locks.Locks
	wrongReleases *int
}

func (lockStore) Acquire(context.Context, string) (histories.Reply, error) {
	return histories.Reply{}, nil
}
func (lockStore) Steal(context.Context, string) (histories.Reply, error) {
	return histories.Reply{}, nil
}

func (s lockStore) Get(ctx context.Context, key string) (histories.Reply, error) {
	return s.KV.Get(ctx, key)
}

func (s lockStore) Release(context.Context, string) (histories.Reply, error) {
	if *s.wrongReleases == 0 {
		return histories.Reply{}, new(histories.Refusal)
	}
	*s.wrongReleases--
	return histories.Reply{}, nil
}

func TestAFormerOwnerMustNeverFreeALock(t *testing.T) {
	frees := func(times int) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			c.Env.Adapter = simulated.Adapter(func(node string) systems.KV {
				return lockStore{KV: c.Client(node), wrongReleases: &times}
			})
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.Limits = systems.Limits{KeyBytes: limit}
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Limits)
	}, map[string]probetest.Case{
		"never":  {Want: "valid .*locks", Setup: frees(0)},
		"once":   {Want: "unknown a lock was free .*in 1 of 2 tries", Setup: frees(1)},
		"always": {Want: "invalid .*limit of locks", Setup: frees(3)},
	})
}

// listStore keeps lists, and may answer a read of them with fewer results than it has steps.
type listStore struct {
	systems.KV
	lists       map[string][]int64
	omitsResult bool
}

func (s listStore) TransactLists(_ context.Context, steps []histories.Micro) (histories.Reply, error) {
	steps = slices.Clone(steps)
	for i, step := range steps {
		if element, appends := step.Value.Int(); appends {
			s.lists[step.Key] = append(s.lists[step.Key], element)
		} else {
			steps[i].Value = histories.Ints(s.lists[step.Key]...)
		}
	}
	if s.omitsResult {
		steps = steps[1:]
	}
	return histories.Reply{Value: histories.Micros(steps...)}, nil
}

func TestAReadOfGrowingListsMustReturnBoth(t *testing.T) {
	omits := func(omitsResult bool) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			stored := make(map[string][]int64)
			c.Env.Adapter = simulated.Adapter(func(node string) systems.KV {
				return listStore{KV: c.Client(node), lists: stored, omitsResult: omitsResult}
			})
		}
	}
	probetest.TestSeeds(t, 24, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.Limits = systems.Limits{ValueBytes: limit, Operations: 3}
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Limits)
	}, map[string]probetest.Case{
		"both lists": {Want: "valid", Setup: omits(false)},
		"only one":   {Want: "invalid .*2 reads have 1 results", Setup: omits(true)},
	})
}
