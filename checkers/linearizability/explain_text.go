package linearizability

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// registerViolation explains in one sentence why a core of register operations has no linearization.
// It recognises the common patterns. What it states follows from the core without another search.
type registerViolation struct {
	core []histories.Operation // in order of invoke
	all  []histories.Operation // of the key, failures included
	cluster

	// What text has recognised, and the operation that it is about.
	anomaly checkers.Anomaly
	subject histories.Operation
	lacking []histories.Operation // as in [checkers.Violation]
}

func (v *registerViolation) text() string {
	if at := slices.IndexFunc(v.core, refusesExpected); at >= 0 {
		return refusedExpectedText(v.core[at])
	}
	patterns := []func() string{v.neverWritten, v.twoSwaps, v.wrongOrder}
	if hasDeletes(v.core) {
		patterns[2] = v.acrossDelete // the register may be empty more than once
	}
	if valuesRepeat(v.core) {
		patterns = patterns[:1] // the others need to know which write a read observed
	}
	for _, pattern := range patterns {
		if text := pattern(); text != "" {
			return text
		}
	}
	parts := lists.Join(v.core, "; ", describe)
	return fmt.Sprintf("these %d operations have no linearization: %s", len(v.core), parts)
}

// refusedExpectedText explains a swap that [refusesExpected].
func refusedExpectedText(op histories.Operation) string {
	return fmt.Sprintf("compare-and-swap at %s by process %s was refused although it found the expected value %s",
		checkers.Clock(op.Call), formatProcess(op), formatValue(op.Output))
}

// valuesRepeat reports whether a value was written more than once. Deletes do not count.
func valuesRepeat(operations []histories.Operation) bool {
	written := make(map[int64]bool)
	for _, op := range operations {
		value, ok := writtenValue(op)
		if ok && written[value] && !isDelete(op) {
			return true
		}
		written[value] = written[value] || ok
	}
	return false
}

// neverWritten: an operation observed a value that was never written, not written yet, or written by
// an operation that definitely failed.
func (v *registerViolation) neverWritten() string {
	for _, op := range v.core {
		value, observed := observedValue(op)
		if !observed || op.Type != histories.OK && !op.Refused {
			continue
		}
		write, state := v.writeOf(value)
		switch {
		case state == unwritten && op.Refused && wouldWrite(op, value):
			v.anomaly, v.subject = checkers.RefusedApplied, op
			return fmt.Sprintf("%s, a value that no other operation writes: the refused operation took effect%s",
				clause(op), sentAgain(op))
		case state == unwritten:
			v.anomaly, v.subject = checkers.UnwrittenValue, op
			return fmt.Sprintf("%s, but no operation writes %d", clause(op), value)
		case state == failed:
			v.anomaly, v.subject = checkers.AbortedRead, op
			reason := ""
			if write.Error != "" {
				reason = " (" + write.Error + ")"
			}
			return fmt.Sprintf("an aborted read: %s, but %s definitely failed%s", clause(op), describe(write), reason)
		case write.Invoked > op.Returned:
			v.anomaly, v.subject = checkers.UnwrittenValue, op
			return fmt.Sprintf("%s, before %s started", clause(op), describe(write))
		}
	}
	return ""
}

// wouldWrite reports whether a refused compare-and-swap was to write a value.
func wouldWrite(op histories.Operation, value int64) bool {
	request, ok := registerRequest(op.F, op.Input)
	return ok && op.F == "cas" && request.Value == value
}

func sentAgain(op histories.Operation) string {
	if op.Attempts < 2 {
		return ""
	}
	return fmt.Sprintf(" (the request was sent %d times)", op.Attempts)
}

type writeState int

const (
	unwritten writeState = iota // no write of the value was invoked
	failed                      // every write of it definitely failed
	possible                    // one took effect, or may have
)

// writeOf returns the operation that writes a value, if there is one.
func (v *registerViolation) writeOf(value int64) (write histories.Operation, state writeState) {
	for _, op := range v.all {
		written, writes := writtenValue(op)
		if !writes || written != value {
			continue
		}
		if op.Type != histories.Fail {
			return op, possible
		}
		write, state = op, failed
	}
	return write, state
}

// twoSwaps: two compare-and-swaps replaced the same value.
func (v *registerViolation) twoSwaps() string {
	swaps := make(map[int64]histories.Operation)
	for _, op := range v.core {
		from, swap := expectedValue(op)
		if !swap || op.Type != histories.OK {
			continue
		}
		if other, twice := swaps[from]; twice {
			v.anomaly, v.subject = checkers.DoubleSwap, op
			once := ""
			if v.writers(&block{value: from}) == 1 {
				once = ", although that value was written only once"
			}
			return fmt.Sprintf("two compare-and-swaps from %d both succeeded%s: %s and %s",
				from, once, describe(other), describe(op))
		}
		swaps[from] = op
	}
	return ""
}

