package models

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// Mutex is the model of a lock that is held or free. Any process can release it, as in Knossos. An
// indeterminate request may have no effect, and a refused one has none.
func Mutex() porcupine.Model {
	byProcess := func(op histories.Operation) string { return fmt.Sprintf("%s by process %d", op.F, op.Process) }
	show := func(held bool) string { return map[bool]string{true: "held", false: "free"}[held] }
	return Of(false, stepMutex, byProcess, show)
}

func stepMutex(held bool, op histories.Operation) (bool, bool) {
	if op.F != "acquire" && op.F != "release" {
		return false, held
	}
	if op.Refused {
		return true, held
	}
	acquires := op.F == "acquire"
	return op.Type != histories.OK || held != acquires, acquires
}
