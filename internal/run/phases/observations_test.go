package phases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// observerEvents calls a function in virtual time, and returns the node and the key of each event that it has recorded.
func observerEvents(t *testing.T, f func(History)) (events []string) {
	synctest.Test(t, func(*testing.T) {
		history := NewMemory(clock.Goroutines{Origin: time.Now()})
		history.BeginAt(0)
		f(history)
		events = lists.Map(history.Events(), func(e histories.Event) string { return strings.TrimSpace(e.Node + " " + e.Key) })
	})
	return events
}

func TestANewSnapshotIsInstalledOnlyIfItsNodeWasBehindAnother(t *testing.T) {
	got := observerEvents(t, func(history History) {
		s := newSnapshotRecorder(history)
		for _, round := range [][3][2]uint64{ // the last index and the snapshot of each node
			{{10, 0}, {10, 0}, {10, 0}}, {{50, 40}, {50, 0}, {10, 0}}, {{90, 80}, {90, 80}, {90, 80}},
		} {
			for i, indexes := range round {
				s.polled(fmt.Sprint("n", i+1), histories.Status{Up: true, Last: indexes[0], Snapshot: indexes[1]})
			}
			time.Sleep(time.Second)
		}
	})
	if want := []string{"n1 taken", "n1 taken", "n2 taken", "n3 installed"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFrequentSnapshotsAreRecordedAtABoundedRate(t *testing.T) {
	got := observerEvents(t, func(history History) {
		s := newSnapshotRecorder(history)
		for range 1000 {
			s.logged("n1", "took a snapshot", 0)
			time.Sleep(time.Millisecond)
		}
		s.logged("n1", "installed a snapshot", 0)
	})
	if len(got) != 21 || got[20] != "n1 installed" {
		t.Errorf("the events are %q", got)
	}
}

func TestOnlyPeersThatDisagreeForLongHaveDifferentMembers(t *testing.T) {
	for name, c := range map[string]struct {
		first, second string
		lasts         time.Duration
		differs       bool
	}{
		"a follower never learns of a removal": {"n1 n2", "n1 n2 n3", 4 * time.Second, true},
		"it learns of it soon":                 {"n1 n2", "n1 n2 n3", 2 * time.Second, false},
		"it was removed itself":                {"n1 n3", "n1 n2 n3", 4 * time.Second, false},
		"the order differs":                    {"n1 n2", "n2 n1", 4 * time.Second, false},
	} {
		got := observerEvents(t, func(history History) {
			var m memberLists
			voter := func(node string) clusters.Member { return clusters.Member{Node: node, Voter: true} }
			for ; history.Elapsed() < c.lasts; time.Sleep(100 * time.Millisecond) {
				m.note(history, "n1", lists.Map(strings.Fields(c.first), voter))
				m.note(history, "n2", lists.Map(strings.Fields(c.second), voter))
			}
		})
		if (len(got) == 1) != c.differs || len(got) > 1 {
			t.Errorf("%s: %q", name, got)
		}
	}
}
