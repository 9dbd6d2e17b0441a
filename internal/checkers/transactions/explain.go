package transactions

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// step is an edge between two transactions, without auxiliary nodes.
type step edge

// stepsOf returns the steps of a cycle of edges that starts at a transaction.
func (c *check) stepsOf(g *csr, cycle []int32) []step {
	var steps []step
	for _, at := range cycle {
		e := &c.edges[g.edge[at]]
		if int(e.from) < len(c.txns) {
			steps = append(steps, step{from: e.from, kind: e.kind, key: e.key, why: none})
		}
		last := &steps[len(steps)-1]
		last.to = e.to
		if e.why != none {
			last.why = e.why
		}
	}
	return steps
}

func (c *check) explainCycle(k Kind, steps []step) Anomaly {
	a := Anomaly{}
	// A cycle is easiest to read from its anti-dependency.
	if i := slices.IndexFunc(steps, func(s step) bool { return s.kind == rw }); i > 0 {
		steps = slices.Concat(steps[i:], steps[:i])
	}
	var who []string
	for _, s := range steps {
		who = append(who, fmt.Sprintf("%s of process %d", c.name(s.from), c.txns[s.from].Process))
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s: a cycle of %d transactions, each of which must precede the next (%s):",
		k, len(steps), strings.Join(who, ", "))
	same := true
	for i, s := range steps {
		one := Step{From: int(s.from), To: int(s.to), Kind: s.kind.String(), Text: c.explainStep(s)}
		if s.key != none {
			one.Key, one.Values = c.keys[s.key].name, c.valuesOf(s)
		}
		same = same && s.key != none && s.key == steps[0].key
		a.Txns = append(a.Txns, int(s.from))
		a.Cycle = append(a.Cycle, one)
		text.WriteString("\n  ")
		text.WriteString(one.Text)
		if i < len(steps)-1 {
			text.WriteByte(';') // it may be shown on one line
		}
	}
	if same {
		a.Key = a.Cycle[0].Key
	}
	a.Text = text.String()
	return a
}

// explainStep explains why one transaction must precede the other.
func (c *check) explainStep(s step) string {
	from, to := c.name(s.from), c.name(s.to)
	so := fmt.Sprintf("so %s must precede %s", from, to)
	switch {
	case s.kind == process:
		return fmt.Sprintf("process %d ran %s before %s, %s", c.txns[s.from].Process, from, to, so)
	case s.kind == realtime:
		return fmt.Sprintf("%s returned before %s was called, %s", from, to, so)
	case s.why != none:
		return c.explainSuccession(s) + ", " + so
	case c.keys[s.key].list:
		return c.explainListStep(s) + ", " + so
	case s.kind == wr:
		return fmt.Sprintf("%s %s, which %s wrote, %s", to, c.read(c.readFrom(s)), from, so)
	}
	at := c.firstRead(s.from, s.key)
	if also := c.firstRead(s.to, s.key); also != none && !c.micro(at).isNil {
		return fmt.Sprintf("%s %s; %s read the same and then wrote %s = %d, %s",
			from, c.read(at), to, c.keys[s.key].name, c.wrote(s.to, s.key), so)
	}
	return fmt.Sprintf("%s %s, and %s wrote %s = %d, %s", from, c.read(at), to, c.keys[s.key].name, c.wrote(s.to, s.key),
		so)
}

// valuesOf returns the values that prove a step.
func (c *check) valuesOf(s step) string {
	if proof, exists := c.inferenceOf(s); exists {
		return fmt.Sprintf("%d, %d", proof.before, proof.after)
	}
	switch list := c.keys[s.key].list; {
	case s.why != none && s.kind == rw, !list && s.kind == rw:
		return fmt.Sprintf("%d unseen", c.wrote(s.to, s.key))
	case s.kind == rw:
		_, missing := c.readWithout(s)
		return fmt.Sprintf("%d unseen", missing)
	case s.kind == wr && list:
		read := c.list(c.readFrom(s))
		return strconv.FormatInt(read[len(read)-1], 10)
	case s.kind == wr:
		return strconv.FormatInt(c.micro(c.readFrom(s)).value, 10)
	case list:
		before, after := c.neighbours(s)
		return fmt.Sprintf("%d, %d", c.value(before), c.value(after))
	default:
		return fmt.Sprintf("%d, %d", c.wrote(s.from, s.key), c.wrote(s.to, s.key))
	}
}

func (c *check) explainSuccession(s step) string {
	why := c.reasons[s.why]
	did := "wrote"
	if s.kind == rw {
		did = "read"
	}
	return fmt.Sprintf("%s %s an older value of %s than the %d that %s wrote: %s observed the older value, or a later "+
		"one, and returned before the call of %s, which observed %d",
		c.name(s.from), did, c.keys[s.key].name, c.wrote(s.to, s.key), c.name(s.to), c.name(why.earlier),
		c.name(why.later), c.wrote(s.to, s.key))
}

func (c *check) explainListStep(s step) string {
	if proof, exists := c.inferenceOf(s); exists {
		return c.explainInference(s, proof)
	}
	from, to, key := c.name(s.from), c.name(s.to), c.keys[s.key].name
	switch s.kind {
	case wr:
		at := c.readFrom(s)
		list := c.list(at)
		return fmt.Sprintf("%s appended %d to %s, and %s %s", from, list[len(list)-1], key, to, c.readAround(at, len(list)-1))
	case rw:
		at, missing := c.readWithout(s)
		return fmt.Sprintf("%s %s, without the %d that %s appended",
			from, c.readAround(at, len(c.elements(at))), missing, to)
	}
	before, after := c.neighbours(s)
	if c.writes[after].at == none {
		return fmt.Sprintf("%s appended %d to %s, the last element in any read, and %s appended %d",
			from, c.value(before), key, to, c.value(after))
	}
	longest := c.lists[s.key].longest
	return fmt.Sprintf("%s appended %d to %s, directly before the %d of %s, since %s %s",
		from, c.value(before), key, c.value(after), to,
		c.name(c.of[longest]), c.readAround(longest, int(c.writes[after].at)))
}

