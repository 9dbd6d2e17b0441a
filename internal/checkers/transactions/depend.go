package transactions

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/memory"
)

// depend adds the edges of Adya's dependency graph (4.4.1): write, read and anti-dependencies.
func (c *check) depend() {
	c.collectGarbage()
	c.nodes = int32(len(c.txns))
	c.updates = memory.Filled(len(c.txns), none)
	if !c.isOnlyCounted {
		// Usually a write has one edge, a read two, and a transaction four with processes and real time. The order of a
		// register's versions takes more. Memory that remains unused is never touched.
		c.edges = memory.Make[edge](2*len(c.of) - len(c.writes) + 4*len(c.txns) + 2*c.registerMicros())[:0]
	}
	for k := range c.keys {
		key := &c.keys[k]
		if c.over() {
			return
		}
		switch {
		case key.excluded != "":
		case key.list:
			c.programOrder(int32(k))
			c.dependList(int32(k))
		default:
			c.dependRegister(int32(k))
		}
	}
}

// dependList adds the edges of a list. The version that a read returned is identified by its last
// element. The next version is the following element in the agreed order, and elements that were never
// read come after the longest read.
func (c *check) dependList(k int32) {
	order := &c.lists[k]
	var list []int64
	if order.longest != none {
		list = c.list(order.longest)
	}
	var last []source // the readers of the whole list, and the writer of the last element
	writers := make([]int32, order.agreed)
	for i, value := range list[:order.agreed] {
		writers[i] = c.writes[c.writer(k, value)].txn
		if i > 0 {
			c.connect(edge{from: writers[i-1], to: writers[i], kind: ww, key: k, why: none})
		}
	}
	if order.agreed > 0 && order.whole {
		last = append(last, source{writers[order.agreed-1], ww})
	}
	c.findUpdates(k)
	read := c.readings[:0]
	for _, at := range c.keys[k].reads {
		if order.tainted[at] {
			c.dependAborted(at)
			continue
		}
		if !c.step(1) {
			continue
		}
		seen, t := c.list(at), c.of[at]
		from := none
		if len(seen) > 0 {
			from = c.dependRead(at, c.writer(k, seen[len(seen)-1]))
			if from == none {
				continue
			}
		}
		if len(seen) > order.agreed {
			continue // the next element is unknown
		}
		if c.updates[t] == at {
			read = append(read, reading{version: int32(len(seen)), txn: t})
		}
		next := len(seen)
		for next < order.agreed && writers[next] == from {
			next++ // an intermediate read counts as a read of all elements of its writer
		}
		if next < order.agreed {
			c.connect(edge{from: t, to: writers[next], kind: rw, key: k, why: none})
		} else if order.whole {
			last = append(last, source{t, rw})
		}
	}
	c.readings = read
	c.lostUpdates(k, c.sortReadings(read))
	if order.whole {
		c.fan(distinctSources(last), c.unreadAppends(k), k)
	}
}

// dependRead adds the edge from the transaction that wrote the returned value, and returns that
// transaction; none if it is the reader itself.
func (c *check) dependRead(at, w int32) int32 {
	wrote, t := &c.writes[w], c.of[at]
	if wrote.txn == t {
		when := "before it wrote that value itself"
		if c.own[at] != none {
			when = "with its own element in the wrong position"
		}
		c.reportInternal(at, when)
		return none
	}
	if !wrote.last {
		c.reportIntermediate(at, w)
	}
	c.connect(edge{from: wrote.txn, to: t, kind: wr, key: c.key[at], why: none})
	return wrote.txn
}

func (c *check) reportIntermediate(at, w int32) {
	c.report(G1b, ReadCommitted, func() Anomaly {
		t, writer := c.of[at], c.writes[w].txn
		return Anomaly{Key: c.keyOf(at), Txns: []int{int(t), int(writer)}, Text: fmt.Sprintf(
			"%s %s, but after writing %d, %s wrote %s again", c.name(t), c.read(at), c.value(w), c.name(writer), c.keyOf(at))}
	})
}

// unreadAppends returns the transactions that took effect and appended elements to a list that no read
// contains.
func (c *check) unreadAppends(k int32) []sink {
	var sinks []sink
	for _, w := range c.keys[k].writes {
		wrote := &c.writes[w]
		if wrote.at == none && c.happened[wrote.txn] && (len(sinks) == 0 || sinks[len(sinks)-1].txn != wrote.txn) {
			sinks = append(sinks, sink{wrote.txn, none})
		}
	}
	return sinks
}

