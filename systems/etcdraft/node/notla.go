//go:build !with_tla

package main

import "go.etcd.io/raft/v3"

// libraryTrace returns no logger: without the build tag, the library has no events.
func libraryTrace(*traceFile) raft.TraceLogger { return nil }
