package checkers

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
)

// BrokenAssumption is a fault that violates an assumption of Raft: a node has lost persisted data, or reads data that
// was never written. From then on a correct system may violate its guarantees.
type BrokenAssumption = check.BrokenAssumption

// Breach is the former name of [BrokenAssumption].
//
// Deprecated: use [BrokenAssumption].
type Breach = BrokenAssumption

// Conflicts returns the conflicts between operations that some results have.
func Conflicts(results ...Result) (all []Violation) {
	return check.Conflicts(internalResults(results)...)
}

// CommonName returns the common name of one of Adya's phenomena, such as "a write skew", or "" if it has none.
func CommonName(phenomenon string) string { return check.CommonName(phenomenon) }

// LinearizabilityEvidence is the evidence of the linearizability checker.
type LinearizabilityEvidence = check.LinearizabilityEvidence

// Undecided is a key whose history could not be decided.
type Undecided = check.Undecided

// Anomaly is what the proof of a [Violation] shows.
type Anomaly = check.Anomaly

// The anomalies of histories that are not linearizable.
const (
	// StaleRead means that an operation observed a value that had been overwritten.
	StaleRead = check.StaleRead
	// LostWrite means that every node returned the older value, also after a wait.
	LostWrite = check.LostWrite
	// DivergedReplica means that nodes returned different values, also after a wait.
	DivergedReplica = check.DivergedReplica
	// AppliedTwice means that revisions or a repeated element prove that a write took effect twice.
	AppliedTwice = check.AppliedTwice
	// AbortedRead means that an operation observed a write that definitely failed.
	AbortedRead = check.AbortedRead
	// UnwrittenValue means that an operation observed a value that was not written, or not yet.
	UnwrittenValue = check.UnwrittenValue
	// RefusedApplied means that a refused compare-and-swap found the value that it was to write.
	RefusedApplied = check.RefusedApplied
	// DoubleSwap means that two compare-and-swaps replaced the same value.
	DoubleSwap = check.DoubleSwap
	// OppositeOrders means that clients observed two writes in opposite orders.
	OppositeOrders = check.OppositeOrders
	// WrongRevision means that the revision of a write is not after that of an earlier operation.
	WrongRevision = check.WrongRevision
	// LostUpdate means that an addition to a counter ignored an earlier one.
	LostUpdate = check.LostUpdate
	// MissingElement means that a collection lacked an element that had been added.
	MissingElement = check.MissingElement
	// RepeatedDequeue means that a queue returned an element twice.
	RepeatedDequeue = check.RepeatedDequeue
	// WrongOrder means that a collection had its elements in an impossible order.
	WrongOrder = check.WrongOrder
	// LockOverlap means that two processes held a lock at the same time.
	LockOverlap = check.LockOverlap
)

// PrecedenceKind is the reason of a [Precedence]. The names of dependencies are Adya's.
type PrecedenceKind = check.PrecedenceKind

const (
	// ByRealTime means that From returned before To started.
	ByRealTime = check.ByRealTime
	// ByProcess means that both are of one process.
	ByProcess = check.ByProcess
	// WriteRead means that To read the write of From.
	WriteRead = check.WriteRead
	// WriteWrite means that To overwrote the write of From.
	WriteWrite = check.WriteWrite
	// ReadWrite means that To overwrote the value that From read.
	ReadWrite = check.ReadWrite
	// ByRevision means that From has the lower revision.
	ByRevision = check.ByRevision
)

// LeadersEvidence is the evidence of the checker one-leader-a-term.
type LeadersEvidence = check.LeadersEvidence

// Leadership is one node's claim to lead a term.
type Leadership = check.Leadership

// LeaderConflict is a term with two leaders, a violation of election safety (Raft paper, figure 3).
type LeaderConflict = check.LeaderConflict

// InvariantsEvidence is the evidence of the check of Raft's invariants.
type InvariantsEvidence = check.InvariantsEvidence

// LivenessEvidence has the first answers of the nodes after the last heal.
type LivenessEvidence = check.LivenessEvidence

// ExitsEvidence has the exits of processes that the nemesis did not end.
type ExitsEvidence = check.ExitsEvidence

// ProcessEnd is an exit of a node's process.
type ProcessEnd = check.ProcessEnd

// FaultsEvidence counts the faults that took effect and were healed.
type FaultsEvidence = check.FaultsEvidence

// CoverageEvidence measures the faults of a run.
type CoverageEvidence = check.CoverageEvidence

// FaultCoverage measures the faults of one name.
type FaultCoverage = check.FaultCoverage

// Statistics counts the clients' operations.
type Statistics = check.Statistics

