package transactions

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/memory"
)

// The order of a register's versions comes from transactions that read before they wrote. To refute a model with
// sessions or real time, its consequences can be assumed: a version observed by a transaction that returned before
// the call of another is not newer than the version that the other observes. A resulting cycle contradicts the
// model.

// observation is the first version of a register that a transaction observed, and the last one that it
// left.
type observation struct {
	txn         int32
	first, last int32 // the transactions that wrote these versions; none: never written
}

// succession is the order of two versions, given by their transactions (none: never written): one
// transaction observed the former, and a later one the latter.
type succession struct {
	from, to    int32
	earlier, in int32 // the transactions that observed them
}

const bytesPerSuccession = 16

// reason is the proof of a succession.
type reason struct{ earlier, later int32 }

// observe returns the observations of a register in the order of their calls. It reuses the memory of a buffer.
func (c *check) observe(k int32, buffer []observation) []observation {
	observed := buffer[:0]
	for _, at := range c.keys[k].reads {
		if c.own[at] != none || c.seen[at] != none {
			continue
		}
		if v, known := c.versionRead(at); known && v != c.of[at] {
			observed = append(observed, observation{txn: c.of[at], first: v, last: v})
		}
	}
	reads := len(observed)
	next := 0 // reads and writers are both in the order of their transactions
	for _, w := range c.registerWriters(k) {
		for next < reads && observed[next].txn < w.txn {
			next++
		}
		if next < reads && observed[next].txn == w.txn {
			observed[next].last = w.txn
		} else {
			observed = append(observed, observation{txn: w.txn, first: w.txn, last: w.txn})
		}
	}
	c.observationSorter.Sort(observed, func(o *observation) int64 { return c.txns[o.txn].Call })
	c.step(len(observed))
	return observed
}

// registerMicros returns the number of reads and writes of registers.
func (c *check) registerMicros() (n int) {
	for k := range c.keys {
		if key := &c.keys[k]; !key.list {
			n += len(key.reads) + len(key.writes)
		}
	}
	return n
}

// returned returns when a transaction certainly had taken effect.
func (c *check) returned(t int32) int64 {
	if c.txns[t].Type == OK {
		return c.txns[t].Return
	}
	return Never
}

// versionOrder returns the successions that follow from the observations of one register, appended to found.
type versionOrder func(of []observation, found []succession) []succession

// eachKey calls use with the successions of each register, which are only valid during the call. All of them together
// would take more memory than the graph. Unless selected is nil, it says which keys count.
func (c *check) eachKey(selected []bool, order versionOrder, use func(k int32, found []succession)) {
	var observed []observation
	var found []succession
	for k := range int32(len(c.keys)) {
		if key := &c.keys[k]; key.excluded != "" || key.list || selected != nil && !selected[k] || c.over() {
			continue
		}
		observed = c.observe(k, observed)
		found = order(observed, found[:0])
		if len(found) > 0 {
			use(k, found)
		}
	}
}

// processVersions orders the versions of a register as each process observed them.
func (c *check) processVersions(of []observation, found []succession) []succession {
	before := make(map[int]observation)
	for _, o := range of {
		if !c.step(1) {
			break
		}
		txn := &c.txns[o.txn]
		if last, any := before[txn.Process]; any && c.returned(last.txn) < txn.Call {
			found = c.addSuccession(found, last, o)
		}
		if txn.Type == OK {
			before[txn.Process] = o
		}
	}
	return found
}

// returning is when the transaction of the observation at a position returned.
type returning struct {
	at       int64
	position int32
}

// realtimeVersions orders the versions of a register by real time. The frontier has the observations
// that returned before the current call, without those that all others followed.
func (c *check) realtimeVersions(of []observation, found []succession) []succession {
	returns := c.returns[:0]
	for i, o := range of {
		if txn := &c.txns[o.txn]; txn.Type == OK {
			returns = append(returns, returning{txn.Return, int32(i)})
		}
	}
	c.returns = returns
	c.returningSorter.Sort(returns, func(r *returning) int64 { return r.at })
	frontier := c.frontier[:0]
	for _, o := range of {
		for called := c.txns[o.txn].Call; len(returns) > 0 && returns[0].at < called; returns = returns[1:] {
			began, followed := c.txns[of[returns[0].position].txn].Call, 0
			for followed < len(frontier) && frontier[followed].at < began {
				followed++
			}
			frontier = append(slices.Delete(frontier, 0, followed), returns[0])
		}
		for _, f := range frontier {
			found = c.addSuccession(found, of[f.position], o)
		}
		if !c.step(1 + len(frontier)) {
			break
		}
	}
	c.frontier = frontier
	return found
}

