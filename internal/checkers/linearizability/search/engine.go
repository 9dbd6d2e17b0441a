package search

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
)

// interval is the time from an operation's call to its end, both included.
type interval struct{ call, end int64 }

// states is the object whose operations are ordered. A state is a number. Equal states after the same
// set of operations have equal numbers, and a step that does not change the state does not change its
// number.
type states interface {
	// first returns the initial state.
	first() int32
	// step returns the state after an operation, and whether the operation is legal. set is the mark of
	// the operations in the order, including this one.
	step(state int32, operation int, set mark) (next int32, ok bool)
	// changesNothing reports whether an operation never changes a state.
	changesNothing(operation int) bool
	// bytes returns the estimated size of the states.
	bytes() int64
}

// looseEnds is implemented by states whose unfinished operations are optional. Such an operation is
// tried only if it changes the state, and if worth returns true.
type looseEnds interface {
	// placed is called when an operation was put next, taken when that was undone.
	placed(operation int)
	taken(operation int)
	// worth reports whether putting an unfinished operation next could help. It may be false only if
	// every order with the operation here implies another legal order without it, or with another one in
	// its position.
	worth(operation int) bool
}

// branching is implemented by states in which a step may have several results.
type branching interface {
	// alternatives returns the states for which the result of a step stands, or nil if it is a single one.
	alternatives(result int32) []int32
}

// The remaining operations are in two lists: the required ones as events in order of time, as in Porcupine,
// and the optional ones by their call. The event of a call is twice the operation's number, that of a return
// is one more.

type engine struct {
	times     []interval
	states    states
	loose     looseEnds // nil: unfinished operations are required, too
	branching branching // nil: each step has one result
	limits    Limits

	next, previous []int32 // by event: its neighbours in the list
	main, ends     int32   // heads of the lists of required and of optional events
	marks          []mark  // random, by operation
	tried          tried
	frames         []frame
	set            mark // of the operations in the order
	state          int32
	steps          int64
	longest        []int
	farthest       int32 // the state after longest
	shared         int   // length of the common prefix of longest and frames
	left           int   // required operations that are not in the order
}

// frame is one operation of the current order.
type frame struct {
	operation int32
	before    int32 // the state before it
	only      bool  // no alternative needs to be tried
	branches  bool  // the operation may lead to further states here
}

func newEngine(times []interval, s states, limits Limits) *engine {
	n := len(times)
	e := &engine{
		times: times, states: s, limits: limits,
		next: make([]int32, 2*n+2), previous: make([]int32, 2*n+2), main: int32(2 * n), ends: int32(2*n + 1),
		marks: make([]mark, n), tried: newTried(n), frames: make([]frame, 0, n), state: s.first(),
	}
	e.loose, _ = s.(looseEnds)
	random := rand.NewPCG(0x9e3779b97f4a7c15, uint64(n))
	var events, late []int32
	for i := range times {
		e.marks[i] = mark{random.Uint64(), random.Uint64()}
		if e.optional(i) {
			late = append(late, int32(2*i))
		} else {
			events = append(events, int32(2*i), int32(2*i+1))
		}
	}
	e.left = n - len(late)
	// At the same time, calls come before returns: operations that touch overlap.
	slices.SortStableFunc(events, func(a, b int32) int {
		return cmp.Or(cmp.Compare(e.time(a), e.time(b)), cmp.Compare(a&1, b&1))
	})
	slices.SortStableFunc(late, func(a, b int32) int { return cmp.Compare(e.time(a), e.time(b)) })
	e.link(e.main, events)
	e.link(e.ends, late)
	return e
}

// optional reports whether an operation need not be in the order.
func (e *engine) optional(operation int) bool {
	return e.loose != nil && e.times[operation].end == Never
}

func (e *engine) time(event int32) int64 {
	if event&1 == 0 {
		return e.times[event/2].call
	}
	return e.times[event/2].end
}

// link makes a ring of a head and events.
func (e *engine) link(head int32, events []int32) {
	last := head
	for _, event := range events {
		e.next[last], e.previous[event] = event, last
		last = event
	}
	e.next[last], e.previous[head] = head, last
}

func (e *engine) unlink(event int32) {
	e.next[e.previous[event]], e.previous[e.next[event]] = e.next[event], e.previous[event]
}

func (e *engine) relink(event int32) {
	e.next[e.previous[event]], e.previous[e.next[event]] = event, event
}

// checkEvery is the number of steps between two checks of the limits.
const checkEvery = 1024

