package historyfile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/intkeys"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
)

// completions finds successful operations whose completion states another change than their invocation. The file does
// not say which of the two the system performed, so such a history cannot be valid.
type completions struct {
	arguments intkeys.Map[histories.Value] // It has the argument of each process with an open change.
	count     int
	first     string // describes the first contradiction
	misleads  bool   // some contradiction does, see [misleads]
}

// add looks at the next event of a client.
func (c *completions) add(e *histories.Event) {
	switch e.F {
	case "txn", "write", "cas", "add", "append", "enqueue", "broadcast", "transfer", "acquire":
	default:
		return
	}
	if e.Type == histories.Invoke {
		c.arguments.Set(e.Process, e.Value)
		return
	}
	invoked := c.arguments.Take(e.Process)
	if e.Type != histories.OK || !contradicts(e, invoked) || statedParts(e) != nil {
		return
	}
	c.misleads = c.misleads || misleads(e, invoked)
	c.count++
	if c.count == 1 {
		c.first = fmt.Sprintf("process %d invoked %s of %.200s, but its completion (event %d) has %.200s",
			e.Process, e.F, invoked, e.Index, e.Value)
	}
}

// contradicts reports whether a completion differs from the argument of its change. It replaces an acknowledgement by
// that argument, because the checkers would take it for a result that they have judged.
func contradicts(e *histories.Event, invoked histories.Value) bool {
	if e.F == "txn" {
		asked, _ := invoked.Micros()
		// The completion of any other step may carry its result. The checker of transactions names one that it does not know.
		isOther := func(m histories.Micro) bool { return m.F != "r" && m.F != "w" && m.F != "append" }
		return !operations.RepeatsRequest(invoked, e.Value, true /* mayFillIn */) && !slices.ContainsFunc(asked, isOther)
	}
	if e.Value.IsNil() || e.Value.Equal(invoked) {
		return false
	}
	if isAcknowledgement(e.Value) {
		e.Value = invoked
		return false
	}
	_, isOwner := e.Value.Ints()
	return e.F != "acquire" || !isOwner && e.Revision == 0
}

// misleads reports whether a violation may follow from the way in which the checkers resolve a contradiction. They
// believe the invocation of a single change, although its completion may state the real one, or a refusal. Like Elle,
// they believe the completion of a transaction, although a step of it may have returned something else than a change.
func misleads(e *histories.Event, invoked histories.Value) bool {
	if e.F != "txn" {
		_, wasSingle := invoked.Int()
		_, isSingle := e.Value.Int()
		return wasSingle == isSingle || invoked.IsNil() || e.Value.Equal(histories.Int(histories.Word("false")))
	}
	asked, _ := invoked.Micros()
	done, _ := e.Value.Micros()
	for i := range min(len(asked), len(done)) {
		if a, b := &asked[i], &done[i]; a.F != "r" && a.F == b.F && kindOf(a.Value) == number && kindOf(b.Value) == text {
			return true
		}
	}
	return false
}

func isAcknowledgement(v histories.Value) bool {
	n, _ := v.Int()
	word, isText := histories.TextOf(n)
	return isText && slices.Contains([]string{"", "ok", "true", "nil"}, strings.ToLower(strings.TrimPrefix(word, ":")))
}

// Name is "completions".
func (*completions) Name() string { return "completions" }

// Check reports the contradictions that add has found.
func (c *completions) Check(context.Context, *checkers.Run) checkers.Result {
	summary := "a completion contradicts its invocation, so it is unknown what the system was asked to do: " + c.first
	if c.count > 1 {
		summary += fmt.Sprintf(" (and %d more)", c.count-1)
	}
	return checkers.Result{Verdict: checkers.Unknown, Summary: summary}
}
