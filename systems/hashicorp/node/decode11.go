//go:build v1.1

package main

import "github.com/hashicorp/raft"

// The library has neither a BatchingFSM nor DecodeConfiguration before v1.1.2, so entries are applied one by one.
const canDecode = false

func decodeConfiguration([]byte) raft.Configuration { return raft.Configuration{} }
