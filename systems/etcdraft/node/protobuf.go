//go:build !v3.6

package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// The library's message types. Up to v3.6 they were values with other methods: protobuf36.go has the same
// functions for them.
type (
	message   = *raftpb.Message
	entry     = *raftpb.Entry
	hardState = *raftpb.HardState
	snapshot  = *raftpb.Snapshot
)

func encode(m message) ([]byte, error) { return proto.Marshal(m) }

func decode(data []byte) (message, error) {
	m := new(raftpb.Message)
	return m, proto.Unmarshal(data, m)
}

// persistent returns the part of a Ready that must be durable, as one message. With asynchronous storage the
// library itself uses the same message.
func persistent(state hardState, entries []entry, s snapshot) message {
	m := &raftpb.Message{Type: raftpb.MsgStorageAppend.Enum(), Entries: entries}
	if !raft.IsEmptyHardState(state) {
		m.Term, m.Vote, m.Commit = new(state.GetTerm()), new(state.GetVote()), new(state.GetCommit())
	}
	if !raft.IsEmptySnap(s) {
		m.Snapshot = s
	}
	return m
}

func stateOf(m message) hardState {
	return &raftpb.HardState{Term: new(m.GetTerm()), Vote: new(m.GetVote()), Commit: new(m.GetCommit())}
}

func snapshotOf(m message) snapshot { return m.GetSnapshot() }

func receiverOf(m message) uint64            { return m.GetTo() }
func isSnapshot(m message) bool              { return m.GetType() == raftpb.MsgSnap }
func indexOf(e entry) uint64                 { return e.GetIndex() }
func snapshotIndex(s snapshot) uint64        { return s.GetMetadata().GetIndex() }
func isCommand(e entry) bool                 { return e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 }
func isMembership(e entry) bool              { return e.GetType() != raftpb.EntryNormal }
func dataOf(s snapshot) []byte               { return s.GetData() }
func membersOf(s snapshot) *raftpb.ConfState { return s.GetMetadata().GetConfState() }
func snapshotTerm(s snapshot) uint64         { return s.GetMetadata().GetTerm() }
func entryTerm(e entry) uint64               { return e.GetTerm() }

func messageType(m message) raftpb.MessageType     { return m.GetType() }
func messageTerm(m message) uint64                 { return m.GetTerm() }
func senderOf(m message) uint64                    { return m.GetFrom() }
func isRejection(m message) bool                   { return m.GetReject() }
func lastOf(m message) position                    { return position{m.GetLogTerm(), m.GetIndex()} }
func valuesOf(s hardState) state                   { return state{s.GetTerm(), s.GetVote(), s.GetCommit()} }
func leavesAutomatically(s *raftpb.ConfState) bool { return s.GetAutoLeave() }

// changeOf returns the change of an entry, and its context. The first members are added by changes of the old
// type.
func changeOf(e entry) (change raftpb.ConfChangeI, context []byte, err error) {
	if e.GetType() == raftpb.EntryConfChange {
		first := new(raftpb.ConfChange)
		return first, nil, proto.Unmarshal(e.GetData(), first)
	}
	v2 := new(raftpb.ConfChangeV2)
	err = proto.Unmarshal(e.GetData(), v2)
	return v2, v2.GetContext(), err
}

// changeTo returns the change to propose.
// stepsOf returns what a change requests for each member. If it names a member twice, the last step counts.
func stepsOf(change raftpb.ConfChangeI) (steps []step) {
	for _, s := range change.AsV2().Changes {
		next := step{s.GetType(), s.GetNodeId()}
		steps = append(slices.DeleteFunc(steps, func(earlier step) bool { return earlier.id == next.id }), next)
	}
	return steps
}

func changeTo(steps []step, transition raftpb.ConfChangeTransition, context []byte) raftpb.ConfChangeI {
	change := &raftpb.ConfChangeV2{Context: context}
	if transition != transitions["auto"] {
		change.Transition = transition.Enum()
	}
	for _, s := range steps {
		change.Changes = append(change.Changes, &raftpb.ConfChangeSingle{Type: s.kind.Enum(), NodeId: new(s.id)})
	}
	return change
}
