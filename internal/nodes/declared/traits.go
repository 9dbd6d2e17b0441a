// Package declared has what a system file states about its system, as far as runs and checkers need it too. It is plain
// data, so that they need not import the package that reads the file.
package declared

// This file defines the keys of a system file that say how its Raft behaves. The file, the phases of a run and the
// checkers all share one struct, so a new key needs only a field here and the code that uses it. The comment of each
// field is written for users, because "checker schema" shows it as the description of the key.

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Traits holds the traits that a system file declares. The zero value describes an ordinary Raft.
type Traits struct {
	// NeverLead lists the nodes that vote but never campaign, such as the witness `[n3]`. A quorum that needs one of them
	// does not have to serve.
	NeverLead []string `yaml:"never-lead,omitempty"`
	// ManagesMembers is true if the system promotes, demotes or removes nodes by itself. It is false if the members
	// change only on request. Without the key, the run is unknown if an automatic change of the members may explain a
	// finding.
	ManagesMembers *bool `yaml:"manages-members,omitempty"`
	// FlexibleQuorums is true if commits or elections need other quorums than majorities. Capsize then skips the checks
	// that count majorities.
	FlexibleQuorums bool `yaml:"flexible-quorums,omitempty"`
	// Survives lists situations that the system promises to survive, although Raft does not demand it. A search tests
	// such a situation only if it is listed. `late-node`, `early-partition` and `early-crash` disturb the first start.
	// `unresolved-names` hides the peers' names, `empty-node` deletes one node's data, and `stalled-disk` blocks the
	// leader's disk. `interrupted-change` promises that a joint configuration ends by itself.
	Survives []string `yaml:"survives,omitempty"`
	// RemovesDuplicates is true if the server applies each request ID once, and answers a duplicate with the first
	// result. Clients then retry a change whose result is unknown, if its request contains `.Request`.
	RemovesDuplicates bool `yaml:"removes-duplicates,omitempty"`
	// DiskErrorsNeedRestart is true if a node that has met a full disk or a failed write may refuse to go on until an
	// operator restarts it. Healing then restarts it. Without the key, such a node must exit or rejoin by itself.
	DiskErrorsNeedRestart bool `yaml:"disk-errors-need-restart,omitempty"`
	// LocalFields lists the fields of a state machine's results and snapshots that may differ between the nodes, such as
	// `stats.*.hits`.
	LocalFields []string `yaml:"local-fields,omitempty"`
	// SnapshotMessage is the full name of the message in `protos` that a snapshot of the state machine consists of, such
	// as `store.State`. In virtual time, Capsize then compares the snapshots field by field.
	SnapshotMessage string `yaml:"snapshot-message,omitempty"`
	// SnapshotDecoder names an exported method of the state machine in Go that decodes a snapshot of any other format. It
	// has the type `func(snapshot []byte) (any, error)`.
	SnapshotDecoder string `yaml:"snapshot-decoder,omitempty"`
}

// These are the values that [Traits].Survives can list.
const (
	LateNode        = "late-node"
	EarlyPartition  = "early-partition"
	EarlyCrash      = "early-crash"
	UnresolvedNames = "unresolved-names"
	EmptyNode       = "empty-node"
	StalledDisk     = "stalled-disk"
	// InterruptedChange promises that the system leaves a joint configuration without a further request.
	InterruptedChange = "interrupted-change"
)

// Survivable lists all valid values of [Traits].Survives.
var Survivable = []string{
	LateNode, EarlyPartition, EarlyCrash, UnresolvedNames, EmptyNode, StalledDisk, InterruptedChange,
}

// NeedsData reports whether a value of [Traits].Survives concerns the data directory of a node.
func NeedsData(value string) bool {
	return value == EarlyCrash || value == EmptyNode || value == StalledDisk
}

// Promises reports whether the system promises to survive the situation that value names.
func (d Traits) Promises(value string) bool { return slices.Contains(d.Survives, value) }

// IsSelfManaged reports whether the system is declared to change its members by itself.
func (d Traits) IsSelfManaged() bool { return d.ManagesMembers != nil && *d.ManagesMembers }

// MayLead returns the given nodes without the ones that never campaign.
func (d Traits) MayLead(nodes []string) []string {
	return lists.Filter(nodes, func(node string) bool { return !slices.Contains(d.NeverLead, node) })
}
