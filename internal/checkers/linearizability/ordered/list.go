package ordered

import (
	"fmt"
	"slices"
)

// CheckList decides the history of a list in time proportional to the size of the reads.
//
// Each read must be a prefix of the longest, L. That gives the groups: reads of nothing, the append of
// L's first element, reads of it alone, the append of the second, and so on; finally the completed
// appends whose elements are not in L. Indeterminate appends that are not in L are ignored: they may
// come last, or have no effect.
func CheckList(ops []Op) Verdict {
	l, verdict := newList(ops)
	if verdict != nil {
		return *verdict
	}
	return l.decide()
}

// OrderList returns the positions of a list's operations in a legal order, if there is one.
// Indeterminate appends whose elements were never read are missing.
func OrderList(ops []Op) (order []int, ok bool) {
	l, verdict := newList(ops)
	if verdict != nil {
		return nil, false
	}
	return l.order()
}

// list is the history of a list.
type list struct {
	grown
	longest int     // the longest read; -1: none
	reads   [][]int // by length
}

// newList creates the groups. It returns a verdict if the values alone decide the history.
func newList(ops []Op) (*list, *Verdict) {
	l := &list{ops: ops, longest: -1}
	l.grown.witness = l.witness
	if element, twice := l.indexAdds(); twice {
		v := undecided(fmt.Sprintf("%d was appended twice", element))
		return nil, &v
	}
	for i := range ops {
		if op := &ops[i]; op.Read && op.Return != Never &&
			(l.longest < 0 || len(op.Elements) > len(ops[l.longest].Elements)) {
			l.longest = i
		}
	}
	var whole []int64
	if l.longest >= 0 {
		whole = ops[l.longest].Elements
	}
	in := make(map[int64]bool, len(whole))
	if v := l.checkElements(whole, in); v != nil {
		return nil, v
	}
	l.reads = make([][]int, len(whole)+1)
	for i := range ops {
		op := &ops[i]
		if !op.Read || op.Return == Never {
			continue
		}
		if !slices.Equal(op.Elements, whole[:len(op.Elements)]) {
			v := l.incompatible(i)
			return nil, &v
		}
		l.reads[len(op.Elements)] = append(l.reads[len(op.Elements)], i)
	}
	for length, reads := range l.reads {
		if length > 0 {
			l.groups = append(l.groups, []int{l.adds[whole[length-1]]})
		}
		l.groups = append(l.groups, reads)
	}
	l.groups = append(l.groups, l.tail(func(element int64) bool { return in[element] }))
	return l, nil
}

// checkElements collects the elements of the longest read and looks for those that occur twice or were
// never appended.
func (l *list) checkElements(whole []int64, seen map[int64]bool) *Verdict {
	for _, element := range whole {
		at, appended := l.adds[element]
		var v Verdict
		switch {
		case !appended:
			v = violation(Phantom, []int64{element}, l.longest)
		case seen[element]:
			v = violation(Duplicate, []int64{element}, l.longest, at)
		default:
			seen[element] = true
			continue
		}
		return &v
	}
	return nil
}

// incompatible explains why a read is not a prefix of the longest: at the first difference one has x,
// the other y.
func (l *list) incompatible(read int) Verdict {
	short, long := l.ops[read].Elements, l.ops[l.longest].Elements
	at := 0
	for short[at] == long[at] {
		at++
	}
	x, y := short[at], long[at]
	appendX, known := l.adds[x]
	switch {
	case !known:
		return violation(Phantom, []int64{x}, read)
	case slices.Contains(short[:at], x):
		return violation(Duplicate, []int64{x}, read, appendX)
	}
	return violation(Incompatible, []int64{x, y}, read, l.longest, appendX, l.adds[y])
}

// witness returns the shortest read that contains an element of the longest.
func (l *list) witness(element int64) int {
	at := slices.Index(l.ops[l.longest].Elements, element)
	for _, reads := range l.reads[at+1:] {
		if len(reads) > 0 {
			return reads[0]
		}
	}
	return l.longest
}
