// Package watches compares what watchers have received with what clients have written.
//
// A checker passes the operations on some keys to a [Log], which reports a violation unless each watch has returned
// every change between its two revisions, once and in order, and no change that no client made. A change is a
// [histories.Micro] with the function "put" or "delete", a key, an integer value and a revision.
package watches

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Received is the name under which a [Log] counts the changes that it has checked.
const Received = "changes received by watchers"

// Log is what a history says about the changes of some keys. It must get the operations in the order of their
// invocations.
type Log struct {
	found    *checkers.Findings
	space    string
	changes  map[changeID]change
	requests map[effect][]request
	watches  []watch
}

// changeID identifies a change: the changes of one command have the same revision.
type changeID struct {
	revision int64
	key      string
}

// effect is what a change does.
type effect struct {
	key     string
	deleted bool
	value   int64
}

func effectOf(m histories.Micro) effect {
	if m.F == "delete" {
		return effect{key: m.Key, deleted: true}
	}
	value, _ := m.Value.Int()
	return effect{key: m.Key, value: value}
}

func (e effect) String() string {
	if e.deleted {
		return "deleted"
	}
	return fmt.Sprintf("set to %d", e.value)
}

// change is an effect with the operation that has reported it.
type change struct {
	effect
	source  *histories.Operation
	watched bool // the source is a watch
}

// reporter describes the source.
func (c change) reporter() string {
	if c.watched {
		return describe(c.source)
	}
	return fmt.Sprintf("the response to process %d%s", c.source.Process, checkers.On(*c.source))
}

func describe(watch *histories.Operation) string {
	return fmt.Sprintf("the watch of process %d%s", watch.Process, checkers.On(*watch))
}

// watch is one answer to a watcher.
type watch struct {
	*histories.Operation
	after  int64
	covers func(key string) bool
}

// NewLog returns a log that adds its violations to found. Their explanations call the keys the items of a space.
func NewLog(found *checkers.Findings, space string) *Log {
	return &Log{found: found, space: space, changes: make(map[changeID]change), requests: make(map[effect][]request)}
}

func (l *Log) name(key string) string { return "item " + key + " of " + l.space }

// Requested adds a change that an operation has asked for, whatever its outcome. If the change has a revision, it can
// have happened only there.
func (l *Log) Requested(op *histories.Operation, m histories.Micro) {
	e := effectOf(m)
	l.requests[e] = append(l.requests[e], request{op: op, first: m.Revision, last: m.Revision})
}

// Confirmed adds a change that has happened according to the response to a write or a read.
func (l *Log) Confirmed(op *histories.Operation, m histories.Micro) {
	l.record(m.Revision, change{effect: effectOf(m), source: op})
}

// Watched adds a successful watch of the keys that covers accepts. Its output has the changes after a revision, up to
// the revision of the operation.
func (l *Log) Watched(op *histories.Operation, after int64, covers func(key string) bool) {
	l.watches = append(l.watches, watch{op, after, covers})
}

// Check reports the violations. It is called once, after the last operation.
func (l *Log) Check() {
	confirmed := newTimeline(l.changes)
	received := make(map[changeID]change) // by the watch that returned first
	for _, w := range l.watches {
		l.checkOrder(w, received)
	}
	l.checkRequested(received, confirmed)
	order := sortedIDs(l.changes)
	for _, w := range l.watches {
		l.checkComplete(w, order)
	}
}

func sortedIDs(changes map[changeID]change) []changeID {
	return slices.SortedFunc(maps.Keys(changes), func(a, b changeID) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.key, b.key))
	})
}

// record adds a reported change, and compares it with an earlier report of the same change.
func (l *Log) record(revision int64, c change) {
	at := changeID{revision, c.key}
	before, known := l.changes[at]
	switch {
	case !known:
		l.changes[at] = c
	case before.effect != c.effect:
		l.found.Add("contradiction", []histories.Operation{*before.source, *c.source},
			"%s reports that %s was %s at revision %d, but %s reports that it was %s",
			before.reporter(), l.name(c.key), before.effect, revision, c.reporter(), c.effect)
	}
}

// checkOrder checks the keys and the revisions in the result of a watch, and adds its changes to received.
func (l *Log) checkOrder(w watch, received map[changeID]change) {
	report := func(kind, format string, args ...any) {
		l.found.Add(kind, []histories.Operation{*w.Operation}, "%s returned %s", describe(w.Operation),
			fmt.Sprintf(format, args...))
	}
	if w.Revision != 0 && w.Revision < w.after {
		report("watch went back", "the changes of %s up to revision %d, but the request was for changes after %d",
			l.space, w.Revision, w.after)
	}
	list, _ := w.Output.Micros()
	l.found.Count(Received, len(list))
	seen := make(map[changeID]bool)
	last := w.after
	for _, m := range list {
		at := changeID{m.Revision, m.Key}
		switch {
		case !w.covers(m.Key):
			report("change of another key", "revision %d of the key %q, which it does not watch", m.Revision, m.Key)
			continue
		case m.Revision <= w.after || m.Revision > w.Revision:
			report("change out of bounds", "revision %d of %s, outside the range from after %d up to %d",
				m.Revision, l.space, w.after, w.Revision)
		case m.Revision < last:
			report("changes out of order", "revision %d of %s after revision %d", m.Revision, l.space, last)
		case seen[at]:
			report("duplicate change", "the change of %s at revision %d twice", l.name(m.Key), m.Revision)
		}
		last = max(last, m.Revision)
		seen[at] = true
		c := change{effect: effectOf(m), source: w.Operation, watched: true}
		l.record(m.Revision, c)
		if first, known := received[at]; !known || w.Returned < first.source.Returned {
			received[at] = c
		}
	}
}

// checkComplete looks for changes that a watch omitted, although it returned a later one or a later revision.
func (l *Log) checkComplete(w watch, order []changeID) {
	byRevision := func(at changeID, revision int64) int { return cmp.Compare(at.revision, revision) }
	from, _ := slices.BinarySearchFunc(order, w.after+1, byRevision)
	to, _ := slices.BinarySearchFunc(order, w.Revision+1, byRevision)
	list, _ := w.Output.Micros()
	returned := make(map[changeID]bool, len(list))
	for _, m := range list {
		returned[changeID{m.Revision, m.Key}] = true
	}
	for _, at := range order[from:max(from, to)] {
		if returned[at] || !w.covers(at.key) {
			continue
		}
		c := l.changes[at]
		l.found.Add("missed change", []histories.Operation{*c.source, *w.Operation},
			"%s returned the changes of %s after revision %d up to %d, without the one of item %s, which was %s at "+
				"revision %d according to %s",
			describe(w.Operation), l.space, w.after, w.Revision, at.key, c.effect, at.revision, c.reporter())
		return
	}
}
