package search

import "slices"

// Between two results, additions are placed as if there were no floor. When the second result is placed, there must be
// an order of them in which none makes a number negative.

// canOrderWithoutOverdraft reports whether the additions since the last result have such an order.
func (s *sums) canOrderWithoutOverdraft() bool {
	if !s.object.Floor || !s.known {
		return true
	}
	var gap []int
	numbers := slices.Clone(s.numbers)
	for _, v := range slices.Backward(s.trail) {
		if i := v.operation; v.places {
			if s.ops[i].Before != nil {
				break
			}
			gap = append(gap, i)
			addTo(numbers, &s.ops[i], -1)
		}
	}
	slices.Reverse(gap)
	_, ok := s.pay(numbers, gap, nil)
	return ok
}

// order returns the order of all placed operations. It is not ok if the floor prevents one behind the last result.
func (s *sums) order() (order []int, ok bool) {
	var numbers []int64 // nil: still unknown
	if s.object.First != nil {
		numbers = append(make([]int64, 0, len(s.numbers)), s.object.First...)[:len(s.numbers)]
	}
	var gap []int
	for _, step := range s.trail {
		i := step.operation
		switch op := &s.ops[i]; {
		case !step.places:
		case op.Before == nil:
			gap = append(gap, i)
		default:
			paid, _ := s.pay(numbers, gap, nil)
			order, gap = append(append(order, paid...), i), nil
			if numbers == nil {
				numbers = make([]int64, len(s.numbers))
			}
			clear(numbers)
			copy(numbers, op.Before)
			addTo(numbers, op, 1)
		}
	}
	paid, ok := s.pay(numbers, gap, slices.Concat(s.begun...))
	return append(order, paid...), ok
}

func addTo(numbers []int64, op *SumOp, times int64) {
	for _, change := range op.Changes {
		numbers[change.Number] += times * change.By
	}
}

// affords reports whether an addition makes no number negative.
func affords(numbers []int64, op *SumOp) bool {
	return !slices.ContainsFunc(op.Changes, func(c Change) bool { return c.By < 0 && numbers[c.Number]+c.By < 0 })
}

// payment is the search for an order of additions.
type payment struct {
	ops      []SumOp
	numbers  []int64
	left     []int // additions that are not in the order; -1: it is
	required int   // the number of those, at the start of left, that must be in it
	order    []int
	steps    int
}

// pay returns an order of additions in which none makes a number negative that has a floor. The optional ones are only
// in it if they help.
func (s *sums) pay(numbers []int64, additions, optional []int) (order []int, ok bool) {
	if !s.object.Floor || numbers == nil {
		return additions, true
	}
	after := slices.Clone(numbers)
	if !slices.ContainsFunc(additions, func(i int) bool {
		short := !affords(after, &s.ops[i])
		addTo(after, &s.ops[i], 1)
		return short
	}) {
		return additions, true
	}
	p := payment{
		ops: s.ops, numbers: slices.Clone(numbers), left: slices.Concat(additions, optional), required: len(additions),
	}
	ok = p.next(len(additions))
	return p.order, ok
}

// next puts one more addition into the order, and the rest behind it. remaining is the number of required ones.
func (p *payment) next(remaining int) bool {
	const maxSteps = 10_000
	if remaining == 0 {
		return true
	}
	first := int64(Never) // no operation that began later can be next
	for _, i := range p.left[:p.required] {
		if i >= 0 {
			first = min(first, p.ops[i].Return)
		}
	}
	for at, i := range p.left {
		if i < 0 || p.ops[i].Call > first || !affords(p.numbers, &p.ops[i]) {
			continue
		}
		if p.steps++; p.steps > maxSteps {
			return false
		}
		p.left[at], p.order = -1, append(p.order, i)
		addTo(p.numbers, &p.ops[i], 1)
		rest := remaining
		if at < p.required {
			rest--
		}
		if p.next(rest) {
			return true
		}
		addTo(p.numbers, &p.ops[i], -1)
		p.left[at], p.order = i, p.order[:len(p.order)-1]
	}
	return false
}
