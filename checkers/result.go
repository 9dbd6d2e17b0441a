package checkers

import (
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/check"
)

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
	// Timed is set if the checker demands that something happens in time, so that an overloaded machine can cause its
	// violation. A checker says so with a method Timed() bool. It is not set if a wrong answer or a crash counts.
	Timed bool `json:"timed,omitempty"`
	// Found is a pointer so that results can be compared. Use [Result.Findings] and [Result.WithFindings].
	Found *[]Finding `json:"typedFindings,omitempty"`
	// Evidence may be nil.
	Evidence Evidence `json:"-"`
}

// WithFindings returns the result with these findings instead of its own. The verdict that a checker returns with them
// must be invalid. If an invalid result has none, [ApplyExcuses] takes them from evidence of a built-in type.
// Otherwise the result is one finding without a time, which is of liveness if the result is Timed, and else of safety.
func (r Result) WithFindings(findings ...Finding) Result {
	return Result(check.Result(r).WithFindings(findings...))
}

// Findings returns the violations of a result, with those that are excused.
func (r Result) Findings() []Finding { return check.Result(r).Findings() }

// HasUndecidedFinding reports whether the checker has found a violation that may, or may not, be the system's fault.
func (r Result) HasUndecidedFinding() bool { return check.Result(r).HasUndecidedFinding() }

// About returns the result with the title, the summary, the group and the evidence of only some of its findings.
func (r Result) About(first Finding, others ...Finding) Result {
	return Result(check.Result(r).About(first, others...))
}

// EffectiveVerdict returns the verdict that the result contributes to the run. That is its own verdict, except that a
// violation which the faults in Beyond excuse counts as unknown.
func (r Result) EffectiveVerdict() Verdict { return check.Result(r).EffectiveVerdict() }

// Decides returns the verdict that the result contributes to the run.
//
// Deprecated: use [Result.EffectiveVerdict].
func (r Result) Decides() Verdict { return r.EffectiveVerdict() }

// Skipped reports whether the checker had no input, which it says with Skip or with the prefix [NotChecked].
func (r Result) Skipped() bool { return check.Result(r).Skipped() }

// Needed returns what the user of the run must provide for the check, as the object of "needs".
func (r Result) Needed() string { return check.Result(r).Needed() }

// MarshalJSON writes the evidence as the last field.
func (r Result) MarshalJSON() ([]byte, error) { return check.Result(r).MarshalJSON() }

// UnmarshalJSON ignores evidence that is not registered.
func (r *Result) UnmarshalJSON(data []byte) error { return (*check.Result)(r).UnmarshalJSON(data) }

// internalResults converts results for the functions of the internal packages.
func internalResults(results []Result) []check.Result {
	return lists.Map(results, func(r Result) check.Result { return check.Result(r) })
}
