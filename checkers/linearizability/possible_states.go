package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

const (
	maxStateConfigurations = 1 << 16 // configurations, before the analysis gives up
	maxStates              = 1 << 12 // in which the last operation may have run
	maxShownStates         = 3
	smallCore              = 6 // operations: what a reader can take in
)

// possibleStates are the states that the object can have had while the last operation ran, which has no
// place in a linearization. With a model alone, no earlier operation can be left out: each may have
// produced what a later one returned. But all of them lead to a few states, and in none of these does
// the last operation return its result.
type possibleStates struct {
	states  []any
	accepts bool // the result is legal in one of them, so another operation has no place

	before []configuration // when the last operation started
	window []int           // operations that were open at that time or started later
}

// configuration is one possible effect of the operations that have returned.
type configuration struct {
	state any
	left  []int // open operations that had not taken effect
}

// possibleStates computes all configurations, event after event. It fails if there are too many.
func (s *shrinker) possibleStates(c illegalPrefix) (found possibleStates, ok bool) {
	type event struct {
		at      int
		op      int // in the prefix
		returns bool
	}
	var events []event
	for i, op := range c.operations {
		if op.Stale {
			return found, false // it may have returned an earlier state
		}
		if !inOrder(op) {
			continue
		}
		events = append(events, event{op.Invoked, i, false})
		if op.Type != histories.Info {
			events = append(events, event{op.Returned, i, true})
		}
	}
	slices.SortFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	model := s.checker.model()
	live := search.NewLive(model, maxStateConfigurations)
	slots := make(map[int]int)
	tooMany := false
	for _, e := range events {
		op := forSearch(c.operations[e.op])
		if !e.returns {
			slots[e.op] = live.Add(op, c.operations[e.op].Type != histories.Info)
			found.window = append(found.window, e.op)
			if c.operations[e.op].Invoked == c.last.Invoked {
				found.remember(live, slots)
				slot := slots[e.op]
				if slot < 0 {
					return found, false
				}
				live.Visit(func(state any, done func(int) bool) {
					if done(slot) {
						found.accepts = true
						return
					}
					tooMany = tooMany || !found.add(model, state)
				})
			}
			continue
		}
		if s.budget.over() || tooMany {
			return found, false
		}
		if found.before == nil { // it is complete when the last operation starts
			found.window = slices.DeleteFunc(found.window, func(op int) bool { return op == e.op })
		}
		switch live.Return(slots[e.op]) {
		case search.Unknown:
			return found, false
		case search.Illegal:
			return found, !tooMany && len(found.states) > 0 && c.operations[e.op].Invoked == c.last.Invoked
		}
	}
	return found, false
}

// remember stores the configurations at the start of the last operation.
func (f *possibleStates) remember(live *search.Live, slots map[int]int) {
	live.Configurations(func(state any, done func(int) bool) {
		w := configuration{state: state}
		for _, op := range f.window {
			if slot := slots[op]; slot >= 0 && !done(slot) {
				w.left = append(w.left, op)
			}
		}
		f.before = append(f.before, w)
	})
}

// add adds a state and reports whether there is room for it.
func (f *possibleStates) add(model search.Model, state any) bool {
	for _, known := range f.states {
		if model.Equal == nil && known == state || model.Equal != nil && model.Equal(known, state) {
			return true
		}
	}
	f.states = append(f.states, state)
	return len(f.states) <= maxStates
}

// byStates explains a violation by the possible states of the object. The core is the operation without
// a place, with the operations concurrent with it and the last ones before it.
func (s *shrinker) byStates(c illegalPrefix) (core []histories.Operation, text, verified string) {
	found, ok := s.possibleStates(c)
	if !ok {
		return nil, "", ""
	}
	if found.accepts {
		return s.byWindow(c, found)
	}
	core = nearest(c, smallCore)
	text = fmt.Sprintf("%s has no place in any order: whichever concurrent operations had taken effect, the state was "+
		"%s, where this result is illegal",
		describe(c.last), s.describeStates(found.states))
	return core, text, s.verifyStates(c, found)
}

