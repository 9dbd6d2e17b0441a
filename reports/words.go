package reports

import (
	"cmp"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
)

// clock writes a time of the run as the checkers' explanations do.
func clock(d time.Duration) string { return fmt.Sprintf("%.3f s", d.Seconds()) }

// describe returns a short form of an operation: "write 5", "read → 5", "cas 5 → 6".
func describe(op histories.Operation) string {
	if x, is := op.Exchange(); is {
		return short(x.String(), 160)
	}
	if text := steps(op); text != "" {
		if _, asked := op.Input.Micros(); !asked && !op.Input.IsNil() { // such as a range, whose result is steps
			text = op.F + " " + op.Input.String() + " → " + text
		}
		return short(text, 160)
	}
	text := op.F
	pair, isList := op.Input.Ints()
	switch {
	case op.F == "cas" && isList && len(pair) == 2:
		text += fmt.Sprintf(" %d → %d", pair[0], pair[1])
	case !op.Input.IsNil():
		text += " " + op.Input.String()
	}
	switch _, found := op.Output.Int(); {
	case op.Refused && found:
		text += ", refused: found " + op.Output.String()
	case op.Refused:
		text += ", refused"
	case op.Type == histories.OK && !op.Output.Equal(op.Input) && !op.Output.IsNil():
		text += " → " + op.Output.String()
	case op.Type == histories.OK && op.F == "read" && op.Output.IsNil():
		text += " → nothing"
	}
	return short(text, 80)
}

// describeWithRevision is describe with the revision of the answer, if it has one.
func describeWithRevision(op histories.Operation) string {
	if op.Revision == 0 {
		return describe(op)
	}
	return fmt.Sprintf("%s, revision %d", describe(op), op.Revision)
}

// outcome returns the outcome of an operation. Reports write "indeterminate" for Jepsen's info.
func outcome(t histories.Type) string {
	if t == histories.OK || t == histories.Fail {
		return t.String()
	}
	return "indeterminate"
}

// returned writes the time at which an operation returned, "never" for an indeterminate one.
func returned(op histories.Operation) string {
	if op.Return == histories.Forever {
		return "never"
	}
	return clock(op.Return)
}

// took writes the latency of an operation.
func took(op histories.Operation) string {
	if op.Return == histories.Forever {
		return "–"
	}
	return duration(op.Return - op.Call)
}

// Nearly every writer uses these, so they have short names.
var (
	capitalized = words.Capitalized
	duration    = words.Duration
	grouped     = words.Grouped
	oneLine     = words.OneLine
	plural      = words.GroupedPlural
	printable   = words.Printable
	safeLine    = words.SafeLine
	short       = words.Short
	xmlText     = words.XML
)

// sign returns the symbol of a verdict.
func sign(verdict any) string {
	return cmp.Or(results.Outcome(fmt.Sprint(verdict)), results.Unknown).Mark()
}
