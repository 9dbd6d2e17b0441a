package conform

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// changeLog is a store that keeps its changes, and its client. All spaces have the same items.
type changeLog struct {
	systems.System
	systems.KV
	bug     string
	changes []histories.Micro
}

func (l *changeLog) Open(clusters.Cluster, string) (systems.KV, error) { return l, nil }
func (l *changeLog) Close() error                                      { return nil }
func (l *changeLog) PerformsAll(string) bool                           { return true }
func (l *changeLog) CanDelete() bool                                   { return true }

func (l *changeLog) add(f, key string, value histories.Value) (histories.Reply, error) {
	revision := int64(len(l.changes) + 1)
	l.changes = append(l.changes, histories.Micro{F: f, Key: key, Value: value, Revision: revision})
	return histories.Reply{Revision: revision}, nil
}

func (l *changeLog) Get(_ context.Context, key string) (histories.Reply, error) {
	for _, m := range slices.Backward(l.changes) {
		if m.Key == key && (m.F == "put" || l.bug != "keeps deleted keys") {
			return histories.Reply{Value: m.Value}, nil
		}
	}
	return histories.Reply{}, nil
}

func (l *changeLog) Put(_ context.Context, key string, value int64) (histories.Reply, error) {
	return l.add("put", key, histories.Int(value))
}

func (l *changeLog) Delete(ctx context.Context, key string) (histories.Reply, error) {
	found, err := l.Get(ctx, key)
	switch {
	case !found.Value.IsNil():
		return l.add("delete", key, histories.Nil)
	case l.bug == "always has a revision":
		return histories.Reply{Revision: int64(len(l.changes))}, err
	}
	return histories.Reply{}, err
}

func (l *changeLog) PerformByName(ctx context.Context, _, f, _ string, value histories.Value) (histories.Reply, error) {
	if pair, _ := value.Ints(); f == ranges.Put {
		return l.Put(ctx, fmt.Sprint(pair[0]), pair[1])
	}
	if f == ranges.Delete {
		return l.Delete(ctx, value.String())
	}
	after, _ := value.Int()
	newest := int64(len(l.changes))
	if after > newest && l.bug == "ignores the future" {
		return histories.Reply{Value: histories.Micros(l.changes[newest-1]), Revision: newest}, nil
	}
	changes := slices.DeleteFunc(slices.Clone(l.changes), func(m histories.Micro) bool {
		return m.Revision < after || m.Revision == after && l.bug != "begins too early" ||
			m.F == "delete" && l.bug == "omits deletes"
	})
	return histories.Reply{Value: histories.Micros(changes...), Revision: max(after, newest)}, nil
}

func TestWatchesAndDeletesAreChecked(t *testing.T) {
	w, err := ranges.NewWatch(rolling.Limits{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		guarantee
		bug  string
		want Outcome
		seen string
	}{
		{ofWatches(w), "", Kept, "13 changes"},
		{ofWatches(w), "begins too early", Broken, "outside the range"},
		{ofWatches(w), "ignores the future", Broken, "the request was for changes after"},
		{ofWatches(w), "omits deletes", Broken, "which was deleted"},
		{ofWatches(w), "always has a revision", Broken, "without any fault"},
		{ofDeletes, "", Kept, "deleted twice"},
		{ofDeletes, "keeps deleted keys", Broken, "was deleted, but has the value"},
		{ofDeletes, "always has a revision", Broken, "the delete of a missing key returned revision"},
	} {
		outcome, seen := c.test(t.Context(), &bench{System: &changeLog{bug: c.bug}, Cluster: &store{}})
		if outcome != c.want || !strings.Contains(seen, c.seen) {
			t.Errorf("%s of a store that %q: %s: %s; want %s: %s", c.name, c.bug, outcome, seen, c.want, c.seen)
		}
	}
}
