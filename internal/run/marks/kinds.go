package marks

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/workloads"
)

// kind is how the operations of a workload write and read a mark.
type kind struct {
	write func(key string, value int64) workloads.Op
	read  func(key string) workloads.Op
	// shows reports whether the answer to a read has the mark. Nil: no answer proves that a mark is missing.
	shows func(answer histories.Value, value int64) bool
	// overwrites is true if a mark replaces the earlier one of its key.
	overwrites bool
	// isJudged is true if the checkers of the workload notice a lost mark, although shows is nil.
	isJudged bool
	// readChanges is true if the read is a change too.
	readChanges bool
}

const queueWorkload = "queue"

var registers = kind{write: withValue("write"), read: withKey("read"), shows: equals, overwrites: true}

// kinds has the workloads besides those of registers, by name.
var kinds = map[string]kind{
	"set":               {write: withValue("add"), read: withKey("read"), shows: contains},
	"list-append":       {write: withValue("append"), read: withKey("read"), shows: contains},
	queueWorkload:       {write: withValue("enqueue"), read: withKey("read"), shows: contains},
	"list-transactions": {write: stepWithValue("txn", "append"), read: readStep, shows: inFirstStep(contains)},
	"register-transactions": {
		write: stepWithValue("txn", "w"), read: readStep, shows: inFirstStep(equals), overwrites: true,
	},
	"ranges":  {write: putItem, read: readItem, shows: inFirstStep(equals), overwrites: true},
	"bank":    {write: transfer, read: withKey("read"), shows: hasTransfer},
	"counter": {write: increment, read: withKey("read"), shows: isPositive},

	"kafka": {write: stepWithValue("send", "send"), read: pollFromStart}, // a message may become visible late
	"lock":  {write: withoutValue("steal"), read: withKey("read")},

	declared.Application: {write: withoutValue(declared.Change), read: withKey(declared.Read)},
	declared.Model:       {write: withoutValue(declared.Change), read: withKey(declared.Read)},
	declared.Pairs:       {write: writePair, read: withKey("read"), shows: showsPair},
	declared.PlainLock:   {write: withoutValue(declared.Probe), read: withKey(declared.Probe)},

	// These have no keys, so a mark must not disturb the workload.
	"unique-ids": {write: constantWrite("generate", histories.Nil), read: constantRead("generate", histories.Nil)},
	"echo":       {write: constantWrite("echo", histories.Int(1)), read: constantRead("echo", histories.Int(1))},
	"g-set":      copiedSet,
	"broadcast":  copiedSet,
	"g-counter":  copiedCounter,
	"pn-counter": copiedCounter,
}

var (
	copiedSet = kind{
		write: func(_ string, value int64) workloads.Op { return workloads.Op{F: "add", Value: histories.Int(value)} },
		read:  constantRead("read", histories.Nil),
	}
	copiedCounter = kind{write: constantWrite("add", histories.Int(0)), read: constantRead("read", histories.Nil)}
)

func withValue(f string) func(string, int64) workloads.Op {
	return func(key string, value int64) workloads.Op {
		return workloads.Op{F: f, Key: key, Value: histories.Int(value)}
	}
}

func withoutValue(f string) func(string, int64) workloads.Op {
	return func(key string, _ int64) workloads.Op { return workloads.Op{F: f, Key: key} }
}

func withKey(f string) func(string) workloads.Op {
	return func(key string) workloads.Op { return workloads.Op{F: f, Key: key} }
}

func constantWrite(f string, value histories.Value) func(string, int64) workloads.Op {
	return func(string, int64) workloads.Op { return workloads.Op{F: f, Value: value} }
}

func constantRead(f string, value histories.Value) func(string) workloads.Op {
	return func(string) workloads.Op { return workloads.Op{F: f, Value: value} }
}

func oneStep(f, step, key string, value histories.Value) workloads.Op {
	return workloads.Op{F: f, Value: histories.Micros(histories.Micro{F: step, Key: key, Value: value})}
}

func stepWithValue(f, step string) func(string, int64) workloads.Op {
	return func(key string, value int64) workloads.Op { return oneStep(f, step, key, histories.Int(value)) }
}

func readStep(key string) workloads.Op { return oneStep("txn", "r", key, histories.Nil) }

func pollFromStart(key string) workloads.Op { return oneStep("poll", "poll", key, histories.Int(0)) }

func putItem(key string, value int64) workloads.Op {
	return workloads.Op{F: "put", Key: key, Value: histories.Ints(0, value)}
}

func readItem(key string) workloads.Op {
	return workloads.Op{F: "range", Key: key, Value: histories.Ints(0, 1)}
}

func writePair(key string, number int64) workloads.Op {
	return withValue("write")(key, declared.PairValue(number))
}

func showsPair(answer histories.Value, number int64) bool {
	return equals(answer, declared.PairValue(number))
}

func increment(key string, _ int64) workloads.Op {
	return workloads.Op{F: "add", Key: key, Value: histories.Int(1)}
}

// transfer moves money from the first account to the second. The ready key gets so many marks that this account would
// run out, so there the money goes around in a circle.
func transfer(key string, value int64) workloads.Op {
	const accounts = 5
	var from int64
	if key == keyscan.ReadyKey {
		from = value % accounts
	}
	return workloads.Op{F: "transfer", Key: key, Value: histories.Ints(from, (from+1)%accounts, 1)}
}

func equals(answer histories.Value, value int64) bool { return answer.Equal(histories.Int(value)) }

func contains(answer histories.Value, value int64) bool {
	elements, _ := answer.Elements()
	return slices.Contains(elements, value)
}

func inFirstStep(shows func(histories.Value, int64) bool) func(histories.Value, int64) bool {
	return func(answer histories.Value, value int64) bool {
		steps, _ := answer.Micros()
		return len(steps) > 0 && shows(steps[0].Value, value)
	}
}

func hasTransfer(answer histories.Value, _ int64) bool {
	balances, _ := answer.Ints()
	return len(balances) > 1 && balances[0] < balances[1]
}

func isPositive(answer histories.Value, _ int64) bool {
	sum, _ := answer.Int()
	return sum > 0
}
