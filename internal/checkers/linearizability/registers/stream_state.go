package registers

import (
	"math"
	"slices"
)

// A Stream has the state that [Check] would compute from the history so far, with the operations in flight as
// indeterminate ones. Each event adds one operation to a chain, so only the consequences of that are checked.
// Times are numbered, so no two are equal.
//
// A value is active once it certainly was current: its write or swap succeeded, it was read, or the swap of an
// active value expected it. Until then it is known, since it may be observed at any time, but in no chain. An
// activated value is a new chain, or becomes the last of the chain of the value that its swap replaced. So
// chains grow only at their end.

// observe takes a read of value that started with f.
func (s *Stream) observe(f *flight, value int64) {
	k := s.index.get(value)
	switch {
	case f.stale:
		s.observeStale(k)
	case k == none:
		s.raise(Gone, s.suspects(value, f.call)...)
	default:
		s.complete(k, f.call)
	}
}

// observeStale takes a read that may have returned value k, if it is known, at any time. Values are
// discarded when no stale read needs to be compared with them. So an unknown value proves nothing, nor
// does a swap that depends on one.
func (s *Stream) observeStale(k int32) {
	if k == none {
		s.open++
		return
	}
	for j, steps := k, 0; s.values.at(j).chain == none && s.values.at(j).swap; steps++ {
		if steps == 0 {
			s.open++ // the swap may have been called before the discarded part
		}
		if j = s.index.get(s.values.at(j).expected); j == none {
			return
		}
		if steps > s.index.count {
			break // a cycle, which activate reports
		}
	}
	s.complete(k, math.MinInt64)
}

// complete takes the end of an operation on value k that was called at call: its write or swap, or a
// read of it.
func (s *Stream) complete(k int32, call int64) {
	v := s.values.at(k)
	if v.chain == none {
		if !v.swap {
			s.begin(k, v)
		} else if !s.activate(k, call) {
			return
		}
	}
	if call > v.replaced {
		s.raise(ChainOrder, v.value)
		return
	}
	if call > v.denied {
		s.raise(RefusedCurrent, v.value)
		return
	}
	v.first = min(v.first, s.now)
	c := s.chains.at(v.chain)
	if v.replaced == unknown { // the values before it are replaced from now on
		for c.current != k {
			earlier := s.values.at(c.current)
			earlier.replaced = s.now
			c.current = earlier.next
		}
	}
	s.demand(v.chain, call)
}

// demand adds an operation called at call to a chain and checks whether another chain must now come both
// before and after it.
func (s *Stream) demand(c int32, call int64) {
	at := int(s.chains.at(c).at)
	own := &s.active[at]
	if call <= own.s {
		return
	}
	own.s = call
	for i := at + 1; i < len(s.active) && s.active[i].before < call; i++ {
		s.active[i].before = call
		s.visits++
	}
	f := own.f
	if f == s.now {
		return // no operation was called later
	}
	for i := len(s.active) - 1; i >= 0; i-- {
		other := &s.active[i]
		if other.s > f && other.f < call && i != at {
			s.raise(Overlap, s.valueOf(c), s.valueOf(other.chain))
			return
		}
		if other.before <= f {
			break
		}
		s.visits++
	}
}

func (s *Stream) valueOf(c int32) int64 { return s.values.at(s.chains.at(c).tail).value }

// activate activates a value that an operation called at call observed, and the values before it on
// which its swap depends. It is not ok, and raises an alarm, if one of them cannot have been current.
func (s *Stream) activate(k int32, call int64) bool {
	s.path = s.path[:0]
	root := none
	for j := k; ; {
		v := s.values.at(j)
		if v.chain != none {
			root = j
			break
		}
		if v.onPath {
			s.raise(SwapCycle, v.value)
			return false
		}
		v.onPath = true
		s.path = append(s.path, j)
		if !v.swap {
			break
		}
		e := s.index.get(v.expected)
		if e == none {
			s.raise(Gone, append(s.suspects(v.expected, call), s.values.at(k).value)...)
			return false
		}
		j = e
	}
	for _, j := range slices.Backward(s.path) {
		s.values.at(j).onPath = false
		if root == none {
			s.begin(j, s.values.at(j))
		} else if !s.extend(root, j) {
			return false
		}
		root = j
	}
	return true
}

