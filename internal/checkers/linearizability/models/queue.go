package models

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// Queue is the model of a first-in-first-out queue. A state is the elements as text, oldest first. An
// indeterminate dequeue removes the oldest element; one that never took effect comes last.
func Queue() porcupine.Model {
	return Of("", stepQueue, describeQueue, func(state string) string { return "[" + state + "]" })
}

func describeQueue(op histories.Operation) string {
	if op.F == "enqueue" {
		return fmt.Sprintf("enqueue %s", op.Input)
	}
	return fmt.Sprintf("%s → %s", op.F, op.Output)
}

func stepQueue(state string, op histories.Operation) (bool, string) {
	oldest, rest, _ := strings.Cut(state, " ")
	switch op.F {
	case "enqueue":
		element, ok := op.Input.Int()
		return ok, with(state, element)
	case "dequeue":
		if op.Type != histories.OK {
			return true, rest
		}
		element, ok := op.Output.Int()
		return ok && oldest == strconv.FormatInt(element, 10) || op.Output.IsNil() && state == "", rest
	case "read":
		got, ok := op.Output.Elements()
		return op.Type != histories.OK || ok && text(got) == state, state
	}
	return false, state
}
