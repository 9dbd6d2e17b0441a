package ordered

import (
	"cmp"
	"slices"
)

// CheckSet decides the history of a set in time proportional to the size of the reads, plus sorting the
// reads by size.
//
// Of two reads, the smaller must be a subset of the larger. That gives the groups: reads of nothing, the
// additions of the elements in the next larger reads, these reads, and so on; finally the completed
// additions whose elements no read contains. If an element was added repeatedly, the addition that started first has
// the best chance to be the one that the reads need; the others only must not precede the element.
func CheckSet(ops []Op) Verdict {
	s, verdict := newSet(ops)
	if verdict != nil {
		return *verdict
	}
	return s.decide()
}

// OrderSet returns the positions of a set's operations in a legal order, if there is one. Indeterminate
// additions whose elements were never read are missing.
func OrderSet(ops []Op) (order []int, ok bool) {
	s, verdict := newSet(ops)
	if verdict != nil {
		return nil, false
	}
	return s.order()
}

// set is the history of a set.
type set struct {
	grown
	reads []int         // by size
	level map[int64]int // element to the index in reads of the first one that contains it
	group map[int64]int // element to the group of its addition
}

func newSet(ops []Op) (*set, *Verdict) {
	s := &set{ops: ops, again: make(map[int][]int), level: make(map[int64]int), group: make(map[int64]int)}
	s.witness = func(element int64) int { return s.reads[s.level[element]] }
	s.indexAdds()
	for i := range ops {
		if op := &ops[i]; op.Read && op.Return != Never {
			s.reads = append(s.reads, i)
		}
	}
	slices.SortStableFunc(s.reads, func(a, b int) int { return cmp.Compare(len(ops[a].Elements), len(ops[b].Elements)) })
	for place, read := range s.reads {
		if v := s.take(place, read); v != nil {
			return nil, v
		}
	}
	for i := range ops {
		op := &ops[i]
		if group, seen := s.group[op.Element]; seen && !op.Read && op.Return != Never && s.adds[op.Element] != i {
			s.again[group] = append(s.again[group], i)
		}
	}
	s.groups = append(s.groups, s.tail(func(element int64) bool { _, seen := s.level[element]; return seen }))
	return s, nil
}

// take adds a group for the elements that no smaller read contains, and the read behind it.
func (s *set) take(place, read int) *Verdict {
	known, own := len(s.level), make(map[int64]bool, len(s.ops[read].Elements))
	var fresh []int
	for _, element := range s.ops[read].Elements {
		add, added := s.adds[element]
		var v Verdict
		switch {
		case !added:
			v = violation(Phantom, []int64{element}, read)
		case own[element]:
			v = violation(Duplicate, []int64{element}, read, add)
		default:
			own[element] = true
			if _, seen := s.level[element]; !seen {
				fresh = append(fresh, add)
			}
			continue
		}
		return &v
	}
	if len(own)-len(fresh) < known {
		v := s.incompatible(place, read, own, fresh[0])
		return &v
	}
	if len(fresh) > 0 || place == 0 {
		for _, add := range fresh {
			s.level[s.ops[add].Element], s.group[s.ops[add].Element] = place, len(s.groups)
		}
		s.groups = append(s.groups, fresh, nil)
	}
	last := len(s.groups) - 1
	s.groups[last] = append(s.groups[last], read)
	return nil
}

// incompatible explains why the previous read is not a subset of a larger one, which therefore has an
// element of its own.
func (s *set) incompatible(place, read int, own map[int64]bool, fresh int) Verdict {
	before := s.reads[place-1]
	x := s.ops[before].Elements[slices.IndexFunc(s.ops[before].Elements, func(e int64) bool { return !own[e] })]
	return violation(Incompatible, []int64{x, s.ops[fresh].Element}, before, read, s.adds[x], fresh)
}
