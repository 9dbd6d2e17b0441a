// Package histories records a run: the operations as the clients observed them, the faults that the
// nemesis injected and healed, and the observed leaders, all on one monotonic clock.
//
// A history is a list of [Event]. Everything else (operations, statistics, verdicts, reports) is a
// function of it. A [Recorder] writes a history during the run. [ReadFile] reads a whole file, [Scan]
// reads it event by event. A [Writer] writes events that were recorded elsewhere.
package histories

import (
	"fmt"
	"time"
)

// Type is the state of an operation at an event, in Jepsen's words.
type Type uint8

const (
	// Invoke: the operation is about to be sent.
	Invoke Type = iota
	// OK: the operation took effect between its invoke and this event.
	OK
	// Fail: the operation definitely had no effect and never will.
	Fail
	// Info: the outcome is indeterminate. The operation may have taken effect, may do so later, or never.
	// The process is not used again after it. Events of the nemesis and the observer are Info, too.
	Info
)

var typeNames = [...]string{"invoke", "ok", "fail", "info"}

// String returns the word in history files.
func (t Type) String() string {
	if int(t) < len(typeNames) {
		return typeNames[t]
	}
	return fmt.Sprintf("Type(%d)", uint8(t))
}

// MarshalText writes the word in history files, so that a Type is a JSON string.
func (t Type) MarshalText() ([]byte, error) {
	if int(t) >= len(typeNames) {
		return nil, fmt.Errorf("event type %d is unknown: want invoke, ok, fail or info", uint8(t))
	}
	return []byte(typeNames[t]), nil
}

// UnmarshalText is the inverse of MarshalText.
func (t *Type) UnmarshalText(text []byte) (err error) {
	*t, err = ParseType(string(text))
	return err
}

// ParseType is the inverse of [Type.String].
func ParseType(s string) (Type, error) {
	for i, name := range typeNames {
		if s == name {
			return Type(i), nil
		}
	}
	return 0, fmt.Errorf("event type %q: want invoke, ok, fail or info", s)
}

// Processes below zero are not clients. History files have the words "nemesis" and "observer" for them.
const (
	Nemesis  = -1
	Observer = -2
)

// Lost is the F of an observer event that reports a loss of infrastructure: the node's host, or a part
// of the harness on the host, such as the agent or a disk layer. Error names what was lost and why. From
// Since on, the behaviour of the node is no evidence against the system.
const Lost = "lost"

// Further values of F for observer events.
const (
	// Exited reports that the process of a node has exited although the nemesis did not end it. Error describes the
	// exit in one line.
	Exited = "exit"
	// CrashLogged reports that a node has logged a line with which processes crash. Error has the line, which was written
	// after Since. The events of a node are in the order of its log, and omit no such line.
	CrashLogged = "crash-logged"
	// LogRead reports that the harness stops recording [CrashLogged] for a node. Further lines were written after Since.
	LogRead = "log-read"
	// Led reports that a status has shown Node as the leader of Group, but that its order among the node's other statuses
	// is unknown. Value has the term and the generation of the cluster.
	Led = "led"
	// Learner reports, before the first operation, that a node has not become a voter.
	Learner = "learner"
	// ClientStart reports that a client of Node has waited from Since on for the start of a client program, and so could
	// send nothing. Only slow starts are recorded.
	ClientStart = "client-start"
	// Probed reports a demand that the harness has made on the cluster from Since on. Key says which, and Error is empty
	// if it was met.
	Probed = "probe"
)

