package stores

import (
	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// WithStates extends the model of an object by changes that return its [reading.Old] or its [reading.New] value. Each
// of these is a read at the same moment as the change.
func WithStates(plain porcupine.Model) porcupine.Model {
	reads := func(state any, parts []histories.Micro, when string) bool {
		for _, part := range parts {
			if part.F != when {
				continue
			}
			if ok, _ := plain.Step(state, histories.Operation{F: "read", Type: histories.OK, Output: part.Value}, nil); !ok {
				return false
			}
		}
		return true
	}
	model := plain
	model.Step = func(state, input, output any) (bool, any) {
		parts, _ := input.(histories.Operation).Output.Micros()
		if !reads(state, parts, reading.Old) {
			return false, state
		}
		ok, next := plain.Step(state, input, output)
		return ok && reads(next, parts, reading.New), next
	}
	return model
}
