package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// copies returns a system of one object without a key, whose reads may be stale until the end.
func copies(o object, request func(*store) *operation) func(*rand.Rand) system {
	return func(random *rand.Rand) system {
		s := newStore(o, random, "", request)
		s.keys = []string{""}
		return lagging{s}
	}
}

type lagging struct{ *store }

func (l lagging) execute(op *operation) answer {
	hidden := *op
	hidden.isStale = op.f == "read" && !op.isFinal
	return l.store.execute(&hidden)
}

func judgePresence(h history) truth {
	beforeTheEnd := h.where(func(op *operation) bool { return !op.isFinal })
	for _, read := range h.acknowledged("read") {
		if !hasOnlyAdded(h, read) || isLastOnItsNode(h, read) && !hasAllEarlier(beforeTheEnd, read) {
			return violation
		}
	}
	return correct
}

// addsOrReads returns the requests of clients that add one of some numbers to a counter, and read it.
func addsOrReads(numbers ...int64) func(*store) *operation {
	return func(s *store) *operation {
		if s.random.IntN(2) == 0 {
			return &operation{f: "read"}
		}
		return &operation{f: "add", input: histories.Int(pick(s.random, numbers...))}
	}
}

// judgeTotals demands that each last read returns a sum of all acknowledged additions and any indeterminate ones. Nodes
// must agree only if they keep their sums for seconds, so one changed answer cannot make them differ in that way.
func judgeTotals(h history) truth {
	sums := []int64{0}
	for _, op := range h.where(func(op *operation) bool { return op.f == "add" && op.mayTakeEffect() }) {
		for i, sum := range sums {
			sums[i] += op.argument()
			if op.outcome == info {
				sums = append(sums, sum)
			}
		}
	}
	return correctIf(!slices.ContainsFunc(h.acknowledged("read"), func(read *operation) bool {
		return isLastOnItsNode(h, read) && !slices.Contains(sums, number(read.value))
	}))
}

// singleRequest is a system that answers one kind of request, and has nothing to read at the end.
type singleRequest struct {
	f    string
	last int64
}

func services(f string) func(*rand.Rand) system {
	return func(*rand.Rand) system { return &singleRequest{f: f} }
}

func (s *singleRequest) next(int) *operation {
	if s.f == "generate" {
		return &operation{f: s.f}
	}
	s.last++
	return &operation{f: s.f, input: histories.Int(s.last)}
}

func (s *singleRequest) execute(op *operation) answer {
	if s.f == "generate" {
		s.last++
		return result(histories.Int(s.last))
	}
	return result(op.input)
}

func (*singleRequest) finalReads() []*operation { return nil }

func judgeIdentifiers(h history) truth {
	seen := make(map[int64]bool)
	for _, op := range h.acknowledged("generate") {
		if seen[number(op.value)] {
			return violation
		}
		seen[number(op.value)] = true
	}
	return correct
}

func judgeEchoes(h history) truth {
	for _, op := range h.acknowledged("echo") {
		if !op.value.Equal(op.input) {
			return violation
		}
	}
	return correct
}
