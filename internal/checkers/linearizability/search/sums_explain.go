package search

import (
	"cmp"
	"slices"
)

// sumStages return the next states when an operation returns that is not placed, the most likely ones first: place it,
// or something before it.
var sumStages = []func(s *sums, returning int) [][]int{
	(*sums).itself,
	func(s *sums, i int) [][]int { return s.others(i, (*sums).withOne) },
	(*sums).explained,
	func(s *sums, i int) [][]int { return s.others(i, (*sums).explained) },
}

func (s *sums) itself(i int) [][]int {
	if s.kinds[i] < 0 {
		return s.withOne(i)
	}
	return [][]int{{i}}
}

// withOne places an operation that returned the numbers, at once or behind one addition.
func (s *sums) withOne(i int) (ways [][]int) {
	if s.agrees(i) {
		ways = append(ways, []int{i})
	}
	missing := s.sum(s.ops[i].Before) - s.total
	for _, kind := range s.offered {
		if s.known && s.amounts[kind] == missing {
			ways = append(ways, []int{s.begun[kind][0], i})
		}
	}
	return ways
}

// others places the other operations that returned the numbers.
func (s *sums) others(i int, place func(*sums, int) [][]int) (ways [][]int) {
	for _, j := range s.waiting {
		if j != i {
			ways = append(ways, place(s, j)...)
		}
	}
	return ways
}

// part is a combination of additions: another part and one more.
type part struct {
	sum  uint64
	rest int32 // -1: this is the empty combination
	last int32 // position of its last addition
	size int32
	late int32 // how many of them are indeterminate
}

// explained places additions and then an operation that returned their sum, unless withOne does. Before the first
// result, every combination of the additions that will return explains it; an indeterminate one is more useful later.
func (s *sums) explained(i int) (ways [][]int) {
	if s.kinds[i] >= 0 {
		return nil
	}
	limit := s.limit()
	var soon, late [2][]int
	for at, kind := range s.offered {
		begun, half := s.begun[kind], at%2
		split := slices.IndexFunc(begun, func(i int) bool { return s.ops[i].Return == Never })
		if split < 0 {
			split = len(begun)
		}
		soon[half] = append(soon[half], begun[:split]...)
		if s.known {
			late[half] = append(late[half], begun[split:]...)
		}
	}
	var halves [2][]part
	for half := range halves {
		halves[half] = s.combine(soon[half], late[half])
		s.steps += len(halves[half]) / 4
		soon[half] = append(soon[half], late[half]...)
	}
	missing := s.sum(s.ops[i].Before) - s.total
	bySum := make(map[uint64]int32, len(halves[0])) // to the last part with this sum, plus one
	earlier := make([]int32, len(halves[0]))
	for a, part := range halves[0] {
		key := part.sum
		if !s.known {
			key = 0
		}
		earlier[a], bySum[key] = bySum[key], int32(a)+1
	}
	for b, second := range halves[1] {
		key := missing - second.sum
		if !s.known {
			key = 0
		}
		for a := bySum[key]; a > 0; a = earlier[a-1] {
			if size := halves[0][a-1].size + second.size; size == 0 || size == 1 && s.known {
				continue // see withOne
			}
			if len(ways) == limit.parts {
				s.cut = true
				return ways
			}
			way := appendPart(nil, soon[0], halves[0], a-1)
			ways = append(ways, append(appendPart(way, soon[1], halves[1], int32(b)), i))
		}
	}
	slices.SortStableFunc(ways, func(a, b []int) int { return cmp.Compare(len(a), len(b)) })
	return ways
}

// combine returns the combinations of additions, those with few late ones first. Of equal additions, the earlier ones
// are chosen first.
func (s *sums) combine(soon, late []int) []part {
	limit := s.limit()
	parts := []part{{rest: -1, last: -1}}
	additions := slices.Concat(soon, late)
	// extend appends a part with one more addition, unless an equal one comes first. It reports whether there was space.
	extend := func(base, at, start int) bool {
		kind := s.kinds[additions[at]]
		if at > start && s.kinds[additions[at-1]] == kind && int(parts[base].last) != at-1 {
			return true
		}
		if len(parts) == limit.parts {
			s.cut = true
			return false
		}
		next := part{parts[base].sum + s.amounts[kind], int32(base), int32(at), parts[base].size + 1, parts[base].late}
		if at >= len(soon) {
			next.late++
		}
		parts = append(parts, next)
		return true
	}
	for at := range soon {
		for base := range len(parts) {
			if !extend(base, at, 0) {
				return parts
			}
		}
	}
	for base := 0; base < len(parts) && len(late) > 0; base++ {
		if int(parts[base].late) == limit.late {
			s.cut = true
			break
		}
		for at := max(len(soon), int(parts[base].last)+1); at < len(additions); at++ {
			if !extend(base, at, len(soon)) {
				return parts
			}
		}
	}
	return parts
}

func appendPart(way, additions []int, parts []part, last int32) []int {
	for ; parts[last].rest >= 0; last = parts[last].rest {
		way = append(way, additions[parts[last].last])
	}
	return way
}
