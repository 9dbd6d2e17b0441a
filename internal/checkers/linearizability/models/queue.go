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
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(s, input, _ any) (bool, any) {
			return stepQueue(s.(string), input.(histories.Operation))
		},
		DescribeOperation: func(input, _ any) string {
			op := input.(histories.Operation)
			if op.F == "enqueue" {
				return fmt.Sprintf("enqueue %s", op.Input)
			}
			return fmt.Sprintf("%s → %s", op.F, op.Output)
		},
		DescribeState: func(s any) string { return "[" + s.(string) + "]" },
	}
}

func stepQueue(state string, op histories.Operation) (bool, string) {
	oldest, rest, _ := strings.Cut(state, " ")
	switch op.F {
	case "enqueue":
		element, ok := op.Input.Int()
		return ok, strings.TrimPrefix(state+" "+strconv.FormatInt(element, 10), " ")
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
