// Package raftapi has the types that the course has declared here since 2025.
package raftapi

import "6.5840/raft"

// ApplyMsg is a committed command or a snapshot.
type ApplyMsg = raft.ApplyMsg

// Raft is one peer.
type Raft interface {
	Start(command any) (int, int, bool)
	GetState() (int, bool)
	Snapshot(index int, snapshot []byte)
}