// A value's block is its write and all operations that observed the value. Where each value is written
// once, a linearization has the blocks one after the other. So if an operation of block A ended before
// one of block B started, all of A precedes all of B. If B must precede A, too, there is no
// linearization.

// block is a value of the register with the operations that wrote or observed it.
type block struct {
	name    string // the value as text
	initial bool   // the register before the first write; precedes every other block
	value   int64
	members []histories.Operation
}

func (v *registerViolation) blocks() []*block {
	byName := make(map[string]*block)
	var blocks []*block
	add := func(value histories.Value, op histories.Operation) {
		b := byName[value.String()]
		if b == nil {
			n, ok := value.Int()
			b = &block{name: value.String(), initial: !ok, value: n}
			byName[b.name] = b
			blocks = append(blocks, b)
		}
		b.members = append(b.members, op)
	}
	for _, op := range v.core {
		if value, ok := writtenValue(op); ok {
			add(histories.Int(value), op)
		}
		if value, ok := observedValue(op); ok {
			add(histories.Int(value), op)
		} else if observes(op) && op.Output.IsNil() {
			add(histories.Nil, op)
		}
	}
	return blocks
}

// conflict is two blocks of which each must precede the other.
type conflict struct {
	old, new *block
	// of old, ended before next, of new, started; nil where old is known to precede new otherwise
	first, next  *histories.Operation
	between      *histories.Operation // of new, ended before again started
	again        histories.Operation  // of old
	swappedFirst bool                 // a compare-and-swap replaced old by new
}

func (v *registerViolation) wrongOrder() string {
	c := v.conflict()
	if c == nil {
		return ""
	}
	if v.subject = c.again; observes(c.again) {
		v.anomaly = checkers.StaleRead // unless a pattern knows more
	}
	for _, pattern := range []func(*conflict) string{v.cause, v.oppositeOrders} {
		if text := pattern(c); text != "" {
			return text
		}
	}
	return c.fact() + v.describeLater(c)
}

// conflict returns the two conflicting blocks whose conflict arises last: there the history became
// non-linearizable.
func (v *registerViolation) conflict() *conflict {
	var latest *conflict
	blocks := v.blocks()
	for _, a := range blocks {
		for _, b := range blocks {
			if a == b || b.initial {
				continue
			}
			c := &conflict{old: a, new: b, swappedFirst: v.swapped(a, b)}
			first, next := endsFirst(a.members), startsLast(b.members)
			if !a.initial && !c.swappedFirst {
				if end(first) > start(next) {
					continue
				}
				c.first, c.next = &first, &next
			}
			between := endsFirst(b.members)
			c.between, c.again = &between, startsLast(a.members)
			if end(between) > start(c.again) {
				continue
			}
			if latest == nil || c.again.Invoked > latest.again.Invoked {
				latest = c
			}
		}
	}
	return latest
}

// swapped reports whether a chain of compare-and-swaps in the core leads from a to b.
func (v *registerViolation) swapped(a, b *block) bool {
	if a.initial {
		return false
	}
	value := b.value
	for range v.core {
		i := slices.IndexFunc(v.core, func(op histories.Operation) bool {
			written, ok := writtenValue(op)
			return ok && written == value && op.F == "cas"
		})
		if i < 0 {
			return false
		}
		if value, _ = expectedValue(v.core[i]); value == a.value {
			return true
		}
	}
	return false
}

func endsFirst(operations []histories.Operation) histories.Operation {
	return slices.MinFunc(operations, func(a, b histories.Operation) int { return end(a) - end(b) })
}

// end returns the event by which an operation had taken effect. An indeterminate one may take effect later.
func end(op histories.Operation) int {
	if op.Type == histories.Info {
		return math.MaxInt
	}
	return op.Returned
}

func startsLast(operations []histories.Operation) histories.Operation {
	return slices.MaxFunc(operations, func(a, b histories.Operation) int { return start(a) - start(b) })
}

// start returns the first event at which an operation can have taken effect. A read that may be stale
// can return the value of any earlier time.
func start(op histories.Operation) int {
	if op.Stale {
		return -1
	}
	return op.Invoked
}

// fact names the operation that observed the old value, and why the new value was written before.
func (c *conflict) fact() string {
	text := fmt.Sprintf("%s, but %s had completed before", clause(c.again), describe(*c.between))
	switch {
	case c.old.initial:
	case c.swappedFirst:
		text += fmt.Sprintf("; %s is newer, since it replaced %s by compare-and-swap", c.new.name, c.old.name)
	default:
		text += fmt.Sprintf("; %s is newer, since %s ended before %s started",
			c.new.name, describe(*c.first), describe(*c.next))
	}
	return text
}

