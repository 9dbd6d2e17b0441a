package transactions

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// tangle returns concurrent transactions whose reads force no cycle. Two write x and two write y, and each of the four
// values has a reader that has also seen both writers of the other key, so no order of the writes works. Without the
// last transaction there is one.
func tangle(id int, at int64) (txns []Txn) {
	write := func(key string, value int64) Micro { return Micro{F: "w", Key: key, Value: value} }
	read := func(key string, value int64) Micro { return Micro{F: "r", Key: key, Value: value} }
	for i, micros := range [][]Micro{
		{write("x", 1), write("x1", 1)}, {write("x", 2), write("x2", 1)},
		{write("y", 1), write("y1", 1)}, {write("y", 2), write("y2", 1)},
		{read("x", 1), read("y1", 1), read("y2", 1)}, {read("x", 2), read("y1", 1), read("y2", 1)},
		{read("y", 1), read("x1", 1), read("x2", 1)}, {read("y", 2), read("x1", 1), read("x2", 1)},
	} {
		txns = append(txns, Txn{ID: id + i, Process: id + i, Micros: micros, Call: at, Return: at + 1})
	}
	return txns
}

func TestAFewTransactionsWithoutAnOrderAreFoundAmongMany(t *testing.T) {
	testenv.Slow(t)
	const many = 210_000
	others := traffic(many, 5, true)
	for name, connected := range map[string]bool{"with keys of their own": false, "with a key of the others": true} {
		few := tangle(10*many, 10*many)
		if connected {
			few[0].Micros = append(few[0].Micros, Micro{F: "w", Key: "0", Value: -1})
		}
		result := Check(slices.Concat(others, few), Options{Model: Serializable})
		if result.Verdict != Invalid || result.Counts[NoOrder] != 1 {
			t.Fatalf("%s: %v, %v", name, result.Verdict, result.Counts)
		}
		if found := result.Anomalies[len(result.Anomalies)-1].Txns; slices.Min(found) < many {
			t.Errorf("%s: the anomaly has other transactions: %v", name, found)
		}
	}
	if result := Check(slices.Concat(others, tangle(10*many, 10*many)[:7]), Options{Model: Serializable}); !result.Proven {
		t.Errorf("with an order: %v, not proven: %s", result.Verdict, result.Reason)
	}
}