// allVersions returns successions that imply those of both orders. Those of real time suffice, unless they lead
// through a read that finds the register never written, because no edge leads to that version.
func (c *check) allVersions(of []observation, found []succession) []succession {
	found = c.realtimeVersions(of, found)
	if slices.ContainsFunc(found, func(s succession) bool { return s.to == none }) {
		found = c.processVersions(of, found)
	}
	return found
}

// addSuccession adds that the last version of one observation is older than the first of another.
func (c *check) addSuccession(found []succession, earlier, later observation) []succession {
	if earlier.last == later.first || len(found) == cap(found) && !c.take(int64(len(found))*bytesPerSuccession) {
		return found
	}
	return append(found, succession{from: earlier.last, to: later.first, earlier: earlier.txn, in: later.txn})
}

// follow adds edges for successions: the writer and the readers of the older version precede the writer
// of the newer one. No version is older than a register that was never written: a later observation of
// that is a cycle by its rw edge, without an order of versions. The successions must be [check.distinct].
func (c *check) follow(k int32, found []succession) {
	readers := c.readers(k)
	sources, sinks := c.sources, c.sinks
	for len(found) > 0 && !c.over() {
		from := found[0].from
		for sources = sources[:0]; len(readers) > 0 && readers[0].version <= from; readers = readers[1:] {
			if readers[0].version == from {
				sources = append(sources, source{readers[0].txn, rw})
			}
		}
		if from != none {
			sources = append(sources, source{from, ww})
		}
		for sinks = sinks[:0]; len(found) > 0 && found[0].from == from; found = found[1:] {
			sinks = append(sinks, sink{txn: found[0].to, why: int32(len(c.reasons))})
			c.reasons = append(memory.Grow(c.reasons, 1), reason{found[0].earlier, found[0].in})
		}
		c.fan(sources, sinks, k)
	}
	c.sources, c.sinks = sources, sinks
}

// distinct sorts successions, and keeps one for each pair of versions that has an edge.
func (c *check) distinct(found []succession) []succession {
	found = slices.DeleteFunc(found, func(s succession) bool { return s.to == none })
	c.successionSorter.Sort(found, func(s *succession) int64 { return int64(s.to) })
	c.successionSorter.Sort(found, func(s *succession) int64 { return int64(s.from) })
	return slices.CompactFunc(found, func(a, b succession) bool { return a.from == b.from && a.to == b.to })
}

func bySuccession(a, b succession) int {
	if a.from != b.from {
		return int(a.from - b.from)
	}
	return int(a.to - b.to)
}

// direct removes successions that follow from two others. The graph then has fewer edges, and a cycle if it had one
// before, though perhaps a longer one. Only those that come later in the sorted list count as the second of the two,
// so that none is removed because of itself.
func (c *check) direct(found []succession) []succession {
	const maxTried = 4
	found = c.distinct(found)
	kept, first := 0, 0 // first is where the kept successions of the current version begin
	for i, s := range found {
		if first < kept && found[first].from != s.from {
			first = kept
		}
		if !slices.ContainsFunc(found[first:min(kept, first+maxTried)], func(via succession) bool {
			_, is := slices.BinarySearchFunc(found[i:], succession{from: via.to, to: s.to}, bySuccession)
			return is
		}) {
			found[kept] = s
			kept++
		}
	}
	return found[:kept]
}

// readers returns the readers of a register in the order of their versions.
func (c *check) readers(k int32) []reading {
	readers := c.readings[:0]
	for _, at := range c.keys[k].reads {
		if c.own[at] != none || !c.step(1) {
			continue
		}
		if v, known := c.versionRead(at); known && v != c.of[at] {
			readers = append(readers, reading{v, c.of[at]})
		}
	}
	c.readings = readers
	return c.sortReadings(readers)
}
