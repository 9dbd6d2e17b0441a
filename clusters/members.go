package clusters

import "time"

// Member is a member of the cluster. A node that is removed and added again gets a new ID.
type Member struct {
	Node  string
	ID    uint64
	Voter bool // false for a learner
	Joint bool // its vote is being changed (joint consensus)
	// Unnumbered is true if the system has no such number as ID, so that messages omit it.
	Unnumbered bool
}

// MemberChange is one change of the members.
type MemberChange struct {
	Op   MemberOp
	Node string
}

// MemberLimits are the changes that a system cannot make. The zero value has no limits.
type MemberLimits struct {
	NoRemoval  bool // a member can be removed only together with the addition of its replacement, if at all
	NoLearners bool // a node is added only as a voter
	NoDemotion bool // a voter cannot become a learner
	NoTransfer bool // the leadership cannot be transferred
	// JoinsByItself is true if a node without data is started before the change that adds it. If it asks the cluster
	// itself to be added, that change only waits until the node is a member.
	JoinsByItself bool
	// CallTimeout is how long it may take to list or to change the members, if that is slow; 0: it is not.
	CallTimeout time.Duration
}

// MemberOp is the kind of a change.
type MemberOp string

// The kinds of changes.
const (
	AddVoter      MemberOp = "add"
	AddLearner    MemberOp = "add-learner"
	PromoteMember MemberOp = "promote"
	DemoteMember  MemberOp = "demote"
	RemoveMember  MemberOp = "remove"
)
