package transactions

import (
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/capsize-raft/capsize/internal/base/intkeys"
	"github.com/capsize-raft/capsize/internal/base/memory"
)

// none is the index of no micro-operation, write or transaction.
const none = int32(-1)

// numbering indexes a History: transactions and micro-operations by their positions in it, keys and writes by their
// first occurrence in the order of the transactions.
type numbering struct {
	of   []int32 // by micro-operation: its transaction
	key  []int32 // by micro-operation
	own  []int32 // by micro-operation: the last write before it of the same key and transaction
	seen []int32 // by micro-operation: the last read before it of the same key and transaction
	// source has the write of each micro-operation. For a read of a register that is the first write of its value, or
	// none.
	source   []int32
	keys     []keyIndex
	writes   []write
	happened []bool // by transaction: it is OK, or a read observed its writes
}

type keyIndex struct {
	name     string
	list     bool
	register bool
	excluded string    // why the cycle search ignores the key; empty: it does not
	reads    []int32   // micro-operations of transactions that are OK
	writes   []int32   // of all transactions
	byValue  []version // the writes in the order of their values: one map for all keys would not fit into the cache
}

type version struct {
	write int32
	value int64
}

// write is an append or a write.
type write struct {
	micro int32
	txn   int32
	at    int32 // of an element: its position in the list; none: unknown
	mark  int32 // the last read that contains it, to detect duplicates
	last  bool  // the transaction does not write the key again
}

const (
	bytesPerMicro = 5*4 + 48 // with its part of writes, versions and reads
	bytesPerKey   = 160
)

// index numbers the history. It returns why the history is invalid.
func (c *check) index() string {
	micros := len(c.history.micros)
	if len(c.txns) >= math.MaxInt32/8 || micros >= math.MaxInt32/8 {
		return fmt.Sprintf("the history has %d transactions with %d micro-operations: at most %d are numbered",
			len(c.txns), micros, math.MaxInt32/8)
	}
	if !c.take(int64(micros)*bytesPerMicro + int64(len(c.history.keys))*bytesPerKey) {
		return c.spent
	}
	if c.history.invalid != "" {
		return c.history.invalid
	}
	c.allocateIndex()
	touched := slices.Repeat([]touch{{key: none, txn: none}}, len(c.history.keys))
	room := memory.Make[int32](micros)
	for t := range int32(len(c.txns)) {
		room = c.indexTxn(t, touched, room)
	}
	versions := memory.Make[version](len(c.writes))
	var sorter intkeys.Sorter[version]
	for k := range int32(len(c.keys)) {
		key := &c.keys[k]
		if key.list && key.register {
			return fmt.Sprintf("key %s is a list and a register: a key must be one of them", key.name)
		}
		key.byValue, versions = versions[:len(key.writes)], versions[len(key.writes):]
		c.indexValues(key, &sorter)
		if !key.list {
			c.indexSources(k)
		}
	}
	return c.spent
}

func (c *check) allocateIndex() {
	micros := c.history.micros
	writes := 0
	for _, key := range c.history.keys {
		writes += int(key.writes)
	}
	c.numbering = numbering{
		of:       memory.Make[int32](len(micros)),
		key:      memory.Make[int32](len(micros)),
		own:      memory.Make[int32](len(micros)),
		seen:     memory.Make[int32](len(micros)),
		source:   memory.Make[int32](len(micros)),
		keys:     make([]keyIndex, 0, len(c.history.keys)),
		writes:   memory.Make[write](writes)[:0],
		happened: make([]bool, len(c.txns)),
	}
}

// touch is the number of a key, and the last access of the current transaction to it.
type touch struct{ key, txn, own, seen int32 }

