package oracle

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// truth is the verdict of an oracle.
type truth string

const (
	correct   truth = "correct"
	violation truth = "a violation"
	// undecidable means that an answer is wrong, but that the adapter or an early end of the test may be to blame. Any
	// verdict but valid fits.
	undecidable truth = "undecidable"
)

// correctIf returns the truth of a history that must have a property.
func correctIf(holds bool) truth {
	if holds {
		return correct
	}
	return violation
}

// ordering reports whether a model of consistency demands that a takes effect before b.
type ordering func(a, b *operation) bool

// inRealTime is the ordering of linearizability. A stale read may take effect at any time before its end.
func inRealTime(a, b *operation) bool { return a.precedes(b) && !b.isStale }

func inEachProcess(a, b *operation) bool { return a.process == b.process && inRealTime(a, b) }

func inAnyOrder(_, _ *operation) bool { return false }

// hasOrder tries all orders of the operations that the ordering allows, and reports whether step accepts one of them.
// It leaves out the operations that have failed, and tries each indeterminate one with and without its effect.
func hasOrder[S any](h history, before ordering, start S, step func(S, *operation) (S, bool)) bool {
	h = h.where(func(op *operation) bool { return op.outcome != failed })
	var required uint64
	earlier := make([]uint64, len(h))
	for i, op := range h {
		if op.outcome != info {
			required |= 1 << i
		}
		for j, other := range h {
			if before(other, op) {
				earlier[i] |= 1 << j
			}
		}
	}
	var search func(state S, done uint64) bool
	search = func(state S, done uint64) bool {
		if required&^done == 0 {
			return true
		}
		for i, op := range h {
			if done&(1<<i) != 0 || earlier[i]&^done != 0 {
				continue
			}
			if next, fits := step(state, op); fits && search(next, done|1<<i) {
				return true
			}
		}
		return false
	}
	return search(start, 0)
}

// contents has the integers that each key holds. It is never modified.
type contents map[string][]int64

func (c contents) with(key string, values ...int64) contents {
	next := contents{}
	maps.Copy(next, c)
	next[key] = slices.Clone(values)
	return next
}

// first returns the first integer of a key, or nothing.
func (c contents) first(key string) histories.Value {
	if len(c[key]) == 0 {
		return histories.Nil
	}
	return histories.Int(c[key][0])
}

// object is the sequential specification of a data type, as docs/client-programs.md gives it.
type object struct {
	apply func(contents, *operation) (contents, answer)
	// returns names the operations whose answer has a result, and conditional those that claim something by a refusal.
	returns, conditional []string
	// isSame compares a result with the right one. If it is nil, they must be equal, and nothing is the empty list.
	isSame func(got, want histories.Value) bool
}

// step applies an operation, and reports whether its answer is the right one.
func (o object) step(c contents, op *operation) (contents, bool) {
	if op.outcome == refused && !slices.Contains(o.conditional, op.f) {
		return c, true
	}
	next, want := o.apply(c, op)
	switch {
	case op.outcome == info:
		return next, true
	case op.outcome != want.outcome:
		return c, false
	case op.outcome == refused:
		return c, !op.hasFound || !want.hasFound || op.value.Equal(want.value)
	case !slices.Contains(o.returns, op.f):
		return next, true
	case o.isSame != nil:
		return next, o.isSame(op.value, want.value)
	}
	return next, isSameValue(op.value, want.value)
}

func isSameValue(a, b histories.Value) bool { return a.Equal(b) || isEmpty(a) && isEmpty(b) }

func isEmpty(v histories.Value) bool { return v.IsNil() || v.Equal(histories.Ints()) }

// judge returns the oracle that demands an order of all operations.
func (o object) judge(before ordering) func(history) truth {
	return func(h history) truth { return correctIf(hasOrder(h, before, contents{}, o.step)) }
}

// store is a correct system of some objects. It numbers its changes as etcd does, but leaves room between the numbers.
type store struct {
	object
	random  *rand.Rand
	request func(s *store) *operation
	final   func(key string) *operation
	keys    []string

	reportsRevisions, reportsFound bool

	versions  []version // the oldest first
	revision  int64
	lastValue int64
}

// version is the store after some change, with the revision of the last change of each key.
type version struct {
	contents  contents
	revisions map[string]int64
}

// storeOf returns the constructor of a store whose keys are read at the end with the operation "read".
func storeOf(o object, prefix string, request func(*store) *operation) func(*rand.Rand) system {
	return func(random *rand.Rand) system { return newStore(o, random, prefix, request) }
}

func newStore(o object, random *rand.Rand, prefix string, request func(*store) *operation) *store {
	return &store{
		object: o, random: random, request: request,
		final:            func(key string) *operation { return &operation{f: "read", key: key} },
		keys:             []string{prefix + "1", prefix + "2"}[:pick(random, 1, 1, 2)],
		reportsRevisions: random.IntN(2) == 0,
		reportsFound:     random.IntN(3) > 0,
		versions:         []version{{revisions: map[string]int64{}}},
	}
}

// newValue returns a value that no request has had.
func (s *store) newValue() int64 {
	s.lastValue++
	return s.lastValue
}

func (s *store) next(int) *operation {
	op := s.request(s)
	op.key = pick(s.random, s.keys...)
	return op
}

func (s *store) execute(op *operation) answer {
	seen := s.versions[len(s.versions)-1]
	if op.isStale {
		seen = pick(s.random, s.versions...)
	}
	next, a := s.apply(seen.contents, op)
	switch {
	case !slices.Equal(next[op.key], seen.contents[op.key]) || op.f == "txn":
		s.revision += 10
		revisions := maps.Clone(seen.revisions)
		revisions[op.key] = s.revision
		s.versions = append(s.versions, version{next, revisions})
		a.revision = s.revision
	case len(next[op.key]) > 0 && !strings.HasPrefix(op.f, "delete"): // which has none unless it removes something
		a.revision = seen.revisions[op.key]
	}
	if a.outcome == refused && !(s.reportsFound && a.hasFound) {
		return answer{outcome: refused}
	}
	if !s.reportsRevisions {
		a.revision = 0
	}
	return a
}

func (s *store) finalReads() (reads []*operation) {
	for _, key := range s.keys {
		reads = append(reads, s.final(key))
	}
	return reads
}

// result returns the answer of an operation that has succeeded.
func result(value histories.Value) answer { return answer{outcome: ok, value: value} }

var done = answer{outcome: ok}
