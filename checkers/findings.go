package checkers

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
)

// Findings builds the result of a workload's checker.
type Findings check.Findings

// NewFindings begins a check of a run. tested names the count of checked elements: if it stays 0, the result is
// unknown.
func NewFindings(run *Run, tested string) *Findings {
	return (*Findings)(check.NewFindings(run, tested))
}

// Count adds n to the count with the name what, which the summary of a valid result shows.
func (f *Findings) Count(what string, n int) { (*check.Findings)(f).Count(what, n) }

// Add adds a violation: its kind, such as "lost write", the conflicting operations, and an explanation. It counts the
// kind.
func (f *Findings) Add(kind string, core []histories.Operation, explanation string, args ...any) {
	(*check.Findings)(f).Add(kind, core, explanation, args...)
}

// AddOrder is Add with the precedences between the operations.
func (f *Findings) AddOrder(kind string, core []histories.Operation, order []Precedence, explanation string) {
	(*check.Findings)(f).AddOrder(kind, core, order, explanation)
}

// Measure adds the quantiles of durations, which it sorts.
func (f *Findings) Measure(what string, durations []time.Duration) {
	(*check.Findings)(f).Measure(what, durations)
}

// Result returns the result, with the violations in order of time.
func (f *Findings) Result() Result { return Result((*check.Findings)(f).Result()) }
