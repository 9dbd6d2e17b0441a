package operations

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Errors groups the errors that clients received, and detects unexpected ones: those that are not documented, do not
// report a lost connection or a time-out, and do not follow from an injected fault. The outcome of an operation with
// such an error is a guess, so the run is unknown. So it is if an answer was too long to be recorded.
type Errors struct {
	// Documented is nil if the adapter documents no errors, and then no error is unexpected.
	Documented func(text string) bool
}

// Name is "errors".
func (*Errors) Name() string { return "errors" }

const maxErrorKinds = 50

// reading is what the text of an error says by itself: its kind, and the lines that only a fault can explain.
type reading struct {
	class      string
	undeclared []string
}

// Check groups the errors.
func (c *Errors) Check(_ context.Context, run *checkers.Run) checkers.Result {
	kinds := make(map[string]*checkers.ErrorKind)
	total, unexpected := 0, 0
	steps := windows.Steps(run, histories.FaultIntervals(run.History), nil)
	// The key is the index of the event, because an indeterminate operation has no time of its return.
	failedAt := make(map[int]windows.Moment)
	for i := range run.History {
		if run.History[i].Error != "" {
			failedAt[run.History[i].Index] = windows.MomentOf(run.History, i)
		}
	}
	readings := make(map[string]reading) // Most errors of a run are repetitions, and the patterns are slow.
	for _, op := range histories.Operations(run.History) {
		if op.Error == "" || op.Refused {
			continue
		}
		total++
		read, isKnown := readings[op.Error]
		if !isKnown {
			read = reading{class: classOf(op.Error), undeclared: c.undeclaredLines(op.Error)}
			readings[op.Error] = read
		}
		// A fault on any node counts, because one node may pass on the error of another.
		byFault := func(line string) bool {
			pending := windows.Window{From: windows.Moment{At: op.Call, Position: -1}, To: failedAt[op.Returned]}
			injects := func(w windows.Step) bool { return w.Fault.MayEnd && w.Delayed().Overlaps(pending) }
			return slices.ContainsFunc(steps, injects) && faultspec.NamesInjectedError(line)
		}
		bad := slices.ContainsFunc(read.undeclared, func(line string) bool { return !byFault(line) })
		if bad {
			unexpected++
		}
		class := fmt.Sprint(bad, " ", read.class)
		kind := kinds[class]
		if kind == nil {
			kind = &checkers.ErrorKind{
				Text: op.Error, Unexpected: bad, First: op.Call, Outcomes: make(map[string]int), Example: op,
			}
			kinds[class] = kind
		}
		kind.Count++
		kind.First, kind.Last = min(kind.First, op.Call), max(kind.Last, op.Call)
		kind.Outcomes[op.Type.String()]++
	}
	e := new(checkers.ErrorsEvidence)
	for _, class := range slices.Sorted(maps.Keys(kinds)) {
		e.Kinds = append(e.Kinds, *kinds[class])
	}
	slices.SortStableFunc(e.Kinds, func(a, b checkers.ErrorKind) int {
		return cmp.Or(lists.TrueFirst(a.Unexpected, b.Unexpected), cmp.Compare(b.Count, a.Count))
	})
	result := checkers.Result{
		Verdict: checkers.Valid, Evidence: e, Summary: fmt.Sprintf("%s of %s, none unexpected", words.Plural(total, "error"),
			words.Plural(len(kinds), "kind")),
	}
	switch cut := slices.IndexFunc(run.History, func(e histories.Event) bool { return e.Cut }); {
	case cut >= 0:
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("answers were too long to be checked; the first at %s from %s: %s",
			checkers.Clock(run.History[cut].Time), run.History[cut].Node, run.History[cut].Error)
	case unexpected > 0:
		first := e.Kinds[0]
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("%s, neither documented nor due to a lost connection; the first at %s by process %d: %s",
			words.Plural(unexpected, "unexpected error"), checkers.Clock(first.First), first.Example.Process, first.Text)
	case c.Documented == nil:
		if total > 0 {
			result.Needs = checkers.NeedErrors
		}
		result.Summary = fmt.Sprintf("%s of %s; the adapter documents no expected errors", words.Plural(total, "error"),
			words.Plural(len(kinds), "kind"))
	}
	if more := len(e.Kinds) - maxErrorKinds; more > 0 {
		e.Kinds, e.More = e.Kinds[:maxErrorKinds], more
	}
	return result
}

// undeclaredLines returns the lines of an error that only a fault can explain. A retried operation has an error on each
// line.
func (c *Errors) undeclaredLines(text string) (lines []string) {
	if c.Documented == nil {
		return nil
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && !c.Documented(line) && !histories.SaysNotLeader(line) && !answers.Lost.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// varying matches the parts that differ within a kind: addresses, paths, quoted text, words with digits.
var varying = lazy.Compile(`"[^"\s]*"|[a-z]+://\S+|\S*\d\S*`)

// classOf returns the common part of the errors of one kind. A quotation with spaces is a message, and not a name.
func classOf(text string) string { return varying.ReplaceAllString(text, "…") }