// FaultRate has the performance while faults of one name were active, perhaps together with others.
type FaultRate = check.FaultRate

// Counts has the outcomes of one kind of operation, and the latencies of the ok ones.
type Counts = check.Counts

// PhaseRate is the rate of ok operations in a part of the run.
type PhaseRate = check.PhaseRate

// FindingsEvidence has counts, and violations with their operations.
type FindingsEvidence = check.FindingsEvidence

// Delays are quantiles of a duration.
type Delays = check.Delays

// On returns the node of an operation as " on n1", or "" if the history does not name the nodes.
func On(op histories.Operation) string { return check.On(op) }

// NodeOf returns the node of an operation; "a node" where a history does not name the nodes.
func NodeOf(op histories.Operation) string { return check.NodeOf(op) }

// Loss is a part of a node's host that the harness lost: the host, the agent, a disk layer. Exits and missing answers
// of the node after Since are no evidence against the system. A wrong answer still is.
type Loss = check.Loss

// Losses returns the losses of a run, the earliest of each node, in order of time.
func Losses(events []histories.Event) []Loss { return check.Losses(events) }

// Measurements is what the checkers of a run have counted, apart from their findings. A field is empty if no checker
// has measured it.
type Measurements = check.Measurements

// MeasurementsOf returns the measurements in the results of one run. If two results have the same, the first counts.
func MeasurementsOf(results ...Result) (m Measurements) {
	return check.MeasurementsOf(internalResults(results)...)
}

// RegisterEvidence lets the reports of recorded runs show a type of evidence. It panics where the key is taken.
func RegisterEvidence[T any, E interface {
	*T
	Evidence
}]() {
	check.RegisterEvidence[T, E]()
}

// Find returns the first evidence of a type, such as *[Statistics], or nil if the results have none.
func Find[E Evidence](results ...Result) E { return check.Find[E](internalResults(results)...) }

// Situation has the faults and leaders at the time of a violation.
type Situation = check.Situation

// SituationOf returns the active faults and the reported leaders between two times.
func SituationOf(run *Run, from, to time.Duration) *Situation {
	return check.SituationOf(run, from, to)
}

// NodesOf returns the sorted nodes of some operations, or nil if one of them is unknown.
func NodesOf(operations []histories.Operation) (nodes []string) {
	return check.NodesOf(operations)
}

// WallClock converts the timestamps of nodes to times of the run, by the recorded offsets of their clocks.
type WallClock = check.WallClock

// AgreementEvidence has the reported states of the nodes.
type AgreementEvidence = check.AgreementEvidence

// NodeState is the reported state of a node, or the error of the request.
type NodeState = check.NodeState

// Difference is a part of the state that differs between nodes after the same change.
type Difference = check.Difference

// AvailabilityEvidence has the outages and recovery times.
type AvailabilityEvidence = check.AvailabilityEvidence

// Outage is a time in which clients sent operations and none succeeded.
type Outage = check.Outage

// Recovery is the time after a fault until an operation succeeded that was sent after it.
type Recovery = check.Recovery

// ClocksEvidence has the recorded offsets.
type ClocksEvidence = check.ClocksEvidence

// ClockPoint is a poll of a node's clock. Between two points the offset changed by less than the harness records, or
// jumped just before the second.
type ClockPoint = check.ClockPoint

// Damage describes a file of a run that is no longer what the run recorded.
type Damage = check.Damage

// ErrorsEvidence has the errors by kind.
type ErrorsEvidence = check.ErrorsEvidence

// ErrorKind is a group of errors that differ only in names and numbers.
type ErrorKind = check.ErrorKind

// ExitText returns the text by which an exit is recognized as a known finding: its status, and its output from the line
// that gives the reason. Earlier lines are left out, because they may be about something that the process has survived.
// If no line reads like a reason, any of them may be it.
func ExitText(exit *histories.Exit) string { return check.ExitText(exit) }

// LogsEvidence has the forbidden lines in the nodes' logs.
type LogsEvidence = check.LogsEvidence

// LogLine is a forbidden line.
type LogLine = check.LogLine

// MessagesEvidence has the numbers of messages.
type MessagesEvidence = check.MessagesEvidence

// Premise is what a checker assumes when it concludes that a lease has not ended.
type Premise = check.Premise

const (
	// SteadyClocks is the premise for a lease of a known length, which the nodes measure by their clocks.
	SteadyClocks = check.SteadyClocks
	// NoFaultYet is the premise for a lease or a session of which nothing is known.
	NoFaultYet = check.NoFaultYet
)

// ServingEvidence has the times in which a quorum did not serve.
type ServingEvidence = check.ServingEvidence

// Silence is a time in which a quorum answered no operation.
type Silence = check.Silence
