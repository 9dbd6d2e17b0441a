package main

import (
	"context"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/systems/library/store"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// newLibrary returns the library's state machine for member 1 of a cluster of 1 and 2.
func newLibrary(t *testing.T) *driver {
	storage := raft.NewMemoryStorage()
	first := &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{1, 2}},
	}}
	if err := storage.ApplySnapshot(first); err != nil {
		t.Fatal(err)
	}
	d, err := newDriver(&raft.Config{
		ID: 1, ElectionTick: 10, HeartbeatTick: 1, Storage: storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
	}, nil, false)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAChangeAppliesOnlyToTheMembersThatItNames(t *testing.T) {
	for at, want := range map[uint64]bool{8: false, 9: true} {
		n := &node{raft: newLibrary(t), membersAt: 9}
		number, answer := n.pending.add()
		context := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, number), at)
		change := changeTo([]step{{raftpb.ConfChangeRemoveNode, 2}}, transitions["auto"], context)
		data, err := proto.Marshal(change.(*raftpb.ConfChangeV2))
		if err != nil {
			t.Fatal(err)
		}
		e := &raftpb.Entry{Type: raftpb.EntryConfChangeV2.Enum(), Index: new(uint64(12)), Data: data}
		if err := n.applyChange(e); err != nil {
			t.Fatal(err)
		}
		if result := <-answer; result.Done != want || (n.membersAt == 12) != want {
			t.Errorf("a change of the members of entry %d: done %v, members of entry %d", at, result.Done, n.membersAt)
		}
	}
}

func TestMessagesForAnEarlierMemberAreIgnored(t *testing.T) {
	for to, want := range map[uint64]int{3: 0, 17003: 1} {
		d := newLibrary(t)
		data, err := encode(&raftpb.Message{Type: raftpb.MsgApp.Enum(), To: new(to)})
		if err != nil {
			t.Fatal(err)
		}
		queue := new(sendQueue)
		batch, _ := nextBatch(outgoing{data: data}, queue)
		ctx, cancel := context.WithCancel(t.Context())
		received := make(chan int)
		go func() {
			count := 0
			for {
				select {
				case c := <-d.calls:
					count++
					c.done <- nil
				case <-ctx.Done():
					received <- count
					return
				}
			}
		}()
		err = (&peers{raft: d, id: 17003, fault: new(store.MessageFault)}).receive(ctx, batch)
		cancel()
		if got := <-received; err != nil || got != want {
			t.Errorf("to %d: %d received, want %d: %v", to, got, want, err)
		}
	}
}

func TestOnlyTheMembersThatChangeAreJoint(t *testing.T) {
	for _, c := range []struct {
		what  string
		state *raftpb.ConfState
		want  []store.Member
	}{
		{"two voters and a learner", &raftpb.ConfState{Voters: []uint64{1, 2}, Learners: []uint64{3}},
			[]store.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3}}},
		{"2 is replaced by 9002", &raftpb.ConfState{Voters: []uint64{1, 9002}, VotersOutgoing: []uint64{1, 2}},
			[]store.Member{{ID: 1, Voter: true}, {ID: 9002, Voter: true, Joint: true}, {ID: 2, Voter: true, Joint: true}}},
		{"2 is demoted", &raftpb.ConfState{Voters: []uint64{1}, VotersOutgoing: []uint64{1, 2}, LearnersNext: []uint64{2}},
			[]store.Member{{ID: 1, Voter: true}, {ID: 2, Joint: true}}},
	} {
		n := new(node)
		n.setMembers(9, c.state)
		if got, err := n.Members(); err != nil || got.At != 9 || !slices.Equal(got.Members, c.want) {
			t.Errorf("%s: %v, %v; want %v", c.what, got, err, c.want)
		}
	}
}
