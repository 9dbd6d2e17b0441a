package transactions

import (
	"fmt"
	"slices"
)

// checkInternal checks each committed transaction by itself: whether it reads its own writes, and
// whether repeated reads agree. Adya (4.2) requires of every history that a transaction which wrote an
// object reads its own last write of it; repeatable reads are required from read atomic on.
func (c *check) checkInternal() {
	for k := range c.keys {
		key := &c.keys[k]
		if key.excluded != "" && key.list {
			continue
		}
		for _, at := range key.reads {
			if !c.step(1) {
				return
			}
			if c.own[at] == none && c.seen[at] == none {
				continue // It is the first access of its transaction to the key.
			}
			if key.list {
				c.step(len(c.elements(at)) / 16)
				c.internalList(at)
			} else {
				c.internalRegister(at)
			}
		}
	}
}

func (c *check) internalRegister(at int32) {
	m, own, seen := c.micro(at), c.own[at], c.seen[at]
	switch {
	case own != none:
		if m.isNil || m.value != c.micro(own).value {
			c.reportInternal(at, fmt.Sprintf("after it wrote %d", c.micro(own).value))
		}
	case seen != none:
		if before := c.micro(seen); before.isNil != m.isNil || !m.isNil && before.value != m.value {
			c.reportNonRepeatable(at, seen)
		}
	}
}

func (c *check) internalList(at int32) {
	list, own, seen := c.elements(at), c.own[at], c.seen[at]
	if own != none {
		appended := c.micro(own).value
		if len(list) == 0 || list[len(list)-1] != appended {
			c.reportInternal(at, fmt.Sprintf("after it appended %d", appended))
			return
		}
	}
	if seen == none {
		return
	}
	// The list must be the earlier result plus the transaction's own appends.
	before := c.elements(seen)
	rest := len(list)
	for ; own > seen; own = c.own[own] {
		if rest == 0 || list[rest-1] != c.micro(own).value {
			break
		}
		rest--
	}
	if own > seen || !slices.Equal(list[:rest], before) {
		c.reportNonRepeatable(at, seen)
	}
}

func (c *check) reportInternal(at int32, when string) {
	c.report(Internal, ReadCommitted, func() Anomaly {
		t := c.of[at]
		return Anomaly{Key: c.keyOf(at), Txns: []int{int(t)}, Text: fmt.Sprintf("%s %s %s", c.name(t), c.read(at), when)}
	})
}

func (c *check) reportNonRepeatable(at, before int32) {
	c.report(NonRepeatableRead, ReadAtomic, func() Anomaly {
		t := c.of[at]
		return Anomaly{
			Key: c.keyOf(at), Txns: []int{int(t)}, Text: fmt.Sprintf("%s %s, and then %s", c.name(t),
				c.read(before), c.read(at)),
		}
	})
}
