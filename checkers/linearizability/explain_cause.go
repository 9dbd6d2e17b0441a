package linearizability

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// That a read returned an older value than it must is a fact. The conflicting operations do not show the
// cause: a replica may lag, a write may be lost or applied again, or the replicas may have diverged. What
// later operations returned excludes some of these causes. The explanation names a cause only where one is
// left. Only a read after a wait excludes a replica that lags.

// laterValues are the values that operations observed after an old value had been observed again, until
// the next write started.
type laterValues struct {
	c     *conflict
	reads []histories.Operation // in order of invoke, from c.again on
	quiet bool                  // no write started until the end of the history
}

// valuesAfter returns what was observed after a conflict. Reads that may be stale prove nothing.
func (v *registerViolation) valuesAfter(c *conflict) *laterValues {
	later := &laterValues{c: c, quiet: true}
	next := slices.IndexFunc(v.all, func(op histories.Operation) bool {
		_, writes := writtenValue(op)
		return writes && op.Type != histories.Fail && op.Invoked > c.again.Invoked
	})
	before := v.all
	if next >= 0 {
		later.quiet, before = false, v.all[:next] // in order of invoke
	}
	for _, op := range before {
		if observes(op) && !foundUnreported(op) && !op.Stale &&
			(op.Invoked == c.again.Invoked || op.Invoked > c.again.Returned) {
			later.reads = append(later.reads, op)
		}
	}
	return later
}

// cause returns the explanation with the cause, or nothing where several causes are possible.
func (v *registerViolation) cause(c *conflict) string {
	if !v.showsCause(c) {
		return ""
	}
	fact := c.fact()
	if again, is := v.wroteAgain(c); is {
		write, _ := v.writeOf(c.old.value)
		v.anomaly, v.subject = checkers.AppliedTwice, write
		return fmt.Sprintf("%s reappeared after it had been overwritten: %s; %s", c.old.name, fact, again)
	}
	later := v.valuesAfter(c)
	newer, there := v.newerValue(later)
	switch {
	case there && later.quiet && v.diverged(later):
		v.anomaly = checkers.DivergedReplica
		v.lacking = v.stillOld(later)
		isAfterWait := func(op histories.Operation) bool { return v.lag.IsExceeded(c.again, op) }
		return fmt.Sprintf("a replica has diverged, because the last reads, more than %s later, returned %s: %s",
			consistency.Convergence, later.byNode(isAfterWait), fact)
	case there:
		overwritten := ""
		if value := newer.Output.String(); value != c.new.name {
			overwritten = fmt.Sprintf("%s had been overwritten by %s, and ", c.new.name, value)
		}
		return fmt.Sprintf("a stale read: %s; %sa later %s", fact, overwritten, clause(newer))
	case later.quiet && v.everywhere(later):
		write, _ := v.writeOf(c.new.value)
		v.anomaly, v.subject = checkers.LostWrite, write
		return v.reverted(later)
	}
	return ""
}

// showsCause reports whether later operations can reveal the cause of a conflict. A value that was written more than
// once may legally appear again.
func (v *registerViolation) showsCause(c *conflict) bool {
	return observes(c.again) && v.writers(c.old) <= 1 && v.writers(c.new) <= 1
}

// wroteAgain explains that the old value was written again, if its revision proves that.
func (v *registerViolation) wroteAgain(c *conflict) (text string, is bool) {
	replaced := v.revisionOf(c.new)
	write, state := v.writeOf(c.old.value)
	if c.old.initial || state != possible || replaced == 0 || c.again.Revision <= replaced {
		return "", false
	}
	sent := ""
	if write.Attempts > 1 {
		sent = fmt.Sprintf(", which was sent %d times,", write.Attempts)
	}
	return fmt.Sprintf("%s%s took effect twice: %s has revision %d, and %s had revision %d",
		describe(write), sent, c.old.name, c.again.Revision, c.new.name, replaced), true
}

// revisionOf returns the revision at which a value was written, by any operation that reported it; 0:
// not reported.
func (v *registerViolation) revisionOf(b *block) int64 {
	for _, op := range v.all {
		if value, writes := writtenValue(op); op.Revision > 0 && (op.Type == histories.OK && writes && value == b.value ||
			observes(op) && op.Output.String() == b.name) {
			return op.Revision
		}
	}
	return 0
}

// writers counts the operations that may have written a value.
func (v *registerViolation) writers(b *block) (n int) {
	for _, op := range v.all {
		if value, writes := writtenValue(op); writes && !b.initial && value == b.value && op.Type != histories.Fail {
			n++
		}
	}
	return n
}

// newerValue returns a later operation that observed the new value, or one written after it: so the new
// value was not lost, and nothing had replaced it.
func (v *registerViolation) newerValue(later *laterValues) (newer histories.Operation, is bool) {
	for _, op := range later.reads {
		if op.Invoked > later.c.again.Returned && v.newer(later.c, op.Output) {
			return op, true
		}
	}
	return newer, false
}

