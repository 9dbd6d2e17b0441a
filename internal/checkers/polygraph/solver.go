package polygraph

import (
	"cmp"
	"slices"
)

// choice is a set of alternatives of which every legal order satisfies one. The most promising one is first.
type choice struct {
	alternatives []alternative
	premise      *Premise // the fact of the history that it expresses, or
	learned      *proof   // the conflict from which it follows
}

// alternative is two arcs that must both hold. If one suffices, the second is the zero value, which always holds.
type alternative [2]arc

func (p *problem) satisfies(a alternative) bool { return p.holds(a[0]) && p.holds(a[1]) }

// proof shows that an edge follows from others, or that these contradict each other.
type proof struct {
	facts   []Premise
	needs   []*edge  // consequences and guesses
	lemmas  []*proof // earlier proofs that it uses
	visited bool
}

// level returns the number of the last guess that a proof depends on.
func (pr *proof) level() (level int64) {
	for _, e := range pr.needs {
		level = max(level, e.level)
	}
	return level
}

// The estimated sizes in bytes.
const (
	bytesPerNode    = 80
	bytesPerFact    = 24
	bytesPerEdge    = 64
	bytesPerAccess  = 40
	bytesPerPremise = 64
)

// repair changes the order so that it satisfies the violated choices, which may violate others. It first adds the edges
// that are forced, because they prevent wrong guesses. It returns a refutation if there is no legal order.
func (p *problem) repair(violated []violation) (refutation *proof) {
	for _, mayGuess := range []bool{false, true} {
		for _, v := range violated {
			if refutation = p.satisfy(p.choiceOf(v), mayGuess); refutation != nil || p.stopped {
				return refutation
			}
		}
	}
	return nil
}

// satisfy adds edges until the order satisfies a choice.
func (p *problem) satisfy(c *choice, mayGuess bool) (refutation *proof) {
	for p.spend(8+len(c.alternatives)) && !slices.ContainsFunc(c.alternatives, p.satisfies) {
		draft := &p.draft
		*draft = proof{facts: draft.facts[:0], needs: draft.needs[:0]}
		open := make([]alternative, 0, 2)
		for _, a := range c.alternatives {
			if !p.refute(a[0], draft) && !p.refute(a[1], draft) {
				open = append(open, a)
			}
			if len(open) > 1 {
				break
			}
			if !p.spend(0) {
				return nil
			}
		}
		if len(open) > 1 {
			if !mayGuess {
				return nil
			}
			p.guess(p.missing(open[0]))
			continue
		}
		if c.premise != nil {
			draft.facts = append(draft.facts, *c.premise)
		} else {
			draft.lemmas = append(draft.lemmas, c.learned)
		}
		reason := &proof{facts: slices.Clone(draft.facts), needs: slices.Clone(draft.needs), lemmas: draft.lemmas}
		if len(open) == 1 {
			p.conclude(p.missing(open[0]), reason)
		} else if refutation = p.resolve(reason); refutation != nil {
			return refutation
		}
	}
	return nil
}

// missing returns an arc of an alternative with which the order disagrees.
func (p *problem) missing(a alternative) arc {
	if p.holds(a[0]) {
		return a[1]
	}
	return a[0]
}

// refute reports whether an arc would close a cycle, and adds the rest of the cycle to a proof.
func (p *problem) refute(a arc, to *proof) bool {
	if p.holds(a) || !p.leads(a.to, a.from) {
		return false
	}
	p.cite(p.path(a.to, a.from), to)
	return true
}

// guess adds an edge that may have to be undone.
func (p *problem) guess(a arc) {
	e := &edge{arc: a}
	p.assume(e)
	e.level = e.number
	p.guesses[e.number] = e
}

// conclude adds a consequence.
func (p *problem) conclude(a arc, reason *proof) {
	e := &edge{arc: a, level: reason.level(), reason: reason}
	p.assume(e)
	for _, needed := range reason.needs {
		if needed.level > 0 {
			p.dependents[needed] = append(p.dependents[needed], e)
		}
	}
}