// begin makes a value a new chain, of which an operation ends now.
func (s *Stream) begin(k int32, v *valueState) {
	c, item := s.chains.take()
	*item = chain{head: k, tail: k, current: k, at: int32(len(s.active))}
	v.chain = c
	before := int64(math.MinInt64)
	if n := len(s.active); n > 0 {
		before = max(s.active[n-1].before, s.active[n-1].s)
	}
	s.active = append(s.active, span{f: s.now, s: v.call, before: before, chain: v.chain})
}

// extend adds the swap from before to k to a chain.
func (s *Stream) extend(before, k int32) bool {
	e, v := s.values.at(before), s.values.at(k)
	if e.next != none {
		s.raise(DoubleSwap, e.value, s.values.at(e.next).value, v.value)
		return false
	}
	e.next, v.chain = k, e.chain
	s.chains.at(e.chain).tail = k
	if v.call > e.denied {
		s.raise(RefusedCurrent, e.value, v.value)
		return false
	}
	s.demand(e.chain, v.call)
	return s.alarm == nil
}

// suspects returns an unknown value that an operation called at call observed, and values of which one
// replaced it before that call, if it was ever written: those of the chains with the greatest s that
// were established by then.
func (s *Stream) suspects(value, call int64) []int64 {
	best := s.discarded
	for i := range s.active {
		if a := &s.active[i]; a.f < call {
			best = greatest(best, mark{a.s, s.valueOf(a.chain)})
		}
	}
	suspects := []int64{value}
	for _, m := range best {
		if m.s != math.MinInt64 {
			suspects = append(suspects, m.value)
		}
	}
	return suspects
}

// greatest keeps the two marks with the greatest s.
func greatest(two [2]mark, m mark) [2]mark {
	switch {
	case m.s > two[0].s:
		return [2]mark{m, two[0]}
	case m.s > two[1].s:
		two[1] = m
	}
	return two
}

// minPatience is the least number of ends after which the stream discards. With more known values it is
// larger, so that discarding costs only a few steps per end.
const minPatience = 32

// discard removes chains and values on which any later operation would be a violation in any case, so
// that an unknown value has the same result. Let w be the earliest call of an operation in flight; later
// operations are called later.
//
//   - A chain A, if there is another B with f(B) < w and f(A) < s(B): an operation of A with a call of w or later makes
//     f(B) < s(A), so each must precede the other. (An indeterminate operation joins A only when a successful one
//     observes its value.)
//   - A value of a chain of which a later one was observed by an operation that ended before w.
//
// A discarded A is not missed as the chain with which another chain C conflicts, because then f(C) <
// s(A), and C is discarded, too. As A and B are no pair, s(A) <= f(B) < w, so f(C) < w; a future chain
// has a greater f. If f(C) <= f(A) then f(C) < s(B). Else f(A) < f(C) < w, so A serves as such a B for
// C.
//
// Of the chains with f < w, none that remains has f < s of another. So all their writes were called
// before any of them ended, and there are no more of them than clients.
func (s *Stream) discard() {
	w := s.flights.minCall(s.now + 1)
	s.visits += len(s.active)
	// The greatest and the second greatest s of the chains with f < w, and the chain of the greatest.
	first, second, firstChain := int64(math.MinInt64), int64(math.MinInt64), none
	for i := range s.active {
		switch a := &s.active[i]; {
		case a.f >= w:
		case a.s > first:
			first, second, firstChain = a.s, first, a.chain
		case a.s > second:
			second = a.s
		}
	}
	kept, before := 0, int64(math.MinInt64)
	for i := range s.active {
		a := &s.active[i]
		other := first
		if a.chain == firstChain {
			other = second
		}
		if a.f < other {
			s.discardChain(a)
			continue
		}
		s.chains.at(a.chain).at = int32(kept)
		s.trim(a.chain, w)
		a.before, before = before, max(before, a.s)
		if kept < i {
			s.active[kept] = *a
		}
		kept++
	}
	s.active = s.active[:kept]
	s.patience = max(minPatience, kept/2)
}

func (s *Stream) discardChain(a *span) {
	s.discarded = greatest(s.discarded, mark{a.s, s.valueOf(a.chain)})
	for k := s.chains.at(a.chain).head; k != none; {
		next := s.values.at(k).next
		s.dropValue(k)
		k = next
	}
	s.chains.remove(a.chain)
}

// trim removes the values of a chain that had been replaced by w.
func (s *Stream) trim(c int32, w int64) {
	ch := s.chains.at(c)
	for s.values.at(ch.head).replaced < w {
		k := ch.head
		ch.head = s.values.at(k).next
		s.dropValue(k)
	}
}
