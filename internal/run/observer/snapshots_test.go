package observer_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/simulated"
)

// snapshotEvents calls f in virtual time, and returns the node and the kind of each snapshot that was recorded.
func snapshotEvents(t *testing.T, f func(observer.History)) (events []string) {
	synctest.Test(t, func(*testing.T) {
		history := simulated.NewHistory(clock.Goroutines{Origin: time.Now()})
		history.BeginAt(0)
		f(history)
		for _, e := range history.Events() {
			if e.F == evidence.SnapshotEvent {
				events = append(events, e.Node+" "+e.Key)
			}
		}
	})
	return events
}

func TestANewSnapshotIsInstalledOnlyIfItsNodeWasBehindAnother(t *testing.T) {
	got := snapshotEvents(t, func(history observer.History) {
		s := observer.New(history, "")
		for _, round := range [][3][2]uint64{ // the last index and the snapshot of each node
			{{10, 0}, {10, 0}, {10, 0}}, {{50, 40}, {50, 0}, {10, 0}}, {{90, 80}, {90, 80}, {90, 80}},
		} {
			for i, indexes := range round {
				s.Report(fmt.Sprint("n", i+1), histories.Status{Up: true, Last: indexes[0], Snapshot: indexes[1]})
			}
			time.Sleep(time.Second)
		}
	})
	if want := []string{"n1 taken", "n1 taken", "n2 taken", "n3 installed"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFrequentSnapshotsAreRecordedAtABoundedRate(t *testing.T) {
	got := snapshotEvents(t, func(history observer.History) {
		s := observer.New(history, "")
		for range 1000 {
			s.Snapshots.Logged("n1", "took a snapshot", 0)
			time.Sleep(time.Millisecond)
		}
		s.Snapshots.Logged("n1", "installed a snapshot", 0)
	})
	if len(got) != 21 || got[20] != "n1 installed" {
		t.Errorf("the events are %q", got)
	}
}
