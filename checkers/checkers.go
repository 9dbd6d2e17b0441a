// Package checkers decides whether the properties of a system held in a finished run. A checker reads the run's
// history, traces and logs, never a live cluster, and returns valid, invalid or unknown with evidence. It has a budget,
// and returns unknown with the reason if that is exceeded. Evidence is data, which package reports shows.
//
// To write a checker, implement [Checker]. It reads a [Run] and returns a [Result], to which [Result.WithFindings] adds
// one [Finding] for each violation. A [Table] is the simplest [Evidence]. The checker of a workload can build its whole
// result with [Findings]. [JudgeAll] runs checkers, and applies the table of excuses to their findings.
//
// The code of the built-in checkers is in checkers/internal. To see the fields of one of them, or of its evidence,
// follow the link in its declaration.
package checkers

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/check"
)

// Verdict is the decision of a checker. Its values are ordered by severity: see [Worse].
type Verdict = check.Verdict

const (
	// Valid means that the property held.
	Valid = check.Valid
	// Unknown means that the checker could not decide, or that nothing was tested.
	Unknown = check.Unknown
	// Invalid means that the property was violated, with evidence.
	Invalid = check.Invalid
)

// Worse returns the more severe of two verdicts: invalid before unknown before valid.
func Worse(a, b Verdict) Verdict { return check.Worse(a, b) }

// Limits bound the resources of a checker, and name the directory of its pictures.
type Limits struct {
	// Timeout limits the time of a check, unless it is 0.
	Timeout time.Duration
	// Memory limits the resident bytes of the whole process, unless it is 0.
	Memory uint64
	// Dir is the run directory. If it is empty, no pictures are written.
	Dir string
	// RequireComplete gives Porcupine, which confirms a valid result, all registers of a large history instead of a
	// sample.
	RequireComplete bool
	// AllowIncomplete lets an incomplete result stay valid, which is otherwise unknown: see [Result.Incomplete].
	AllowIncomplete bool
}

// MarkIncomplete returns a result whose checker looked only for some violations of its property. It changes only a
// valid result, which becomes unknown unless the limits allow an incomplete check.
func (l Limits) MarkIncomplete(result Result) Result {
	return Result(check.Limits(l).MarkIncomplete(check.Result(result)))
}

// Checker decides one property.
type Checker interface {
	Name() string
	Check(ctx context.Context, run *Run) Result
}

// FileChecker is a checker for histories that do not fit in memory.
type FileChecker interface {
	// CheckFile judges the history in a file instead of the run's history. The error is the reason why the file could not
	// be read completely.
	CheckFile(ctx context.Context, run *Run, path string) (Result, error)
}

// Order is a linearization of a key's history: its operations in an order that respects real time and explains all
// results.
type Order struct {
	Key string `json:"key"`
	// Verdict is valid if the order exists and was verified.
	Verdict Verdict `json:"verdict"`
	// Method names the method by which the key was decided.
	Method string `json:"method,omitempty"`
	// Invoked has the indices of the operations' invoke events, in order.
	Invoked []int `json:"invoked,omitempty"`
}

// Orderer is a checker that can prove the verdict valid.
type Orderer interface {
	// Orders calls yield with an order of each key. Its error is a defect of the checker, or the error of yield.
	Orders(ctx context.Context, run *Run, yield func(Order) error) error
}

// Clock writes a time of a run in seconds since its start.
func Clock(d time.Duration) string { return check.Clock(d) }

// Class is the kind of promise that a [Finding] breaks. It decides which excuses can apply.
type Class = check.Class

const (
	// ClassSafety means that a node gave a wrong answer, or had a wrong state.
	ClassSafety = check.ClassSafety
	// ClassLiveness means that something did not happen in time.
	ClassLiveness = check.ClassLiveness
	// ClassCrash means that a process exited, or logged a crash.
	ClassCrash = check.ClassCrash
)

// Need names what a checker lacked in order to check everything that it can.
type Need = check.Need

const (
	NeedTraces       = check.NeedTraces
	NeedLeaders      = check.NeedLeaders
	NeedStates       = check.NeedStates
	NeedLogs         = check.NeedLogs
	NeedRevisions    = check.NeedRevisions
	NeedAssertions   = check.NeedAssertions
	NeedServeLimit   = check.NeedServeLimit
	NeedMoreClients  = check.NeedMoreClients
	NeedLongerFaults = check.NeedLongerFaults
	NeedStalledDisk  = check.NeedStalledDisk
	NeedMoreWrites   = check.NeedMoreWrites
	NeedErrors       = check.NeedErrors
	NeedIndexes      = check.NeedIndexes
	NeedSnapshots    = check.NeedSnapshots
	NeedLease        = check.NeedLease
	NeedReads        = check.NeedReads
)

// NotChecked is the prefix of the summary of a checker without input from the system.
const NotChecked = check.NotChecked

// Stall is a period in which some nodes did not serve.
type Stall = check.Stall

// Reported returns the complete findings that make some results invalid. The first finding of each result is the one
// that names it. The results may be from a saved run of any release. run may be nil if the times do not matter.
func Reported(run *Run, results ...Result) (all []Finding) {
	return check.Reported(run, internalResults(results)...)
}

// The values of [Excuse].Rule on which other packages act.
const (
	// RuleKnown means that the user has listed the finding.
	RuleKnown = check.RuleKnown
	// RuleKnownOutage means that a known crash keeps a node from running.
	RuleKnownOutage = check.RuleKnownOutage
	// RuleKnownEnd means that the cause of a known bug has ended the test.
	RuleKnownEnd = check.RuleKnownEnd
	// RuleEndedLease means that a fault can have ended the lease of a lock.
	RuleEndedLease = check.RuleEndedLease
	// RuleOverload means that the machine was overloaded.
	RuleOverload = check.RuleOverload
)
