package search

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// Sums is an object that consists of numbers, to which operations add fixed amounts: a counter, or the accounts of a
// bank. The order of additions does not matter, so only the operations that return the numbers need to be ordered.
type Sums struct {
	// First has the numbers at the beginning. Nil: they are unknown until an operation returns them.
	First []int64
	// Floor: an addition has no effect if it would make one of its numbers negative.
	Floor bool
}

// Change is what an addition does to one number.
type Change struct {
	Number int
	By     int64
}

// SumOp is an operation on [Sums].
type SumOp struct {
	Changes      []Change
	Before       []int64 // the numbers before the changes; nil: the operation did not return them
	Call, Return int64
}

// effort bounds the explanations of one result.
type effort struct {
	late  int // indeterminate additions in each half of an explanation
	parts int // combinations of additions in each half
}

var (
	quickBudget = effort{2, 1 << 11}
	fullBudget  = effort{math.MaxInt, 1 << 16}
)

const (
	maxSteps      = 1_000_000 // of a pass
	stepsPerOp    = 100       // in addition, so that a history is not undecided only because it is long
	maxAllSteps   = 6_000_000 // of the pass that tries everything
	maxDifficult  = 2         // results for which fullBudget is used
	nearDifficult = 60        // events around such a result
)

// CheckSums decides whether a history of sums has a legal order. An operation that never returned may be missing.
//
// The search follows the history in time. An addition is placed when it returns, or before a result that includes it;
// a result is placed as soon as the numbers agree with it. Both lose nothing, since additions commute. What a result
// includes is a problem of subset sums, solved by meeting in the middle. Of equal additions, the one that returns first
// is placed first.
//
// The first pass tries explanations with few indeterminate additions. If it does not reach the end, the history has no
// legal order if the last results that it reached have none, or all of them without the floor: leaving out results or
// the floor makes no legal history illegal. Else more explanations are tried near the result that was not reached.
// Subset sums are hard in general, so the outcome may be Unknown.
func CheckSums(ctx context.Context, object Sums, ops []SumOp) Result {
	if last, fell := newSums(object, ops, quickBudget, 0).fall(); fell {
		return Result{Outcome: Illegal, Last: last}
	}
	var difficult []int
	steps := int64(0)
	for len(difficult) <= maxDifficult && ctx.Err() == nil {
		s := newSums(object, ops, quickBudget, maxSteps+stepsPerOp*len(ops))
		s.difficult = difficult
		result := s.run(ctx)
		if steps += result.Steps; result.Outcome != Unknown {
			result.Steps = steps
			return result
		}
		if len(difficult) == 0 {
			for _, results := range []int{1, 4, len(ops)} {
				part := newSums(Sums{First: object.First}, s.lastResults(results), fullBudget, maxAllSteps).run(ctx)
				if steps += part.Steps; part.Outcome == Illegal {
					return Result{Outcome: Illegal, Last: int(s.events[s.farthest] / 2), Steps: steps}
				}
			}
		}
		if slices.Contains(difficult, s.farthest) {
			break
		}
		difficult = append(difficult, s.farthest)
	}
	reason := "too many indeterminate additions could explain the results"
	if ctx.Err() != nil {
		reason = context.Cause(ctx).Error()
	}
	return Result{Reason: reason, Steps: steps}
}

// fall returns a result with a lower number than one that had returned before it began, although no operation lowers
// this number.
func (s *sums) fall() (last int, fell bool) {
	lowered := make([]bool, len(s.numbers))
	for i := range s.ops {
		for _, change := range s.ops[i].Changes {
			lowered[change.Number] = lowered[change.Number] || change.By < 0
		}
	}
	for number := range s.numbers {
		if lowered[number] {
			continue
		}
		highest, least := int64(math.MinInt64), make(map[int]int64) // before each open result
		for _, event := range s.events {
			i := int(event / 2)
			switch before := s.ops[i].Before; {
			case number >= len(before):
			case event&1 == 0:
				least[i] = highest
			case before[number] < least[i]:
				return i, true
			default:
				highest = max(highest, before[number])
				delete(least, i)
			}
		}
	}
	return 0, false
}

// lastResults returns the operations with the results of only the last ones that the search reached.
func (s *sums) lastResults(count int) []SumOp {
	part := slices.Clone(s.ops)
	for at, v := range slices.Backward(s.events) {
		i := v / 2
		if v&1 == 0 || part[i].Before == nil {
			continue
		}
		if count > 0 && at <= s.farthest {
			count--
			continue
		}
		part[i].Before = nil
	}
	return part
}

// sums is one pass of the search.
type sums struct {
	ops    []SumOp
	object Sums
	usual  effort
	// difficult are events near which fullBudget is used.
	difficult []int
	maxSteps  int

	events  []int32  // twice the operation for its call, one more for its return
	kinds   []int    // by operation: equal additions have one kind; -1: the operation returned the numbers
	factors []uint64 // by number, random
	amounts []uint64 // by kind: the sum of its changes times their factors
	marks   []mark

	at      int // the next event
	numbers []int64
	known   bool    // else numbers has only the changes so far
	total   uint64  // the sum of the numbers times their factors
	begun   [][]int // by kind: additions that were called and are not placed, the first to return first
	offered []int   // the kinds of which begun has some, in order; a long history has far more kinds
	waiting []int   // operations that returned the numbers, called and not placed
	placed  []bool
	set     mark // of the placed operations

	trail    []sumStep
	choices  []sumChoice
	tried    table
	cut      bool // an alternative was left out
	steps    int
	farthest int // event
}

// sumStep is a step that can be undone: an operation began or was placed.
type sumStep struct {
	operation int
	places    bool
	changes   []int64 // the numbers before the first result, if this is it
}

