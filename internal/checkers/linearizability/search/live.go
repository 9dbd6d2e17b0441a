package search

import (
	"context"
	"math/bits"

	"github.com/anishathalye/porcupine"
)

// Live decides a history of any model while it grows, by just-in-time linearization (Lowe, "Testing for
// linearizability", 2017). It keeps all possible configurations: each is a state with the set of
// operations in flight that have taken effect. An operation takes effect at the latest when it returns,
// others before it only if that makes it possible. If no configuration remains, the history has no
// linearization.
//
// Live is exact and keeps no completed operations. But the configurations can be exponentially many in
// the number of operations in flight, including the indeterminate ones, which remain for ever. So it
// gives up at a limit.
//
// The outcome of an operation must be known when it is added. So the caller adds an operation when it
// has completed, and only then passes the events after its invoke.
type Live struct {
	model             Model
	step              func(state, input, output any) (bool, any)
	configurations    []configuration
	maxConfigurations int
	inFlight          [slots]porcupine.Operation
	used              uint64
	outcome           Outcome
	visit             func(state any, done func(slot int) bool)
}

// Visit registers a function that is called with each state from which the operations in flight are
// tried. done reports which of them have taken effect in this configuration.
func (l *Live) Visit(f func(state any, done func(slot int) bool)) { l.visit = f }

// configuration is one possible effect of the operations so far.
type configuration struct {
	state any
	done  uint64 // the slots of operations in flight that took effect
}

const slots = 64

// NewLive starts with the model's initial state. It gives up if there are more than maxConfigurations,
// or more than 64 operations in flight.
func NewLive(model Model, maxConfigurations int) *Live {
	return &Live{
		model: model, step: stepOf(context.Background(), model.Model), maxConfigurations: maxConfigurations,
		configurations: []configuration{{state: model.Init()}}, outcome: Linearizable,
	}
}

// Configurations calls f with the state of each configuration. done reports which of the operations in
// flight have taken effect in it.
func (l *Live) Configurations(f func(state any, done func(slot int) bool)) {
	for _, w := range l.configurations {
		f(w.state, func(slot int) bool { return w.done&(1<<slot) != 0 })
	}
}

// Add adds an operation that starts. If it never finishes, it remains in flight as an indeterminate one.
// The slot is the argument of Return.
func (l *Live) Add(op porcupine.Operation, finished bool) (slot int) {
	if l.outcome != Linearizable || !finished && l.model.Reads != nil && l.model.Reads(op.Input) {
		return -1
	}
	slot = bits.TrailingZeros64(^l.used)
	if slot == slots {
		l.giveUp()
		return -1
	}
	l.used |= 1 << slot
	l.inFlight[slot] = op
	return slot
}

// Return takes the return of an operation. Illegal means that the history has no linearization from here
// on, Unknown that Live gave up.
func (l *Live) Return(slot int) Outcome {
	if l.outcome != Linearizable || slot < 0 {
		return l.outcome
	}
	bit := uint64(1) << slot
	var after []configuration
	todo := append([]configuration(nil), l.configurations...)
	seen := configurationSet{equal: l.same, byDone: make(map[uint64][]any)}
	for len(todo) > 0 {
		w := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if w.done&bit != 0 {
			w.done &^= bit
			after = append(after, w)
			continue
		}
		if l.visit != nil {
			l.visit(w.state, func(slot int) bool { return w.done&(1<<slot) != 0 })
		}
		for left := l.used &^ w.done; left != 0; left &= left - 1 {
			next := bits.TrailingZeros64(left)
			op := &l.inFlight[next]
			ok, state := l.step(w.state, op.Input, op.Output)
			further := configuration{state, w.done | 1<<next}
			if ok && seen.add(further) {
				todo = append(todo, further)
			}
		}
		if seen.count > l.maxConfigurations {
			l.giveUp()
			return l.outcome
		}
	}
	l.used &^= bit
	l.inFlight[slot] = porcupine.Operation{}
	distinct := configurationSet{equal: l.same, byDone: make(map[uint64][]any)}
	l.configurations = l.configurations[:0]
	for _, w := range after {
		if distinct.add(w) {
			l.configurations = append(l.configurations, w)
		}
	}
	if len(l.configurations) == 0 {
		l.outcome = Illegal
	}
	return l.outcome
}

// giveUp stops the check and releases its memory.
func (l *Live) giveUp() {
	l.outcome, l.configurations, l.inFlight = Unknown, nil, [slots]porcupine.Operation{}
}

func (l *Live) same(a, b any) bool {
	if l.model.Equal == nil {
		return a == b
	}
	return l.model.Equal(a, b)
}

// configurationSet is a set of configurations.
type configurationSet struct {
	equal  func(a, b any) bool
	byDone map[uint64][]any
	count  int
}

func (s *configurationSet) add(w configuration) bool {
	for _, state := range s.byDone[w.done] {
		if s.equal(state, w.state) {
			return false
		}
	}
	s.count++
	s.byDone[w.done] = append(s.byDone[w.done], w.state)
	return true
}
