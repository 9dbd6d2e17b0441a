// Package raft is the same Raft in the layout that the course has had since 2025.
package raft

import (
	"6.5840/labrpc"
	earlier "6.5840/raft"
	"6.5840/raftapi"
	tester "6.5840/tester1"
)

// Make starts a peer.
func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan raftapi.ApplyMsg) raftapi.Raft {
	return earlier.Make(peers, me, persister, applyCh)
}