// newer reports whether a value is certainly newer than the old one, and was written before the old one
// was observed again.
func (v *registerViolation) newer(c *conflict, value histories.Value) bool {
	if name := value.String(); name == c.new.name || name == c.old.name {
		return name == c.new.name
	}
	n, written := value.Int()
	write, state := v.writeOf(n)
	if !written || state != possible || end(write) > c.again.Invoked {
		return false
	}
	return end(*c.between) < write.Invoked // it was written after c.new
}

// diverged reports whether one node still returned the old value after a wait, and another one a newer value.
func (v *registerViolation) diverged(later *laterValues) bool {
	var newer bool
	for node, op := range later.last() {
		if node != "" && v.lag.IsExceeded(later.c.again, op) {
			newer = newer || v.newer(later.c, op.Output)
		}
	}
	return newer && len(v.stillOld(later)) > 0
}

// stillOld returns the last read of each node that still returned the old value after a wait, sorted by node.
func (v *registerViolation) stillOld(later *laterValues) (reads []histories.Operation) {
	last := later.last()
	for _, node := range slices.Sorted(maps.Keys(last)) {
		op := last[node]
		if node != "" && v.lag.IsExceeded(later.c.again, op) && op.Output.String() == later.c.old.name {
			reads = append(reads, op)
		}
	}
	return reads
}

// last returns the last operation on each node.
func (l *laterValues) last() map[string]histories.Operation {
	last := make(map[string]histories.Operation)
	for _, op := range l.reads {
		last[op.Node] = op
	}
	return last
}

// byNode writes the last value that each node returned, if that operation counts: "5 on n1, n3 and 7 on n2".
func (l *laterValues) byNode(counts func(histories.Operation) bool) string {
	nodes := make(map[string][]string)
	last := l.last()
	maps.DeleteFunc(last, func(_ string, op histories.Operation) bool { return !counts(op) })
	for _, node := range slices.Sorted(maps.Keys(last)) {
		value := formatFound(last[node].Output)
		nodes[value] = append(nodes[value], node)
	}
	return lists.Join(slices.Sorted(maps.Keys(nodes)), " and ", func(value string) string {
		return fmt.Sprintf("%s on %s", value, strings.Join(nodes[value], ", "))
	})
}

// describeLater describes what was observed afterwards, where that does not decide the cause.
func (v *registerViolation) describeLater(c *conflict) string {
	text := ""
	if value, writes := writtenValue(*c.between); writes && value == c.new.value && !anyObserves(v.all, value) {
		text = "; no read ever returned " + c.new.name
	}
	later := v.valuesAfter(c)
	last := later.last()
	delete(last, "")
	if delete(last, c.again.Node); len(last) > 0 {
		isLater := func(op histories.Operation) bool { return op.Invoked != c.again.Invoked }
		text += "; later reads returned " + later.byNode(isLater)
	}
	return text
}

// everywhere reports whether all nodes returned the old value and no other, also after a wait.
func (v *registerViolation) everywhere(later *laterValues) bool {
	if slices.ContainsFunc(later.reads, func(op histories.Operation) bool {
		return op.Output.String() != later.c.old.name
	}) {
		return false
	}
	last := later.last()
	return v.each(func(node string) bool {
		read, answered := last[node]
		return answered && v.lag.IsExceeded(later.c.again, read)
	})
}

// reverted: no node has the new value any more. It was lost, or the old one was written again: without
// revisions nothing distinguishes the two.
func (v *registerViolation) reverted(later *laterValues) string {
	c := later.c
	text, older := c.fact(), "the older "+c.old.name
	if c.old.initial {
		older = formatFound(histories.Nil)
	}
	reads := slices.DeleteFunc(slices.Clone(later.reads), func(op histories.Operation) bool { return op.F != "read" })
	if value, writes := writtenValue(*c.between); writes && value == c.new.value && !anyObserves(v.all, value) &&
		len(reads) > 1 {
		readers := lists.Map(reads, func(op histories.Operation) string { return op.Node })
		slices.Sort(readers)
		text = fmt.Sprintf("%s was acknowledged and then lost: no read ever returned %s, and at least %d later reads, "+
			"on %s, returned %s; one of them is %s",
			describe(*c.between), c.new.name, len(reads), strings.Join(slices.Compact(readers), ", "), older, describe(c.again))
	} else {
		text += fmt.Sprintf("; %s was lost: %s returned %s afterwards", c.new.name, lists.And(v.nodes), older)
	}
	if write, state := v.writeOf(c.old.value); !c.old.initial && state == possible &&
		(c.again.Revision == 0 || v.revisionOf(c.new) == 0) {
		text += fmt.Sprintf(", unless %s took effect twice", describe(write))
	}
	return text
}
