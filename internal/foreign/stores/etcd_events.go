package stores

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// This file compares the events that watchers have received with the changes that the model derives for a revision.

// effect is what a change does to a key.
type effect struct {
	key     string
	deleted bool
	value   int64
}

func (e effect) String() string {
	if e.deleted {
		return "the deletion of " + e.key
	}
	return fmt.Sprintf("the put of %s = %s", e.key, histories.Int(e.value))
}

// change is an effect with the entry that it replaced, which is the zero value if the key was missing.
type change struct {
	effect
	previous entry
}

// event is a change as a watcher has received it.
type event struct {
	effect
	creates  *bool  // nil: not reported
	previous *entry // likewise
	response *histories.Operation
}

// stream is what one watch has received.
type stream struct {
	covers      func(key string) bool
	after, upTo int64
	responses   []*histories.Operation
	events      map[int64][]event // by revision
}

// watched is what all watches have received.
type watched struct {
	streams   []*stream
	events    map[int64][]event  // by revision: each effect once
	revisions map[effect][]int64 // at which an effect was received
	last      int64              // the highest revision of an event
}

func watchedIn(operations []histories.Operation) *watched {
	w := &watched{events: make(map[int64][]event), revisions: make(map[effect][]int64)}
	byProcess := make(map[int]*stream)
	for i := range operations {
		op := &operations[i]
		request, _ := op.Input.Micros()
		if op.F != etcdWatch || op.Type != histories.OK || len(request) != 1 {
			continue
		}
		s := byProcess[op.Process]
		if s == nil {
			s = &stream{covers: keysOf(request[0]), after: request[0].Revision, events: make(map[int64][]event)}
			byProcess[op.Process] = s
			w.streams = append(w.streams, s)
		}
		s.add(op)
	}
	for _, s := range w.streams {
		for revision, events := range s.events {
			for _, e := range events {
				w.add(revision, e)
			}
		}
	}
	return w
}

func (w *watched) add(revision int64, e event) {
	w.last = max(w.last, revision)
	if !slices.ContainsFunc(w.events[revision], func(other event) bool { return other.effect == e.effect }) {
		w.events[revision] = append(w.events[revision], e)
		w.revisions[e.effect] = append(w.revisions[e.effect], revision)
	}
}

// add takes the next response. The details of an event follow it.
func (s *stream) add(response *histories.Operation) {
	s.responses = append(s.responses, response)
	s.upTo = max(s.upTo, response.Revision)
	results, _ := response.Output.Micros()
	for _, m := range results {
		value, _ := m.Value.Int()
		fields, _ := m.Value.Ints()
		events := s.events[m.Revision]
		switch {
		case isChange(m):
			s.events[m.Revision] = append(events, event{effect: effect{m.Key, m.F == "delete", value}, response: response})
		case len(events) == 0:
		case m.F == "creates":
			events[len(events)-1].creates = new(value == 1)
		case m.F == "previous" && len(fields) == 3:
			events[len(events)-1].previous = &entry{key: m.Key, value: fields[0], revision: fields[1], version: fields[2]}
		}
	}
}

func isChange(m histories.Micro) bool { return m.F == "put" || m.F == "delete" }

// mismatch is a difference between a watch and the model.
type mismatch struct {
	kind     string
	response *histories.Operation
	// text describes it. It is a function because a search meets many mismatches, and reports none.
	text func() string
}

func newMismatch(kind string, response *histories.Operation, revision int64, format string, args ...any) *mismatch {
	return &mismatch{kind, response, func() string {
		return fmt.Sprintf("at revision %d, the watch of process %d%s %s", revision, response.Process,
			checkers.On(*response), fmt.Sprintf(format, args...))
	}}
}

// compare returns the first difference between the events of a revision and the changes that have led to it, or nil.
func (w *watched) compare(s *store) *mismatch {
	for _, stream := range w.streams {
		if stream.after < s.revision && s.revision <= stream.upTo {
			if m := stream.compare(s); m != nil {
				return m
			}
		}
	}
	return nil
}

func (s *stream) compare(made *store) *mismatch {
	events := s.events[made.revision]
	changes := lists.Filter(made.changes, func(c change) bool { return s.covers(c.key) })
	for i, e := range events {
		at := slices.IndexFunc(changes, func(c change) bool { return c.effect == e.effect })
		switch {
		case at < 0:
			return unexpected(e, made.revision)
		case at != i && len(events) == len(changes) && !made.revoked:
			return newMismatch("changes out of order", e.response, made.revision,
				"reports %s in another place than the transaction has it", e.effect)
		}
		if m := e.compare(changes[at].previous, made.revision); m != nil {
			return m
		}
	}
	for _, c := range changes {
		if !slices.ContainsFunc(events, func(e event) bool { return e.effect == c.effect }) {
			at := slices.IndexFunc(s.responses, func(r *histories.Operation) bool { return r.Revision >= made.revision })
			return newMismatch("missed change", s.responses[at], made.revision,
				"lacks %s, although it has received everything up to revision %d", c.effect, s.responses[at].Revision)
		}
	}
	return nil
}

func unexpected(e event, revision int64) *mismatch {
	return newMismatch("unexpected change", e.response, revision,
		"reports %s, which no request can have made there", e.effect)
}

// compare checks what an event says about the entry before it. After a compaction, etcd may omit that entry.
func (e *event) compare(previous entry, revision int64) *mismatch {
	existed := previous.revision > 0
	switch p := e.previous; {
	case e.creates != nil && *e.creates == existed:
		return newMismatch("wrong previous value", e.response, revision,
			"reports %s with IsCreate %t, but before that the key had %s", e.effect, *e.creates, previous)
	case p == nil:
	case !existed || p.value != previous.value || cmp.Or(p.revision, previous.revision) != previous.revision ||
		cmp.Or(p.version, previous.version) != previous.version:
		return newMismatch("wrong previous value", e.response, revision,
			"reports %s with the PrevValue %s, but before that the key had %s", e.effect, *p, previous)
	}
	return nil
}

// firstAfter returns the first event beyond the last revision that the requests can reach, as a mismatch, or nil.
func (w *watched) firstAfter(last int64) *mismatch {
	for _, revision := range slices.Sorted(maps.Keys(w.events)) {
		if revision > last {
			return unexpected(w.events[revision][0], revision)
		}
	}
	return nil
}

// allows reports whether an unanswered request can have led to a state, as far as the events show that which were
// received. Puts has the number of requests for each put.
func (w *watched) allows(s *store, puts map[effect]int) bool {
	for _, e := range w.events[s.revision] {
		if !slices.ContainsFunc(s.changes, func(c change) bool { return c.effect == e.effect }) {
			return false
		}
	}
	return !slices.ContainsFunc(s.changes, func(c change) bool {
		revisions := w.revisions[c.effect]
		return puts[c.effect] == 1 && len(revisions) > 0 && !slices.Contains(revisions, s.revision)
	})
}
