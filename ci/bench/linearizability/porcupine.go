package main

import (
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// model returns a register for Porcupine. Inputs are registers.Op, including the result.
func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return registers.Nothing },
		Step: func(state, input, _ any) (bool, any) {
			op := input.(registers.Op)
			unknown := op.Return == registers.Never
			switch op.Kind {
			case registers.Read:
				return unknown || state == op.Value, state
			case registers.Write:
				return true, op.Value
			case registers.Swap:
				if state != op.Expected {
					return unknown, state
				}
				return true, op.Value
			default:
				return unknown || state != op.Expected, state
			}
		},
	}
}

func forPorcupine(ops []registers.Op) []porcupine.Operation {
	list := make([]porcupine.Operation, len(ops))
	for i, op := range ops {
		list[i] = porcupine.Operation{Input: op, Call: op.Call, Return: op.Return}
	}
	return list
}

// runPorcupine lets Porcupine check a history.
func runPorcupine(ops []registers.Op) answer {
	history := forPorcupine(ops)
	enforceLimit(len(ops), porcupineTime, porcupineMemory)
	model := model()
	began := begin()
	legal := porcupine.CheckOperations(model, history)
	return began.answer(len(ops), status(legal))
}

func status(legal bool) string {
	if legal {
		return "valid"
	}
	return "invalid"
}

// The budget for one history. Porcupine has no limits of its own, so the process ends when the budget is
// exceeded.
const (
	porcupineTime   = 10 * time.Second
	porcupineMemory = 6 << 30
)
