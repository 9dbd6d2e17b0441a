package store

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAStateMachineStallsForAtMostHalfOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalls := Stalls{Longest: time.Second}
		const work = time.Minute
		began := time.Now()
		for range work / time.Millisecond {
			stalls.Wait()
			time.Sleep(time.Millisecond)
		}
		if stalled := time.Since(began) - work; stalled == 0 || stalled > work+2*stalls.Longest {
			t.Errorf("it stalled for %s", stalled)
		}
	})
}

func TestTimeoutsDifferOnlyWithPreVotes(t *testing.T) {
	for preVote, want := range map[string]bool{"true": true, "mixed": false, "false": false} {
		h := Habits{PreVote: preVote, UnevenTimeouts: true}
		if differ := h.ElectionTicks(1) != h.ElectionTicks(7002); differ != want {
			t.Errorf("with pre-vote=%s they differ: %t", preVote, differ)
		}
	}
}

func TestALargeSnapshotIsRestoredOnlyIfItIsWhole(t *testing.T) {
	s, restored := New(), New()
	s.SnapshotBytes = 4096
	restored.SnapshotBytes = s.SnapshotBytes
	entries(s, `{"op":"put","key":"x","value":"\u0000"}`)
	data, err := s.Snapshot()
	if err != nil || len(data) != s.SnapshotBytes {
		t.Fatalf("%d bytes, %v", len(data), err)
	}
	if restored.Restore(data[:len(data)-1]) == nil {
		t.Error("a part of the snapshot was restored")
	}
	if err := restored.Restore(data); err != nil || restored.State() != s.State() {
		t.Errorf("%+v, %v", restored.State(), err)
	}
}
