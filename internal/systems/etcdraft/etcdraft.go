// Package etcdraft tests go.etcd.io/raft, the Raft library of etcd.
package etcdraft

import (
	_ "embed"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/systems/library"
	"github.com/capsize-raft/capsize/systems"
)

//go:embed system.yaml
var file []byte

// Library is go.etcd.io/raft with the key-value store of node/.
var Library = library.Library{
	Name: "etcd-raft", Module: "go.etcd.io/raft/v3", Node: "systems/etcdraft/node", File: file,
	Habits: library.Habits{
		"joint":                {"auto", "implicit", "explicit", "lasting"},
		"async-storage-writes": {"false", "false", "true"},
		"demote-by-removal":    {"false", "true"},
		"tight-limits":         {"false", "false", "true"},
		"raft-node":            {"false", "true"},
		"repeat-reads":         {"false", "false", "true"},
		"message-fault": library.MessageFaults("MsgApp", "MsgAppResp", "MsgHeartbeat", "MsgHeartbeatResp", "MsgSnap",
			"MsgVote", "MsgVoteResp", "MsgPreVote", "MsgPreVoteResp", "MsgReadIndex", "MsgReadIndexResp", "MsgTimeoutNow"),
		// Most tests have streams, which are faster. They are not the default, so that saved tests keep their histories.
		"streams": append([]string{"false"}, slices.Repeat([]string{"true"}, 15)...),
	},
	Release: "v3.7.0", ReleaseOf: releaseOf,
}

// releaseOf recognizes the API of v3.6 by the package that has generated its messages.
func releaseOf(dir string) string {
	if workcopy.Required(dir, "github.com/gogo/protobuf") != "" {
		return "v3.6.0"
	}
	return ""
}

// Simulated is the [systems.Simulated] of [Library].
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	return Library.Simulated(setup)
}
