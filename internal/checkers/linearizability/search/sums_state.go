package search

import (
	"cmp"
	"slices"
)

// begin adds a called operation.
func (s *sums) begin(i int) {
	s.trail = append(s.trail, sumStep{operation: i})
	s.offer(i)
	if s.ops[i].Before != nil {
		s.settle()
	}
}

// offer makes an operation available.
func (s *sums) offer(i int) {
	kind := s.kinds[i]
	if kind < 0 {
		s.waiting = append(s.waiting, i)
		return
	}
	at, _ := slices.BinarySearchFunc(s.begun[kind], i, func(a, b int) int {
		return cmp.Or(cmp.Compare(s.ops[a].Return, s.ops[b].Return), cmp.Compare(a, b))
	})
	s.begun[kind] = slices.Insert(s.begun[kind], at, i)
	if at, isOffered := slices.BinarySearch(s.offered, kind); !isOffered {
		s.offered = slices.Insert(s.offered, at, kind)
	}
}

// withdraw is the opposite of offer.
func (s *sums) withdraw(i int) {
	list := &s.waiting
	kind := s.kinds[i]
	if kind >= 0 {
		list = &s.begun[kind]
	}
	at := slices.Index(*list, i)
	*list = slices.Delete(*list, at, at+1)
	if kind >= 0 && len(*list) == 0 {
		at, _ = slices.BinarySearch(s.offered, kind)
		s.offered = slices.Delete(s.offered, at, at+1)
	}
}

// put places an operation next.
func (s *sums) put(i int) {
	step := sumStep{operation: i, places: true}
	if before := s.ops[i].Before; before != nil && !s.known {
		step.changes = slices.Clone(s.numbers)
		clear(s.numbers)
		copy(s.numbers, before)
		s.total, s.known = s.sum(s.numbers), true
	}
	s.trail = append(s.trail, step)
	s.withdraw(i)
	s.change(i, 1)
	s.placed[i], s.set = true, s.set.with(s.marks[i])
}

// settle places the results that agree with the numbers and change nothing.
func (s *sums) settle() {
	for at := 0; s.known && at < len(s.waiting); {
		if i := s.waiting[at]; len(s.ops[i].Changes) == 0 && s.agrees(i) && s.canOrderWithoutOverdraft() {
			s.put(i) // which removes it from the list
			continue
		}
		at++
	}
}

// agrees reports whether an operation returned the present numbers.
func (s *sums) agrees(i int) bool { return !s.known || s.total == s.sum(s.ops[i].Before) }

// change adds the changes of an operation, or removes them if times is -1.
func (s *sums) change(i int, times int64) {
	for _, change := range s.ops[i].Changes {
		s.numbers[change.Number] += times * change.By
		s.total += uint64(times*change.By) * s.factors[change.Number]
	}
}

// undo returns to an earlier length of the trail.
func (s *sums) undo(length int) {
	for len(s.trail) > length {
		step := s.trail[len(s.trail)-1]
		s.trail = s.trail[:len(s.trail)-1]
		i := step.operation
		if !step.places {
			s.withdraw(i)
			continue
		}
		s.placed[i], s.set = false, s.set.with(s.marks[i])
		s.change(i, -1)
		s.offer(i)
		if step.changes != nil {
			s.numbers, s.known = step.changes, false
			s.total = s.sum(s.numbers)
		}
	}
}
