package transactions

import (
	"fmt"
	"slices"
	"unsafe"

	"github.com/capsize-raft/capsize/internal/base/intkeys"
	"github.com/capsize-raft/capsize/internal/base/memory"
)

// History collects transactions for a check. It needs less than half the memory of a slice of [Txn], and gives the
// garbage collector almost nothing to trace, so it suits a caller that reads a long history from a file. The zero
// History is empty. It must not be changed while another goroutine uses it.
type History struct {
	txns    []storedTxn
	micros  []storedMicro
	keys    []storedKey
	numbers map[string]int32 // of the keys, by name
	recent  [256]int32       // It has the numbers of some keys by hash, which is faster than the map.
	lists   [][]int64        // each read of a list is a prefix of one of these
	listed  int              // It is the number of elements in lists.
	invalid string           // describes the first invalid transaction; empty: there is none
}

// storedTxn is a Txn whose micro-operations are History.micros[first:end].
type storedTxn struct {
	ID, Process  int
	Call, Return int64
	first, end   int32
	Type         Type
}

// storedMicro is a Micro without pointers.
type storedMicro struct {
	value  int64
	key    int32 // position in History.keys
	list   int32 // position in History.lists; none: it read no list
	length int32 // of the list that it read
	f      function
	isNil  bool
}

// function is what a micro-operation does.
type function uint8

const (
	opRead function = iota
	opWrite
	opAppend
)

type storedKey struct {
	name    string
	longest int32 // the position of its longest read in History.lists; none: it was not read as a list

	reads, writes int32 // They count its micro-operations.
}

// Add appends a copy of a transaction, so the caller may reuse its slices. If the transaction is invalid, the verdict
// of a check is Unknown with the reason.
func (h *History) Add(txn Txn) {
	if txn.Type > Info {
		h.reject("T%d is of type %d: want OK, Fail or Info", txn.ID, txn.Type)
	}
	if txn.Type == OK && txn.Return < txn.Call {
		h.reject("T%d returned at %d, before it was called at %d", txn.ID, txn.Return, txn.Call)
	}
	first := len(h.micros)
	h.micros = memory.Grow(h.micros, len(txn.Micros))
	for i := range txn.Micros {
		h.micros = append(h.micros, h.store(txn.ID, &txn.Micros[i]))
	}
	h.txns = append(memory.Grow(h.txns, 1), storedTxn{
		ID: txn.ID, Process: txn.Process, Call: txn.Call, Return: txn.Return, Type: txn.Type,
		first: int32(first), end: int32(len(h.micros)),
	})
}

// SortByID orders the transactions by their IDs. Otherwise they keep the order in which they were added.
func (h *History) SortByID() {
	new(intkeys.Sorter[storedTxn]).Sort(h.txns, func(txn *storedTxn) int64 { return int64(txn.ID) })
}

// ID returns the ID of the transaction at a position, such as one of [Anomaly.Txns].
func (h *History) ID(position int) int { return h.txns[position].ID }

func (h *History) reject(format string, args ...any) {
	if h.invalid == "" {
		h.invalid = fmt.Sprintf(format, args...)
	}
}

// store converts a micro-operation of the transaction with an ID.
func (h *History) store(id int, m *Micro) storedMicro {
	stored := storedMicro{value: m.Value, key: h.number(m.Key), list: none, isNil: m.Nil}
	key := &h.keys[stored.key]
	switch m.F {
	case "r":
		stored.f = opRead
		key.reads++
		if m.List != nil {
			stored.list = h.share(key, m.List)
			stored.length = int32(len(m.List))
		}
	case "w":
		stored.f = opWrite
		key.writes++
	case "append":
		stored.f = opAppend
		key.writes++
	default:
		h.reject("T%d has the micro-operation %q: want append, r or w", id, m.F)
	}
	return stored
}

// number returns the position of a key, which it adds if it is new.
func (h *History) number(name string) int32 {
	hash := uint8(0)
	for i := range len(name) {
		hash = 11*hash + name[i]
	}
	if k := h.recent[hash]; int(k) >= len(h.keys) || h.keys[k].name != name {
		h.recent[hash] = h.lookUp(name)
	}
	return h.recent[hash]
}

func (h *History) lookUp(name string) int32 {
	if k, known := h.numbers[name]; known {
		return k
	}
	if h.numbers == nil {
		h.numbers = make(map[string]int32)
	}
	k := int32(len(h.keys))
	h.numbers[name] = k
	h.keys = append(h.keys, storedKey{name: name, longest: none})
	return k
}

// share returns the position of a stored list that begins with the result of a read. The reads of a correct system are
// prefixes of the longest one, so they need no memory of their own.
func (h *History) share(key *storedKey, read []int64) int32 {
	var longest []int64
	if key.longest != none {
		longest = h.lists[key.longest]
	}
	common := min(len(read), len(longest))
	if key.longest != none && slices.Equal(read[:common], longest[:common]) {
		if len(read) > common {
			h.lists[key.longest] = append(longest, read[common:]...)
			h.listed += len(read) - common
		}
		return key.longest
	}
	position := int32(len(h.lists))
	h.lists = append(h.lists, slices.Clone(read))
	h.listed += len(read)
	if key.longest == none || len(read) > common {
		key.longest = position
	}
	return position
}

// elements returns the list that a micro-operation read.
func (h *History) elements(m *storedMicro) []int64 {
	if m.list == none {
		return nil
	}
	return h.lists[m.list][:m.length]
}

// Bytes estimates the size of the history.
func (h *History) Bytes() int64 {
	const bytesPerList, bytesPerElement, bytesPerName = 24, 12, 80
	return int64(len(h.txns)*int(unsafe.Sizeof(storedTxn{})) + len(h.micros)*int(unsafe.Sizeof(storedMicro{})) +
		len(h.lists)*bytesPerList + h.listed*bytesPerElement + len(h.keys)*bytesPerName)
}
