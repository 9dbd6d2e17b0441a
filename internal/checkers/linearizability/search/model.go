package search

import (
	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// modelStates stores the states of a Porcupine model, each once and with a number.
type modelStates struct {
	operations []porcupine.Operation
	do         func(state, input, output any) (bool, any)
	reads      func(input any) bool // nil: not known
	equal      func(a, b any) bool  // nil: states are compared with ==, as Porcupine does
	hash       func(any) uint64     // nil: equal states are only found after equal sets of operations
	known      []any
	numbers    map[any]int32    // if equal is nil
	newest     map[uint64]int32 // else: hash to its newest state
	older      []int32          // by state: an older one with the same hash, or -1
	// split has the alternatives of the states that stand for several. The search returns to the step that has led to
	// such a state for each of them, so results has it by the earlier state and the operation.
	split    map[int32][]int32
	results  map[[2]int32]int32
	stepping bool // the model is running, so a panic is its own
}

func (m *modelStates) begin(model porcupine.Model) {
	if m.equal == nil {
		m.numbers = make(map[any]int32)
	} else {
		m.newest = make(map[uint64]int32)
	}
	m.stepping = true
	m.number(model.Init(), mark{})
	m.stepping = false
}

func (m *modelStates) first() int32 { return 0 }

func (m *modelStates) step(state int32, operation int, set mark) (int32, bool) {
	if result, isKnown := m.results[[2]int32{state, int32(operation)}]; isKnown {
		return result, true
	}
	op := &m.operations[operation]
	m.stepping = true
	ok, next := m.do(m.known[state], op.Input, op.Output)
	number := state
	if ok && !m.same(state, next) {
		number = m.number(next, set)
	}
	if uncertain, is := next.(Uncertain); is && number != state && m.split != nil {
		if all := uncertain.Alternatives(); len(all) > 1 {
			m.split[number] = lists.Map(all, func(one any) int32 { return m.number(one, set) })
			m.results[[2]int32{state, int32(operation)}] = number
		}
	}
	m.stepping = false
	return number, ok
}

func (m *modelStates) alternatives(result int32) []int32 { return m.split[result] }

func (m *modelStates) changesNothing(operation int) bool {
	return m.reads != nil && m.reads(m.operations[operation].Input)
}

func (m *modelStates) same(state int32, next any) bool {
	if m.equal == nil {
		return m.known[state] == next
	}
	return m.equal(m.known[state], next)
}

// number returns the number of a state, and adds a new state.
func (m *modelStates) number(state any, set mark) int32 {
	if m.equal == nil {
		number, met := m.numbers[state]
		if !met {
			number = int32(len(m.known))
			m.numbers[state], m.known = number, append(m.known, state)
		}
		return number
	}
	hash := set.low
	if m.hash != nil {
		hash = m.hash(state)
	}
	newest, met := m.newest[hash]
	if !met {
		newest = -1
	}
	for number := newest; number >= 0; number = m.older[number] {
		if m.equal(m.known[number], state) {
			return number
		}
	}
	number := int32(len(m.known))
	m.newest[hash], m.known, m.older = number, append(m.known, state), append(m.older, newest)
	return number
}

// stateBytes is the size of a small state with its map entry. Memory that a state points to is not
// counted.
const stateBytes = 96

func (m *modelStates) bytes() int64 { return stateBytes * int64(len(m.known)) }

// optional makes the unfinished operations of any states optional, without knowing which of them could help.
type optional struct{ states }

func (optional) placed(int)     {}
func (optional) taken(int)      {}
func (optional) worth(int) bool { return true }