// The values of Key in a [Probed] event.
const (
	WriteHealed     = "write-healed"     // the cluster accepts a write after healing
	WriteLeading    = "write-leading"    // likewise after Node became the leader
	WriteStopped    = "write-stopped"    // likewise while Node is stopped
	WriteKept       = "write-kept"       // Group still has the value that was written before the faults
	KeyWritable     = "key-writable"     // the keys whose last updates have failed accept one after healing
	KeyReadable     = "key-readable"     // the keys whose final reads have failed can be read
	GroupLed        = "group-led"        // Group, of which no key is known, has a leader after healing
	MembersChanged  = "members-changed"  // some node lists the requested members after a change of Node
	MembersHealed   = "members-healed"   // Node lists them after healing
	MembersLed      = "members-led"      // so do the leader Node and its followers, after it has committed a write
	MembersRestored = "members-restored" // Node is a voter again after healing; only stored runs have it
	LearnerCatchUp  = "learner"          // the learner Node applies what the other nodes have applied
	RestoreServes   = "restore-serves"   // the cluster accepts a write after it was restored from a backup of Node
	RestoreKept     = "restore-kept"     // it then has the last write before the backup
	RebuildServes   = "rebuild-serves"   // the cluster accepts a write after it was rebuilt from the survivor Node
	RebuildKept     = "rebuild-kept"     // it then has the last write before the loss of the quorum

	ReplicasKept    = "replicas-kept"    // the members of Group are still those of its last change
	GroupEmptied    = "group-emptied"    // Group has none of the values from before its deletion
	RecreatedKept   = "recreated-kept"   // Group has the values that it has accepted since it was created again
	RecreatedServes = "recreated-serves" // Group then answers the reads of these values
	PreloadKept     = "preload-kept"     // Node returns the values that were loaded before the test
	PreloadServes   = "preload-serves"   // Node answers the reads of these values

	ClusterFormed = "cluster-formed" // every node serves after the faults of the first start
	OneCluster    = "one-cluster"    // no node lacks a write that another one has acknowledged; Node names both
	NodeJoined    = "node-joined"    // Node, which has started without data, applies what the others have applied

	IdleCatchUp    = "idle-catch-up"   // Node catches up, and serves a read, although nobody writes
	ReadsAgain     = "reads-again"     // Node answers the final reads again
	ReadsAnswered  = "reads-answered"  // the reads of an application are answered after a failover
	WriteAbsent    = "write-absent"    // the cluster accepts a write while Node is absent
	WriteNeeding   = "write-needing"   // likewise when Node has returned, and is needed for the quorum
	WriteRestarted = "write-restarted" // likewise after a restart of all nodes
	WriteChanged   = "write-changed"   // likewise after Node was demoted or promoted
	TransferEnds   = "transfer-ends"   // a transfer of the leadership to Node is completed or refused
	ChangeEnds     = "change-ends"     // likewise a membership change of Node
	LeaderStays    = "leader-stays"    // a follower that returns from a partition causes no election
	LimitServes    = "limit-serves"    // requests within the limit that Node names are answered
	LimitKept      = "limit-kept"      // requests at that limit have taken effect completely or not at all
	Overloaded     = "overloaded"      // is no demand: the machine was overloaded during the next one
)

// Event is one line of a history.
type Event struct {
	Index   int           // position in the history, from 0
	Time    time.Duration // since the start of the run, on the checker's monotonic clock; never decreases with Index
	Process int           // the logical client, from 0; or Nemesis, Observer
	Type    Type
	Stale   bool // on Invoke: a read that may return a stale value
	Final   bool // a read at the end, after all faults were healed
	// Refused, on Fail: the operation had its place in the order, but its condition was false, as with a
	// compare-and-swap. Value is what the operation found. If Value repeats the argument, that was not
	// reported.
	Refused bool
	// Cut: the node answered, but the answer exceeded the limit for answers and was not used.
	Cut bool
	// Harness: the operation failed inside Capsize, with a [HarnessError], so it says nothing about the system.
	Harness bool
	// Unmatched is the HTTP status of an answer that matched no rule of the system file, and otherwise 0.
	// For a gRPC answer it is 1000 plus the code. It is 1 for a malformed answer, and 2 for an incomplete one.
	Unmatched uint16
	// the operation: "read", "write", "cas" …; for the nemesis the fault's name; for the observer "status", "state",
	// "clock", [Exited], [CrashLogged], [LogRead], [Learner], [ClientStart], [Probed] or [Lost]
	F        string  `mask:"-"`
	Key      string  `mask:"-"` // the object; empty if there is only one
	Value    Value   // argument on Invoke, result on OK; completions of writes repeat the argument
	Revision int64   // on OK, and if Refused: the revision, index or fencing token in the response; 0: none
	Node     string  `mask:"-"` // the node that was asked, on a completion the one that answered, or that was observed
	Error    string  // the reason for Fail or Info
	Attempts int     // how often the client sent the request for this operation; 0: once
	Fault    *Fault  // of the nemesis only
	Status   *Status `mask:"-"` // of the observer only
	State    *State  // of the observer only
	Clock    *Clock  // of the observer only
	Exit     *Exit   // if F is [Exited]; nil if the process has no status, as in a simulation
	// Since, if F is [Lost], is the last time at which the lost part worked, on the clock of Time; 0:
	// unknown. It is before Time: the harness detects a frozen host only after seconds.
	Since time.Duration
	// Group, of an operation or if F is [Probed], is the name of the Raft group that holds the keys. Empty: the system
	// has one group, or it is unknown.
	Group string `mask:"-"`
	// Earlier, on a completion, has the requests to other nodes before that to Node: see [Event.EarlierAttempts]. It is a
	// pointer because few events have any, and a history has millions.
	Earlier *[]Attempt
}