// run searches. It also returns the state after the order of its result.
func (e *engine) run(ctx context.Context) (result Result, state int32) {
	at := e.next[e.main]
	for {
		if e.left == 0 {
			return Result{Outcome: Linearizable, Order: e.order(), Steps: e.steps}, e.state
		}
		event, found := e.candidate(at)
		if !found {
			e.remember()
			if at, found = e.back(); !found {
				return Result{Outcome: Illegal, Order: e.longest, Steps: e.steps}, e.farthest
			}
			continue
		}
		if e.steps++; e.steps%checkEvery == 0 {
			if reason := e.over(ctx); reason != "" {
				e.remember()
				return Result{Outcome: Unknown, Order: e.longest, Reason: reason, Steps: e.steps}, e.farthest
			}
		}
		at = e.try(event)
	}
}

// candidate returns the next event, from at on, that is the call of an operation which may be next: it
// started no later than the first end of a remaining operation.
func (e *engine) candidate(at int32) (event int32, found bool) {
	if at != e.main && at != e.ends && !e.optional(int(at/2)) {
		if at&1 == 0 {
			return at, true
		}
		at = e.next[e.ends]
	} else if at == e.main {
		at = e.next[e.ends]
	}
	for first := e.firstReturn(); at != e.ends && e.times[at/2].call <= first; at = e.next[at] {
		if e.loose.worth(int(at / 2)) {
			return at, true
		}
	}
	return 0, false
}

// firstReturn returns the first end of a remaining operation.
func (e *engine) firstReturn() int64 {
	for event := e.next[e.main]; event != e.main; event = e.next[event] {
		if event&1 == 1 {
			return e.time(event)
		}
	}
	return Never
}

// try puts an operation next if the state allows it and the result was not tried before. It returns
// where to look for the next candidate.
func (e *engine) try(event int32) int32 {
	operation := int(event / 2)
	set := e.set.with(e.marks[operation])
	next, ok := e.states.step(e.state, operation, set)
	optional := e.optional(operation)
	branches := false
	if ok && e.branching != nil {
		next, branches = e.untried(next, set, optional)
	}
	if !ok || optional && next == e.state {
		return e.next[event]
	}
	only := next == e.state && e.states.changesNothing(operation)
	if !e.tried.add(len(e.frames)+1, set.with(ofState(next))) {
		if only { // no alternative is better, so there are no more candidates
			return e.ends
		}
		return e.next[event]
	}
	e.frames = append(e.frames, frame{int32(operation), e.state, only, branches})
	e.set, e.state = set, next
	e.unlink(event)
	if !optional {
		e.unlink(event + 1)
		e.left--
	}
	if e.loose != nil {
		e.loose.placed(operation)
	}
	return e.next[e.main]
}

// untried returns the first state among the results of a step that the search has not reached with these operations,
// and reports whether others follow. If there is none, it returns the last one.
func (e *engine) untried(result int32, set mark, isOptional bool) (next int32, hasMore bool) {
	all := e.branching.alternatives(result)
	if all == nil {
		return result, false
	}
	for _, next := range all[:len(all)-1] {
		isUseless := isOptional && next == e.state
		if !isUseless && !e.tried.has(len(e.frames)+1, set.with(ofState(next))) {
			return next, true
		}
	}
	return all[len(all)-1], false
}

// back removes the last operation from the order and returns where to look for another one in its
// position. found is false if there is none.
func (e *engine) back() (at int32, found bool) {
	for len(e.frames) > 0 {
		last := e.frames[len(e.frames)-1]
		e.frames = e.frames[:len(e.frames)-1]
		e.shared = min(e.shared, len(e.frames))
		operation, event := int(last.operation), 2*last.operation
		e.set, e.state = e.set.with(e.marks[operation]), last.before
		if !e.optional(operation) {
			e.relink(event + 1)
			e.left++
		}
		e.relink(event)
		if e.loose != nil {
			e.loose.taken(operation)
		}
		if last.branches {
			return event, true
		}
		if !last.only {
			return e.next[event], true
		}
	}
	return 0, false
}

// remember stores the order if it is the longest so far.
func (e *engine) remember() {
	if len(e.frames) <= len(e.longest) {
		return
	}
	e.longest = e.longest[:e.shared]
	for _, f := range e.frames[e.shared:] {
		e.longest = append(e.longest, int(f.operation))
	}
	e.shared, e.farthest = len(e.longest), e.state
}

func (e *engine) order() []int {
	order := make([]int, len(e.frames))
	for i, f := range e.frames {
		order[i] = int(f.operation)
	}
	return order
}

// over returns the limit that is reached, or nothing.
func (e *engine) over(ctx context.Context) string {
	if ctx.Err() != nil {
		return context.Cause(ctx).Error()
	}
	if e.limits.Memory == 0 {
		return ""
	}
	const perOperation = 8 + 16 + 12 + 8 // links, mark, frame, longest
	used := e.tried.bytes + e.states.bytes() + int64(len(e.times))*perOperation
	if used > e.limits.Memory {
		return fmt.Sprintf("the memory budget of %d MiB ended", e.limits.Memory>>20)
	}
	return ""
}
