package checkers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Errors groups the errors that clients received, and detects unexpected ones: those that are not documented, do not
// report a lost connection or a time-out, and do not follow from an injected fault. The outcome of an operation with
// such an error is a guess, so the run is unknown. So it is if an answer was too long to be recorded.
type Errors struct {
	Documented func(text string) bool // nil: the adapter documents no errors, and none is unexpected
}

// ErrorsEvidence has the errors by kind.
type ErrorsEvidence struct {
	Kinds []ErrorKind `json:"kinds,omitempty"` // the unexpected ones first, then by count
	More  int         `json:"more,omitempty"`  // omitted kinds
}

// ErrorKind is a group of errors that differ only in names and numbers.
type ErrorKind struct {
	Text       string              `json:"text"` // the first error
	Count      int                 `json:"count"`
	Unexpected bool                `json:"unexpected,omitempty"`
	First      time.Duration       `json:"first"`
	Last       time.Duration       `json:"last"`
	Outcomes   map[string]int      `json:"outcomes"` // "fail" and "info"
	Example    histories.Operation `json:"example"`  // its operation
}

// Name is "errors".
func (*Errors) Name() string { return "errors" }

const maxErrorKinds = 50

var lost = answers.Lost

// Check groups the errors.
func (c *Errors) Check(_ context.Context, run *Run) Result {
	kinds := make(map[string]*ErrorKind)
	total, unexpected := 0, 0
	steps := stepWindows(run, histories.FaultIntervals(run.History), nil)
	failedAt := make(map[int]moment) // by index, because an indeterminate operation has no time of its return
	for i := range run.History {
		if run.History[i].Error != "" {
			failedAt[run.History[i].Index] = momentOf(run.History, i)
		}
	}
	for _, op := range histories.Operations(run.History) {
		if op.Error == "" || op.Refused {
			continue
		}
		total++
		byFault := func(line string) bool { // on any node, because one node may pass on the error of another
			pending := window{moment{op.Call, -1}, failedAt[op.Returned]}
			injects := func(w stepWindow) bool { return w.fault.MayEnd && w.delayed().overlaps(pending) }
			return slices.ContainsFunc(steps, injects) && faultspec.NamesInjectedError(line)
		}
		bad := c.Documented != nil && !c.expected(op.Error, byFault)
		if bad {
			unexpected++
		}
		class := fmt.Sprint(bad, " ", classOf(op.Error))
		kind := kinds[class]
		if kind == nil {
			kind = &ErrorKind{Text: op.Error, Unexpected: bad, First: op.Call, Outcomes: make(map[string]int), Example: op}
			kinds[class] = kind
		}
		kind.Count++
		kind.First, kind.Last = min(kind.First, op.Call), max(kind.Last, op.Call)
		kind.Outcomes[op.Type.String()]++
	}
	e := new(ErrorsEvidence)
	for _, class := range slices.Sorted(maps.Keys(kinds)) {
		e.Kinds = append(e.Kinds, *kinds[class])
	}
	slices.SortStableFunc(e.Kinds, func(a, b ErrorKind) int {
		return cmp.Or(lists.TrueFirst(a.Unexpected, b.Unexpected), cmp.Compare(b.Count, a.Count))
	})
	result := Result{
		Verdict: Valid, Evidence: e, Summary: fmt.Sprintf("%s of %s, none unexpected", plural(total, "error"),
			plural(len(kinds), "kind")),
	}
	switch cut := slices.IndexFunc(run.History, func(e histories.Event) bool { return e.Cut }); {
	case cut >= 0:
		result.Verdict = Unknown
		result.Summary = fmt.Sprintf("answers were too long to be checked; the first at %s from %s: %s",
			Clock(run.History[cut].Time), run.History[cut].Node, run.History[cut].Error)
	case unexpected > 0:
		first := e.Kinds[0]
		result.Verdict = Unknown
		result.Summary = fmt.Sprintf("%s, neither documented nor due to a lost connection; the first at %s by process %d: %s",
			plural(unexpected, "unexpected error"), Clock(first.First), first.Example.Process, first.Text)
	case c.Documented == nil:
		if total > 0 {
			result.Needs = NeedErrors
		}
		result.Summary = fmt.Sprintf("%s of %s; the adapter documents no expected errors", plural(total, "error"),
			plural(len(kinds), "kind"))
	}
	if more := len(e.Kinds) - maxErrorKinds; more > 0 {
		e.Kinds, e.More = e.Kinds[:maxErrorKinds], more
	}
	return result
}

// expected judges each line, since a retried operation has an error on each. byFault reports whether a fault
// explains a line.
func (c *Errors) expected(text string, byFault func(line string) bool) bool {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !c.Documented(line) && !histories.SaysNotLeader(line) &&
			!lost.MatchString(line) && !byFault(line) {
			return false
		}
	}
	return true
}

// varying matches the parts that differ within a kind: addresses, paths, quoted text, words with digits.
var varying = lazy.Compile(`"[^"]*"|[a-z]+://\S+|\S*\d\S*`)

// classOf returns the common part of the errors of one kind.
func classOf(text string) string { return varying.ReplaceAllString(text, "…") }
