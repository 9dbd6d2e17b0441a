package historyfile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// completions finds successful operations whose completion states another change than their invocation. The file does
// not say which of the two the system performed, so such a history cannot be valid.
type completions struct {
	recent [256]argument           // by process; nearly every lookup ends here
	others map[int]histories.Value // of processes whose place in recent was taken
	count  int
	first  string // describes the first contradiction
	// misleads reports that a contradiction is not in a transaction. The checkers believe the completion of a transaction,
	// as Elle does, but the invocation of any other change, so a violation that they find may follow from that choice.
	misleads bool
}

// argument is what an open operation was invoked with.
type argument struct {
	open    bool
	process int
	value   histories.Value
}

// add looks at the next event of a client.
func (c *completions) add(e *histories.Event) {
	switch e.F {
	case "txn", "write", "cas", "add", "append", "enqueue", "broadcast", "transfer":
	default:
		return
	}
	slot := &c.recent[e.Process%len(c.recent)]
	if e.Type == histories.Invoke {
		if slot.open {
			if c.others == nil {
				c.others = make(map[int]histories.Value)
			}
			c.others[slot.process] = slot.value
		}
		*slot = argument{true, e.Process, e.Value}
		return
	}
	invoked := slot.value
	if slot.open && slot.process == e.Process {
		slot.open = false
	} else {
		invoked = c.others[e.Process]
		delete(c.others, e.Process)
	}
	if e.Type != histories.OK || !contradicts(e.F, invoked, e.Value) {
		return
	}
	c.misleads = c.misleads || e.F != "txn"
	c.count++
	if c.count == 1 {
		c.first = fmt.Sprintf("process %d invoked %s of %.200s, but its completion (event %d) has %.200s",
			e.Process, e.F, invoked, e.Index, e.Value)
	}
}

func contradicts(f string, invoked, completed histories.Value) bool {
	if f == "txn" {
		asked, _ := invoked.Micros()
		done, _ := completed.Micros()
		onLogs := slices.ContainsFunc(asked, func(m histories.Micro) bool { return m.F == "send" || m.F == "poll" })
		return !onLogs && !slices.EqualFunc(asked, done, func(a, b histories.Micro) bool {
			return a.F == b.F && a.Key == b.Key && (a.F == "r" || a.Value.IsNil() || a.Value.Equal(b.Value))
		})
	}
	if completed.IsNil() || completed.Equal(invoked) {
		return false
	}
	n, isSingle := completed.Int()
	word, _ := histories.TextOf(n)
	word = strings.ToLower(strings.TrimPrefix(word, ":"))
	switch {
	case word == "false":
		return true
	case word == "ok" || word == "true" || word == "nil" || word == "" && kindOf(completed) == text,
		strings.HasPrefix(word, "{") && kindOf(invoked) != text: // an acknowledgement, or the body of one
		return false
	case f == "append" && kindOf(completed) != number: // some tests return the whole object
		return false
	}
	_, wasSingle := invoked.Int()
	return wasSingle == isSingle || invoked.IsNil()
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
