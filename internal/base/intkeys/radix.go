package intkeys

// This file sorts slices by integer keys in linear time. The checkers sort millions of elements by their times,
// for which [slices.SortStableFunc] takes several times as long.

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/memory"
)

// Sorter keeps its buffers from one slice to the next. Its zero value is ready for use.
type Sorter[T any] struct {
	// A word has the key of an element in its high bits, and the element's position in its low bits.
	words, spare []uint64
	elements     []T
}

// Sort sorts a slice by ascending keys. Elements with equal keys keep their order.
func (s *Sorter[T]) Sort(list []T, key func(*T) int64) {
	s.words = resized(s.words, len(list))
	least, most := int64(math.MaxInt64), int64(math.MinInt64)
	isSorted := true
	for i := range list {
		k := key(&list[i])
		isSorted = isSorted && k >= most
		least = min(least, k)
		most = max(most, k)
		s.words[i] = uint64(k)
	}
	if isSorted {
		return
	}
	low, high := bits.Len(uint(len(list))), bits.Len64(uint64(most-least))
	if low+high > 64 {
		slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(key(&a), key(&b)) })
		return
	}
	for i, k := range s.words {
		s.words[i] = (k-uint64(least))<<low | uint64(i)
	}
	if !sortsByInsertion(s.words) {
		s.sortByDigits(low, high)
	}
	s.elements = resized(s.elements, len(list))
	copy(s.elements, list)
	for i, word := range s.words {
		list[i] = s.elements[word&(1<<low-1)]
	}
}

func resized[T any](buffer []T, n int) []T { return memory.Grow(buffer[:0], n)[:n] }

// sortsByInsertion sorts words that are nearly in order, and reports whether they were.
func sortsByInsertion(words []uint64) bool {
	const firstMoves, movesPerWord = 32, 4
	moves := firstMoves
	for i, word := range words {
		at := i
		for ; at > 0 && words[at-1] > word; at-- {
			words[at] = words[at-1]
		}
		words[at] = word
		moves += movesPerWord - (i - at)
		if moves < 0 {
			return false
		}
	}
	return true
}

// maxDigitBits keeps the counters of a pass in the processor's first cache.
const maxDigitBits = 11

// sortByDigits sorts the words by the high bits above their low ones, the least significant digit first.
func (s *Sorter[T]) sortByDigits(low, high int) {
	widest := min(low+1, maxDigitBits)
	passes := (high + widest - 1) / widest
	width := (high + passes - 1) / passes
	s.spare = resized(s.spare, len(s.words))
	var counters [1 << maxDigitBits]int32
	starts := counters[:1<<width]
	for shift := low; shift < low+high; shift += width {
		distribute(s.spare, s.words, starts, uint(shift))
		s.words, s.spare = s.spare, s.words
	}
}

// distribute copies words in the order of one digit. Starts is a buffer with an element for each value of the digit.
func distribute(to, from []uint64, starts []int32, shift uint) {
	mask := uint64(len(starts) - 1)
	clear(starts)
	for _, word := range from {
		starts[word>>shift&mask]++
	}
	sum := int32(0)
	for digit, n := range starts {
		starts[digit] = sum
		sum += n
	}
	for _, word := range from {
		next := &starts[word>>shift&mask]
		to[*next] = word
		*next++
	}
}
