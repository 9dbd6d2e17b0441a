//go:build v3.6

package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

type (
	message   = raftpb.Message
	entry     = raftpb.Entry
	hardState = raftpb.HardState
	snapshot  = raftpb.Snapshot
)

func encode(m message) ([]byte, error) { return m.Marshal() }

func decode(data []byte) (m message, err error) {
	err = m.Unmarshal(data)
	return m, err
}

func persistent(state hardState, entries []entry, s snapshot) message {
	m := raftpb.Message{
		Type: raftpb.MsgStorageAppend, Entries: entries, Term: state.Term, Vote: state.Vote, Commit: state.Commit,
	}
	if !raft.IsEmptySnap(s) {
		m.Snapshot = &s
	}
	return m
}

func stateOf(m message) hardState {
	return raftpb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
}

func snapshotOf(m message) snapshot {
	if m.Snapshot == nil {
		return raftpb.Snapshot{}
	}
	return *m.Snapshot
}

func receiverOf(m message) uint64            { return m.To }
func isSnapshot(m message) bool              { return m.Type == raftpb.MsgSnap }
func indexOf(e entry) uint64                 { return e.Index }
func snapshotIndex(s snapshot) uint64        { return s.Metadata.Index }
func dataOf(s snapshot) []byte               { return s.Data }
func membersOf(s snapshot) *raftpb.ConfState { return &s.Metadata.ConfState }
func snapshotTerm(s snapshot) uint64         { return s.Metadata.Term }
func entryTerm(e entry) uint64               { return e.Term }
func isCommand(e entry) bool                 { return e.Type == raftpb.EntryNormal && len(e.Data) > 0 }
func isMembership(e entry) bool              { return e.Type != raftpb.EntryNormal }

func messageType(m message) raftpb.MessageType     { return m.Type }
func messageTerm(m message) uint64                 { return m.Term }
func senderOf(m message) uint64                    { return m.From }
func isRejection(m message) bool                   { return m.Reject }
func lastOf(m message) position                    { return position{m.LogTerm, m.Index} }
func valuesOf(s hardState) state                   { return state{s.Term, s.Vote, s.Commit} }
func leavesAutomatically(s *raftpb.ConfState) bool { return s.AutoLeave }

func changeOf(e entry) (change raftpb.ConfChangeI, context []byte, err error) {
	if e.Type == raftpb.EntryConfChange {
		first := new(raftpb.ConfChange)
		return first, nil, first.Unmarshal(e.Data)
	}
	v2 := new(raftpb.ConfChangeV2)
	err = v2.Unmarshal(e.Data)
	return v2, v2.Context, err
}

// stepsOf returns what a change requests for each member. If it names a member twice, the last step counts.
func stepsOf(change raftpb.ConfChangeI) (steps []step) {
	for _, s := range change.AsV2().Changes {
		next := step{s.Type, s.NodeID}
		steps = append(slices.DeleteFunc(steps, func(earlier step) bool { return earlier.id == next.id }), next)
	}
	return steps
}

func changeTo(steps []step, transition raftpb.ConfChangeTransition, context []byte) raftpb.ConfChangeI {
	change := raftpb.ConfChangeV2{Transition: transition, Context: context}
	for _, s := range steps {
		change.Changes = append(change.Changes, raftpb.ConfChangeSingle{Type: s.kind, NodeID: s.id})
	}
	return change
}
