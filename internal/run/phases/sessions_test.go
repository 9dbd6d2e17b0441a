package phases

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/systems"
)

const sessionLimit = 300

// sessionStore recognizes the retries of sessionLimit sessions.
type sessionStore struct {
	limitedStore
	drops string // which session

	mu   sync.Mutex
	kept []*session // the next to be dropped is the first
}

func (s *sessionStore) Open(clusters.Cluster, string) (systems.KV, error) {
	return &session{sessionStore: s}, nil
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
	return s.limitedStore.Put(ctx, key, value)
}

func TestOnlyAStoreThatDropsARecentSessionIsAccused(t *testing.T) {
	for drops, want := range map[string]bool{"the least recent": false, "the first created": true, "the newest": true} {
		accused := false
		for seed := range uint64(24) { // each seed probes only one of the costly limits
			events := probeModel(t, "", seed, func(r *Run) {
				r.Adapter = &sessionStore{drops: drops}
				r.Can.Limits = systems.Limits{Sessions: sessionLimit}
				r.ProbeFaults = []string{faultspec.ProbeLimits}
			})
			_, title := judgeProbes(t, events)
			accused = accused || strings.Contains(title, "limit of sessions")
		}
		if accused != want {
			t.Errorf("a store that drops %s session: accused is %t", drops, accused)
		}
	}
}
