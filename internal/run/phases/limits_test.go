package phases

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/systems"
)

const storeLimit = 100

// limitedStore is a store whose keys and values have a limit, with one bug or habit.
type limitedStore struct {
	systems.System
	systems.KV
	bug    string
	values sync.Map
}

func (s *limitedStore) Open(clusters.Cluster, string) (systems.KV, error) { return s, nil }

func (*limitedStore) Close() error { return nil }

func (s *limitedStore) stored(key string) string {
	if s.bug == "cuts keys" {
		return key[:min(len(key), storeLimit)]
	}
	return key
}

func (s *limitedStore) Put(ctx context.Context, key string, value int64) (reply histories.Reply, err error) {
	text := payload.Encode(ctx, value)
	refusal := histories.Definite(errors.New("too large"))
	switch {
	case len(text) == storeLimit && s.bug == "is off by one":
		return reply, refusal
	case len(text) <= storeLimit, s.bug == "accepts more":
	case s.bug == "cuts values":
		text = text[:storeLimit]
	case s.bug == "stores what it refuses":
		err = refusal
	case s.bug == "stores and does not answer":
		err = errors.New("connection reset")
	case s.bug == "drops what it accepts":
		return reply, nil
	default:
		return reply, refusal
	}
	s.values.Store(s.stored(key), text)
	return reply, err
}

func (s *limitedStore) Get(_ context.Context, key string) (histories.Reply, error) {
	text, has := s.values.Load(s.stored(key))
	if !has {
		return histories.Reply{}, nil
	}
	value, err := payload.Decode(text.(string))
	return histories.Reply{Value: histories.Int(value)}, err
}

func TestOnlyAStoreThatMishandlesItsLimitsIsAccused(t *testing.T) {
	for bug, want := range map[string]string{
		"": "", "accepts more": "", "stores and does not answer": "",

		"is off by one":          "within the limit of values is not served",
		"cuts keys":              "limit of keys has a wrong result",
		"cuts values":            "limit of values has a wrong result",
		"stores what it refuses": "limit of values has a wrong result",
		"drops what it accepts":  "limit of values has a wrong result",
	} {
		events := probeModel(t, "", 1, func(r *Run) {
			r.Adapter = &limitedStore{bug: bug}
			r.Can.Limits = systems.Limits{KeyBytes: storeLimit, ValueBytes: storeLimit, BatchBytes: 10 * storeLimit}
			r.ProbeFaults = []string{faultspec.ProbeLimits}
		})
		verdict, title := judgeProbes(t, events)
		if (verdict == checkers.Valid) != (want == "") || !strings.Contains(title, want) {
			t.Errorf("%q: %s: %s", bug, verdict, title)
		}
	}
}