// sumChoice is the return of an operation that is not placed yet.
type sumChoice struct {
	at, trail, stage int
	ways             [][]int // operations to place next, in order
}

func newSums(object Sums, ops []SumOp, usual effort, maxSteps int) *sums {
	s := &sums{
		ops: ops, object: object, usual: usual, maxSteps: maxSteps,
		kinds: make([]int, len(ops)), marks: make([]mark, len(ops)),
		trail: make([]sumStep, 0, 2*len(ops)), placed: make([]bool, len(ops)), known: object.First != nil,
		cut: object.Floor, // an order may need additions that no result includes
	}
	size := len(object.First)
	for i := range ops {
		size = max(size, len(ops[i].Before))
		for _, change := range ops[i].Changes {
			size = max(size, change.Number+1)
		}
	}
	random := rand.NewPCG(0x9e3779b97f4a7c15, uint64(len(ops)))
	for range size {
		s.factors = append(s.factors, random.Uint64()|1)
	}
	s.numbers = make([]int64, size)
	copy(s.numbers, object.First)
	s.total = s.sum(s.numbers)
	kinds := make(map[string]int)
	for i := range ops {
		s.marks[i], s.kinds[i] = mark{random.Uint64(), random.Uint64()}, -1
		if ops[i].Before == nil {
			name := fmt.Sprint(ops[i].Changes)
			kind, met := kinds[name]
			if !met {
				kind = len(kinds)
				kinds[name], s.begun = kind, append(s.begun, nil)
				s.amounts = append(s.amounts, s.changed(i))
			}
			s.kinds[i] = kind
		}
		s.events = append(s.events, int32(2*i))
		if ops[i].Return != Never {
			s.events = append(s.events, int32(2*i+1))
		}
	}
	slices.SortStableFunc(s.events, func(a, b int32) int {
		return cmp.Or(cmp.Compare(s.time(a), s.time(b)), cmp.Compare(a&1, b&1))
	})
	return s
}

func (s *sums) time(event int32) int64 {
	if event&1 == 0 {
		return s.ops[event/2].Call
	}
	return s.ops[event/2].Return
}

// sum returns a number that differs for different numbers, except by a chance of one to 2^64. It is linear.
func (s *sums) sum(numbers []int64) (sum uint64) {
	for i, n := range numbers {
		sum += uint64(n) * s.factors[i]
	}
	return sum
}

// changed returns what an operation adds to the sum.
func (s *sums) changed(i int) (sum uint64) {
	for _, change := range s.ops[i].Changes {
		sum += uint64(change.By) * s.factors[change.Number]
	}
	return sum
}

func (s *sums) run(ctx context.Context) Result {
	for turn := 1; ; turn++ {
		if s.at == len(s.events) {
			if order, ok := s.order(); ok {
				return Result{Outcome: Linearizable, Order: order, Steps: int64(s.steps)}
			}
		}
		s.farthest = max(s.farthest, min(s.at, len(s.events)-1))
		if s.steps++; s.steps > s.maxSteps {
			return Result{Reason: "the limit of steps was reached", Steps: int64(s.steps)}
		}
		if turn%checkEvery == 0 && ctx.Err() != nil {
			return Result{Reason: context.Cause(ctx).Error(), Steps: int64(s.steps)}
		}
		if s.at < len(s.events) && s.advance() || s.back() {
			continue
		}
		if s.cut {
			return Result{Reason: "some explanations were not tried", Steps: int64(s.steps)}
		}
		return Result{Outcome: Illegal, Last: int(s.events[s.farthest] / 2), Steps: int64(s.steps)}
	}
}

// limit returns the effort at the present event.
func (s *sums) limit() effort {
	for _, at := range s.difficult {
		if max(s.at-at, at-s.at) < nearDifficult {
			return fullBudget
		}
	}
	return s.usual
}

// advance handles the next event. It reports whether the search can continue from here.
func (s *sums) advance() bool {
	event := s.events[s.at]
	i := int(event / 2)
	switch {
	case event&1 == 0:
		s.begin(i)
	case s.placed[i]:
	case s.kinds[i] >= 0 && len(s.waiting) == 0:
		s.put(i)
	default:
		if !s.tried.add(s.set.with(mark{s.total, mix(uint64(s.at))})) {
			return false
		}
		s.choices = append(s.choices, sumChoice{at: s.at, trail: len(s.trail)})
		return s.choose()
	}
	s.at++
	return true
}

// choose takes the next possible way at the last choice, or removes the choice if there is none.
func (s *sums) choose() bool {
	last := &s.choices[len(s.choices)-1]
	for {
		for len(last.ways) == 0 {
			if last.stage == len(sumStages) {
				s.choices = s.choices[:len(s.choices)-1]
				return false
			}
			last.ways = sumStages[last.stage](s, int(s.events[last.at]/2))
			last.stage++
		}
		way := last.ways[0]
		last.ways = last.ways[1:]
		if s.take(way) {
			return true
		}
		s.undo(last.trail)
	}
}

// take places operations. It is not possible if a floor prevents one of them in every order.
func (s *sums) take(way []int) bool {
	for _, i := range way {
		if s.ops[i].Before != nil && !s.canOrderWithoutOverdraft() {
			return false
		}
		s.put(i)
	}
	s.settle()
	return true
}

// back returns to the last choice with another way.
func (s *sums) back() bool {
	for len(s.choices) > 0 {
		last := &s.choices[len(s.choices)-1]
		s.undo(last.trail)
		s.at = last.at
		if s.choose() {
			return true
		}
	}
	return false
}
