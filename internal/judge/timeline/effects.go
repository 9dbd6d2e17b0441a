package timeline

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// Effect is what an operation does to a key if it takes effect.
type Effect struct {
	Key   string
	Kind  EffectKind
	Value int64 // that it sets, or the element that it adds
}

// EffectKind is the way in which an operation changes a key.
type EffectKind int

// The kinds of effects.
const (
	NoEffect EffectKind = iota // it reads, or changes several keys
	Sets
	Adds
	Removes
)

// EffectOf returns what an operation does if it takes effect, whatever its answer was.
func EffectOf(op histories.Operation) Effect {
	f, argument := op.F, op.Input
	if steps, _ := argument.Micros(); len(steps) == 1 {
		f, argument = steps[0].F, steps[0].Value
	}
	value, isNumber := argument.Int()
	pair, _ := argument.Ints()
	switch {
	case len(pair) == 2 && (f == "cas" || f == "put"):
		return Effect{keyOf(op), Sets, pair[1]}
	case f == "delete" && argument.IsNil():
		return Effect{Key: keyOf(op), Kind: Removes}
	case !isNumber || f == "read" || f == "r":
		return Effect{}
	case f == "write" || f == "w":
		return Effect{keyOf(op), Sets, value}
	}
	return Effect{keyOf(op), Adds, value}
}

// isWrite reports whether an operation is one that changes a key, and its condition has not refused it.
func isWrite(op histories.Operation) bool { return EffectOf(op).Kind != NoEffect && !op.Refused }

// mayChange reports whether an operation may have changed a key, also as one of several steps.
func mayChange(op histories.Operation, key string) bool {
	steps, _ := op.Input.Micros()
	isUpdate := func(step histories.Micro) bool { return step.Key == key && step.F != "r" }
	return op.Type != histories.Fail && (isWrite(op) && keyOf(op) == key || slices.ContainsFunc(steps, isUpdate))
}

func isAcknowledged(op histories.Operation) bool { return isWrite(op) && op.Type == histories.OK }

func keyOf(op histories.Operation) string {
	if steps, _ := op.Input.Micros(); len(steps) == 1 {
		return steps[0].Key
	}
	return op.Key
}

// IsSeenBy reports whether the answer to an operation has the effect.
func (e Effect) IsSeenBy(op histories.Operation) bool {
	if keyOf(op) != e.Key || op.Type != histories.OK && !op.Refused {
		return false
	}
	if isWrite(op) {
		pair, _ := op.Input.Ints()
		return op.F == "cas" && e.Kind != Removes && pair[0] == e.Value
	}
	answer := op.Output
	if steps, _ := answer.Micros(); len(steps) > 0 {
		answer = steps[0].Value
	}
	if e.Kind == Removes {
		return answer.IsNil()
	}
	elements, _ := answer.Elements()
	return answer.Equal(histories.Int(e.Value)) || !op.Refused && slices.Contains(elements, e.Value)
}
