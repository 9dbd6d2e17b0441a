package library

// This file describes the Raft library hashicorp/raft.

import (
	_ "embed"
	"regexp"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/systems"
)

//go:embed hashicorp.yaml
var hashicorpFile []byte

// Hashicorp is hashicorp/raft with the key-value store of node/.
var Hashicorp = Library{
	Name: "hashicorp-raft", Module: "github.com/hashicorp/raft", Node: "systems/hashicorp/node", File: hashicorpFile,
	Release: "v1.7.3", ReleaseOf: hashicorpReleaseOf, Companions: companions,
	Habits: Habits{
		"reads":               {"log", "barrier", "verify"},
		"log-cache":           {"0", "8", "512"},
		"monotonic-log":       {"false", "false", "true"},
		"grouped-apply":       {"false", "false", "true"},
		"unindexed-changes":   {"false", "true"},
		"untargeted-transfer": {"false", "false", "true"},
		"from-backup":         append(slices.Repeat([]string{"false"}, 7), "true"), // the hooks end at a restore
		"message-fault": messageFaults("AppendEntries", "AppendEntriesResponse", "Heartbeat",
			"HeartbeatResponse", "InstallSnapshot", "InstallSnapshotResponse", "RequestVote", "RequestVoteResponse",
			"RequestPreVote", "RequestPreVoteResponse", "TimeoutNow"),
	},
	SingleChanges: true, Demotes: true,
	WithoutLeaderLine: regexp.MustCompile(`^v1\.([0-2]\.\d+|3\.\d)$`), // the term is in the line since v1.3.10
}

// laterRelease is the first release whose go-metrics lacks a package that the default release imports. A user's module
// or a stored plan may name it, but Capsize's own tests never build it.
const laterRelease = "v1.8.0"

// hashicorpReleaseOf recognizes a working copy of [laterRelease] by its go-metrics.
func hashicorpReleaseOf(dir string) string {
	if semver.Compare(workcopy.Required(dir, "github.com/hashicorp/go-metrics"), "v0.7.0") >= 0 {
		return laterRelease
	}
	return ""
}

// companions keeps the log store with which the saved tests of [laterRelease] have found their bugs.
func companions(release string) []string {
	if semver.Compare(release, laterRelease) >= 0 {
		return []string{"github.com/hashicorp/raft-boltdb/v2@v2.3.0"}
	}
	return nil
}

// SimulatedHashicorp is the [systems.Simulated] of [Hashicorp].
func SimulatedHashicorp(setup systems.Setup) (systems.System, systems.Groups, error) {
	return Hashicorp.Simulated(setup)
}
