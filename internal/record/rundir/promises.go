package rundir

import (
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/checkers/service"
)

// Promises are what a run demands of its system. They have the same meaning whether they come from an adapter, a system
// file or a flag.
type Promises struct {
	// Consistency is the model of the workload; empty: the strictest.
	Consistency consistency.Model `json:"consistency,omitempty"`
	// ServeWithin is how long a connected quorum may take until it serves; 0: there is no limit.
	ServeWithin time.Duration `json:"serveWithin,omitempty"`
	// AnyQuorum is true if a quorum serves even while other nodes reach a part of it.
	AnyQuorum bool `json:"anyQuorum,omitempty"`
	// Copies is the largest number of nodes that hold a copy of the data; 0: all do.
	Copies int `json:"copies,omitempty"`
	// StableLeader is true if a follower that returns from a partition causes no election.
	StableLeader bool `json:"stableLeader,omitempty"`
	// AppliedTerms is true if the term in a status is only that of the last change that the node has applied.
	AppliedTerms bool `json:"appliedTerms,omitempty"`
}

// QuorumServes returns the checker of the promise that a quorum serves.
func (p Promises) QuorumServes() *service.QuorumServes {
	return &service.QuorumServes{Bound: p.ServeWithin, Partial: p.AnyQuorum, Copies: p.Copies}
}

// ReadsAreLatest reports whether every read must show all earlier writes.
func (p Promises) ReadsAreLatest() bool {
	model := p.Consistency
	return model == "" || model == consistency.Linearizable || model == consistency.StrictSerializable
}
