package library

// This file describes the Raft libraries around which Capsize has a node.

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
		"separate-syncs":       {"false", "false", "true"},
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

//go:embed dragonboat.yaml
var dragonboatFile []byte

//go:embed dragonboat-groups.yaml
var dragonboatGroupsFile []byte

// Dragonboat is dragonboat, which runs many Raft groups in one process, with the key-value store of node/.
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