// findUpdates notes in c.updates, for each committed transaction that wrote a key after reading it, the last read
// before the first write. A read of a list also shows the version on which an earlier append was made, so
// it counts if there is no read before. Other transactions keep their reads of other keys.
func (c *check) findUpdates(k int32) {
	for _, w := range c.keys[k].writes {
		wrote := &c.writes[w]
		if at := c.seen[wrote.micro]; at != none && c.own[wrote.micro] == none && c.txns[wrote.txn].Type == OK {
			c.updates[wrote.txn] = at
		}
	}
	if c.keys[k].list {
		for _, at := range c.keys[k].reads {
			if c.own[at] != none && c.seen[at] == none {
				c.updates[c.of[at]] = at
			}
		}
	}
}

// reading is a transaction that read a version of the current key.
type reading struct{ version, txn int32 }

// dependRegister adds the edges of a register. An rw edge is known if To read the same version as From
// before writing, or if From read the register as never written. Adya allows a store to order the
// versions differently, but then the read and the write of To are a G1c, which rules out the same models
// as an rw edge.
func (c *check) dependRegister(k int32) {
	c.findUpdates(k)
	read := c.readings[:0]
	for _, at := range c.keys[k].reads {
		if c.own[at] != none || !c.step(1) {
			continue
		}
		from, known := c.versionRead(at)
		if !known {
			continue
		}
		t := c.of[at]
		if from != none {
			if from = c.dependRead(at, c.source[at]); from == none {
				continue
			}
		}
		read = append(read, reading{from, t})
	}
	c.readings = read
	read = c.sortReadings(read)
	var rewrites []reading
	for _, r := range read {
		if at := c.updates[r.txn]; at != none && c.key[at] == k {
			if from, known := c.versionRead(at); known && from == r.version {
				rewrites = append(rewrites, r)
			}
		}
	}
	c.lostUpdates(k, rewrites)
	readers, writers := c.sources, c.sinks
	for len(read) > 0 {
		of := read[0].version
		readers = readers[:0]
		for len(read) > 0 && read[0].version == of {
			readers, read = append(readers, source{read[0].txn, rw}), read[1:]
		}
		writers = writers[:0]
		for len(rewrites) > 0 && rewrites[0].version == of {
			writers, rewrites = append(writers, sink{rewrites[0].txn, none}), rewrites[1:]
		}
		if of == none {
			writers = c.registerWriters(k)
		}
		c.fan(readers, writers, k)
	}
	c.sources, c.sinks = readers, writers
}

// versionRead returns the transaction that wrote the version a read returned, none if the register was
// never written. known is false if that is unknown or impossible.
func (c *check) versionRead(at int32) (from int32, known bool) {
	if c.micro(at).isNil {
		return none, true
	}
	w := c.source[at]
	if w == none || c.txns[c.writes[w].txn].Type == Fail {
		return none, false
	}
	return c.writes[w].txn, true
}

// registerWriters returns the transactions that wrote a register.
func (c *check) registerWriters(k int32) []sink {
	sinks := make([]sink, 0, len(c.keys[k].writes))
	for _, w := range c.keys[k].writes {
		if wrote := &c.writes[w]; wrote.last && c.happened[wrote.txn] {
			sinks = append(sinks, sink{wrote.txn, none})
		}
	}
	return sinks
}

// sortReadings sorts readings by version and removes duplicates. They must be in the order of their transactions.
func (c *check) sortReadings(read []reading) []reading {
	c.readingSorter.Sort(read, func(r *reading) int64 { return int64(r.version) })
	return slices.Compact(read)
}

func distinctSources(sources []source) []source {
	slices.SortFunc(sources, func(a, b source) int {
		return cmp.Or(cmp.Compare(a.txn, b.txn), cmp.Compare(a.kind, b.kind))
	})
	return slices.Compact(sources)
}

// lostUpdates reports the versions of a key that several transactions read and replaced. Snapshot
// isolation commits only one of them. read must be sorted.
func (c *check) lostUpdates(k int32, read []reading) {
	for len(read) > 0 {
		n := 1
		for n < len(read) && read[n].version == read[0].version {
			n++
		}
		if of := read[:n]; n > 1 {
			c.report(LostUpdate, ConsistentView, func() Anomaly { return c.explainLostUpdate(k, of) })
		}
		read = read[n:]
	}
}