// readFrom returns the read of a wr edge: its last element is from From.
func (c *check) readFrom(s step) int32 {
	for at := c.txns[s.to].first; at < c.txns[s.to].end; at++ {
		m := c.micro(at)
		if m.f != opRead || c.key[at] != s.key {
			continue
		}
		value := m.value
		if c.keys[s.key].list {
			list := c.list(at)
			if len(list) == 0 {
				continue
			}
			value = list[len(list)-1]
		} else if m.isNil || c.own[at] != none {
			continue
		}
		if w := c.writer(s.key, value); w != none && c.writes[w].txn == s.from {
			return at
		}
	}
	return none
}

// readWithout returns the read of an rw edge of a list, and an element of To that it lacks.
func (c *check) readWithout(s step) (at int32, missing int64) {
	for at := c.txns[s.from].first; at < c.txns[s.from].end; at++ {
		if c.micro(at).f != opRead || c.key[at] != s.key || c.lists[s.key].tainted[at] {
			continue
		}
		for w := c.txns[s.to].first; w < c.txns[s.to].end; w++ {
			if m := c.micro(w); m.f == opAppend && c.key[w] == s.key && !slices.Contains(c.elements(at), m.value) {
				return at, m.value
			}
		}
	}
	return none, 0
}

// neighbours returns the writes of a ww edge of a list: adjacent elements, or the last one and one that
// was never read.
func (c *check) neighbours(s step) (before, after int32) {
	order := &c.lists[s.key]
	list := c.list(order.longest)[:order.agreed]
	for at := c.txns[s.to].first; at < c.txns[s.to].end; at++ {
		m := c.micro(at)
		if m.f != opAppend || c.key[at] != s.key {
			continue
		}
		after = c.writer(s.key, m.value)
		place := c.writes[after].at
		if place == none && order.whole {
			place = int32(order.agreed)
		}
		if place > 0 {
			if before = c.writer(s.key, list[place-1]); c.writes[before].txn == s.from {
				return before, after
			}
		}
	}
	return none, none
}

func (c *check) firstRead(t, k int32) int32 {
	for at := c.txns[t].first; at < c.txns[t].end; at++ {
		if c.key[at] == k && c.micro(at).f == opRead && c.own[at] == none {
			return at
		}
	}
	return none
}

// wrote returns the last value that a transaction wrote to a register.
func (c *check) wrote(t, k int32) (value int64) {
	for at := c.txns[t].first; at < c.txns[t].end; at++ {
		if m := c.micro(at); c.key[at] == k && m.f != opRead {
			value = m.value
		}
	}
	return value
}

func (c *check) keyOf(at int32) string { return c.keys[c.key[at]].name }

// read describes a read: read x = 3.
func (c *check) read(at int32) string { return c.readAround(at, len(c.elements(at))) }

// readOf is read; of a long list it shows the part with an element.
func (c *check) readOf(at int32, value int64) string {
	return c.readAround(at, max(0, slices.Index(c.elements(at), value)))
}

// maxShown is the number of elements of a list in texts.
const maxShown = 8

// readAround is read; of a long list it shows the part around a position.
func (c *check) readAround(at int32, position int) string {
	m, key := c.micro(at), c.keyOf(at)
	if !c.keys[c.key[at]].list {
		if m.isNil {
			return fmt.Sprintf("read %s as never written", key)
		}
		return fmt.Sprintf("read %s = %d", key, m.value)
	}
	list := c.elements(at)
	from := max(0, min(position-maxShown/2, len(list)-maxShown))
	to := min(len(list), from+maxShown)
	var words []string
	if from > 0 {
		words = append(words, "…")
	}
	for _, value := range list[from:to] {
		words = append(words, strconv.FormatInt(value, 10))
	}
	if to < len(list) {
		words = append(words, "…")
	}
	text := fmt.Sprintf("read %s = [%s]", key, strings.Join(words, " "))
	if to-from < len(list) {
		text += fmt.Sprintf(" (%d elements)", len(list))
	}
	return text
}

func (c *check) explainLostUpdate(k int32, of []reading) Anomaly {
	a := Anomaly{Key: c.keys[k].name}
	var words []string
	for _, r := range of[:min(len(of), maxShown)] {
		a.Txns = append(a.Txns, int(r.txn))
		words = append(words, fmt.Sprintf("%s wrote %d", c.name(r.txn), c.wrote(r.txn, k)))
	}
	if slices.ContainsFunc(of, func(r reading) bool { return c.own[c.updates[r.txn]] != none }) {
		for i := range words {
			words[i] += " and " + c.read(c.updates[of[i].txn])
		}
		a.Text = fmt.Sprintf("%d transactions appended to the same version of %s, because none read an element of "+
			"another: %s", len(of), a.Key, strings.Join(words, ", "))
		return a
	}
	a.Text = fmt.Sprintf("%d transactions %s and then all wrote that key: %s",
		len(of), c.read(c.updates[of[0].txn]), strings.Join(words, ", "))
	return a
}
