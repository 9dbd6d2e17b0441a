package checkers

import (
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

// LinearizabilityEvidence is the evidence of the linearizability checker.
type LinearizabilityEvidence struct {
	Keys       int `json:"keys"`
	Operations int `json:"operations"`       // checked, of all keys
	Failed     int `json:"failed,omitempty"` // further operations, which definitely had no effect and so need no check
	// Methods counts the keys by the method that decided them, such as "unique values".
	Methods    map[string]int `json:"methods,omitempty"`
	Undecided  []Undecided    `json:"undecided,omitempty"`
	Violations []Violation    `json:"violations,omitempty"` // one for each key with a violation, the earliest first
	// Confirmed counts the linearizable registers for which Porcupine has found an order too. ConfirmedBeginnings counts
	// further ones that are so long that it has checked only their first operations.
	Confirmed           int `json:"confirmed,omitempty"`
	ConfirmedBeginnings int `json:"confirmed_beginnings,omitempty"`
	// Satisfied and Violated are the consistency models that the history satisfies, and those that it violates, whichever
	// was required.
	Satisfied []string `json:"satisfied,omitempty"`
	Violated  []string `json:"violated,omitempty"`
}

// Undecided is a key whose history could not be decided.
type Undecided struct {
	Key        string `json:"key"`
	Operations int    `json:"operations"`
	Reason     string `json:"reason"` // the exceeded budget
}

// Violation is a key whose history is not linearizable, or another conflict between operations.
type Violation struct {
	Kind        string `json:"kind,omitempty"` // empty: the key is not linearizable
	Key         string `json:"key"`
	Explanation string `json:"explanation"` // a sentence for people
	// when the first operation that cannot be explained returned
	At   time.Duration         `json:"at"`
	Core []histories.Operation `json:"core"` // a small set of conflicting operations
	// a cycle of precedences, the reason of the conflict; empty: unknown
	Order []Precedence `json:"order,omitempty"`
	// the key's operations around the violation, in order of Call
	Around []histories.Operation `json:"around"`
	// Porcupine's visualisation: a file name in the run directory
	Picture   string     `json:"picture,omitempty"`
	Method    string     `json:"method,omitempty"`   // by which the key was decided
	Verified  string     `json:"verified,omitempty"` // result of an independent method for the core
	Situation *Situation `json:"situation,omitempty"`
	Anomaly   Anomaly    `json:"anomaly,omitempty"` // empty: the history proves none of them
	// Subject is the index in Core of the operation that the anomaly is about, such as the stale read or the lost write.
	// If it is nil, that is the operation that returned at At.
	Subject *int `json:"subject,omitempty"`
}

// Anomaly is what the proof of a [Violation] shows.
type Anomaly string

// The anomalies of histories that are not linearizable.
const (
	StaleRead       Anomaly = "stale-read"       // an operation observed a value that had been overwritten
	LostWrite       Anomaly = "lost-write"       // every node returned the older value, also after a wait
	DivergedReplica Anomaly = "diverged-replica" // nodes returned different values, also after a wait
	AppliedTwice    Anomaly = "applied-twice"    // revisions or a repeated element prove that a write took effect twice
	AbortedRead     Anomaly = "aborted-read"     // an operation observed a write that definitely failed
	UnwrittenValue  Anomaly = "unwritten-value"  // an operation observed a value that was not written, or not yet
	RefusedApplied  Anomaly = "refused-applied"  // a refused compare-and-swap found the value that it was to write
	DoubleSwap      Anomaly = "double-swap"      // two compare-and-swaps replaced the same value
	OppositeOrders  Anomaly = "opposite-orders"  // clients observed two writes in opposite orders
	WrongRevision   Anomaly = "wrong-revision"   // the revision of a write is not after that of an earlier operation
	LostUpdate      Anomaly = "lost-update"      // an addition to a counter ignored an earlier one
	MissingElement  Anomaly = "missing-element"  // a collection lacked an element that had been added
	RepeatedDequeue Anomaly = "repeated-dequeue" // a queue returned an element twice
	WrongOrder      Anomaly = "wrong-order"      // a collection had its elements in an impossible order
	LockOverlap     Anomaly = "lock-overlap"     // two processes held a lock at the same time
)

// Precedence is a reason why one operation must have taken effect before another.
type Precedence struct {
	From   int            `json:"from"` // index in Violation.Core
	To     int            `json:"to"`
	Kind   PrecedenceKind `json:"kind"`
	Key    string         `json:"key,omitempty"`
	Values string         `json:"values,omitempty"` // the values that it rests on
	Why    string         `json:"why"`              // a sentence for people
	// Contradicts: it contradicts the others.
	Contradicts bool `json:"contradicts,omitempty"`
}

// PrecedenceKind is the reason of a [Precedence]. The names of dependencies are Adya's.
type PrecedenceKind string

const (
	ByRealTime PrecedenceKind = "realtime" // From returned before To started
	ByProcess  PrecedenceKind = "process"  // both are of one process
	WriteRead  PrecedenceKind = "wr"       // To read the write of From
	WriteWrite PrecedenceKind = "ww"       // To overwrote the write of From
	ReadWrite  PrecedenceKind = "rw"       // To overwrote the value that From read
	ByRevision PrecedenceKind = "revision" // From has the lower revision
)

// LeadersEvidence is the evidence of the checker one-leader-a-term.
type LeadersEvidence struct {
	Sources   []string         `json:"sources"` // "trace of n1", "status polls"
	Terms     []Leadership     `json:"terms"`   // leaders by term
	Conflicts []LeaderConflict `json:"conflicts,omitempty"`
}

// Leadership is one node's claim to lead a term.
type Leadership struct {
	Term   uint64 `json:"term"`
	Node   string `json:"node"`
	Source string `json:"source"` // with line number where it is a trace
	Group  string `json:"group,omitempty"`
}

// LeaderConflict is a term with two leaders, a violation of election safety (Raft paper, figure 3).
type LeaderConflict struct {
	Term   uint64       `json:"term"`
	Claims []Leadership `json:"claims"`
	Group  string       `json:"group,omitempty"`
	// Generation is that of the cluster: see [histories.Status].
	Generation uint64 `json:"generation,omitempty"`
}

// IsClaim reports whether a status claims the leadership of the conflict's term.
func (c LeaderConflict) IsClaim(status *histories.Status) bool {
	return status != nil && status.Role == "leader" && status.Term == c.Term && status.Generation == c.Generation
}

// InvariantsEvidence is the evidence of the check of Raft's invariants.
type InvariantsEvidence struct {
	Nodes     []string               `json:"nodes"`              // whose traces were read
	Untraced  []string               `json:"untraced,omitempty"` // nodes without a trace
	Events    uint64                 `json:"events"`
	NotTested []invariants.Invariant `json:"notTested,omitempty"` // the traces have no event that could violate them
	Report    invariants.Report      `json:"report"`
	// Unsupported are not checked, since the format of the traces has too little for them.
	Unsupported []invariants.Invariant `json:"unsupported,omitempty"`
}

// LivenessEvidence has the first answers of the nodes after the last heal.
type LivenessEvidence struct {
	HealedAt time.Duration            `json:"healedAt"` // when everything was healed
	Bound    time.Duration            `json:"bound"`    // time limit for the first answer
	Answered map[string]time.Duration `json:"answered"` // node to the time of its first ok answer after HealedAt
	Silent   []string                 `json:"silent,omitempty"`
}

// ExitsEvidence has the exits of processes that the nemesis did not end.
type ExitsEvidence struct {
	Ends []ProcessEnd `json:"ends,omitempty"` // in order of time
}

// ProcessEnd is an exit of a node's process.
type ProcessEnd struct {
	Node    string          `json:"node"`
	Time    time.Duration   `json:"time"`
	Text    string          `json:"text"`              // the exit status, and the last lines of the log
	Excused string          `json:"excused,omitempty"` // why it is no evidence against the system
	Exit    *histories.Exit `json:"exit,omitempty"`    // nil: the process has no status, as in a simulation
	Known   bool            `json:"known,omitempty"`   // it is excused as a known finding
}

// FaultsEvidence counts the faults that took effect and were healed.
type FaultsEvidence struct {
	Planned int `json:"planned"`
	Landed  int `json:"landed"`
	Healed  int `json:"healed"`
	// steps of a random schedule that other active faults kept from taking effect
	Skipped int `json:"skipped,omitempty"`
	// steps of a random schedule that did not begin before the end of the run
	Late     int            `json:"late,omitempty"`
	OnLeader int            `json:"onLeader"` // faults on the current leader
	ByName   map[string]int `json:"byName"`   // faults that took effect, by name
	Problems []string       `json:"problems,omitempty"`
	// Escaped counts the faults during which a node answered although it was supposed to be down or paused.
	Escaped int `json:"escaped,omitempty"`
	// Bypassed counts the faults on links that no node has used.
	Bypassed int `json:"bypassed,omitempty"`
	// LeaderUnknown is true if the system does not report its leader, so that OnLeader has no meaning.
	LeaderUnknown bool `json:"leaderUnknown,omitempty"`
}

// CoverageEvidence measures the faults of a run.
type CoverageEvidence struct {
	Faults []FaultCoverage `json:"faults,omitempty"` // by name, in the order in which they first took effect
	Missed []string        `json:"missed,omitempty"` // unmet demands
	// Beyond names the faults that violate an assumption of Raft, with the assumption: a correct system may not survive
	// them.
	Beyond []string `json:"beyond,omitempty"`
	// LeaderUnknown is true if the system does not report its leader, so that the counts about it have no meaning.
	LeaderUnknown bool `json:"leaderUnknown,omitempty"`
}

// FaultCoverage measures the faults of one name.
type FaultCoverage struct {
	Name             string        `json:"name"`
	Landed           int           `json:"landed"`
	OnLeader         int           `json:"onLeader"` // the leader was among the targets
	LeaderInMinority int           `json:"leaderInMinority,omitempty"`
	LeaderInMajority int           `json:"leaderInMajority,omitempty"`
	InForce          time.Duration `json:"inForce"`  // how long the faults were active, in total
	InFlight         int           `json:"inFlight"` // operations in flight when the faults took effect, total
	During           int           `json:"during"`   // operations in flight at any time during the faults, total
}

// Statistics counts the clients' operations.
type Statistics struct {
	Operations map[string]Counts `json:"operations"` // by F; "" is all of them
	MinimumOK  int               `json:"minimumOK"`  // below which the run is unknown
	Phases     []PhaseRate       `json:"phases"`     // before, during and after the faults
	Under      []FaultRate       `json:"under,omitempty"`
}

// FaultRate has the performance while faults of one name were active, perhaps together with others.
type FaultRate struct {
	Fault  string        `json:"fault"`
	For    time.Duration `json:"for"` // time with any of them active
	OK     int           `json:"ok"`  // operations that returned in that time
	PerSec float64       `json:"perSec"`
	P50    time.Duration `json:"p50"` // latencies of those
	P99    time.Duration `json:"p99"`
}

// Counts has the outcomes of one kind of operation, and the latencies of the ok ones.
type Counts struct {
	OK   int `json:"ok"`
	Fail int `json:"fail"`
	// Refused counts the operations among Fail whose condition was false, as in a compare-and-swap.
	Refused int           `json:"refused,omitempty"`
	Info    int           `json:"info"`
	P50     time.Duration `json:"p50"`
	P90     time.Duration `json:"p90"`
	P99     time.Duration `json:"p99"`
	Max     time.Duration `json:"max"`
}

// PhaseRate is the rate of ok operations in a part of the run.
type PhaseRate struct {
	Name   string        `json:"name"` // "before faults", "during faults", "after faults"
	From   time.Duration `json:"from"`
	To     time.Duration `json:"to"`
	OK     int           `json:"ok"`
	PerSec float64       `json:"perSec"`
}
