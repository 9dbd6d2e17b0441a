package polygraph

import "slices"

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
func (pr *proof) level() (level int32) {
	for _, e := range pr.needs {
		level = max(level, e.level)
	}
	return level
}

// The estimated sizes in bytes.
const (
	bytesPerNode    = 80
	bytesPerEdge    = 56
	bytesPerAccess  = 64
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
		reason := new(proof)
		var open []alternative
		for _, a := range c.alternatives {
			if !p.refute(a[0], reason) && !p.refute(a[1], reason) {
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
			p.guesses = append(p.guesses, len(p.trail))
			p.assume(&edge{arc: p.missing(open[0]), level: int32(len(p.guesses))})
			continue
		}
		if c.premise != nil {
			reason.facts = append(reason.facts, *c.premise)
		} else {
			reason.lemmas = append(reason.lemmas, c.learned)
		}
		if len(open) == 1 {
			p.assume(&edge{arc: p.missing(open[0]), level: reason.level(), reason: reason})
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

// assume adds a consequence or a guess.
func (p *problem) assume(e *edge) {
	p.add(e)
	p.trail = append(p.trail, e)
	p.bytes += e.bytes()
}

// bytes estimates the size of an edge with its reason.
func (e *edge) bytes() int64 {
	if e.reason == nil {
		return bytesPerEdge
	}
	return 3*bytesPerEdge + bytesPerPremise*int64(cap(e.reason.facts)) + 8*int64(cap(e.reason.needs))
}

// resolve undoes the guesses that led to a conflict, and adds the opposite of one of its edges. It returns a refutation
// if the conflict depends on no guess.
func (p *problem) resolve(conflict *proof) (refutation *proof) {
	for conflict.level() > 0 {
		last, lemma := p.analyze(conflict)
		c := &choice{learned: lemma, alternatives: []alternative{{{last.to, last.from}}}}
		for _, e := range lemma.needs {
			c.alternatives = append(c.alternatives, alternative{{e.to, e.from}})
		}
		p.learned = append(p.learned, c)
		p.backtrack(lemma.level())
		conflict = &proof{needs: slices.Clone(lemma.needs), lemmas: []*proof{lemma}}
		if opposite := (arc{last.to, last.from}); !p.refute(opposite, conflict) {
			p.assume(&edge{arc: opposite, level: lemma.level(), reason: conflict})
			return nil
		}
	}
	return conflict
}

// analyze replaces the edges of a conflict that depend on its last guess by their reasons, until only one is left: the
// first unique implication point of SAT solvers. That edge and those that the lemma needs contradict each other.
func (p *problem) analyze(conflict *proof) (last *edge, lemma *proof) {
	level, lemma := conflict.level(), new(proof)
	seen, pending := make(map[*edge]bool), 0
	use := func(pr *proof) {
		lemma.lemmas = append(lemma.lemmas, pr)
		p.steps += 16 * int64(len(pr.needs))
		for _, e := range pr.needs {
			switch {
			case seen[e] || e.level == 0:
			case e.level == level:
				seen[e] = true
				pending++
			default:
				seen[e] = true
				lemma.needs = append(lemma.needs, e)
			}
		}
	}
	use(conflict)
	for at := len(p.trail) - 1; ; at-- {
		p.steps++
		if last = p.trail[at]; last.level != level || !seen[last] {
			continue
		}
		if pending--; pending == 0 {
			p.bytes += 4*bytesPerEdge + 32*int64(len(lemma.needs)) + 4*bytesPerEdge*int64(len(lemma.lemmas))
			return last, lemma
		}
		use(last.reason)
	}
}

// backtrack removes the edges that depend on guesses after the one with a number.
func (p *problem) backtrack(level int32) {
	kept := p.guesses[level]
	p.steps += 8 * int64(len(p.trail)-kept)
	for _, e := range p.trail[kept:] {
		if e.level > level {
			p.remove(e)
			p.bytes -= e.bytes()
		} else {
			p.trail[kept] = e
			kept++
		}
	}
	clear(p.trail[kept:])
	p.trail, p.guesses = p.trail[:kept], p.guesses[:level]
}
