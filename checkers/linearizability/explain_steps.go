package linearizability

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// precedences derives which operations of a register must precede which, until that makes a cycle. It
// starts with the direct ones: an operation ended before another started, or observed the value that
// another wrote. As an observed value had not been replaced yet, two rules add more:
//
//   - an operation that observed a value precedes each write that follows the write of this value;
//   - a write that precedes an operation that observed another value precedes the write of that value.
type precedences struct {
	core  []histories.Operation
	steps []derivedStep
	leads [][]int // from one operation to another: 1 + the first step of a path, 0: there is none
}

// derivedStep is a step with the steps from which it follows.
type derivedStep struct {
	checkers.Precedence
	from []int
}

// maxStepOperations is the greatest core that is explained in steps. A reader follows no longer cycle.
const maxStepOperations = 12

// explainSteps returns the cycle of precedences in a core without a linearization; nothing if the rules
// above are not enough to find one.
func explainSteps(core []histories.Operation) []checkers.Precedence {
	if len(core) < 2 || len(core) > maxStepOperations || valuesRepeat(core) {
		return nil
	}
	p := &precedences{core: slices.Clone(core), leads: make([][]int, len(core))}
	for optional := 0; optional >= 0; { // one that need not have happened proves nothing of what it observed either
		if optional = slices.IndexFunc(p.core, p.optional); optional >= 0 {
			p.core[optional].F = ""
		}
	}
	for i := range core {
		p.leads[i] = make([]int, len(core))
	}
	for i := range core {
		for j := range core {
			if step := p.direct(i, j); step != nil && p.add(*step, nil) {
				return p.cycle()
			}
		}
	}
	for before := -1; before < len(p.steps); {
		before = len(p.steps)
		if p.derive() {
			return p.cycle()
		}
	}
	return nil
}

// optional reports whether an operation need not have taken effect: it is indeterminate, and no
// operation observed what it wrote.
func (p *precedences) optional(op histories.Operation) bool {
	value, writes := writtenValue(op)
	return op.F != "" && (!inOrder(op) || op.Type == histories.Info && !(writes && anyObserves(p.core, value)))
}

// direct returns why one operation precedes another without regard to others; nil if it need not.
func (p *precedences) direct(i, j int) *checkers.Precedence {
	a, b := p.core[i], p.core[j]
	if i == j {
		return nil
	}
	if value, writes := writtenValue(a); writes {
		if observed, ok := observedValue(b); ok && observed == value {
			return &checkers.Precedence{
				From: i, To: j, Kind: checkers.WriteRead, Key: a.Key, Values: fmt.Sprint(value),
				Why: fmt.Sprintf("%s observed %s", describe(b), describe(a)),
			}
		}
	}
	if end(a) < b.Invoked && !b.Stale {
		return realTime(i, j, a, b)
	}
	return nil
}

// realTime is the step from an operation to one that started after its end.
func realTime(i, j int, a, b histories.Operation) *checkers.Precedence {
	return &checkers.Precedence{
		From: i, To: j, Kind: checkers.ByRealTime, Why: fmt.Sprintf("%s ended before %s started", describe(a), describe(b)),
	}
}

// derive adds what follows from the steps so far and reports whether that closes a cycle.
func (p *precedences) derive() bool {
	for i, op := range p.core {
		value, observed := observedValue(op)
		nothing := findsNothing(op) && !hasDeletes(p.core) // or it need not have come first
		if !observed && !nothing {
			continue
		}
		source := slices.IndexFunc(p.core, func(w histories.Operation) bool {
			written, writes := writtenValue(w)
			return writes && observed && written == value
		})
		for j, write := range p.core {
			written, writes := writtenValue(write)
			if !writes || j == i || j == source {
				continue
			}
			name := "delete"
			if !isDelete(write) {
				name = fmt.Sprint(written)
			}
			if nothing || source >= 0 && p.leads[source][j] > 0 {
				step := checkers.Precedence{
					From: i, To: j, Kind: checkers.ReadWrite, Key: op.Key, Values: name + " unseen",
				}
				step.Why = fmt.Sprintf("%s must precede %s, which replaced the observed value",
					describe(op), describe(write))
				if p.add(step, p.path(source, j)) {
					return true
				}
			}
			if source >= 0 && p.leads[j][i] > 0 {
				step := checkers.Precedence{
					From: j, To: source, Kind: checkers.WriteWrite, Key: op.Key, Values: fmt.Sprintf("%s, %d", name, value),
				}
				step.Why = fmt.Sprintf("%s must precede the write of %d, which %s observed later",
					describe(write), value, describe(op))
				if p.add(step, p.path(j, i)) {
					return true
				}
			}
		}
	}
	return false
}