func (p *problem) assume(e *edge) {
	p.assumed++
	e.number = p.assumed
	p.add(e)
	p.bytes += e.bytes()
}

// bytes estimates the size of an edge with its reason.
func (e *edge) bytes() int64 {
	if e.reason == nil {
		return 2 * bytesPerEdge
	}
	return 3*bytesPerEdge + bytesPerPremise*int64(cap(e.reason.facts)) + 24*int64(cap(e.reason.needs))
}

// resolve undoes the guesses that led to a conflict, and adds the opposite of one of its edges. It returns a refutation
// if the conflict depends on no guess.
func (p *problem) resolve(conflict *proof) (refutation *proof) {
	for conflict.level() > 0 {
		last, lemma := p.analyze(conflict)
		opposite := arc{last.to, last.from}
		c := &choice{learned: lemma, alternatives: []alternative{{opposite}}}
		for _, e := range lemma.needs {
			c.alternatives = append(c.alternatives, alternative{{e.to, e.from}})
		}
		p.learned = append(p.learned, c)
		p.undo(last.level)
		conflict = p.enforce(opposite, lemma)
		if conflict == nil {
			return nil
		}
	}
	return conflict
}

// enforce adds an arc that follows from a lemma, or returns the conflict that prevents it.
//
// A SAT solver would first undo all guesses after those that the lemma needs. In a long history nearly all of them are
// about other transactions, and to make them again after each conflict takes quadratic time. So only those are undone
// that are in the way. The search still ends, because it gains an edge of a lower level than all that it loses.
func (p *problem) enforce(a arc, lemma *proof) (conflict *proof) {
	for {
		reason := &proof{needs: slices.Clone(lemma.needs), lemmas: []*proof{lemma}}
		if !p.refute(a, reason) {
			p.conclude(a, reason)
			return nil
		}
		if reason.level() == lemma.level() {
			return reason
		}
		p.undo(reason.level())
	}
}

// analyze replaces the edges of a conflict that depend on its last guess by their reasons, until only one is left: the
// first unique implication point of SAT solvers. That edge and those that the lemma needs contradict each other.
func (p *problem) analyze(conflict *proof) (last *edge, lemma *proof) {
	level := conflict.level()
	lemma = new(proof)
	seen := make(map[*edge]bool)
	var pending []*edge // sorted by number
	for next := conflict; ; next = last.reason {
		lemma.lemmas = append(lemma.lemmas, next)
		p.steps += 16 * int64(len(next.needs))
		for _, e := range next.needs {
			switch {
			case seen[e] || e.level == 0:
			case e.level == level:
				at, _ := slices.BinarySearchFunc(pending, e, func(a, b *edge) int { return cmp.Compare(a.number, b.number) })
				pending = slices.Insert(pending, at, e)
			default:
				lemma.needs = append(lemma.needs, e)
			}
			seen[e] = true
		}
		last = pending[len(pending)-1]
		pending = pending[:len(pending)-1]
		if len(pending) == 0 {
			p.bytes += 4*bytesPerEdge + 32*int64(len(lemma.needs)) + 4*bytesPerEdge*int64(len(lemma.lemmas))
			return last, lemma
		}
	}
}

// undo removes a guess and all that follows from it.
func (p *problem) undo(guess int64) {
	stack := []*edge{p.guesses[guess]}
	delete(p.guesses, guess)
	for len(stack) > 0 {
		e := stack[len(stack)-1]
		if dependents := p.dependents[e]; len(dependents) > 0 {
			stack = append(stack, dependents[len(dependents)-1])
			continue
		}
		stack = stack[:len(stack)-1]
		p.retract(e)
	}
}

// retract removes an edge on which no other one depends.
func (p *problem) retract(e *edge) {
	p.remove(e)
	p.bytes -= e.bytes()
	p.steps += 16
	delete(p.dependents, e)
	if e.reason == nil {
		return
	}
	for _, needed := range e.reason.needs {
		if needed.level > 0 {
			p.steps += 8 + int64(len(p.dependents[needed]))/4
			p.dependents[needed] = slices.DeleteFunc(p.dependents[needed], func(other *edge) bool { return other == e })
		}
	}
}
