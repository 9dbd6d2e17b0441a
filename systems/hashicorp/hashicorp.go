// Package hashicorp tests the Raft library hashicorp/raft.
package hashicorp

import (
	_ "embed"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/library"
)

//go:embed system.yaml
var file []byte

// Library is hashicorp/raft with the key-value store of node/.
var Library = library.Library{
	Name: "hashicorp-raft", Module: "github.com/hashicorp/raft", Node: "systems/hashicorp/node", File: file,
	Habits: library.Habits{
		"reads":               {"log", "barrier", "verify"},
		"log-cache":           {"0", "8", "512"},
		"monotonic-log":       {"false", "false", "true"},
		"grouped-apply":       {"false", "false", "true"},
		"unindexed-changes":   {"false", "true"},
		"untargeted-transfer": {"false", "false", "true"},
		"from-backup":         append(slices.Repeat([]string{"false"}, 7), "true"), // the hooks end at a restore
		"message-fault": library.MessageFaults("AppendEntries", "AppendEntriesResponse", "Heartbeat",
			"HeartbeatResponse", "InstallSnapshot", "InstallSnapshotResponse", "RequestVote", "RequestVoteResponse",
			"RequestPreVote", "RequestPreVoteResponse", "TimeoutNow"),
	},
	SingleChanges: true, Demotes: true,
	WithoutLeaderLine: regexp.MustCompile(`^v1\.([0-2]\.\d+|3\.\d)$`), // the term is in the line since v1.3.10
}

// Simulated is the [systems.Simulated] of [Library].
func Simulated(setup systems.Setup) (systems.System, systems.Groups, error) {
	return Library.Simulated(setup)
}