// describeStates lists states, up to a limit.
func (s *shrinker) describeStates(states []any) string {
	describe := s.checker.Model.DescribeState
	if describe == nil {
		return fmt.Sprintf("one of %d", len(states))
	}
	var shown []string
	for _, state := range states {
		if len(shown) == maxShownStates && len(states) > maxShownStates+1 {
			shown = append(shown, fmt.Sprintf("one of %d others", len(states)-maxShownStates))
			break
		}
		shown = append(shown, describe(state))
	}
	return strings.Join(shown, " or ")
}

// byWindow explains a violation by the last operation and all operations concurrent with it, from the
// possible states at its start.
func (s *shrinker) byWindow(c illegalPrefix, found possibleStates) (core []histories.Operation, text, verified string) {
	if len(found.window) > smallCore {
		return nil, "", ""
	}
	core = at(c.operations, found.window)
	var states []any
	for _, w := range found.before {
		if known := (&possibleStates{states: states}); known.add(s.checker.model(), w.state) {
			states = known.states
		}
	}
	text = fmt.Sprintf("these %d operations have no linearization: when %s started, the state was %s, and no order of "+
		"the open operations is legal from there",
		len(core), describe(c.last), s.describeStates(states))
	return core, text, s.verifyWindow(c, found)
}

// verifyWindow asks Porcupine for a linearization of the open operations from each configuration.
func (s *shrinker) verifyWindow(c illegalPrefix, found possibleStates) string {
	ctx, done := s.budget.begin()
	defer done()
	for _, w := range found.before {
		var left []histories.Operation
		for _, op := range found.window {
			if slices.Contains(w.left, op) || c.operations[op].Invoked >= c.last.Invoked {
				left = append(left, c.operations[op])
			}
		}
		model := s.checker.Model
		model.Init = func() any { return w.state }
		switch outcome, reason := askPorcupine(ctx, model, forPorcupine(left), maxVerifySteps); outcome {
		case search.Linearizable:
			s.disputed = true
			return "Porcupine finds a linearization from one of the possible states"
		case search.Unknown:
			return "Porcupine could not decide: " + reason
		}
	}
	return fmt.Sprintf("Porcupine confirms that these %d operations have no linearization from any of these states",
		len(found.window))
}

// verifyStates asks Porcupine whether the last operation is legal in any of the states.
func (s *shrinker) verifyStates(c illegalPrefix, found possibleStates) string {
	ctx, done := s.budget.begin()
	defer done()
	last := forPorcupine([]histories.Operation{c.last})
	for _, state := range found.states {
		model := s.checker.Model
		model.Init = func() any { return state }
		switch outcome, reason := askPorcupine(ctx, model, last, maxVerifySteps); outcome {
		case search.Linearizable:
			s.disputed = true
			return "Porcupine accepts the operation in one of the possible states"
		case search.Unknown:
			return "Porcupine could not decide: " + reason
		}
	}
	return fmt.Sprintf("Porcupine confirms that the operation is illegal in each possible state (%d)",
		len(found.states))
}

// nearest returns the last operation with at most limit-1 others: first those concurrent with it, the
// latest first, then those that ended last before it.
func nearest(c illegalPrefix, limit int) []histories.Operation {
	others := slices.DeleteFunc(slices.Clone(c.operations), func(op histories.Operation) bool {
		return op.Invoked == c.last.Invoked || !inOrder(op)
	})
	concurrent := func(op histories.Operation) bool { return op.Returned < 0 || op.Returned > c.last.Invoked }
	slices.SortStableFunc(others, func(a, b histories.Operation) int {
		if concurrent(a) && concurrent(b) {
			return cmp.Compare(b.Invoked, a.Invoked)
		}
		return cmp.Or(lists.TrueFirst(concurrent(a), concurrent(b)), cmp.Compare(b.Returned, a.Returned))
	})
	core := append(others[:min(len(others), limit-1)], c.last)
	slices.SortFunc(core, func(a, b histories.Operation) int { return cmp.Compare(a.Invoked, b.Invoked) })
	return core
}
