// Package check has what all checkers share: the [Run] that they read, the [Result] that they return, and the [Finding]
// and the [Evidence] in that result.
//
// It decides nothing. A checker reports what it has found, and only package excuses may weaken that. Package checkers
// has aliases for most of its types, so their exported fields and methods are public too.
package check

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
)

// Verdict is the decision of a checker. Its values are ordered by severity: see [Worse].
type Verdict string

const (
	// Valid means that the property held.
	Valid Verdict = "valid"
	// Unknown means that the checker could not decide, or that nothing was tested.
	Unknown Verdict = "unknown"
	// Invalid means that the property was violated, with evidence.
	Invalid Verdict = "invalid"
)

// Worse returns the more severe of two verdicts: invalid before unknown before valid.
func Worse(a, b Verdict) Verdict {
	for _, v := range []Verdict{Invalid, Unknown} {
		if a == v || b == v {
			return v
		}
	}
	return Valid
}

// Run is the input of every checker: a finished run, read from its directory.
type Run struct {
	Nodes   []string
	History []histories.Event
	// Traces has the path of each node's trace, which package tracefile reads. A node without a trace is absent.
	Traces map[string]string
	// Logs has the path of the output of each node that has one.
	Logs map[string]string
	// Messages has the path of each node's record of its messages, which package internal/histories/messages reads.
	Messages map[string]string
	// Assertions has the paths of the files that an SDK of Antithesis wrote, one for each start of a node's process.
	Assertions map[string][]string
	// Started is when the run began, or zero if that is unknown.
	Started time.Time
	// Unfinished is true if the checker was killed. The nodes may have been running when their traces were copied.
	Unfinished bool
	// Breaches has the faults that have broken an assumption of Raft, in order of time.
	Breaches []BrokenAssumption
	// Traits is what the system file says about the behaviour of the nodes.
	Traits traits.Declared
	// Unobserved has the invariants for which the traces have too little, because hooks in the Raft library are lost.
	Unobserved []invariants.Invariant
	// Checksums is true if the system promises to detect damaged files and messages.
	Checksums bool
	// Faults has the effects of the faults by their names.
	Faults histories.FaultEffects
	// JoinErrors matches the log lines with which a correct node of this system may exit while it joins the cluster. It
	// may be nil.
	JoinErrors *regexp.Regexp
	// Damaged has the files that have changed since the end of the run, by path.
	Damaged map[string]Damage
	// HistoryCut is true if the end of the history may be missing, and with it faults that explain a violation.
	HistoryCut bool
	// Known reports whether the user knows a finding, which is then no violation. It gets the Kind of a [Finding] that has
	// one, and [Finding.KnownText]. If it is nil, no finding is known.
	Known func(kind, text string) bool
	// Occurrences are known findings too, but each only for a part of the run.
	Occurrences []known.Occurrence
	// Groups is the number of Raft groups that the system has declared. It is 0 if there is one, or if that is unknown.
	Groups int
	// Virtual is true if the run was simulated.
	Virtual bool
	// LinksUnused is true if no node connected to another over the links that partitions cut.
	LinksUnused bool
	// SetupFailed is true if every node that was started exited in the same way before the cluster had served.
	SetupFailed bool
	// Doubts are what else may explain a violation. The table of excuses has a row for each kind.
	Doubts []doubts.Doubt
	// RefutedByTraces names the checkers that infer from polls what the complete traces of the run show to be false.
	RefutedByTraces []string
}

// Limits bound the resources of a checker. Package checkers documents the fields, as it does for [Result].
type Limits struct {
	Timeout         time.Duration
	Memory          uint64
	Dir             string
	RequireComplete bool
	AllowIncomplete bool
}

// MarkIncomplete returns a result whose checker looked only for some violations of its property. It changes only a
// valid result, which becomes unknown unless the limits allow an incomplete check.
func (l Limits) MarkIncomplete(result Result) Result {
	if result.Verdict != Valid {
		return result
	}
	result.Incomplete = true
	if !l.AllowIncomplete {
		result.Verdict = Unknown
		result.Summary = "the check is incomplete: " + result.Summary
	}
	return result
}

// Checker decides one property.
type Checker interface {
	Name() string
	Check(ctx context.Context, run *Run) Result
}

// Result is what one checker found. Package checkers documents the fields in its own Result, which it converts to this
// one, so the compiler keeps the two the same.
type Result struct {
	Checker    string        `json:"checker"`
	Verdict    Verdict       `json:"verdict"`
	Summary    string        `json:"summary"`
	Took       time.Duration `json:"took"`
	Title      string        `json:"title,omitempty"`
	Group      string        `json:"group,omitempty"`
	Skip       bool          `json:"skipped,omitempty"`
	Needs      Need          `json:"needs,omitempty"`
	Advice     string        `json:"advice,omitempty"`
	Incomplete bool          `json:"incomplete,omitempty"`
	Unfinished bool          `json:"unfinished,omitempty"`
	Beyond     string        `json:"beyond,omitempty"`
	Defect     string        `json:"defect,omitempty"`
	Timed      bool          `json:"timed,omitempty"`
	Found      *[]Finding    `json:"typedFindings,omitempty"`
	Evidence   Evidence      `json:"-"`
}

// EffectiveVerdict returns the verdict that the result contributes to the run. That is its own verdict, except that a
// violation which the faults in Beyond excuse counts as unknown.
func (r Result) EffectiveVerdict() Verdict {
	if r.Verdict == Invalid && r.Beyond != "" {
		return Unknown
	}
	return r.Verdict
}

// AndMore returns the end of a summary that describes only the first finding, or nothing if there are no others.
func AndMore(others int, noun string) string {
	if others <= 0 {
		return ""
	}
	return " (and " + words.Plural(others, "more "+noun) + ")"
}

// Clock writes a time of a run in seconds since its start.
func Clock(d time.Duration) string { return fmt.Sprintf("%.3f s", d.Seconds()) }

// ExcuseForExit names the fault that explains an exit which happens now in a run in progress, for example "under step
// 3 (disk)". It returns "" if the exit is unexpected.
func (r *Run) ExcuseForExit(node string, now time.Duration, exit *histories.Exit) string {
	return ExitExcuser(r, node, now, exit)
}

// InGroup returns the beginning of a summary about a group.
func InGroup(group string) string {
	if group == "" {
		return ""
	}
	return fmt.Sprintf("in group %.80s: ", group)
}

// Seconds writes a duration in tenths of a second.
func Seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// SecondsAtMost is like [Seconds], but rounds up, so that the result is an upper bound.
func SecondsAtMost(d time.Duration) string {
	const step = 100 * time.Millisecond
	return Seconds((d + step - 1).Truncate(step))
}
