// Package etcdraft tests go.etcd.io/raft, the Raft library of etcd.
package etcdraft

import (
	_ "embed"

	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/library"
)

//go:embed system.yaml
var file []byte

// Library is go.etcd.io/raft with the key-value store of node/.
var Library = library.Library{
	Name: "etcd-raft", Module: "go.etcd.io/raft/v3", Node: "systems/etcdraft/node", File: file,
}

// Simulated is the [systems.Simulated] of [Library].
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	return Library.Simulated(setup)
}
