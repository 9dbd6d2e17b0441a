package checkers

import (
	"cmp"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// LinearizabilityEvidence is the evidence of the linearizability checker.
type LinearizabilityEvidence struct {
	// Keys counts the keys of the checked operations.
	Keys int `json:"keys"`
	// Operations counts the checked operations of all keys.
	Operations int `json:"operations"`
	// Failed counts further operations, which definitely had no effect and so need no check.
	Failed int `json:"failed,omitempty"`
	// Methods counts the keys by the method that decided them, such as "unique values".
	Methods   map[string]int `json:"methods,omitempty"`
	Undecided []Undecided    `json:"undecided,omitempty"`
	// Violations has one entry for each key with a violation, the earliest first.
	Violations []Violation `json:"violations,omitempty"`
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
	// Reason is the exceeded budget.
	Reason string `json:"reason"`
}

// Violation is a key whose history is not linearizable, or another conflict between operations.
type Violation struct {
	// Kind is empty if the key is not linearizable, and otherwise names the conflict.
	Kind string `json:"kind,omitempty"`
	Key  string `json:"key"`
	// Explanation is a sentence for people.
	Explanation string `json:"explanation"`
	// At is when the first operation that cannot be explained returned.
	At time.Duration `json:"at"`
	// Core is a small set of conflicting operations.
	Core []histories.Operation `json:"core"`
	// Order is the cycle of precedences that causes the conflict. It is empty if that is unknown.
	Order []Precedence `json:"order,omitempty"`
	// Around has the key's operations around the violation, in order of Call.
	Around []histories.Operation `json:"around"`
	// Picture names the file in the run directory that has Porcupine's visualisation.
	Picture string `json:"picture,omitempty"`
	// Method names the method by which the key was decided.
	Method string `json:"method,omitempty"`
	// Verified is the result of an independent method for the core.
	Verified  string     `json:"verified,omitempty"`
	Situation *Situation `json:"situation,omitempty"`
	// Anomaly is empty if the history proves none of the anomalies.
	Anomaly Anomaly `json:"anomaly,omitempty"`
	// Subject is the index in Core of the operation that the anomaly is about, such as the stale read or the lost write.
	// If it is nil, that is the operation that returned at At.
	Subject *int `json:"subject,omitempty"`
	// Lacking has, for a [DivergedReplica], the last read of each node that still returned the older value. The node of
	// the stale read in Core need not be among them, because it may have caught up.
	Lacking []histories.Operation `json:"lacking,omitempty"`
}

// Anomaly is what the proof of a [Violation] shows.
type Anomaly string

// The anomalies of histories that are not linearizable.
const (
	// StaleRead means that an operation observed a value that had been overwritten.
	StaleRead Anomaly = "stale-read"
	// LostWrite means that every node returned the older value, also after a wait.
	LostWrite Anomaly = "lost-write"
	// DivergedReplica means that nodes returned different values, also after a wait.
	DivergedReplica Anomaly = "diverged-replica"
	// AppliedTwice means that revisions or a repeated element prove that a write took effect twice.
	AppliedTwice Anomaly = "applied-twice"
	// AbortedRead means that an operation observed a write that definitely failed.
	AbortedRead Anomaly = "aborted-read"
	// UnwrittenValue means that an operation observed a value that was not written, or not yet.
	UnwrittenValue Anomaly = "unwritten-value"
	// RefusedApplied means that a refused compare-and-swap found the value that it was to write.
	RefusedApplied Anomaly = "refused-applied"
	// DoubleSwap means that two compare-and-swaps replaced the same value.
	DoubleSwap Anomaly = "double-swap"
	// OppositeOrders means that clients observed two writes in opposite orders.
	OppositeOrders Anomaly = "opposite-orders"
	// WrongRevision means that the revision of a write is not after that of an earlier operation.
	WrongRevision Anomaly = "wrong-revision"
	// LostUpdate means that an addition to a counter ignored an earlier one.
	LostUpdate Anomaly = "lost-update"
	// MissingElement means that a collection lacked an element that had been added.
	MissingElement Anomaly = "missing-element"
	// RepeatedDequeue means that a queue returned an element twice.
	RepeatedDequeue Anomaly = "repeated-dequeue"
	// WrongOrder means that a collection had its elements in an impossible order.
	WrongOrder Anomaly = "wrong-order"
	// LockOverlap means that two processes held a lock at the same time.
	LockOverlap Anomaly = "lock-overlap"
)

// Precedence is a reason why one operation must have taken effect before another.
type Precedence struct {
	// From and To are indexes in Violation.Core.
	From int            `json:"from"`
	To   int            `json:"to"`
	Kind PrecedenceKind `json:"kind"`
	Key  string         `json:"key,omitempty"`
	// Values has the values that it rests on.
	Values string `json:"values,omitempty"`
	// Why is a sentence for people.
	Why string `json:"why"`
	// Contradicts is true if this precedence contradicts the others.
	Contradicts bool `json:"contradicts,omitempty"`
}

// PrecedenceKind is the reason of a [Precedence]. The names of dependencies are Adya's.
type PrecedenceKind string

const (
	// ByRealTime means that From returned before To started.
	ByRealTime PrecedenceKind = "realtime"
	// ByProcess means that both are of one process.
	ByProcess PrecedenceKind = "process"
	// WriteRead means that To read the write of From.
	WriteRead PrecedenceKind = "wr"
	// WriteWrite means that To overwrote the write of From.
	WriteWrite PrecedenceKind = "ww"
	// ReadWrite means that To overwrote the value that From read.
	ReadWrite PrecedenceKind = "rw"
	// ByRevision means that From has the lower revision.
	ByRevision PrecedenceKind = "revision"
)

// LeadersEvidence is the evidence of the checker one-leader-a-term.
type LeadersEvidence struct {
	// Sources names what was read, such as "trace of n1" or "status polls".
	Sources []string `json:"sources"`
	// Terms has the leaders in the order of their terms.
	Terms     []Leadership     `json:"terms"`
	Conflicts []LeaderConflict `json:"conflicts,omitempty"`
}

// Leadership is one node's claim to lead a term.
type Leadership struct {
	Term uint64 `json:"term"`
	Node string `json:"node"`
	// Source says where the claim was seen, with the number of the line if that is a trace.
	Source string `json:"source"`
	Group  string `json:"group,omitempty"`
}

// LeaderConflict is a term with two leaders, a violation of election safety (Raft paper, figure 3).
type LeaderConflict struct {
	Term   uint64       `json:"term"`
	Claims []Leadership `json:"claims"`
	Group  string       `json:"group,omitempty"`
	// Generation is the generation of the cluster, which [histories.Status] explains.
	Generation uint64 `json:"generation,omitempty"`
}

// IsClaim reports whether a status claims the leadership of the conflict's term.
func (c LeaderConflict) IsClaim(status *histories.Status) bool {
	return status != nil && status.Role == "leader" && status.Term == c.Term && status.Generation == c.Generation
}

// InvariantsEvidence is the evidence of the check of Raft's invariants.
type InvariantsEvidence struct {
	// Nodes has the nodes whose traces were read.
	Nodes []string `json:"nodes"`
	// Untraced has the nodes without a trace.
	Untraced []string `json:"untraced,omitempty"`
	Events   uint64   `json:"events"`
	// NotTested has the invariants that no event of the traces could violate.
	NotTested []invariants.Invariant `json:"notTested,omitempty"`
	Report    invariants.Report      `json:"report"`
	// Unsupported are not checked, since the format of the traces has too little for them.
	Unsupported []invariants.Invariant `json:"unsupported,omitempty"`
}

// LivenessEvidence has the first answers of the nodes after the last heal.
type LivenessEvidence struct {
	// HealedAt is when everything was healed.
	HealedAt time.Duration `json:"healedAt"`
	// Bound is the time limit for the first answer.
	Bound time.Duration `json:"bound"`
	// Answered has the time of each node's first successful answer after HealedAt.
	Answered map[string]time.Duration `json:"answered"`
	Silent   []string                 `json:"silent,omitempty"`
}

// ExitsEvidence has the exits of processes that the nemesis did not end.
type ExitsEvidence struct {
	// Ends has the exits in order of time.
	Ends []ProcessEnd `json:"ends,omitempty"`
}

// ProcessEnd is an exit of a node's process.
type ProcessEnd struct {
	Node string        `json:"node"`
	Time time.Duration `json:"time"`
	// Text is the exit status, and the last lines of the log.
	Text string `json:"text"`
	// Excused is why it is no evidence against the system.
	Excused string `json:"excused,omitempty"`
	// Exit is nil if the process has no status, as in a simulation.
	Exit *histories.Exit `json:"exit,omitempty"`
	// Known is true if it is excused as a known finding.
	Known bool `json:"known,omitempty"`
}

// FaultsEvidence counts the faults that took effect and were healed.
type FaultsEvidence struct {
	Planned int `json:"planned"`
	Landed  int `json:"landed"`
	Healed  int `json:"healed"`
	// Skipped counts the steps of a random schedule that other active faults kept from taking effect.
	Skipped int `json:"skipped,omitempty"`
	// Late counts the steps of a random schedule that did not begin before the end of the run.
	Late int `json:"late,omitempty"`
	// OnLeader counts the faults on the current leader.
	OnLeader int `json:"onLeader"`
	// ByName counts the faults that took effect by their names.
	ByName   map[string]int `json:"byName"`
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
	// Faults has an entry for each name, in the order in which the faults first took effect.
	Faults []FaultCoverage `json:"faults,omitempty"`
	// Missed describes the demands that were not met.
	Missed []string `json:"missed,omitempty"`
	// Beyond names the faults that violate an assumption of Raft, with the assumption: a correct system may not survive
	// them.
	Beyond []string `json:"beyond,omitempty"`
	// LeaderUnknown is true if the system does not report its leader, so that the counts about it have no meaning.
	LeaderUnknown bool `json:"leaderUnknown,omitempty"`
}

// FaultCoverage measures the faults of one name.
type FaultCoverage struct {
	Name   string `json:"name"`
	Landed int    `json:"landed"`
	// OnLeader counts the faults that had the leader among their targets.
	OnLeader         int `json:"onLeader"`
	LeaderInMinority int `json:"leaderInMinority,omitempty"`
	LeaderInMajority int `json:"leaderInMajority,omitempty"`
	// InForce is the total time for which the faults were active.
	InForce time.Duration `json:"inForce"`
	// InFlight counts the operations that were in flight when the faults took effect.
	InFlight int `json:"inFlight"`
	// During counts the operations that were in flight at any time during the faults.
	During int `json:"during"`
	// Label has the names by which the user has asked for the faults. It is empty if Name is enough.
	Label string `json:"label,omitempty"`
}

// Title returns the name of the faults for people.
func (f FaultCoverage) Title() string { return cmp.Or(f.Label, histories.FaultTitle(f.Name)) }

// Statistics counts the clients' operations.
type Statistics struct {
	// Operations has the counts by the field F of the operations. The key "" stands for all of them.
	Operations map[string]Counts `json:"operations"`
	// MinimumOK is the number of successful operations below which the run is unknown.
	MinimumOK int `json:"minimumOK"`
	// Phases has the rates before, during and after the faults.
	Phases []PhaseRate `json:"phases"`
	Under  []FaultRate `json:"under,omitempty"`
	// CalmOK counts the successful operations that lie wholly before or between the faults, and CalmP99 is the 99th
	// percentile of their latencies.
	CalmOK  int           `json:"calmOK,omitempty"`
	CalmP99 time.Duration `json:"calmP99,omitempty"`
}

// FaultRate has the performance while faults of one name were active, perhaps together with others.
type FaultRate struct {
	Fault string `json:"fault"`
	// For is the time in which any of these faults was active.
	For time.Duration `json:"for"`
	// OK counts the operations that succeeded in that time.
	OK     int     `json:"ok"`
	PerSec float64 `json:"perSec"`
	// P50 and P99 are quantiles of their latencies.
	P50 time.Duration `json:"p50"`
	P99 time.Duration `json:"p99"`
	// Failed counts the operations of that time that failed or have no result, so that the quantiles lack them. A false
	// condition is no failure.
	Failed int `json:"failed,omitempty"`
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
	// Name is "before faults", "during faults" or "after faults".
	Name   string        `json:"name"`
	From   time.Duration `json:"from"`
	To     time.Duration `json:"to"`
	OK     int           `json:"ok"`
	PerSec float64       `json:"perSec"`
}

// String summarizes the faults on one line.
func (e *CoverageEvidence) String() string {
	if len(e.Faults) == 0 {
		return "no fault took effect"
	}
	return lists.Join(e.Faults, ", ", func(f FaultCoverage) string {
		return fmt.Sprintf("%s %d× (%s until its healing began, with %s)", f.Title(), f.Landed, Seconds(f.InForce),
			words.Plural(f.During, "concurrent operation"))
	})
}
