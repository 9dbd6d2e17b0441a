package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// follower is member 1 of three with asynchronous writes. The test takes the place of its loop, so a write is only
// finished when the test says so.
type follower struct {
	*node
	t      *testing.T
	config config
	sent   chan outgoing
}

// newFollower returns a follower whose log has the three first entries of a cluster.
func newFollower(t *testing.T) *follower {
	dir := t.TempDir()
	c := config{id: 1, data: dir, trace: filepath.Join(dir, "trace"), snapshotEvery: 100, messageBytes: 1 << 20, async: true}
	c.habits = new(habits)
	n, err := newNode(c, 3)
	if err != nil {
		t.Fatal(err)
	}
	f := &follower{node: n, t: t, config: c, sent: make(chan outgoing, maxQueued)}
	n.peers = &peers{queues: map[uint64]*sendQueue{2: {messages: f.sent}, 3: {messages: f.sent}}}
	f.check(n.handleAll(t.Context()))
	f.finish()
	return f
}

func (f *follower) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *follower) finish() {
	f.t.Helper()
	f.check(f.finishWrite(f.t.Context(), <-f.writes.done))
	f.check(f.handleAll(f.t.Context()))
}

// receive steps a message of the leader of a term, which is the member with that number.
func (f *follower) receive(term uint64, kind raftpb.MessageType, m *raftpb.Message) {
	f.t.Helper()
	m.Type, m.From, m.To, m.Term = kind.Enum(), new(term), new(f.id), new(term)
	f.check(f.raft.raw.Step(m))
	f.check(f.handleAll(f.t.Context()))
}

// receiveEntries steps new entries of a leader, which follow an entry.
func (f *follower) receiveEntries(term uint64, after position, count int, commit uint64) {
	f.t.Helper()
	f.receive(term, raftpb.MsgApp, &raftpb.Message{
		LogTerm: new(after.Term), Index: new(after.Index), Entries: appended(term, after.Index+1, count).Entries,
		Commit: new(commit),
	})
}

// wantSent compares the messages that have left since the last call.
func (f *follower) wantSent(want ...string) {
	f.t.Helper()
	var got []string
	for len(f.sent) > 0 {
		m, err := decode((<-f.sent).data)
		f.check(err)
		got = append(got, fmt.Sprintf("%v %d", m.GetType(), m.GetIndex()))
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("sent %q, want %q", got, want)
	}
}

func TestOnlyTheResponsesOfAWriteWaitForIt(t *testing.T) {
	f := newFollower(t)
	f.receiveEntries(2, position{1, 3}, 1, 4)
	f.receive(2, raftpb.MsgHeartbeat, new(raftpb.Message))
	f.wantSent("MsgHeartbeatResp 0")
	if f.applied != 3 {
		t.Errorf("entry %d was applied before it was durable", f.applied)
	}
	f.finish()
	f.wantSent("MsgAppResp 4")
	if _, found := reopen(t, f.log.path); f.applied != 4 || !slices.Equal(terms(found.entries), []uint64{2}) {
		t.Errorf("applied %d, entries of terms %v", f.applied, terms(found.entries))
	}
}

func TestAFailedWriteHasNoResponses(t *testing.T) {
	f := newFollower(t)
	f.check(f.log.file.Close())
	f.receiveEntries(2, position{1, 3}, 1, 3)
	if err := f.finishWrite(t.Context(), <-f.writes.done); err == nil {
		t.Error("a write to a closed file succeeded")
	}
	f.wantSent()
}

func TestWaitingWritesAreJoinedInOrder(t *testing.T) {
	f := newFollower(t)
	f.receiveEntries(2, position{1, 3}, 1, 3)
	f.receiveEntries(2, position{2, 4}, 3, 3)
	f.receiveEntries(3, position{2, 5}, 1, 3)
	f.finish()
	f.wantSent("MsgAppResp 4")
	f.finish()
	f.wantSent("MsgAppResp 7", "MsgAppResp 6")
	if _, found := reopen(t, f.log.path); !slices.Equal(terms(found.entries), []uint64{2, 2, 3}) || found.state.GetTerm() != 3 {
		t.Errorf("entries of terms %v, state %v", terms(found.entries), found.state)
	}
	trace, err := os.ReadFile(f.config.trace)
	f.check(err)
	for _, want := range []string{`"persist","t":2,"uptoIdx":4,"uptoTerm":2`, `"persist","t":3,"uptoIdx":6,"uptoTerm":3`} {
		if strings.Count(string(trace), want) != 1 {
			t.Errorf("want one %s in the trace:\n%s", want, trace)
		}
	}
}

// The library panics at a start if the commit index in the log is before the snapshot.
func TestNoOlderWriteFollowsASnapshot(t *testing.T) {
	f := newFollower(t)
	f.receiveEntries(2, position{1, 3}, 2, 3)
	f.finish()
	f.receiveEntries(2, position{2, 5}, 1, 3)
	f.receiveEntries(2, position{2, 6}, 1, 4)
	f.receive(2, raftpb.MsgHeartbeat, &raftpb.Message{Commit: new(uint64(5))})
	f.check(f.compact(t.Context()))
	if f.writes.running != nil {
		t.Fatal("the log was replaced during a write")
	}
	restarted, err := newNode(f.config, 3)
	f.check(err)
	if restarted.applied != 5 || restarted.trace.last() != 7 {
		t.Errorf("restarted with a snapshot at %d and a log up to %d", restarted.applied, restarted.trace.last())
	}
}

func TestTheLeadersSnapshotIsRestoredWhenItIsDurable(t *testing.T) {
	f := newFollower(t)
	content, err := f.store.Snapshot()
	f.check(err)
	s := snapshotAt(9)
	s.Data = append(make([]byte, snapshotHeader), content...)
	s.Metadata.ConfState.Voters = []uint64{1, 2, 3}
	f.receive(2, raftpb.MsgSnap, &raftpb.Message{Snapshot: s})
	f.receiveEntries(2, position{1, 9}, 1, 10)
	f.wantSent()
	f.check(f.compact(t.Context()))
	f.wantSent("MsgAppResp 9", "MsgAppResp 10")
	if _, found := reopen(t, f.log.path); snapshotIndex(found.snapshot) != 10 || found.state.GetCommit() != 10 {
		t.Errorf("snapshot at %d, state %v", snapshotIndex(found.snapshot), found.state)
	}
}

// The library adopts the members of a snapshot when it gets it, so an earlier change must not be applied after that.
func TestABacklogWaitsUntilASnapshotArrives(t *testing.T) {
	f := newFollower(t)
	f.backlog.resume = make(chan time.Time) // a stall that does not end
	f.receiveEntries(2, position{1, 3}, 1, 4)
	f.finish()
	for _, restores := range []bool{false, true} {
		var applied uint64
		f.check(f.execute(t.Context(), call{
			do: func(library) error { applied = f.applied; return nil }, alone: never, restores: restores,
			done: make(chan error, 1),
		}))
		if (applied == 4) != restores {
			t.Errorf("before a call that restores a snapshot (%t), entry %d is applied", restores, applied)
		}
	}
}
