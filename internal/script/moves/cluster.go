package moves

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Cluster is what the moves act on. It describes the nodes and the script, and has the functions by which the moves
// inject faults and look into the nodes. The caller of [New] fills it in.
type Cluster struct {
	Nodes []string // Nodes has the names of all nodes.
	// ScriptNodes is the number of nodes for which the script is written. If it is 0, the script uses all nodes.
	ScriptNodes  int
	ScriptFaults []schedule.Step     // ScriptFaults has one step of each kind that the script needs.
	Options      []string            // Options names what else the script may use, such as "restarts".
	Variation    *Variation          // Variation changes the script. It may be nil.
	NeverLead    []string            // NeverLead lists the witnesses, which vote but never lead.
	Clock        clock.Clock         // Clock tells the time of the run, which is real or virtual.
	Seed         uint64              // Seed determines the random choices of the script.
	Callers      *clientloop.Callers // Callers sends the requests of the clients.
	Marks        marks.Marks         // Marks turns a write or a read of a key into an operation of the workload.
	// Perform begins a step, and returns a function that ends it. Neither waits. listen gets the events of the step.
	Perform func(step schedule.Step, listen func(histories.Event)) (end func())
	// Status returns the status of a node, whose term is 0 if it is unknown. It is nil if neither a status nor a log
	// shows the roles.
	Status func(ctx context.Context, node string) histories.Status
	// StatusAdvice tells the user how to provide a status. If it is empty, messages name the keys of a system file.
	StatusAdvice string
	// Recorded returns the last status of a node that the history has.
	Recorded func(node string) histories.Status
	// Follow finds the files in which the keys are stored. It may be nil.
	Follow    func(context.Context) *follow.Record
	Snapshots *SnapshotLog // Snapshots has the log lines about snapshots. It must not be nil.
	// Transfer asks the cluster to transfer its leadership. It may be nil.
	Transfer func(ctx context.Context, to string) error
	// Members returns the members that a node lists, or "" if the node does not answer. It may be nil.
	Members func(ctx context.Context, node string) string
	// Intercept arranges for before to be called just before the next change of the members or the next transfer is
	// sent to the leader. Calling end cancels that. It may be nil.
	Intercept func(leader string, before func(context.Context)) (end func())
	// PrepareRemovals lists the members at some nodes. It returns a function that asks whichever of them leads for a
	// removal, without the nemesis. It may be nil.
	PrepareRemovals func(ctx context.Context, leaders []string) (remove func(ctx context.Context, node string))
	// OtherQuorums says why a minority of the nodes may commit or elect. It is empty if only a majority may.
	OtherQuorums string
	// CountsAllVotes reports whether a node still counts the votes of all nodes. If it does not, a minority of the
	// nodes may be a quorum for it. It may be nil.
	CountsAllVotes func(ctx context.Context, node string) bool
	// ReviewVoters records anything that may explain why the node could commit without the lacking nodes. at is the
	// time of that commit in the history. It may be nil.
	ReviewVoters func(ctx context.Context, node string, lacking []string, at time.Duration)
	// HoldProbes begins or ends to hold back the write that tests whether a restarted node serves. It may be nil.
	HoldProbes func(isHeld bool)
	Demands    Demands               // Demands has the checks that the script can request.
	Record     func(histories.Event) // Record adds an event of the observer to the history.

	// Updates names the operations by which the workload changes a register, such as a compare-and-set or a deletion.
	// It is empty if the workload has no registers.
	Updates []string

	SingleTries      bool // SingleTries is true if an attempt that has missed its situation is not repeated.
	OnlyLeaderWrites bool // OnlyLeaderWrites is true if followers refuse writes.
	AllVote          bool // AllVote is true if each node has a vote, and a copy of every key.
	AsksNodes        bool // AsksNodes is true if a status is a new answer, and not a log line or an earlier poll.
	StaleStatuses    bool // StaleStatuses is true if a status may be much older than the call that returns it.
	NoDemotion       bool // NoDemotion is true if a node becomes a learner only by joining as one.
	Resets           bool // Resets is true if [Links.ConnectAndReset] can reset connections.
	// RemovesDuplicates is true if the system applies each request ID once.
	RemovesDuplicates bool

	Election  time.Duration // Election is about how long it takes to replace a leader. The default is a second.
	OpTimeout time.Duration // OpTimeout is the usual timeout of a client's request.
	Patience  time.Duration // Patience is the time within which a connected quorum must serve.
	TimeLimit time.Duration // TimeLimit is the duration of the run. No attempt begins in its second half.
}

// Demands are the checks that a script can request. The checker of quorums demands nothing while a fault has changed
// the members, because it does not know which nodes vote, but a script does. Each function records its result in the
// history, where the checkers judge it.
type Demands struct {
	// Write demands that the quorum, which is no majority without the node needed, commits a write. silence is how long
	// it has already failed to do so. Write is nil if no quorum must serve.
	Write func(ctx context.Context, needed string, quorum []string, silence time.Duration)
	// Members demands that a leader lists the requested members, and that its followers agree. It may be nil.
	Members func(ctx context.Context, leader string, followers []string) (isMet bool)
	// CatchUp demands that a learner gets what the other nodes have. It may be nil.
	CatchUp func(ctx context.Context, learner string) (isMet bool)
	// IdleCatchUp demands the same of a follower, and sends no request of a client meanwhile. It may be nil.
	IdleCatchUp func(ctx context.Context, follower string) follow.Answer
	// Rejoin is like IdleCatchUp, but keeps writing.
	Rejoin func(ctx context.Context, follower string) follow.Answer
	// SameState demands that two nodes which have applied the same changes have the same state. It may be nil.
	SameState func(ctx context.Context, node, other string)
	// Read demands that a follower serves a read if the follower control does. It may be nil.
	Read func(ctx context.Context, follower, control string) (hasServed bool)
	// BarrenTerms reports that the examined nodes of several attempts have led without a commit. node is the last of
	// them, whose examination began ago. It may be nil.
	BarrenTerms func(ctx context.Context, node string, attempts int, ago time.Duration)
}
