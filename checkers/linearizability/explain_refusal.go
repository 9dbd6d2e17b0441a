package linearizability

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// This file explains a violation by the reason with which a model refuses an operation.
//
// Nothing is known about such a model, so any earlier operation may have produced what a later one returned. Leaving
// out a write makes its read illegal, although the system has done nothing wrong. So operations are left out only while
// the rest stays legal, and leads to the refusal that the whole history has led to.

const (
	// maxRefusalCore is the size beyond which the operations around the refused one are shown instead.
	maxRefusalCore = 12
	// maxRelated limits the operations that stay because they share a value with the refused one.
	maxRelated      = 4
	maxExchangeText = 200
)

// byRefusal is like [shrinker.explain] for a model that gives reasons.
func (s *shrinker) byRefusal(c illegalPrefix) (core []histories.Operation, text, verified string) {
	ctx, done := s.budget.begin()
	defer done()
	others := lists.Filter(c.operations, func(op histories.Operation) bool {
		return inOrder(op) && op.Invoked != c.last.Invoked
	})
	legal := search.Check(ctx, s.checker.model(), forPorcupine(others), search.Limits{Memory: int64(s.budget.memory)})
	if legal.Outcome != search.Linearizable || !inOrder(c.last) {
		// An earlier operation needs the effect of the last one, which then cannot have had that effect.
		return nearest(c, smallCore), s.stuck(c), s.verifyAll(c)
	}
	reason := s.checker.Refusal(legal.State, c.last)
	text = fmt.Sprintf("the model refuses %s: %s; the operations before it lead to the state %s", describe(c.last),
		reason, s.checker.Model.DescribeState(legal.State))

	r := reduction{checker: s.checker, order: at(others, legal.Order), last: c.last}
	isTraced := r.protectRelated()
	r.reduce(ctx, func(state any) bool {
		return state == legal.State || slices.Contains(alternativesOf(state), legal.State)
	})
	// A value that no other operation has may be a sum, for which the same reason could hold in quite another state.
	if isTraced {
		r.reduce(ctx, func(state any) bool { return s.checker.Refusal(state, c.last) == reason })
	}
	if len(r.order) >= maxRefusalCore {
		return nearest(c, smallCore), text, s.verifyAll(c)
	}
	core = r.withLast(r.order)
	return core, text, s.verify(c, core)
}

// reduction shortens a legal order after which the last operation is refused.
type reduction struct {
	checker *Checker
	order   []histories.Operation
	last    histories.Operation
	// protected has the invocations of the operations that must stay.
	protected []int
}

// valuePattern matches a number, an identifier or a time.
var valuePattern = lazy.Compile(`(\w[\w.:-]*)?\d[\w.:-]*`)

func valuesIn(op histories.Operation) []string {
	found := valuePattern.FindAllString(op.Input.String()+" "+op.Output.String(), -1)
	return slices.DeleteFunc(found, func(value string) bool { return value == op.Key })
}

// protectRelated protects the latest changes that share a value with the last operation, because they show where that
// value came from. The rarest value is the most likely to be an identifier. It reports whether there are such changes,
// or whether the last operation has no values.
func (r *reduction) protectRelated() bool {
	own := valuesIn(r.last)
	isOwn := lists.Set(own)
	sharing := make(map[string][]int)
	for _, op := range r.order {
		if r.checker.Reads != nil && r.checker.Reads(op) {
			continue
		}
		for value := range lists.Set(valuesIn(op)) {
			if isOwn[value] {
				sharing[value] = append(sharing[value], op.Invoked)
			}
		}
	}
	for _, value := range own {
		if others := sharing[value]; len(others) > 0 && (r.protected == nil || len(others) < len(r.protected)) {
			r.protected = others
		}
	}
	r.protected = r.protected[max(0, len(r.protected)-maxRelated):]
	return len(r.protected) > 0 || len(own) == 0
}

func (r *reduction) isProtected(op histories.Operation) bool {
	return slices.Contains(r.protected, op.Invoked)
}

// reduce leaves out parts of the order, first large ones, as long as the rest leads to a state that suffices.
func (r *reduction) reduce(ctx context.Context, suffices func(state any) bool) {
	for size := len(r.order); size > 0; size /= 2 {
		for from := 0; from < len(r.order) && ctx.Err() == nil; {
			rest, state := r.replayWithout(from, from+size)
			isComplete := len(lists.Filter(rest, r.isProtected)) == len(r.protected)
			if len(rest) < len(r.order) && isComplete && suffices(state) && r.isIllegal(ctx, rest) {
				r.order = rest
			} else {
				from += size
			}
		}
	}
}

// replayWithout returns the order without a part, and without the operations that have depended on that part.
func (r *reduction) replayWithout(from, to int) (rest []histories.Operation, state any) {
	model := r.checker.Model
	state = model.Init()
	for i, op := range r.order {
		if from <= i && i < to && !r.isProtected(op) {
			continue
		}
		if isLegal, next := model.Step(state, op, op.Output); isLegal && len(alternativesOf(next)) <= maxAlternatives {
			rest = append(rest, op)
			state = next
		}
	}
	return rest, state
}

func (r *reduction) isIllegal(ctx context.Context, rest []histories.Operation) bool {
	return search.Check(ctx, r.checker.model(), forPorcupine(r.withLast(rest)), search.Limits{}).Outcome == search.Illegal
}

// withLast returns some operations and the last one, in the order of their invocations.
func (r *reduction) withLast(others []histories.Operation) []histories.Operation {
	all := append(slices.Clone(others), r.last)
	slices.SortFunc(all, func(a, b histories.Operation) int { return cmp.Compare(a.Invoked, b.Invoked) })
	return all
}
