package replica

import (
	"testing"

	"github.com/capsize-raft/capsize/raftnode/raft"
)

func TestTheLeaderKeepsTheEntriesThatFollowASnapshotForItsReceiver(t *testing.T) {
	const limit = catchUpElections * electionTick
	for _, c := range []struct {
		name  string
		after func(*bench) // runs after the leader has begun to send the snapshot
		keeps bool
	}{
		{"a slow transfer", func(b *bench) { b.ticks(2 * limit) }, true},
		{"just delivered", func(b *bench) {
			b.ticks(2 * limit)
			b.SnapshotSent(2, true)
			b.ticks(limit - 1)
		}, true},
		{"silent since the delivery", func(b *bench) {
			b.SnapshotSent(2, true)
			b.ticks(limit)
		}, false},
		{"not delivered", func(b *bench) { b.SnapshotSent(2, false) }, false},
		{"removed", func(b *bench) { b.ask(change(3, Change{Op: Remove, Name: "n2"})) }, false},
		{"caught up", func(b *bench) {
			b.SnapshotSent(2, true)
			b.receive(raft.Message{Type: raft.MsgAppResp, From: 2, Term: b.Status().Term, Index: b.Status().Applied})
		}, false},
		{"no longer the leader", func(b *bench) { b.follow(2, b.Status().Term+1) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := alone(t, Config{KeepEntries: 1})
			b.ask(change(1, Change{Op: AddLearner, Name: "n2", Address: "there:2"}))
			b.fill(20)
			b.ask(Request{ID: 2, Kind: TakeSnapshot, Ticks: 10})
			b.receive(raft.Message{Type: raft.MsgHeartbeatResp, From: 2, Term: b.Status().Term})
			if len(b.sends) != 1 {
				t.Fatalf("the leader sends %d snapshots, want 1", len(b.sends))
			}
			b.fill(20)
			c.after(b)
			b.ask(Request{ID: 4, Kind: TakeSnapshot, Ticks: 10})
			want := b.Status().Applied - 1
			if c.keeps {
				want = b.sends[0].Snapshot.Metadata.Index
			}
			if b.compacted != want {
				t.Errorf("the log is compacted up to %d, want %d", b.compacted, want)
			}
		})
	}
}
