// Package tester has the persister since 2025.
package tester

import "6.5840/raft"

// Persister keeps the state of a Raft and its snapshot in memory.
type Persister = raft.Persister
