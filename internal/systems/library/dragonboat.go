package library

// This file describes dragonboat, a Raft library that runs many Raft groups in one process.

import (
	_ "embed"

	"github.com/capsize-raft/capsize/systems"
)

//go:embed dragonboat.yaml
var dragonboatFile []byte

//go:embed dragonboat-groups.yaml
var dragonboatGroupsFile []byte

// Dragonboat is dragonboat with the key-value store of node/.
var Dragonboat = Library{
	Name: "dragonboat", Module: "github.com/lni/dragonboat/v4", Node: "systems/dragonboat/node", File: dragonboatFile,
	Release: "v4.0.0-20250723143628-076c7f6497dc", GroupsFile: dragonboatGroupsFile, SingleChanges: true,
	Habits: Habits{
		"backlog":            {"0s", "0s", "0s", "200ms", "1500ms"}, // the stalls of its leaders are not shortened
		"pre-vote":           {"true", "true", "false"},             // the library does not allow a mixture
		"concurrent-machine": {"false", "true"},
		"snappy":             {"false", "false", "true"},
	},
}

// SimulatedDragonboat is the [systems.Simulated] of [Dragonboat].
func SimulatedDragonboat(setup systems.Setup) (systems.System, systems.Groups, error) {
	return Dragonboat.Simulated(setup)
}
