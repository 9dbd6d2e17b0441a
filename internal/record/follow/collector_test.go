package follow_test

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

// remote is a node whose clock began at the time 100 of the history, and which reports one change at a time.
type remote struct {
	now, latency time.Duration
	changes      []follow.Change
	isLost       bool
}

func (r *remote) look(_ context.Context, skipped map[string]int) map[string]keyscan.Report {
	r.now += r.latency
	report := keyscan.Report{Skipped: skipped["n1"], Now: r.now - 100, Until: r.now - 100}
	report.Changes = r.changes[report.Skipped:min(report.Skipped+1, len(r.changes))]
	report.More = report.Skipped+1 < len(r.changes)
	r.now += r.latency
	if r.isLost {
		return nil
	}
	return map[string]keyscan.Report{"n1": report}
}

func TestTheRecordHasTheTimesOfTheHistoryAndOnlyKeysThatWereSent(t *testing.T) {
	node := &remote{now: 200, latency: 20, changes: []follow.Change{
		change(follow.Stored, 1, 10, a), change(follow.Stored, 2, 20, d), change(follow.Replaced, 2, 25),
		change(follow.Stored, 1, 30, b, c),
	}}
	collector := follow.NewCollector([]string{"n1"}, node.look, func() time.Duration { return node.now })
	collector.Note(histories.Event{Type: histories.Invoke, Key: b.String()})
	collector.Look(t.Context())
	node.latency = 1
	collector.Look(t.Context())
	want := []follow.Change{
		{Kind: follow.Stored, File: 1, Keys: keyscan.KeysOf(a), After: 107, By: 111},
		{Kind: follow.Stored, File: 1, Keys: keyscan.KeysOf(b), After: 127, By: 131},
	}
	if got := collector.Record().Nodes["n1"].Changes; !reflect.DeepEqual(got, want) {
		t.Errorf("the changes are %v, want %v", got, want)
	}
	if collector.Record().Holds("n1", b, follow.Latest) != follow.Yes {
		t.Error("the node has not got the key at the last look")
	}

	node.isLost = true
	collector.Look(t.Context())
	r := collector.Record()
	if r.Holds("n1", b, follow.Latest) != follow.Unknown || r.Holds("n1", b, 300) != follow.Yes {
		t.Error("a look without an answer must leave only the earlier times known")
	}
}

func TestANodeThatNeverAnswersIsNotVisible(t *testing.T) {
	node := &remote{isLost: true}
	collector := follow.NewCollector([]string{"n1"}, node.look, func() time.Duration { return node.now })
	collector.Look(t.Context())
	if r := collector.Record(); r.Visible("n1") || r.Nodes["n1"].Until != 0 {
		t.Errorf("the record is %+v", r)
	}
}
