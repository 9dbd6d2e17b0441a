package histories

import (
	"math/bits"
	"time"
)

// canonical reads a line in exactly the form that AppendJSON writes: the fields in that order, no
// spaces, no escapes in strings. It reports whether the line has this form; then e is the result of
// decodeEvent.
func (d *decoder) canonical(line []byte, e *Event) bool {
	c := cursor{line: line, decoder: d}
	*e = Event{}
	c.must(`{"index":`)
	e.Index = int(c.integer())
	c.must(`,"time":`)
	e.Time = time.Duration(c.integer())
	c.must(`,"process":`)
	c.process(e)
	c.must(`,"type":"`)
	c.kind(e)
	c.must(`","f":`)
	e.F = c.text()
	if c.skip(`,"key":`) {
		e.Key = c.text()
	}
	if c.skip(`,"value":`) {
		e.Value = c.value()
	}
	if c.skip(`,"revision":`) {
		e.Revision = c.integer()
	}
	if !c.skip(`,"node":`) { // nearly every event has a node here
		e.Stale = c.skip(`,"stale":true`)
		e.Refused = c.skip(`,"refused":true`)
		if c.skip(`,"node":`) {
			e.Node = c.text()
		}
	} else {
		e.Node = c.text()
	}
	if c.skip(`}`) { // nearly every event ends here
		return !c.bad && c.at == len(line)
	}
	if c.skip(`,"group":`) {
		e.Group = c.text()
	}
	if c.skip(`,"error":`) {
		e.Error = c.text()
	}
	if c.skip(`,"attempts":`) {
		e.Attempts = int(c.integer())
	}
	e.Final = c.skip(`,"final":true`)
	c.must(`}`)
	return !c.bad && c.at == len(line)
}

// cursor reads one line. After the first deviation it is bad and remains so.
type cursor struct {
	line    []byte
	at      int
	decoder *decoder
	bad     bool
}

func (c *cursor) skip(s string) bool {
	if len(c.line)-c.at < len(s) || string(c.line[c.at:c.at+len(s)]) != s {
		return false
	}
	c.at += len(s)
	return true
}

// isAtText reports whether a string follows.
func (c *cursor) isAtText() bool { return c.at < len(c.line) && c.line[c.at] == '"' }

func (c *cursor) must(s string) {
	if !c.skip(s) {
		c.bad = true
	}
}

func (c *cursor) process(e *Event) {
	if !c.isAtText() {
		e.Process = int(c.integer())
		c.bad = c.bad || e.Process < 0
		return
	}
	switch {
	case c.skip(`"nemesis"`):
		e.Process = Nemesis
	case c.skip(`"observer"`):
		e.Process = Observer
	default:
		c.bad = true
	}
}

func (c *cursor) kind(e *Event) {
	switch {
	case c.skip("invoke"):
		e.Type = Invoke
	case c.skip("ok"):
		e.Type = OK
	case c.skip("fail"):
		e.Type = Fail
	case c.skip("info"):
		e.Type = Info
	default:
		c.bad = true
	}
}

// integer reads a number of at most 18 digits, which no int64 overflows.
func (c *cursor) integer() int64 {
	negative := c.skip("-")
	line, first := c.line, c.at
	n, at := int64(0), first
	for ; at < len(line) && line[at]-'0' <= 9; at++ {
		n = 10*n + int64(line[at]-'0')
	}
	// JSON knows no number without a digit or with a leading zero.
	if digits := at - first; digits == 0 || digits > 18 || digits > 1 && line[first] == '0' {
		c.bad = true
	}
	c.at = at
	if negative {
		return -n
	}
	return n
}

// text reads a string of printable ASCII without escapes.
func (c *cursor) text() string {
	if !c.isAtText() {
		c.bad = true
		return ""
	}
	raw, hash := c.line[c.at+1:], uint32(0)
	for i, b := range raw {
		switch {
		case b == '"':
			c.at += i + 2
			return c.decoder.texts.intern(raw[:i], hash)
		case b-' ' > '~'-' ' || b == '\\':
			c.bad = true
			return ""
		}
		hash = hash*31 + uint32(b)
	}
	c.bad = true
	return ""
}

func (c *cursor) value() Value {
	if c.skip("[[") {
		return c.micros()
	}
	return c.plain()
}

// plain reads any value except a list of micro-operations.
func (c *cursor) plain() Value {
	switch {
	case c.skip("["):
		return c.integers()
	case c.skip("null"):
		return Nil
	default:
		return Int(c.element())
	}
}

// element reads an integer, or a string for which one stands.
func (c *cursor) element() int64 {
	if c.isAtText() {
		return Word(c.text())
	}
	return c.integer()
}

// integers reads the rest of a list of integers, behind its bracket.
func (c *cursor) integers() Value {
	if c.skip("]") {
		return Ints()
	}
	list := c.decoder.list[:0]
	for more := true; more; more = !c.bad && c.skip(",") {
		list = append(list, c.element())
	}
	c.must("]")
	c.decoder.list = list
	return Ints(c.decoder.memory.lists.Clone(list)...)
}

// micros reads the rest of a list of micro-operations, behind both brackets.
func (c *cursor) micros() Value {
	list := c.decoder.steps[:0]
	for first := true; !c.bad && (first || c.skip(",[")); first = false {
		list = append(list, Micro{})
		m := &list[len(list)-1]
		m.F = c.text()
		c.must(",")
		m.Key = c.text()
		c.must(",")
		m.Value = c.plain()
		if c.skip(",") {
			m.Revision = c.integer()
		}
		c.must("]")
	}
	c.must("]")
	c.decoder.steps = list
	if c.bad {
		return Nil
	}
	v := c.decoder.memory.micros(len(list))
	copy(*v.micros, list)
	return v
}

// texts interns the names of keys, nodes and functions, so that a million events do not need a million
// copies. Its size is bounded, since error texts can all differ.
type texts struct {
	recent [recentTexts]string // by hash; a lookup takes a fifth of the time of the map
	all    map[string]string
}

const (
	recentTexts = 1 << 10
	maxTexts    = 1 << 16 // in the map
)

// intern returns raw as a string. The hash is any function of its bytes.
func (t *texts) intern(raw []byte, hash uint32) string {
	// Multiplicative hashing with 2^32 over the golden ratio (Knuth, TAOCP 3, §6.4): keys that differ only in
	// their last digits get different slots.
	slot := &t.recent[hash*0x9e3779b9>>(32-bits.Len(recentTexts-1))]
	if string(raw) == *slot {
		return *slot
	}
	s, known := t.all[string(raw)]
	if !known {
		s = string(raw)
		if t.all == nil {
			t.all = make(map[string]string)
		}
		if len(t.all) < maxTexts {
			t.all[s] = s
		}
	}
	*slot = s
	return s
}
