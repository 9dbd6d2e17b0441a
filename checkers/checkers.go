// Package checkers decides whether the properties of a system held in a finished run. A checker reads the run's
// history, traces and logs, never a live cluster, and returns valid, invalid or unknown with evidence. It has a budget,
// and returns unknown with the reason where the budget is exceeded. Evidence is data; package reports shows it.
package checkers

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
)

// Verdict is the decision of a checker. Its values are ordered by severity: see [Worse].
type Verdict string

const (
	Valid   Verdict = "valid"   // the property held
	Unknown Verdict = "unknown" // undecided, or nothing was tested
	Invalid Verdict = "invalid" // the property was violated, with evidence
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
	Nodes    []string
	History  []histories.Event
	Traces   map[string]string // node to the path of its trace (package tracefile); nodes without a trace are absent
	Logs     map[string]string // node to the path of its process's output; likewise
	Messages map[string]string // node to the path of the record of its messages (package histories/messages); likewise
	// Assertions has the paths of the files that an SDK of Antithesis wrote, one for each start of a node's process;
	// likewise.
	Assertions map[string][]string
	Started    time.Time // zero: unknown
	// Unfinished: the checker was killed. The nodes may have been running when their traces were copied.
	Unfinished bool
	Breaches   []BrokenAssumption     // in order of time
	Traits     traits.Declared        // what the system file says about the behaviour of the nodes
	Checksums  bool                   // the system promises to detect damaged files and messages
	Faults     histories.FaultEffects // by name
	// JoinErrors matches the log lines with which a correct node of this system may exit while it joins the cluster; nil:
	// none.
	JoinErrors *regexp.Regexp
	Damaged    map[string]Damage // the files that have changed since the end of the run, by path
	HistoryCut bool              // the end of the history may be missing, and with it faults that explain a violation
	// Known reports whether the user knows a finding, which is then no violation. It gets the Kind of a [Finding] that
	// has one, and [Finding.KnownText]. Nil: none is known.
	Known func(kind, text string) bool
	// Occurrences are known findings too, but each only for a part of the run.
	Occurrences []known.Occurrence
	Groups      int  // the number of Raft groups that the system has declared; 0: one, or unknown
	Virtual     bool // the run was simulated
	// LinksUnused: no node connected to another over the links that partitions cut.
	LinksUnused bool
	// SetupFailed: every node that was started exited in the same way before the cluster had served.
	SetupFailed bool
	// Doubts are what else may explain a violation. The table of excuses has a row for each kind.
	Doubts []doubts.Doubt
	// RefutedByTraces names the checkers that infer from polls what the complete traces of the run show to be false.
	RefutedByTraces []string
}

// Limits bound the resources of a checker, and name the directory of its pictures.
type Limits struct {
	Timeout time.Duration // 0: none
	Memory  uint64        // resident bytes of the whole process; 0: no limit
	Dir     string        // the run directory; empty: no pictures
	// RequireComplete makes a result unknown that would be valid but incomplete: see [Result.Incomplete]. It
	// also gives Porcupine all registers of a large history instead of a sample.
	RequireComplete bool
}

// MarkIncomplete returns a result whose checker looked only for some violations of its property. It changes only a
// valid result.
func (l Limits) MarkIncomplete(result Result) Result {
	if result.Verdict != Valid {
		return result
	}
	result.Incomplete = true
	if l.RequireComplete {
		result.Verdict = Unknown
		result.Summary = "the check is incomplete, but a complete one is required: " + result.Summary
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
	// CheckFile judges the history in a file instead of that of the run. The error is the reason why the file could not be
	// read completely.
	CheckFile(ctx context.Context, run *Run, path string) (Result, error)
}

// Order is a linearization of a key's history: its operations in an order that respects real time and explains all
// results.
type Order struct {
	Key     string  `json:"key"`
	Verdict Verdict `json:"verdict"`           // valid: the order exists and was verified
	Method  string  `json:"method,omitempty"`  // by which the key was decided
	Invoked []int   `json:"invoked,omitempty"` // the indices of the operations' invoke events, in order
}

// Orderer is a checker that can prove the verdict valid.
type Orderer interface {
	// Orders calls yield with an order of each key. Its error is a defect of the checker, or the error of yield.
	Orders(ctx context.Context, run *Run, yield func(Order) error) error
}

// Result is what one checker found. Its JSON has the evidence, too, under the key that the evidence names.
type Result struct {
	Checker string        `json:"checker"`
	Verdict Verdict       `json:"verdict"`
	Summary string        `json:"summary"` // one sentence, the answer first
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
	// That is as much as Elle's cycle search shows.
	Incomplete bool `json:"incomplete,omitempty"`
	// Beyond names the faults that excuse the violation, because they break an assumption of Raft.
	// If it is not empty, the run is unknown instead of invalid.
	Beyond string `json:"beyond,omitempty"`
	// Defect describes a bug of the checker itself: it has panicked, or an independent method accepts operations
	// that it rejected. The verdict is unknown then, and the run counts as a failure of the harness.
	Defect string `json:"defect,omitempty"`
	// Timed is set if the checker demands that something happens in time, so that an overloaded machine can cause its
	// violation. A checker says so with a method Timed() bool. It is not set if a wrong answer or a crash counts.
	Timed bool `json:"timed,omitempty"`
	// Found is a pointer so that results can be compared. Use [Result.Findings] and [Result.WithFindings].
	Found    *[]Finding `json:"typedFindings,omitempty"`
	Evidence Evidence   `json:"-"` // nil: none
}

// EffectiveVerdict returns the verdict that the result contributes to the run. That is its own verdict, except that a
// violation which the faults in Beyond excuse counts as unknown.
func (r Result) EffectiveVerdict() Verdict {
	if r.Verdict == Invalid && r.Beyond != "" {
		return Unknown
	}
	return r.Verdict
}

// Decides returns the verdict that the result contributes to the run.
//
// Deprecated: use [Result.EffectiveVerdict].
func (r Result) Decides() Verdict { return r.EffectiveVerdict() }

// andMore returns the end of a summary that describes only the first finding, or nothing if there are no others.
func andMore(others int, noun string) string {
	if others <= 0 {
		return ""
	}
	return " (and " + plural(others, "more "+noun) + ")"
}

// plural has a short name because nearly every summary uses it.
var plural = words.Plural

// Clock writes a time of a run in seconds since its start.
func Clock(d time.Duration) string { return fmt.Sprintf("%.3f s", d.Seconds()) }