// indexTxn numbers a transaction. Touched has the keys in the order of the History. A new key takes the memory for its
// reads and writes from room, whose rest is returned.
func (c *check) indexTxn(t int32, touched []touch, room []int32) []int32 {
	txn := &c.txns[t]
	c.happened[t] = txn.Type == OK
	for at := txn.first; at < txn.end; at++ {
		m := c.micro(at)
		last := &touched[m.key]
		if last.key == none {
			last.key = int32(len(c.keys))
			stored := &c.history.keys[m.key]
			reads, all := stored.reads, stored.reads+stored.writes
			c.keys = append(c.keys, keyIndex{name: stored.name, reads: room[:0:reads], writes: room[reads:reads:all]})
			room = room[all:]
		}
		if last.txn != t {
			*last = touch{key: last.key, txn: t, own: none, seen: none}
		}
		c.of[at] = t
		c.key[at] = last.key
		c.own[at] = last.own
		c.seen[at] = last.seen
		key := &c.keys[last.key]
		if m.f != opRead {
			c.indexWrite(write{micro: at, txn: t, at: none, mark: none, last: true}, key, m.f)
			last.own = at
			continue
		}
		last.seen = at
		if txn.Type == OK {
			key.reads = append(key.reads, at)
			key.list = key.list || m.list != none
		}
	}
	c.step(1 + int(txn.end-txn.first))
	return room
}

func (c *check) indexWrite(w write, key *keyIndex, f function) {
	if f == opWrite {
		key.register = true
	} else {
		key.list = true
	}
	if c.own[w.micro] != none {
		c.writes[key.writes[len(key.writes)-1]].last = false
	}
	c.source[w.micro] = int32(len(c.writes))
	key.writes = append(key.writes, int32(len(c.writes)))
	c.writes = append(c.writes, w)
}

// indexValues sorts the writes of a key by value, and excludes the key if a value repeats.
func (c *check) indexValues(key *keyIndex, sorter *intkeys.Sorter[version]) {
	for i, w := range key.writes {
		key.byValue[i] = version{w, c.value(w)}
	}
	sorter.Sort(key.byValue, func(v *version) int64 { return v.value })
	c.step(len(key.writes))
	for i := 1; i < len(key.byValue); i++ {
		if first, again := key.byValue[i-1], key.byValue[i]; first.value == again.value {
			key.excluded = fmt.Sprintf("%s and %s both wrote %d, so a read of the value does not identify its writer",
				c.name(c.writes[first.write].txn), c.name(c.writes[again.write].txn), first.value)
			c.found.Unchecked = append(c.found.Unchecked, Unchecked{Key: key.name, Why: key.excluded})
			return
		}
	}
}

// indexSources finds the write of each value that was read from a register, because several phases need it.
func (c *check) indexSources(k int32) {
	for _, at := range c.keys[k].reads {
		if m := c.micro(at); !m.isNil {
			c.source[at] = c.writer(k, m.value)
		}
	}
	c.step(len(c.keys[k].reads))
}

// micro returns the micro-operation with a number.
func (c *check) micro(at int32) *storedMicro { return &c.history.micros[at] }

// elements returns the whole result of a list read.
func (c *check) elements(at int32) []int64 { return c.history.elements(c.micro(at)) }

// writer returns the write of a value to a key; none if there is none.
func (c *check) writer(k int32, value int64) int32 {
	versions := c.keys[k].byValue
	if len(versions) == 0 {
		return none
	}
	// Most tests count the values of each key up.
	if at := uint64(value - versions[0].value); at < uint64(len(versions)) && versions[at].value == value &&
		(at == 0 || versions[at-1].value != value) {
		return versions[at].write
	}
	if at := sort.Search(len(versions), func(i int) bool { return versions[i].value >= value }); at < len(versions) &&
		versions[at].value == value {
		return versions[at].write
	}
	return none
}

// name returns the name of a transaction in texts.
func (c *check) name(t int32) string { return fmt.Sprintf("T%d", c.txns[t].ID) }

// value returns the value of a write.
func (c *check) value(w int32) int64 { return c.micro(c.writes[w].micro).value }
