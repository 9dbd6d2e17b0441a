package transactions

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// listOrder is the order of a list's elements according to its reads. All correct reads must be prefixes
// of the longest. If they are not, only their common part is used, so that no dependency rests on a read
// that may be wrong.
type listOrder struct {
	longest int32          // the read; none without a correct read
	agreed  int            // the number of its elements that no read contradicts
	whole   bool           // all reads are prefixes of the longest: missing elements come after it
	tainted map[int32]bool // reads with impossible results
}

// list returns the result of a list read without the trailing elements of its own transaction. Other
// transactions cannot observe that part: a store may keep it separate until the commit and then put it
// elsewhere, which only snapshot isolation forbids.
func (c *check) list(at int32) []int64 {
	list := c.elements(at)
	for own := c.own[at]; own != none && len(list) > 0 && list[len(list)-1] == c.micro(own).value; own = c.own[own] {
		list = list[:len(list)-1]
	}
	return list
}

// orders computes the order of each list, and which indeterminate transactions took effect.
func (c *check) orders() {
	c.lists = make([]listOrder, len(c.keys))
	for k := range c.keys {
		if c.over() {
			return
		}
		key := &c.keys[k]
		switch {
		case key.excluded != "" && key.list:
		case key.excluded != "":
			c.checkRepeatedValues(int32(k))
		case key.list:
			c.orderList(int32(k))
		default:
			for _, at := range key.reads {
				c.checkRegisterRead(at)
			}
		}
	}
}

func (c *check) orderList(k int32) {
	order := listOrder{longest: none, whole: true, tainted: make(map[int32]bool)}
	var list []int64
	for _, read := range c.longestFirst(k) {
		at := read.at
		this := c.list(at)
		if !c.step(1 + len(this)/16) {
			return
		}
		if c.own[at] != none && len(this) == len(c.elements(at)) {
			order.tainted[at], order.whole = true, false // see internalList
			continue
		}
		if order.longest != none && hasPrefix(list, this) {
			continue
		}
		if !c.checkListRead(at) {
			order.tainted[at], order.whole = true, false
			continue
		}
		if order.longest == none {
			order.longest, list, order.agreed = at, this, len(this)
			continue
		}
		order.whole = false
		common := 0
		for common < len(this) && this[common] == list[common] {
			common++
		}
		order.agreed = min(order.agreed, common)
		c.reportIncompatible(k, order.longest, at, common)
	}
	for i, value := range list[:order.agreed] {
		c.writes[c.writer(k, value)].at = int32(i)
	}
	c.lists[k] = order
}

// hasPrefix reports whether a list begins with one that is not longer. The reads of a correct store share their memory.
func hasPrefix(list, prefix []int64) bool {
	return len(prefix) == 0 || &list[0] == &prefix[0] || slices.Equal(list[:len(prefix)], prefix)
}

// sizedRead is a read of a list with the length of its result.
type sizedRead struct{ at, length int32 }

// longestFirst returns the reads of a list by descending length. Those of the same length keep their order.
func (c *check) longestFirst(k int32) []sizedRead {
	reads := lists.Map(c.keys[k].reads, func(at int32) sizedRead { return sizedRead{at, int32(len(c.list(at)))} })
	c.sizedSorter.Sort(reads, func(r *sizedRead) int64 { return -int64(r.length) })
	return reads
}

// checkListRead reports whether a read of a list contains only elements of transactions that did not
// fail, each once. Otherwise it reports the anomaly. It also marks the indeterminate transactions whose
// elements were read.
func (c *check) checkListRead(at int32) bool {
	k, reader := c.key[at], c.of[at]
	list := c.elements(at)
	if !c.step(1 + len(list)) {
		return false
	}
	clean, aborted := true, none
	for i, value := range list {
		w := c.writer(k, value)
		if w == none {
			c.reportPhantom(at, value)
			return false
		}
		wrote := &c.writes[w]
		if wrote.mark == at {
			c.report(DuplicateElements, ReadUncommitted, func() Anomaly {
				return Anomaly{Key: c.keyOf(at), Txns: []int{int(reader)}, Text: fmt.Sprintf(
					"%s %s: it contains %d twice, which was appended once, by %s", c.name(reader), c.readAround(at, i), value,
					c.name(wrote.txn))}
			})
			return false
		}
		wrote.mark = at
		switch c.txns[wrote.txn].Type {
		case Fail:
			if aborted == none {
				c.reportAborted(at, w)
			}
			clean, aborted = false, w
		case Info:
			c.happened[wrote.txn] = true
		case OK:
			if aborted != none {
				c.reportDirtyUpdate(at, aborted, w)
				return false
			}
		}
	}
	return clean
}

// checkRegisterRead is checkListRead for a register.
func (c *check) checkRegisterRead(at int32) {
	m := c.micro(at)
	if m.isNil || c.own[at] != none || !c.step(1) {
		return
	}
	w := c.source[at]
	if w == none {
		c.reportPhantom(at, m.value)
		return
	}
	switch wrote := &c.writes[w]; c.txns[wrote.txn].Type {
	case Fail:
		c.reportAborted(at, w)
	case Info:
		c.happened[wrote.txn] = true
	case OK:
	}
}

