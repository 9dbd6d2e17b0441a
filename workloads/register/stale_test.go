package register_test

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
	"github.com/capsize-raft/capsize/workloads/register"
)

// behind is a store whose stale reads miss the last write to the key.
type behind struct{ now, before map[string]histories.Value }

func (b behind) Get(_ context.Context, key string) (histories.Reply, error) {
	return histories.Reply{Value: b.now[key]}, nil
}

func (b behind) GetStale(_ context.Context, key string) (histories.Reply, error) {
	return histories.Reply{Value: b.before[key]}, nil
}

func (b behind) Put(_ context.Context, key string, value int64) (histories.Reply, error) {
	b.before[key], b.now[key] = b.now[key], histories.Int(value)
	return histories.Reply{}, nil
}

func (b behind) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	if found := b.now[key]; !found.Equal(histories.Int(expected)) {
		return histories.Reply{}, &histories.Refusal{Found: found, Said: true}
	}
	return b.Put(ctx, key, replacement)
}

func TestUnmarkedStaleReadsAreDetected(t *testing.T) {
	for name, want := range map[string]checkers.Verdict{register.StaleReads: checkers.Valid, register.LocalReads: checkers.Invalid} {
		w, err := register.New(register.OptionsOf(name, 2, 50, nil))
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Fits(struct{ register.Store }{}); err == nil {
			t.Errorf("%s fits a store without stale reads", name)
		}
		store := behind{make(map[string]histories.Value), make(map[string]histories.Value)}
		events := workloadtest.Run(t, w, 1, 300, func(int) any { return store })
		if got := workloadtest.Judge(t, w, events)["linearizability"]; got.Verdict != want {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}
