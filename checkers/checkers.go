// Package checkers decides whether the properties of a system held in a finished run. A checker reads the run's
// history, traces and logs, never a live cluster, and returns valid, invalid or unknown with evidence. It has a budget,
// and returns unknown with the reason if that is exceeded. Evidence is data, which package reports shows.
//
// To write a checker, implement [Checker]. [JudgeAll] runs checkers, and applies the table of excuses to their
// findings.
//
// This package has the released names, and each of its files forwards to the packages in checkers/internal that have
// the code. Follow the link of a type to see its fields and methods.
package checkers

import (
	"time"

	"github.com/capsize-raft/capsize/checkers/internal/check"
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

// Run is the input of every checker: a finished run, read from its directory.
type Run = check.Run

// Limits bound the resources of a checker, and name the directory of its pictures.
type Limits = check.Limits

// Checker decides one property.
type Checker = check.Checker

// FileChecker is a checker for histories that do not fit in memory.
type FileChecker = check.FileChecker

// Order is a linearization of a key's history: its operations in an order that respects real time and explains all
// results.
type Order = check.Order

// Orderer is a checker that can prove the verdict valid.
type Orderer = check.Orderer

// Result is what one checker found. Its JSON has the evidence, too, under the key that the evidence names.
type Result = check.Result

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

// Finding is one violation. A checker reports it with [Result.WithFindings], and leaves the question whether a fault
// explains it to [ApplyExcuses].
type Finding = check.Finding

// Excuse says why a finding is no evidence against the system.
type Excuse = check.Excuse

// Live checks a run in progress. Its alarms are definite; without an alarm the checkers of the finished run decide.
type Live = check.Live

// LiveChecker is a checker that can also check a run in progress.
type LiveChecker = check.LiveChecker

// AlarmOf returns the violation of a result for the events of a run so far. It returns false if there is none, or if a
// fault explains it: see [Result.EffectiveVerdict].
func AlarmOf(run *Run, r *Result) (alarm Alarm, raised bool) { return check.AlarmOf(run, r) }

// Alarm is a violation that was found during a run.
type Alarm = check.Alarm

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

// Symptom is what a [Finding] tells the title, the likely cause and the story of a run, so that none of them needs to
// know its checker or the type of its evidence. A checker in another package can leave it empty.
type Symptom = check.Symptom

// Stall is a period in which some nodes did not serve.
type Stall = check.Stall

// Reported returns the complete findings that make some results invalid. The first finding of each result is the one
// that names it. The results may be from a saved run of any release. run may be nil if the times do not matter.
func Reported(run *Run, results ...Result) (all []Finding) {
	return check.Reported(run, results...)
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
