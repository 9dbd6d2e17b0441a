package watches

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/capsize-raft/capsize/histories"
)

// This file finds a request for each change that a watcher has received. Deletions have no unique values, and a request
// may have no revision, so that is a matching of revisions with the intervals in which the requests took effect.

// request is an operation that has asked for an effect.
type request struct {
	op          *histories.Operation
	first, last int64 // the revisions that its change can have; 0: not known yet
}

// timeline has the confirmed changes, whose revisions bound those of other requests.
type timeline struct {
	highest []mark // by completion: the highest revision so far
	lowest  []mark // by invocation: the lowest revision that a write from there on has made
}

// mark is a revision at an event of the history.
type mark struct {
	event    int
	revision int64
}

func newTimeline(changes map[changeID]change) timeline {
	var t timeline
	for at, c := range changes {
		t.highest = append(t.highest, mark{c.source.Returned, at.revision})
		if c.source.Revision == at.revision { // a read confirms a change that was made before it
			t.lowest = append(t.lowest, mark{c.source.Invoked, at.revision})
		}
	}
	byEvent := func(a, b mark) int { return cmp.Compare(a.event, b.event) }
	slices.SortFunc(t.highest, byEvent)
	slices.SortFunc(t.lowest, byEvent)
	for i := 1; i < len(t.highest); i++ {
		t.highest[i].revision = max(t.highest[i].revision, t.highest[i-1].revision)
	}
	for i := len(t.lowest) - 2; i >= 0; i-- {
		t.lowest[i].revision = min(t.lowest[i].revision, t.lowest[i+1].revision)
	}
	return t
}

// bounds returns the first and the last revision at which an operation can have taken effect.
func (t timeline) bounds(op *histories.Operation) (first, last int64) {
	before := sort.Search(len(t.highest), func(i int) bool { return t.highest[i].event > op.Invoked })
	if before > 0 {
		first = t.highest[before-1].revision
	}
	after := sort.Search(len(t.lowest), func(i int) bool { return t.lowest[i].event > op.Returned })
	if op.Type != histories.OK || after == len(t.lowest) {
		return first, math.MaxInt64
	}
	return first, t.lowest[after].revision
}

// pending returns the requests that may have taken effect, sorted by their first possible revision.
func (t timeline) pending(requests []request) (possible []request) {
	for _, r := range requests {
		if r.first == 0 {
			r.first, r.last = t.bounds(r.op)
		}
		if r.op.Type != histories.Fail {
			possible = append(possible, r)
		}
	}
	slices.SortStableFunc(possible, func(a, b request) int { return cmp.Compare(a.first, b.first) })
	return possible
}

// matching assigns the requests for one effect to ascending revisions.
type matching struct {
	pending []request // cannot have the last revision yet
	open    []request // can have it, and have no change
	// earliest is the first invocation of the requests that are not pending any more.
	earliest int
}

// take reports whether a request is left for a revision. It uses the one that ends first, which leaves the most for
// later revisions.
func (m *matching) take(revision int64) bool {
	for len(m.pending) > 0 && m.pending[0].first <= revision {
		m.earliest = min(m.earliest, m.pending[0].op.Invoked)
		m.open = append(m.open, m.pending[0])
		m.pending = m.pending[1:]
	}
	slices.SortFunc(m.open, func(a, b request) int { return cmp.Compare(a.last, b.last) })
	at := slices.IndexFunc(m.open, func(r request) bool { return r.last >= revision })
	if at < 0 {
		m.open = nil
		return false
	}
	m.open = m.open[at+1:]
	return true
}

// checkRequested checks that each received change has a request of its own.
func (l *Log) checkRequested(received map[changeID]change, confirmed timeline) {
	matchings := make(map[effect]*matching)
	matched := make(map[effect]changeID) // the last change that has got a request
	for _, at := range sortedIDs(received) {
		c := received[at]
		m := matchings[c.effect]
		if m == nil {
			m = &matching{pending: confirmed.pending(l.requests[c.effect]), earliest: math.MaxInt}
			matchings[c.effect] = m
		}
		requested := m.take(at.revision)
		before, again := matched[c.effect]
		switch {
		case requested && m.earliest < c.source.Returned:
			matched[c.effect] = at
		case again && !c.deleted:
			l.found.Add("duplicate change", []histories.Operation{*received[before].source, *c.source},
				"the write of %d to %s is reported for revision %d (item %s) and for revision %d (item %s)",
				c.value, l.space, before.revision, before.key, at.revision, at.key)
		default:
			l.reportUnexpected(at.revision, c)
		}
	}
}

// reportUnexpected explains why no request has made a change.
func (l *Log) reportUnexpected(revision int64, c change) {
	requests := l.requests[c.effect]
	core := []histories.Operation{*c.source}
	why := fmt.Sprint("but no request of a client can have done that at revision ", revision)
	switch {
	case len(requests) == 0:
		why = "which no client did"
	case requests[0].op.Invoked > c.source.Returned:
		core = append(core, *requests[0].op)
		why = "before the write started"
	case len(requests) == 1 && requests[0].op.Type == histories.Fail:
		core = slices.Insert(core, 0, *requests[0].op)
		why = fmt.Sprint("but that write definitely failed: ", requests[0].op.Error)
	}
	l.found.Add("unexpected change", core, "%s reports that %s was %s, %s", c.reporter(), l.name(c.key), c.effect, why)
}