// add adds a step, unless it follows from others already, and reports whether it closes a cycle.
func (p *precedences) add(step checkers.Precedence, from []int) bool {
	if p.leads[step.From][step.To] > 0 {
		return false
	}
	p.steps = append(p.steps, derivedStep{step, from})
	number := len(p.steps)
	for i := range p.core {
		if i != step.From && p.leads[i][step.From] == 0 {
			continue
		}
		for j := range p.core {
			if (j == step.To || p.leads[step.To][j] > 0) && p.leads[i][j] == 0 {
				p.leads[i][j] = number
				if i != step.From {
					p.leads[i][j] = p.leads[i][step.From]
				}
			}
		}
	}
	return p.leads[step.To][step.From] > 0
}

// path returns the steps from one operation to another.
func (p *precedences) path(from, to int) []int {
	var steps []int
	for at := from; from >= 0 && (at != to || len(steps) == 0) && len(steps) <= len(p.core); {
		next := p.leads[at][to]
		if next == 0 {
			return steps
		}
		steps = append(steps, next-1)
		at = p.steps[next-1].To
	}
	return steps
}

// cycle returns the step that was added last, which contradicts the others, behind all steps from which
// it and the path back follow.
func (p *precedences) cycle() []checkers.Precedence {
	last := len(p.steps) - 1
	needed := make(map[int]bool)
	open := append(p.path(p.steps[last].To, p.steps[last].From), last)
	for len(open) > 0 {
		step := open[0]
		open = open[1:]
		if !needed[step] {
			needed[step] = true
			open = append(open, p.steps[step].from...)
		}
	}
	var order []checkers.Precedence
	for i, step := range p.steps {
		if needed[i] {
			step.Contradicts = i == last
			order = append(order, step.Precedence)
		}
	}
	return order
}

// reversed explains two operations of any model that have a linearization only in the reverse of their
// order in time. If both had been concurrent, the history would be linearizable.
func (s *shrinker) reversed(c illegalPrefix, core []histories.Operation) []checkers.Precedence {
	if len(core) != 2 || end(core[0]) >= core[1].Invoked {
		return nil
	}
	model, asked := s.question(c, core)
	if len(asked) != len(core) {
		return nil
	}
	history := forPorcupine(asked)
	for i := range history {
		history[i].Call, history[i].Return = 0, 1
	}
	ctx, done := s.budget.begin()
	defer done()
	if outcome, _ := askPorcupine(ctx, model, history, maxVerifySteps); outcome != search.Linearizable {
		return nil
	}
	return []checkers.Precedence{
		*realTime(0, 1, core[0], core[1]),
		{From: 1, To: 0, Kind: checkers.ReadWrite, Key: core[1].Key, Contradicts: true,
			Why: fmt.Sprintf("the results are legal only if %s came first",
				describe(core[1]))},
	}
}

// revisionSteps explains two operations whose revisions contradict their order in time.
func revisionSteps(core []histories.Operation) []checkers.Precedence {
	if len(core) != 2 {
		return nil
	}
	before, after := core[0], core[1]
	step := checkers.Precedence{
		From: 1, To: 0, Kind: checkers.ByRevision, Key: after.Key, Contradicts: true,
		Values: fmt.Sprintf("%d, %d", after.Revision, before.Revision),
	}
	step.Why = fmt.Sprintf("%s returned revision %d, which is older than revision %d",
		describe(after), after.Revision, before.Revision)
	if after.Revision == before.Revision {
		step.Why = fmt.Sprintf("%s is a change and must have a revision of its own, not %d",
			describe(after), after.Revision)
	}
	return []checkers.Precedence{*realTime(0, 1, before, after), step}
}
