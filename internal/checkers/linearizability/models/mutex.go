package models

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// Mutex is the model of a lock that is held or free. Any process can release it, as in Knossos. An
// indeterminate request may have no effect, and a refused one has none.
func Mutex() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return false },
		Step: func(s, input, _ any) (bool, any) {
			held, op := s.(bool), input.(histories.Operation)
			if op.F != "acquire" && op.F != "release" {
				return false, held
			}
			if op.Refused {
				return true, held
			}
			acquires := op.F == "acquire"
			return op.Type != histories.OK || held != acquires, acquires
		},
		DescribeOperation: func(input, _ any) string {
			op := input.(histories.Operation)
			return fmt.Sprintf("%s by process %d", op.F, op.Process)
		},
		DescribeState: func(s any) string { return map[bool]string{true: "held", false: "free"}[s.(bool)] },
	}
}