// checkRepeatedValues reports the reads of a register that none of the writes of their value can explain.
func (c *check) checkRepeatedValues(k int32) {
	visible := make(map[int64]bool)
	for _, w := range c.keys[k].writes {
		if wrote := &c.writes[w]; wrote.last && c.txns[wrote.txn].Type != Fail {
			visible[c.value(w)] = true
		}
	}
	for _, at := range c.keys[k].reads {
		m := c.micro(at)
		if m.isNil || c.own[at] != none || !c.step(1) || visible[m.value] {
			continue
		}
		switch w := c.source[at]; {
		case w == none:
			c.reportPhantom(at, m.value)
		case c.txns[c.writes[w].txn].Type == Fail:
			c.reportAborted(at, w)
		default:
			c.reportIntermediate(at, w)
		}
	}
}

// programOrder reports elements of one transaction that are not in the order of their appends: both are
// in the agreed order, but reversed, or only the later one is. It also reports elements that the
// transaction read before it appended them.
func (c *check) programOrder(k int32) {
	order := &c.lists[k]
	for _, w := range c.keys[k].writes {
		wrote := &c.writes[w]
		if wrote.at == none || c.txns[wrote.txn].Type == Fail {
			continue
		}
		if before := c.own[wrote.micro]; before != none {
			earlier := c.writer(k, c.micro(before).value)
			if at := c.writes[earlier].at; at == none || at > wrote.at {
				c.reportProgramOrder(order.longest, earlier, w)
			}
		} else if read := c.seen[wrote.micro]; read != none && c.txns[wrote.txn].Type == OK && !order.tainted[read] {
			list := c.list(read)
			if last := len(list) - 1; last > int(wrote.at) && c.writes[c.writer(k, list[last])].txn != wrote.txn {
				c.reportInternal(read, fmt.Sprintf("before it appended %d itself", list[wrote.at]))
			}
		}
	}
}

func (c *check) reportProgramOrder(longest, earlier, later int32) {
	c.report(IncompatibleOrder, ReadCommitted, func() Anomaly {
		t, reader := c.writes[later].txn, c.of[longest]
		return Anomaly{Key: c.keyOf(longest), Txns: []int{int(t), int(reader)}, Text: fmt.Sprintf(
			"%s appended %d and then %d to %s, but %s %s, where %d is not before %d", c.name(t), c.value(earlier),
			c.value(later),
			c.keyOf(longest), c.name(reader), c.readOf(longest, c.value(later)), c.value(earlier), c.value(later))}
	})
}

func (c *check) reportPhantom(at int32, value int64) {
	c.report(Phantom, ReadUncommitted, func() Anomaly {
		t := c.of[at]
		return Anomaly{Key: c.keyOf(at), Txns: []int{int(t)}, Text: fmt.Sprintf(
			"%s %s, but %d was never written", c.name(t), c.readOf(at, value), value)}
	})
}

func (c *check) reportAborted(at, w int32) {
	c.report(G1a, ReadCommitted, func() Anomaly {
		t, failed := c.of[at], c.writes[w].txn
		return Anomaly{Key: c.keyOf(at), Txns: []int{int(t), int(failed)}, Text: fmt.Sprintf(
			"%s %s, but %s, which wrote %d, failed", c.name(t), c.readOf(at, c.value(w)), c.name(failed), c.value(w))}
	})
}

func (c *check) reportDirtyUpdate(at, aborted, w int32) {
	c.report(DirtyUpdate, ReadCommitted, func() Anomaly {
		t, failed, wrote := c.of[at], c.writes[aborted].txn, c.writes[w].txn
		return Anomaly{Key: c.keyOf(at), Txns: []int{int(wrote), int(failed), int(t)}, Text: fmt.Sprintf(
			"%s appended %d to %s behind the %d of %s, which failed: %s %s", c.name(wrote), c.value(w), c.keyOf(at),
			c.value(aborted), c.name(failed),
			c.name(t), c.readOf(at, c.value(w)))}
	})
}

// reportIncompatible reports two reads that differ after a common prefix. If one contains an element of
// an indeterminate transaction, that may have been undone: then it is an aborted read, which only read
// uncommitted allows.
func (c *check) reportIncompatible(k, longest, at int32, common int) {
	rulesOut := ReadUncommitted
	for _, list := range [...][]int64{c.list(longest)[common:], c.list(at)[common:]} {
		for _, value := range list {
			if c.txns[c.writes[c.writer(k, value)].txn].Type == Info {
				rulesOut = ReadCommitted
			}
		}
	}
	c.report(IncompatibleOrder, rulesOut, func() Anomaly {
		one, other := c.of[longest], c.of[at]
		return Anomaly{Key: c.keys[k].name, Txns: []int{int(one), int(other)}, Text: fmt.Sprintf(
			"%s %s and %s %s: neither is a prefix of the other, they differ at position %d", c.name(one),
			c.readAround(longest, common),
			c.name(other), c.readAround(at, common), common)}
	})
}
