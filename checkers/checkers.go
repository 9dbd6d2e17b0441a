// Package checkers has what all checkers share: the [Run] that they read, the [Result] that they return, and the
// [Finding] and the [Evidence] in that result. A checker reads the history, traces and logs of a finished run, never a
// live cluster, and returns valid, invalid or unknown with evidence. It has a budget, and returns unknown with the
// reason if that is exceeded. Evidence is data, which package reports shows.
//
// To write a checker, implement [Checker]. It reads a [Run] and returns a [Result], to which [Result.WithFindings] adds
// one [Finding] for each violation. A [Table] is the simplest [Evidence]. The checker of a workload can build its whole
// result with [Findings].
//
// A checker reports what it has found, and excuses nothing. Capsize then applies one table of excuses to the findings
// of all checkers. That table and the built-in checkers are in internal/checkers.
package checkers

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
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
	Traits declared.Traits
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
	Doubts []grounds.Doubt
	// RefutedByTraces names the checkers that infer from polls what the complete traces of the run show to be false.
	RefutedByTraces []string
}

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

// Result is what one checker found. Its JSON has the evidence, too, under the key that the evidence names.
type Result struct {
	Checker string  `json:"checker"`
	Verdict Verdict `json:"verdict"`
	// Summary is one sentence that begins with the answer.
	Summary string        `json:"summary"`
	Took    time.Duration `json:"took"`
	// Title names a violation in a few words, without text of the system: "Diverged replica on n2". The built-in types of
	// evidence name their findings, so only a checker with a [Table] or a type of its own needs to set it.
	Title string `json:"title,omitempty"`
	// Group is the Raft group that the summary and the evidence are about, if the system has several.
	Group string `json:"group,omitempty"`
	// Skip is set if the checker had no input, so that its verdict valid says nothing: see [Result.Skipped].
	Skip bool `json:"skipped,omitempty"`
	// Needs is what would enable the check. It is also set if the checker could only check a part of its property.
	Needs Need `json:"needs,omitempty"`
	// Advice words Needs for a user without a system file, if the usual words do not suit one. See [Result.Needed].
	Advice string `json:"advice,omitempty"`
	// Incomplete is set if the checker found none of the anomalies that it knows, but has not proven the promised model.
	// That is as much as Elle's cycle search shows, so the verdict is unknown unless [Limits.AllowIncomplete] is set.
	Incomplete bool `json:"incomplete,omitempty"`
	// Unfinished is set if a limit or an interruption ended the check before it had decided. The result then does not
	// contradict a violation that another check of the same history has found.
	Unfinished bool `json:"unfinished,omitempty"`
	// Beyond names the faults that excuse the violation, because they break an assumption of Raft.
	// If it is not empty, the run is unknown instead of invalid.
	Beyond string `json:"beyond,omitempty"`
	// Defect describes a bug of the checker itself: it has panicked, or an independent method accepts operations
	// that it rejected. The verdict is unknown then, and the run counts as a failure of the harness.
	Defect string `json:"defect,omitempty"`
	// Mistake describes what the check has shown to be wrong with the user's setup, such as an error in a model. A
	// violation of the same result then does not count in a run.
	Mistake string `json:"mistake,omitempty"`
	// Timed is set if the checker demands that something happens in time, so that an overloaded machine can cause its
	// violation. A checker says so with a method Timed() bool. It is not set if a wrong answer or a crash counts.
	Timed bool `json:"timed,omitempty"`
	// Found is a pointer so that results can be compared. Use [Result.Findings] and [Result.WithFindings].
	Found *[]Finding `json:"typedFindings,omitempty"`
	// Evidence may be nil.
	Evidence Evidence `json:"-"`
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
