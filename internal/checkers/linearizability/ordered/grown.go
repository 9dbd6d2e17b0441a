package ordered

import "slices"

// Op is one operation on a list or a set: the addition of an element, or a read of all elements.
type Op struct {
	Read         bool
	Element      int64   // of an addition
	Elements     []int64 // of a read
	Call, Return int64   // a precedes b if and only if a.Return < b.Call
}

func (o *Op) interval() interval { return interval{o.Call, o.Return} }

// grown is the history of a list or a set with compatible reads.
type grown struct {
	ops    []Op
	adds   map[int64]int // element to its addition, the one that started first
	groups [][]int       // of positions, in order
	// again has, by group, further additions of its elements: in this group, or anywhere behind it.
	again map[int][]int
	// witness returns the smallest read that contains an element.
	witness func(element int64) int
}

// indexAdds finds the additions. It returns an element that was added twice, if there is one.
func (g *grown) indexAdds() (repeated int64, twice bool) {
	g.adds = make(map[int64]int)
	for i := range g.ops {
		op := &g.ops[i]
		if op.Read {
			continue
		}
		first, again := g.adds[op.Element]
		if again {
			repeated, twice = op.Element, true
		}
		if !again || op.Call < g.ops[first].Call {
			g.adds[op.Element] = i
		}
	}
	return repeated, twice
}

// tail returns the completed additions whose elements no read contains.
func (g *grown) tail(seen func(element int64) bool) (tail []int) {
	for i := range g.ops {
		if op := &g.ops[i]; !op.Read && op.Return != Never && !seen(op.Element) {
			tail = append(tail, i)
		}
	}
	return tail
}

// decide looks for an operation that ended before one of an earlier group started.
func (g *grown) decide() Verdict {
	walk := newLine()
	for number, group := range g.groups {
		for _, i := range slices.Concat(group, g.again[number]) {
			if walk.early(g.ops[i].interval()) {
				return g.explain(i, walk.caller)
			}
		}
		for _, i := range group {
			walk.enter(i, g.ops[i].interval())
		}
	}
	return Verdict{Outcome: Linearizable}
}

// order returns the positions in a legal order, if there is one.
func (g *grown) order() (order []int, ok bool) {
	if g.decide().Outcome != Linearizable {
		return nil, false
	}
	var later []int // repeated additions, which come as late as possible
	for number, group := range g.groups {
		later = append(later, g.again[number]...)
		byCall(later, func(i int) interval { return g.ops[i].interval() })
		byCall(group, func(i int) interval { return g.ops[i].interval() })
		for _, i := range group {
			due := func(again int) bool { return g.ops[again].Return < g.ops[i].Call }
			for _, again := range later {
				if due(again) {
					order = append(order, again)
				}
			}
			later = slices.DeleteFunc(later, due)
			order = append(order, i)
		}
	}
	order = append(order, later...)
	return order, true
}

// explain returns why late, which ended before early started, must come after it.
func (g *grown) explain(late, early int) Verdict {
	a, b := &g.ops[late], &g.ops[early]
	switch {
	case a.Read && b.Read: // a contains an element that b, later, does not
		has := make(map[int64]bool, len(b.Elements))
		for _, element := range b.Elements {
			has[element] = true
		}
		element := a.Elements[slices.IndexFunc(a.Elements, func(e int64) bool { return !has[e] })]
		return violation(Missing, []int64{element}, late, early, g.adds[element])
	case a.Read: // a contains b's element before b started
		return violation(Order, []int64{b.Element}, late, early)
	case b.Read: // b does not contain a's element
		return violation(Missing, []int64{a.Element}, late, early)
	default: // some read contains b's element without, or before, a's
		return violation(Order, []int64{b.Element, a.Element}, late, early, g.witness(b.Element))
	}
}