// Phase is a step in the life of a fault.
type Phase string

const (
	Inject     Phase = "inject" // the nemesis sent the command
	TookEffect Phase = "landed" // the fault took effect, as verified
	Missed     Phase = "missed" // the fault did not take effect: Error has the reason
	Heal       Phase = "heal"   // the nemesis sent the command to undo it, also after a failed injection
	Healed     Phase = "healed" // the fault was healed, as verified
	Stuck      Phase = "stuck"  // the fault was not healed: Error has the reason
)

// Fault is the content of a nemesis event.
type Fault struct {
	// number of the step in the schedule, from 1; equal in all phases of a fault
	ID     int           `json:"id"`
	Name   string        `json:"name" mask:"-"`             // "partition", "pause", "kill" …
	Phase  Phase         `json:"phase"`                     // the phase that begins
	Took   time.Duration `json:"took,omitempty"`            // TookEffect and Healed: from command to effect on the last node
	Target string        `json:"target,omitempty" mask:"-"` // as in the schedule: "leader", "minority", "n3" …
	Nodes  []string      `json:"nodes,omitempty" mask:"-"`  // what the target resolved to
	Detail string        `json:"detail,omitempty"`          // a description: "n1 n4 | n2 n3 n5"
	Proof  []string      `json:"proof,omitempty"`           // the evidence for the phase, one line each

	// Cut lists the links over which nothing arrives for as long as the fault is active: "n1>n2" is what n1 sends to n2,
	// and "client" stands for all clients. Empty for other faults, and for a partition that opens meanwhile.
	Cut []string `json:"cut,omitempty" mask:"-"`

	Params map[string]string `json:"params,omitempty"`          // as in the schedule
	Leader string            `json:"leader,omitempty" mask:"-"` // the leader at the start of the step, if known
	Group  string            `json:"group,omitempty" mask:"-"`  // the Raft group of that leader, if there are several
	// Side is the side of a partition with that leader: the "majority" or a "minority".
	Side string `json:"side,omitempty" mask:"-"`
	// Beyond names the assumption of Raft that the fault breaks: a correct system may fail under it.
	Beyond string `json:"beyond,omitempty"`
	// LosesData reports that a damaged file may have cost its node data in spite of checksums. On TookEffect the damage is
	// so close to the end of the file that it looks like an interrupted write, and on Healed older files were restored.
	LosesData bool `json:"losesData,omitempty"`
	// MayEnd reports that the processes of the nodes may exit under the fault.
	MayEnd bool `json:"mayEnd,omitempty"`
	// Drawn is the entry of --nemesis, such as "disk", for which a random schedule chose the step; empty
	// for a step of a written schedule.
	Drawn string `json:"drawn,omitempty"`
	// Beside, on Missed, lists the faults of other steps that were active at the same time: "kill (step
	// 6)".
	Beside []string `json:"beside,omitempty"`
	// Late, on Missed, reports that the run was too short: until the clients ended, earlier faults were
	// active, no node matched the target, or the fault had no effect yet.
	Late bool `json:"late,omitempty"`
	// NoEffect, on Missed, reports that the fault was active, but made no difference to the process.
	NoEffect bool `json:"noEffect,omitempty"`
	// Hung, on Missed, is a node that was asked to stop, and still ran after the time Took. It was then asked for its
	// stacks, and killed.
	Hung string `json:"hung,omitempty"`
	// Stalled, on Stuck, reports that only the system's part of healing is missing: a restarted node does
	// not serve, or the cluster does not change its members.
	Stalled bool `json:"stalled,omitempty"`
	// Pending, with Stalled, lists the nodes on which a part of the fault may be left. The fault is undone
	// on all other nodes.
	Pending []string `json:"pending,omitempty"`
	// Storage, on Healed of a fault of the disk, has where each of Nodes had written.
	Storage []Storage `json:"storage,omitempty"`
}

