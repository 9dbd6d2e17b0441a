package ranges

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// watchChecker checks the results of watches: every change between the requested revision and the
// returned one, each once, in order, equal for all watchers, and no change that no client made. A watch
// may be late; changes that it has not returned yet are not missing.
type watchChecker struct{}

// Name is "watch".
func (*watchChecker) Name() string { return "watch" }

const watchedChanges = "changes received by watchers"

// Check checks each space by itself.
func (*watchChecker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, watchedChanges)
	spaces := make(map[string]*space)
	var order []*space
	for _, op := range histories.Operations(run.History) {
		s := spaces[op.Key]
		if s == nil {
			s = &space{
				found: found, puts: make(map[int64]histories.Operation), changes: make(map[changeID]change),
				byValue: make(map[int64]changeID),
			}
			spaces[op.Key] = s
			order = append(order, s)
		}
		s.add(op)
	}
	for _, s := range order {
		s.check()
	}
	return found.Result()
}

// changeID identifies a change: the changes of one command have the same revision.
type changeID struct {
	revision int64
	item     string
}

// change is the new state of an item, with the operation that reported it.
type change struct {
	deleted bool
	value   int64
	source  histories.Operation
}

func (c change) String() string {
	if c.deleted {
		return "deleted"
	}
	return fmt.Sprintf("set to %d", c.value)
}

// space is the history of one space.
type space struct {
	found   *checkers.Findings
	puts    map[int64]histories.Operation // by value
	watches []histories.Operation
	changes map[changeID]change
	order   []changeID // of the changes, sorted
	byValue map[int64]changeID
}

func (s *space) add(op histories.Operation) {
	two, pair := op.Input.Ints()
	item, single := op.Input.Int()
	switch {
	case op.F == Watch && op.Type == histories.OK:
		s.watches = append(s.watches, op)
	case op.F == Put && pair && len(two) == 2:
		s.puts[two[1]] = op
		if op.Type == histories.OK && op.Revision > 0 {
			s.record(changeID{op.Revision, fmt.Sprint(two[0])}, change{value: two[1], source: op})
		}
	case op.F == Delete && single && op.Type == histories.OK && op.Revision > 0:
		s.record(changeID{op.Revision, fmt.Sprint(item)}, change{deleted: true, source: op})
	}
}

// record adds a reported change and compares it with an earlier report of the same change.
func (s *space) record(at changeID, c change) {
	before, known := s.changes[at]
	if !known {
		s.changes[at] = c
		return
	}
	if before.deleted != c.deleted || before.value != c.value {
		s.found.Add("contradiction", []histories.Operation{before.source, c.source},
			"%s reports that item %s of %s was %s at revision %d, but %s reports that it was %s",
			describeSource(before.source), at.item, c.source.Key, before, at.revision, describeSource(c.source), c)
	}
}

// describeSource describes the operation that reported a change.
func describeSource(op histories.Operation) string {
	if op.F == Watch {
		return fmt.Sprintf("the watch of process %d%s", op.Process, checkers.On(op))
	}
	return fmt.Sprintf("the response to process %d%s", op.Process, checkers.On(op))
}

func (s *space) check() {
	for _, w := range s.watches {
		s.checkChanges(w)
	}
	s.order = slices.SortedFunc(maps.Keys(s.changes), func(a, b changeID) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.item, b.item))
	})
	for _, w := range s.watches {
		s.checkComplete(w)
	}
}

// checkChanges checks each change in the result of a watch, and their order.
func (s *space) checkChanges(w histories.Operation) {
	after, _ := w.Input.Int()
	list, _ := w.Output.Micros()
	seen := make(map[changeID]bool)
	last := after
	if w.Revision != 0 && w.Revision < after {
		s.found.Add("watch went back", []histories.Operation{w},
			"%s returned the changes of %s up to revision %d, but the request was for changes after %d",
			describeSource(w), w.Key, w.Revision, after)
	}
	for _, m := range list {
		at := changeID{m.Revision, m.Key}
		switch {
		case m.Revision <= after || m.Revision > w.Revision:
			s.found.Add("change out of bounds", []histories.Operation{w},
				"%s returned revision %d of %s, outside the range from after %d up to %d",
				describeSource(w), m.Revision, w.Key, after, w.Revision)
		case m.Revision < last:
			s.found.Add("changes out of order", []histories.Operation{w},
				"%s returned revision %d of %s after revision %d", describeSource(w), m.Revision, w.Key, last)
		case seen[at]:
			s.found.Add("duplicate change", []histories.Operation{w},
				"%s returned the change of item %s of %s at revision %d twice",
				describeSource(w), m.Key, w.Key, m.Revision)
		}
		last = max(last, m.Revision)
		seen[at] = true
		value, _ := m.Value.Int()
		c := change{deleted: m.F == Delete, value: value, source: w}
		s.record(at, c)
		if !c.deleted {
			s.checkValue(at, c)
		}
		s.found.Count(watchedChanges, 1)
	}
}

// checkValue checks that a client wrote the value of a change.
func (s *space) checkValue(at changeID, c change) {
	put, known := s.puts[c.value]
	w := c.source
	switch {
	case !known:
		s.found.Add("unexpected change", []histories.Operation{w},
			"%s reports that item %s of %s was set to %d, which no client did",
			describeSource(w), at.item, w.Key, c.value)
	case put.Type == histories.Fail:
		s.found.Add("unexpected change", []histories.Operation{put, w},
			"%s reports that item %s of %s was set to %d, but that write definitely failed: %s",
			describeSource(w), at.item, w.Key, c.value, put.Error)
	case put.Invoked > w.Returned:
		s.found.Add("unexpected change", []histories.Operation{w, put},
			"%s reports that item %s of %s was set to %d, before the write started",
			describeSource(w), at.item, w.Key, c.value)
	}
	if before, again := s.byValue[c.value]; again && before != at {
		s.found.Add("duplicate change", []histories.Operation{s.changes[before].source, w},
			"the write of %[2]d to %[1]s is reported for revision %[3]d (item %[4]s) and for revision %[5]d (item %[6]s)",
			w.Key, c.value, before.revision, before.item, at.revision, at.item)
	}
	s.byValue[c.value] = at
}

// checkComplete looks for changes that a watch omitted, although it returned a later one or a later
// revision.
func (s *space) checkComplete(w histories.Operation) {
	after, _ := w.Input.Int()
	from, _ := slices.BinarySearchFunc(s.order, after+1, byRevision)
	to, _ := slices.BinarySearchFunc(s.order, w.Revision+1, byRevision)
	list, _ := w.Output.Micros()
	returned := make(map[changeID]bool, len(list))
	for _, m := range list {
		returned[changeID{m.Revision, m.Key}] = true
	}
	for _, at := range s.order[from:max(from, to)] {
		if !returned[at] {
			c := s.changes[at]
			s.found.Add("missed change", []histories.Operation{c.source, w},
				"%s returned the changes of %s after revision %d up to %d, without the one of item %s, which was %s at revision "+
					"%d according to %s",
				describeSource(w), w.Key, after, w.Revision, at.item, c, at.revision, describeSource(c.source))
			return
		}
	}
}

func byRevision(at changeID, revision int64) int { return cmp.Compare(at.revision, revision) }
