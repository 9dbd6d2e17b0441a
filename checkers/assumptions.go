package checkers

import (
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// BrokenAssumption is a fault that violates an assumption of Raft: a node has lost persisted data, or reads data that
// was never written. From then on a correct system may violate its guarantees.
type BrokenAssumption struct {
	Node string
	// At is the earliest time at which the faults can have taken effect.
	At time.Duration
	// Faults has their names in a schedule, such as "amnesia" or "disk fsyncgate and power-failure".
	Faults string
	// Why is the violated assumption.
	Why string
	// Corrupts is true if the node may read data that was never written, so that it may cause any violation.
	Corrupts bool
	// Detectable is true if checksums detect the damage, so a system that has them may refuse to work, but must not be
	// wrong.
	Detectable bool
}

// String names the faults and the node.
func (b BrokenAssumption) String() string { return b.Faults + " on " + b.Node }

// DamageScope is the damage that can lead a correct system to a finding.
type DamageScope int

const (
	// AnyDamage means that a node that lost votes or entries may lead others to it.
	AnyDamage DamageScope = iota
	// OwnLossOrCorruption means that the node itself lost data, or any node read what was never written.
	OwnLossOrCorruption
	// AnyCorruption means that some node read what was never written.
	AnyCorruption
	// OwnDamage means that the node itself did either.
	OwnDamage
	// OwnCorruption means that the node itself read what was never written.
	OwnCorruption
	noDamage
)

// damageScopes has the invariants that a node cannot violate because another node lost data.
var damageScopes = map[invariants.Invariant]DamageScope{
	invariants.OneVote:           OwnLossOrCorruption,
	invariants.TermMonotone:      OwnLossOrCorruption,
	invariants.Durability:        OwnLossOrCorruption,
	invariants.VoteQuorum:        AnyCorruption,
	invariants.LeaderAppendOnly:  AnyCorruption,
	invariants.CommitRule:        AnyCorruption,
	invariants.PersistBeforeSend: AnyCorruption,
	invariants.LinearizableReads: AnyCorruption,
}

// Premise is what a checker assumes when it concludes that a lease has not ended.
type Premise string

const (
	// SteadyClocks is the premise for a lease of a known length, which the nodes measure by their clocks.
	SteadyClocks Premise = "steady-clocks"
	// NoFaultYet is the premise for a lease or a session of which nothing is known.
	NoFaultYet Premise = "no-fault-yet"
)