// oppositeOrders: some clients observed A and then B, others B and then A.
func (v *registerViolation) oppositeOrders(c *conflict) string {
	if c.first == nil || c.first.F != "read" || c.next.F != "read" || c.between.F != "read" || c.again.F != "read" ||
		c.between.Invoked == c.next.Invoked {
		return ""
	}
	v.anomaly = checkers.OppositeOrders
	return fmt.Sprintf("two writes were observed in opposite orders: %s, then %s by %s and %s, but %s, then %s by "+
		"%s and %s",
		c.old.name, c.new.name, describe(*c.first), describe(*c.next), c.new.name, c.old.name,
		describe(*c.between), describe(c.again))
}

// clause returns what an operation did, as the main clause of a sentence.
func clause(op histories.Operation) string {
	who := fmt.Sprintf("at %s by process %s", checkers.Clock(op.Call), formatProcess(op))
	expected, swap := expectedValue(op)
	switch {
	case op.IsInitial():
		return fmt.Sprintf("the initial value %s", op.Input)
	case op.Refused:
		pair, _ := op.Input.Ints()
		return fmt.Sprintf("compare-and-swap %s from %d was refused because it found %s",
			who, pair[0], formatFound(op.Output))
	case op.F == "read" && op.Output.IsNil():
		return fmt.Sprintf("read %s returned nothing, as if never written", who)
	case op.F == "read":
		return fmt.Sprintf("read %s returned %s", who, formatValue(op.Output))
	case isDelete(op) && op.Input.IsNil():
		return "delete " + who
	case swap:
		replacement, _ := writtenValue(op)
		return fmt.Sprintf("compare-and-swap %s replaced %d by %d", who, expected, replacement)
	default:
		return fmt.Sprintf("%s %s of %s", op.F, who, op.Input)
	}
}

// describe returns a noun phrase for an operation, with what identifies it in the history.
func describe(op histories.Operation) string {
	expected, swap := expectedValue(op)
	switch x, isExchange := op.Exchange(); {
	case isExchange:
		return fmt.Sprintf("%s (%s)", words.SafeLine(x.String(), maxExchangeText), formatContext(op))
	case op.Refused:
		name := op.F
		if pair, ok := op.Input.Ints(); ok && op.F == "cas" && len(pair) == 2 {
			name = fmt.Sprintf("compare-and-swap from %d", pair[0])
		}
		return fmt.Sprintf("the refused %s that found %s (%s)", name, formatFound(op.Output), formatContext(op))
	case op.F == "read" && op.Output.IsNil():
		return fmt.Sprintf("the read of nothing (%s)", formatContext(op))
	case op.F == "read":
		return fmt.Sprintf("the read of %s (%s)", formatValue(op.Output), formatContext(op))
	case op.Type == histories.OK && !op.Output.Equal(op.Input) && !op.Output.IsNil():
		return fmt.Sprintf("the %s that returned %s (%s)", describeRequest(op), formatValue(op.Output), formatContext(op))
	case swap:
		replacement, _ := writtenValue(op)
		return fmt.Sprintf("the compare-and-swap from %d to %d (%s)", expected, replacement, formatContext(op))
	default:
		return fmt.Sprintf("the %s (%s)", describeRequest(op), formatContext(op))
	}
}

// describeRequest returns an operation's name with its argument.
func describeRequest(op histories.Operation) string {
	if op.Input.IsNil() {
		return op.F
	}
	return op.F + " of " + formatValue(op.Input)
}

// formatFound writes what a refused compare-and-swap found.
func formatFound(found histories.Value) string {
	if found.IsNil() {
		return "nothing"
	}
	if _, unreported := found.Ints(); unreported {
		return "another value"
	}
	return found.String()
}

// formatValue writes a value, and of a long list both ends.
func formatValue(v histories.Value) string {
	const shown = 3     // at either end
	const maxText = 200 // characters
	if _, single := v.Int(); single {
		text := v.String()
		if start := fmt.Sprintf("%.*s", maxText, text); start != text {
			return start + "…"
		}
		return text
	}
	list, _ := v.Ints()
	if len(list) <= 3*shown {
		return v.String()
	}
	first, last := histories.Ints(list[:shown]...).String(), histories.Ints(list[len(list)-shown:]...).String()
	return fmt.Sprintf("%d elements, %s … %s", len(list), strings.TrimSuffix(first, "]"), strings.TrimPrefix(last, "["))
}

// formatContext writes the process, the node and the time of an operation.
func formatContext(op histories.Operation) string {
	if op.IsInitial() {
		return "the initial value"
	}
	text := fmt.Sprintf("process %s, %s", formatProcess(op), formatInterval(op))
	if op.Type == histories.Info {
		text += ", indeterminate"
	}
	return text
}

func formatProcess(op histories.Operation) string {
	if op.Node == "" {
		return fmt.Sprint(op.Process)
	}
	return fmt.Sprintf("%d on %s", op.Process, op.Node)
}

func formatInterval(op histories.Operation) string {
	if op.Return == histories.Forever {
		return "from " + checkers.Clock(op.Call)
	}
	return fmt.Sprintf("%.3f–%s", op.Call.Seconds(), checkers.Clock(op.Return))
}
