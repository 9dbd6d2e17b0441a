package polygraph

import (
	"cmp"
	"math"
	"slices"
)

// register has the writes of a key.
type register struct {
	writers  []int32   // in ascending order
	byValue  []version // one map for the values of all keys would not fit into the cache
	sources  []int32   // the transactions of byValue
	replayed []version // in the order of the last replay
}

// version is a write of a register.
type version struct {
	value int64
	txn   int32
	isNil bool
}

func versionOf(a Access, t int32) version { return version{value: a.Value, txn: t, isNil: a.Nil} }

// registersOf returns the registers of a history by key.
func registersOf(history *History) []register {
	counts := make([]int32, history.Keys)
	total := 0
	for t := range history.Txns {
		for _, w := range history.Txns[t].Writes {
			counts[w.Key]++
			total++
		}
	}
	registers := make([]register, history.Keys)
	txns := make([]int32, 2*total)
	versions := make([]version, 2*total)
	for key, n := range counts {
		registers[key] = register{
			writers: txns[:0:n], sources: txns[n : n : 2*n], byValue: versions[:0:n], replayed: versions[n : n : 2*n],
		}
		txns = txns[2*n:]
		versions = versions[2*n:]
	}
	for t := range int32(len(history.Txns)) {
		for _, w := range history.Txns[t].Writes {
			r := &registers[w.Key]
			r.writers = append(r.writers, t)
			r.byValue = append(r.byValue, versionOf(w, t))
		}
	}
	for key := range registers {
		r := &registers[key]
		slices.SortFunc(r.byValue, compareVersions)
		for _, v := range r.byValue {
			r.sources = append(r.sources, v.txn)
		}
	}
	return registers
}

// compareVersions orders versions by value and then by transaction. Those without a value come first.
func compareVersions(a, b version) int {
	switch {
	case a.isNil && !b.isNil:
		return -1
	case !a.isNil && b.isNil:
		return 1
	case a.value != b.value:
		return cmp.Compare(a.value, b.value)
	}
	return cmp.Compare(a.txn, b.txn)
}

// writersOf returns the transactions that wrote the value of an access, in ascending order.
func (r *register) writersOf(a Access) []int32 {
	first, _ := slices.BinarySearchFunc(r.byValue, versionOf(a, none), compareVersions)
	end, _ := slices.BinarySearchFunc(r.byValue, versionOf(a, math.MaxInt32), compareVersions)
	return r.sources[first:end:end]
}
