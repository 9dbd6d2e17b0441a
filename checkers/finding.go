package checkers

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// Class is the kind of promise that a [Finding] breaks. It decides which excuses can apply.
type Class string

const (
	// ClassSafety means that a node gave a wrong answer, or had a wrong state.
	ClassSafety Class = "safety"
	// ClassLiveness means that something did not happen in time.
	ClassLiveness Class = "liveness"
	// ClassCrash means that a process exited, or logged a crash.
	ClassCrash Class = "crash"
)

// Finding is one violation. A checker reports it with [Result.WithFindings], and leaves the question whether a fault
// explains it to [ApplyExcuses].
type Finding struct {
	Class Class `json:"class" mask:"-"`
	// Nodes has the nodes at which it was seen. It is empty for a finding about the whole cluster.
	Nodes []string `json:"nodes,omitempty" mask:"-"`
	// Group names the Raft group, if the system has several.
	Group string `json:"group,omitempty"`
	// It happened between From and To, which are the ends of the run if its time is unknown.
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`
	// Text describes the finding in one sentence.
	Text string `json:"text"`
	// Title names the finding in a few words, and Kind is what an entry of known calls it. If a checker leaves them empty,
	// [JudgeAll] takes them from its evidence, or else from the title of its result and from its name.
	Title string `json:"title,omitempty"`
	Kind  string `json:"kind,omitempty" mask:"-"`
	// LookAt continues the words "look at" with the part of an implementation that must be wrong, and Layers names up to
	// two layers of that part. Both are empty if the finding alone does not show where the bug is.
	LookAt string   `json:"lookAt,omitempty"`
	Layers []string `json:"layers,omitempty" mask:"-"`
	// Assumes is what must have held for the finding to be a violation, beyond the assumptions of Raft. It may be empty.
	Assumes Premise `json:"assumes,omitempty" mask:"-"`
	// Signature is a part of Text that tells the finding from others of its checker in every run, such as the message of
	// an assertion. It may be empty.
	Signature string `json:"signature,omitempty"`
	// Excuse is nil if the finding counts against the system.
	Excuse *Excuse `json:"excuse,omitempty"`

	// The symptom is not saved, because [Reported] can derive it from the evidence again.
	Symptom `json:"-"`

	// The details are only for the built-in checkers and the table of excuses. They may change in any release.
	Details `json:"-" mask:"-"`

	// evidence lists this finding as its violation at index, so that [Result.About] can narrow it down.
	evidence Evidence
	index    int
}

// Details is what a built-in checker tells the table of excuses about a [Finding].
type Details struct {
	// Position is the index of the event at To in the history, or 0. It orders events that have the same time.
	Position int
	// Stop says how the process has ended. It is nil unless the finding is a crash or a line of a log.
	Stop *Stop
	// Damage says which damage can lead a correct system to this finding.
	Damage DamageScope
	// Demand says what a timeout has demanded.
	Demand demands.Scope
	// MayHideOthers is true if the checker does not look past this finding, so that excusing it proves nothing.
	MayHideOthers bool
}

// Excuse says why a finding is no evidence against the system.
type Excuse struct {
	// Rule is the row in the table of excuses, which docs/checkers.md has.
	Rule   string `json:"rule" mask:"-"`
	Reason string `json:"reason"`
	// Verdict is valid if the finding is allowed or known, and unknown if something else than the system may be its cause.
	Verdict Verdict `json:"verdict" mask:"-"`
	// Ground is "fact", "statement" or "control" if the verdict is valid, and otherwise "guess". It is empty in the
	// results of earlier releases.
	Ground grounds.Ground `json:"ground,omitempty" mask:"-"`
	// Remedy says how the user can settle a guess.
	Remedy string `json:"remedy,omitempty"`
}

// Findings returns the violations of a result, with those that are excused.
func (r Result) Findings() []Finding {
	if r.Found == nil {
		return nil
	}
	return *r.Found
}

// WithFindings returns the result with these findings instead of its own.
func (r Result) WithFindings(findings ...Finding) Result {
	r.Found = nil
	if len(findings) > 0 {
		r.Found = &findings
	}
	return r
}

// HasUndecidedFinding reports whether the checker has found a violation that may, or may not, be the system's fault.
func (r Result) HasUndecidedFinding() bool {
	return r.Beyond != "" || slices.ContainsFunc(r.Findings(), Finding.isUndecided)
}

// isUndecided reports whether the finding is a violation whose cause is unknown. A demand that the harness could not
// make in full leaves its result unknown too, but it has shown no violation.
func (f Finding) isUndecided() bool {
	return VerdictOf(f) == Unknown && !f.IsExcusedBy(ruleKeylessGroup) && !f.IsExcusedBy(ruleUnaskedNode)
}

// About returns the result with the title, the summary, the group and the evidence of only some of its findings.
func (r Result) About(first Finding, others ...Finding) Result {
	r.Summary = first.Text + AndMore(len(others), "violation")
	r.Group = first.Group
	if r.Title != "" && first.Title != "" {
		r.Title = first.Title
	}
	if all, isList := first.evidence.(violationList); isList {
		indexes := []int{first.index}
		for _, f := range others {
			if f.evidence == first.evidence {
				indexes = append(indexes, f.index)
			}
		}
		r.Evidence = all.only(indexes)
	}
	return r
}

// KnownText returns the text that the pattern of a known finding is matched against.
func (f Finding) KnownText() string {
	if f.Stop != nil && f.Stop.KnownText != "" {
		return f.Stop.KnownText
	}
	return f.Title + "\n" + f.Text
}

// VerdictOf returns what a finding counts as.
func VerdictOf(f Finding) Verdict {
	if f.Excuse == nil {
		return Invalid
	}
	return f.Excuse.Verdict
}

// IsExcusedBy reports whether a row of the table of excuses has applied to the finding.
func (f Finding) IsExcusedBy(rule string) bool { return f.Excuse != nil && f.Excuse.Rule == rule }

// FollowsDamage reports whether a fault that breaks an assumption of Raft explains a finding.
func FollowsDamage(f Finding) bool {
	return f.IsExcusedBy(ruleDamage) || f.IsExcusedBy(ruleDetectedDamage)
}

// IsOn reports whether the finding was seen at a node.
func (f Finding) IsOn(node string) bool { return slices.Contains(f.Nodes, node) }

// SeverityOf orders findings by how much they say against the system.
func SeverityOf(f Finding) int {
	switch {
	case f.Excuse == nil:
		return 3
	case FollowsDamage(f):
		return 2
	case f.Excuse.Verdict == Unknown:
		return 1
	}
	return 0
}

// MostSevere returns the findings that decide a result.
func MostSevere(findings []Finding) []Finding {
	worst := 0
	for _, f := range findings {
		worst = max(worst, SeverityOf(f))
	}
	return lists.Filter(findings, func(f Finding) bool { return SeverityOf(f) == worst })
}

// End returns the time of the last event.
func (r *Run) End() time.Duration {
	if len(r.History) == 0 {
		return 0
	}
	return r.History[len(r.History)-1].Time
}

// The values of [Excuse].Rule on which other packages act.
const (
	// RuleKnown means that the user has listed the finding.
	RuleKnown = "known"
	// RuleKnownOutage means that a known crash keeps a node from running.
	RuleKnownOutage = "known-outage"
	// RuleKnownEnd means that the cause of a known bug has ended the test.
	RuleKnownEnd = "known-end"
	// RuleEndedLease means that a fault can have ended the lease of a lock.
	RuleEndedLease = "ended-lease"
	// RuleOverload means that the machine was overloaded.
	RuleOverload = "overload"
)

// These are further rows that other rows or the results refer to.
const (
	ruleDamage         = "damage"
	ruleDetectedDamage = "detected-damage"
	RuleUnclearStall   = "unclear-stall"
	RuleMachine        = "machine"
	ruleKeylessGroup   = "keyless-group"
	ruleUnaskedNode    = "unasked-node"
)

// MatchesKnown reports whether isKnown accepts the kind and the text of a finding. A timeout also counts as an outage.
func MatchesKnown(f Finding, isKnown func(kind, text string) bool) bool {
	return isKnown(f.Kind, f.KnownText()) || f.Class == ClassLiveness && isKnown(known.Outage, f.KnownText())
}

// IsExplainedBy reports whether the finding is one of a known bug while that occurred.
func (f Finding) IsExplainedBy(o known.Occurrence) bool {
	switch {
	case !o.Overlaps(f.From, f.To) || !MatchesKnown(f, o.Matches):
		return false
	case o.To == 0:
		return true
	case f.Class == ClassLiveness: // A cause that passes early does not explain the rest of an outage.
		return o.To >= f.From+(f.To-f.From)/2
	}
	// Such a cause spoils only the reads of its moment. They can be at any node, because followers forward them.
	return f.Conflict != nil && slices.ContainsFunc(f.Conflict.Core, func(op histories.Operation) bool {
		return !histories.IsUpdate(op.F, op.Input) && o.Overlaps(op.Call, op.Return)
	})
}
