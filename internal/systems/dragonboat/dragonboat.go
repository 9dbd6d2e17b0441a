// Package dragonboat tests dragonboat, a Raft library that runs many Raft groups in one process.
package dragonboat

import (
	_ "embed"

	"github.com/capsize-raft/capsize/internal/systems/library"
	"github.com/capsize-raft/capsize/systems"
)

//go:embed system.yaml
var file []byte

//go:embed groups.yaml
var groupsFile []byte

// Library is dragonboat with the key-value store of node/.
var Library = library.Library{
	Name: "dragonboat", Module: "github.com/lni/dragonboat/v4", Node: "systems/dragonboat/node", File: file,
	Release: "v4.0.0-20250723143628-076c7f6497dc", GroupsFile: groupsFile, SingleChanges: true,
	Habits: library.Habits{
		"backlog":            {"0s", "0s", "0s", "200ms", "1500ms"}, // the stalls of its leaders are not shortened
		"pre-vote":           {"true", "true", "false"},             // the library does not allow a mixture
		"concurrent-machine": {"false", "true"},
		"snappy":             {"false", "false", "true"},
	},
}

// Simulated is the [systems.Simulated] of [Library].
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	return Library.Simulated(setup)
}