// Exit is how a process has ended.
type Exit struct {
	Code   int      `json:"code"`             // the exit status; it has no meaning if Signal is set
	Signal string   `json:"signal,omitempty"` // that ended the process, such as "SIGSEGV"
	Tail   []string `json:"tail,omitempty"`   // the last lines of its log, and the earlier ones that have the reason
	// Excuse names the fault that explains the exit, as far as the harness knew when it recorded the exit, for example
	// "under step 3 (disk)". Empty: the exit was unexpected. Checkers decide that again from the complete history.
	Excuse string `json:"excuse,omitempty"`
}

// String returns "exit status 1" or "killed by SIGSEGV".
func (x *Exit) String() string {
	if x.Signal != "" {
		return "killed by " + x.Signal
	}
	return fmt.Sprintf("exit status %d", x.Code)
}

// Status is the response of one node to a poll. An observer event is recorded if any field other than
// the indexes changes.
type Status struct {
	Up      bool   `json:"up"` // false: no response
	ID      uint64 `json:"id,omitempty"`
	Term    uint64 `json:"term,omitempty"`
	Role    string `json:"role,omitempty"`   // "leader", "follower", "candidate", "precandidate"; empty if Up is false
	Leader  string `json:"leader,omitempty"` // the leader according to this node; empty: none
	Commit  uint64 `json:"commit,omitempty"`
	Applied uint64 `json:"applied,omitempty"`
	// Last is the index of the last entry of the log, and Snapshot that of the last entry which a snapshot covers. Like
	// the other indexes, they are 0 if the node does not report them.
	Last     uint64 `json:"last,omitempty"`
	Snapshot uint64 `json:"snapshot,omitempty"`
	// Loose reports that role and term may be from different times, so that they do not prove the
	// leadership of a term.
	Loose bool `json:"loose,omitempty"`
	// AppliedTerm reports that Term is that of the last applied entry, which may decrease at a restart.
	AppliedTerm bool `json:"appliedTerm,omitempty"`
	// Generation is how often the cluster had been restored or rebuilt when the node answered. Terms, indexes and IDs may
	// start again in each generation, so they can be compared only within one.
	Generation uint64 `json:"generation,omitempty"`
	// Groups is set by a node with several Raft groups, instead of the ID, the term, the role, the leader and the indexes.
	// A node reports all of its groups, and a history has those that have changed: see [StatusChanges].
	Groups *[]GroupStatus `json:"groups,omitempty"`
}

// InTerm formats a term; the result is empty if the term is 0, since some systems do not report terms.
func InTerm(format string, term uint64) string {
	if term == 0 {
		return ""
	}
	return fmt.Sprintf(format, term)
}

// State is the state that a node reported after all faults were healed and all clients had ended. Two
// nodes that report the same At must report the same parts.
type State struct {
	At    uint64            `json:"at"`    // the index, or revision, of the last change in the state
	Parts map[string]string `json:"parts"` // "content", "log", "members" …, each with a digest or the content itself
	// Groups is set by a node with several Raft groups, instead of At and Parts. Its keys are as in [GroupStatus].Group.
	Groups map[string]State `json:"groups,omitempty"`
}

// Clock is a node's wall clock compared with the checker's. An observer event is recorded when it
// changes, and at intervals.
type Clock struct {
	Offset time.Duration `json:"offset"` // the node's clock minus the checker's
	Within time.Duration `json:"within"` // the error bound of Offset: half the round-trip time
}

// Mistaken is the function of the observer's event whose Error says what is wrong with the description of the system.
// The rest of such a history may misrepresent what the system has done.
const Mistaken = "mistake"

// The values of Key in a [Probed] event that only stored runs of the former simulator of reference nodes have.
const (
	QuorumServed  = "quorum-served"  // connected nodes that can elect a leader serve
	AnswerCurrent = "answer-current" // an answer of Node is no older than those that came before its request
	CrashSurvived = "crash-survived" // Node starts with its durable state from a copy of its disk that has crashed
)
