package library

// This file describes go.etcd.io/raft, the Raft library of etcd.

import (
	_ "embed"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/systems"
)

//go:embed etcdraft.yaml
var etcdRaftFile []byte

// EtcdRaft is go.etcd.io/raft with the key-value store of node/.
var EtcdRaft = Library{
	Name: "etcd-raft", Module: "go.etcd.io/raft/v3", Node: "systems/etcdraft/node", File: etcdRaftFile,
	Habits: Habits{
		"joint":                {"auto", "implicit", "explicit", "lasting"},
		"async-storage-writes": {"false", "false", "true"},
		"demote-by-removal":    {"false", "true"},
		"tight-limits":         {"false", "false", "true"},
		"raft-node":            {"false", "true"},
		"repeat-reads":         {"false", "false", "true"},
		"message-fault": messageFaults("MsgApp", "MsgAppResp", "MsgHeartbeat", "MsgHeartbeatResp", "MsgSnap",
			"MsgVote", "MsgVoteResp", "MsgPreVote", "MsgPreVoteResp", "MsgReadIndex", "MsgReadIndexResp", "MsgTimeoutNow"),
		// Most tests have streams, which are faster. They are not the default, so that saved tests keep their histories.
		"streams": append([]string{"false"}, slices.Repeat([]string{"true"}, 15)...),
	},
	Release: "v3.7.0", ReleaseOf: etcdRaftReleaseOf,
}

// etcdRaftReleaseOf recognizes the API of v3.6 by the package that has generated its messages.
func etcdRaftReleaseOf(dir string) string {
	if workcopy.Required(dir, "github.com/gogo/protobuf") != "" {
		return "v3.6.0"
	}
	return ""
}

// SimulatedEtcdRaft is the [systems.Simulated] of [EtcdRaft].
func SimulatedEtcdRaft(setup systems.Setup) (systems.System, systems.Groups, error) {
	return EtcdRaft.Simulated(setup)
}
