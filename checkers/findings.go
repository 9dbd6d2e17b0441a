package checkers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// FindingsEvidence has counts, and violations with their operations.
type FindingsEvidence struct {
	// Counts has the number of checked elements, and of each kind of violation.
	Counts     map[string]int `json:"counts,omitempty"`
	Violations []Violation    `json:"violations,omitempty"`
	// More counts the violations that are not listed.
	More int `json:"more,omitempty"`
	// Satisfied and Violated are the consistency models that no violation in the history rules out, and the others,
	// whichever was required.
	Satisfied []string `json:"satisfied,omitempty"`
	Violated  []string `json:"violated,omitempty"`
	// Delays is how long changes took, or nil if that was not measured.
	Delays *Delays `json:"delays,omitempty"`
}

// Delays are quantiles of a duration.
type Delays struct {
	// Of is what took so long.
	Of  string        `json:"of"`
	P50 time.Duration `json:"p50"`
	P95 time.Duration `json:"p95"`
	P99 time.Duration `json:"p99"`
	Max time.Duration `json:"max"`
}

// Measure adds the quantiles of durations, which it sorts.
func (f *Findings) Measure(what string, durations []time.Duration) {
	if len(durations) == 0 {
		return
	}
	slices.Sort(durations)
	at := func(part float64) time.Duration {
		return durations[min(int(part*float64(len(durations))), len(durations)-1)]
	}
	f.e.Delays = &Delays{what, at(0.5), at(0.95), at(0.99), at(1)}
}

// Findings builds the result of a workload's checker.
type Findings struct {
	run *Run
	// sign names the count of checked elements.
	sign string
	e    FindingsEvidence
}

const (
	// MaxFindings is the number of violations that are explained.
	MaxFindings = 20
	// maxCollected limits the violations in memory, because each element of one read can be a violation.
	maxCollected = 1000
)

// NewFindings begins a check of a run. tested names the count of checked elements: if it stays 0, the result is
// unknown.
func NewFindings(run *Run, tested string) *Findings {
	return &Findings{run: run, sign: tested, e: FindingsEvidence{Counts: map[string]int{tested: 0}}}
}

// CountOf returns a count.
func CountOf(f *Findings, what string) int { return f.e.Counts[what] }

// Count adds to a count.
func (f *Findings) Count(what string, n int) { f.e.Counts[what] += n }

// Add adds a violation: its kind, such as "lost write", the conflicting operations, and an explanation. It counts the
// kind.
func (f *Findings) Add(kind string, core []histories.Operation, explanation string, args ...any) {
	f.AddOrder(kind, core, nil, fmt.Sprintf(explanation, args...))
}

// AddOrder is Add with the precedences between the operations.
func (f *Findings) AddOrder(kind string, core []histories.Operation, order []Precedence, explanation string) {
	f.e.Counts[kind]++
	v := Violation{Kind: kind, Explanation: explanation, Core: slices.Clone(core), Order: order}
	for _, op := range core {
		v.Key = cmp.Or(v.Key, op.Key)
		v.At = max(v.At, op.Call)
		if op.Type != histories.Info {
			v.At = max(v.At, op.Return)
		}
	}
	f.e.Violations = append(f.e.Violations, v)
	if len(f.e.Violations) == maxCollected {
		f.e.keepEarliest()
	}
}

// keepEarliest sorts the violations by time, and only counts those beyond MaxFindings.
func (e *FindingsEvidence) keepEarliest() {
	slices.SortStableFunc(e.Violations, func(a, b Violation) int { return cmp.Compare(a.At, b.At) })
	if more := len(e.Violations) - MaxFindings; more > 0 {
		e.Violations = e.Violations[:MaxFindings]
		e.More += more
	}
}

// Recount sets the count of a kind, including violations without explanation. It must be called before
// [Findings.Result], whose summary has the total.
func Recount(f *Findings, kind string, n int) {
	f.e.More += n - f.e.Counts[kind]
	f.e.Counts[kind] = n
}

// On returns the node of an operation as " on n1", or "" if the history does not name the nodes.
func On(op histories.Operation) string {
	if op.Node == "" {
		return ""
	}
	return " on " + op.Node
}

// NodeOf returns the node of an operation; "a node" where a history does not name the nodes.
func NodeOf(op histories.Operation) string { return cmp.Or(op.Node, "a node") }

// Result returns the result, with the violations in order of time.
func (f *Findings) Result() Result {
	e := &f.e
	e.keepEarliest()
	for i := range e.Violations {
		v := &e.Violations[i]
		v.Situation = v.SituationIn(f.run)
	}
	result := Result{Verdict: Valid, Evidence: e, Summary: f.counted()}
	if d := e.Delays; d != nil {
		result.Summary += fmt.Sprintf("; %s after %s (median) to %s", d.Of, d.P50.Round(time.Millisecond),
			d.Max.Round(time.Millisecond))
	}
	switch {
	case len(e.Violations) > 0:
		result.Verdict, result.Summary = Invalid, e.Violations[0].Explanation
		result.Summary += AndMore(len(e.Violations)+e.More-1, "violation")
	case e.Counts[f.sign] == 0:
		result.Verdict = Unknown
		result.Summary = "nothing was tested: " + f.counted()
	}
	return result
}

// counted lists the counts, beginning with the checked elements.
func (f *Findings) counted() string {
	parts := []string{fmt.Sprintf("%d %s", f.e.Counts[f.sign], f.sign)}
	for _, what := range slices.Sorted(maps.Keys(f.e.Counts)) {
		if what != f.sign {
			parts = append(parts, fmt.Sprintf("%d %s", f.e.Counts[what], what))
		}
	}
	return strings.Join(parts, ", ")
}
