package finalreads

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/kafka"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/transact"
)

// stepsOf translates an operation on several keys into operations on single keys. It returns none for an operation that
// it does not know.
func stepsOf(op histories.Operation) []histories.Operation {
	switch {
	case op.F == checkers.Txn:
		return stepsOfTransaction(op)
	case op.Type == histories.OK && (op.F == kafka.Send || op.F == kafka.Poll):
		return stepsOnLogs(op)
	}
	return nil
}

// stepsOfTransaction leaves out a write that the same transaction overwrites, because that must never be read.
func stepsOfTransaction(op histories.Operation) (steps []histories.Operation) {
	micros, _ := op.Input.Micros()
	if op.Type == histories.OK {
		micros, _ = op.Output.Micros()
	}
	for i, m := range micros {
		writesKey := func(later histories.Micro) bool { return later.F == transact.Write && later.Key == m.Key }
		switch {
		case m.F == transact.Read:
			steps = append(steps, stepOf(op, "read", m.Key, histories.Nil, m.Value))
		case m.F != transact.Write:
			steps = append(steps, stepOf(op, m.F, m.Key, m.Value, histories.Nil))
		case !slices.ContainsFunc(micros[i+1:], writesKey):
			steps = append(steps, stepOf(op, "write", m.Key, m.Value, histories.Nil))
		}
	}
	return steps
}

// stepsOnLogs treats a log as the set of its offsets. A send or a poll adds those that it returns, and a poll from the
// beginning to the end reads them all.
func stepsOnLogs(op histories.Operation) (steps []histories.Operation) {
	asked, _ := op.Input.Micros()
	returned, _ := op.Output.Micros()
	offsets := make(map[string][]int64)
	for _, m := range returned {
		rewindsKey := func(a histories.Micro) bool { return a.Key == m.Key && isFromBeginning(a) }
		switch pair, _ := m.Value.Ints(); {
		case len(pair) == 2:
			offsets[m.Key] = append(offsets[m.Key], pair[0])
			steps = append(steps, stepOf(op, "add", m.Key, histories.Int(pair[0]), histories.Nil))
		case m.Value.IsNil() && slices.ContainsFunc(asked, rewindsKey):
			steps = append(steps, stepOf(op, "read", m.Key, histories.Nil, histories.Ints(offsets[m.Key]...)))
		}
	}
	return steps
}

func stepOf(op histories.Operation, f, key string, input, output histories.Value) histories.Operation {
	op.F = f
	op.Key = key
	op.Input = input
	op.Output = output
	return op
}

func isFromBeginning(m histories.Micro) bool {
	return m.F == kafka.Poll && m.Value.Equal(histories.Int(0))
}

// keysShownBy returns the keys of which a final operation shows the whole state.
func keysShownBy(op workloads.Op) (keys []string) {
	if op.F == "read" || op.Drains {
		return []string{op.Key}
	}
	micros, _ := op.Value.Micros()
	for _, m := range micros {
		if m.F == transact.Read || isFromBeginning(m) {
			keys = append(keys, m.Key)
		}
	}
	return keys
}
