package transactions

import (
	"math"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/memory"
)

// The absence of cycles does not prove a history of registers valid, but a strictly serial order proves that it has no
// cycle. A correct store therefore needs only the order, which this file finds in about one pass.
//
// It performs the transactions on a store of its own, always the one that returns first. A transaction waits for the
// writers of the versions that it has read, and for the readers of the versions that it replaces. If these waits form
// a cycle, or contradict real time, two concurrent writers were performed in the wrong order. The search then undoes
// the last such choice, and remembers why.
//
// It never refutes a model. If it gives up, the cycle search and package polygraph decide, and explain a violation.

// The search may spend this many steps ahead, and earns them back as it advances.
const (
	maxSerialSteps    = 1 << 23
	serialStepsPerTxn = 2000
)

// Positions from waiting on belong to transactions that have not been performed.
const (
	waiting   = math.MaxInt32 / 2 // A transaction on the path has this position plus its depth.
	untouched = math.MaxInt32
)

// serializer is one search. A version is the number of a write, or the number of writes plus that of a key that was
// never written.
type serializer struct {
	c     *check
	rest  budget // It is a copy, because the cycle search can still decide if it ends.
	steps int    // This many are left.

	firstReader []int32 // It has a read of each version, or none.
	nextReader  []int32 // It has, for each read, another one of the same version, or none.
	returns     []int32 // These are the committed transactions in the order of their returns.
	next        int32   // All transactions before this position in returns have been performed.

	performed []performance
	position  []int32 // It has the position of each transaction in performed.
	current   []int32 // It has the version of each key.
	replaced  []int32 // It has the version that each performed write has replaced.
	path      []wait  // It begins with the transaction that returns next, and each one waits for the following one.

	lastLesson []int32 // It has the position of each transaction's last lesson, or none.
	lessons    []lesson
	guesses    []guess // The lessons have parts of it.
}

// performance is a transaction in the order, with the value that serializer.next had before it.
type performance struct{ txn, next int32 }

// guess says that one writer of a key precedes another, although neither returned before the other was called.
type guess struct{ first, second int32 }

// wait is a transaction that must precede another one, with the guesses from which that follows.
type wait struct {
	txn      int32
	guess    guess // Its writers are equal if there is no such guess.
	from, to int32 // The further ones are this part of serializer.guesses.
}

// lesson is a wait that follows from a conflict. It applies whenever its guesses hold.
type lesson struct {
	wait
	earlier int32 // It is the previous lesson of the same transaction, or none.
}

// findsStrictOrder reports whether it has found a strictly serial order of a history of registers.
func (c *check) findsStrictOrder() bool {
	isUnsuited := slices.ContainsFunc(c.keys, func(k keyIndex) bool { return k.list || k.excluded != "" })
	needsOrder := c.options.Model.Implies(SnapshotIsolation)
	if isUnsuited || !needsOrder || c.violated(StrictSerializable) || c.over() || !c.hasSearchMemory() {
		return false
	}
	s := &serializer{
		c: c, rest: c.budget, steps: maxSerialSteps, returns: c.byReturn(),
		firstReader: memory.Filled(len(c.writes)+len(c.keys), none), nextReader: memory.Make[int32](len(c.of)),
		performed: memory.Make[performance](len(c.txns))[:0], position: memory.Filled[int32](len(c.txns), untouched),
		current: make([]int32, len(c.keys)), replaced: memory.Make[int32](len(c.writes)),
		lastLesson: memory.Filled(len(c.txns), none),
	}
	for k := range c.keys {
		s.current[k] = int32(len(c.writes) + k)
		for _, at := range c.keys[k].reads {
			if c.own[at] == none {
				s.nextReader[at] = s.firstReader[s.versionOf(at)]
				s.firstReader[s.versionOf(at)] = at
			}
		}
	}
	return s.run()
}

// versionOf returns the version that a read has returned. Some transaction that did not fail has written it, because
// anything else rules out all models.
func (s *serializer) versionOf(at int32) int32 {
	if s.c.micro(at).isNil {
		return int32(len(s.c.writes)) + s.c.key[at]
	}
	return s.c.source[at]
}

// writerOf returns the transaction of a version, or none.
func (s *serializer) writerOf(version int32) int32 {
	if int(version) >= len(s.c.writes) {
		return none
	}
	return s.c.writes[version].txn
}

// isExternalRead reports whether a micro-operation has a result that shows the writes of other transactions.
func (s *serializer) isExternalRead(txn *storedTxn, at int32) bool {
	return s.c.micro(at).f == opRead && txn.Type == OK && s.c.own[at] == none
}

// run performs all committed transactions, and reports whether it has succeeded.
func (s *serializer) run() bool {
	for furthest := s.next; int(s.next) < len(s.returns); {
		if s.next > furthest {
			furthest = s.next
			s.steps = min(s.steps+serialStepsPerTxn, maxSerialSteps)
		}
		t := s.returns[s.next]
		switch {
		case s.position[t] < waiting:
			s.next++
		case s.steps < 0 || !s.rest.step(1):
			return false
		case len(s.path) == 0:
			s.path = append(s.path, wait{txn: t})
			s.position[t] = waiting
		case !s.advance():
			return false
		}
	}
	return true
}

// advance performs the last transaction of the path, or follows its next wait. It reports whether an order may exist.
func (s *serializer) advance() bool {
	last := len(s.path) - 1
	w, mustWait := s.waitOf(s.path[last].txn)
	if !mustWait {
		t := s.path[last].txn
		s.path = s.path[:last]
		return s.perform(t)
	}
	s.path = append(s.path, w)
	if depth, isConflict := s.conflictOfLast(); isConflict {
		conflict := s.path[depth+1:]
		s.path = s.path[:last+1]
		return s.learn(conflict)
	}
	s.position[w.txn] = waiting + int32(last+1)
	return true
}

// conflictOfLast reports whether the last transaction of the path must follow one that waits for it, and returns the
// depth of that one.
func (s *serializer) conflictOfLast() (depth int32, isConflict bool) {
	last := int32(len(s.path) - 1)
	t := s.path[last].txn
	s.steps -= len(s.path)
	// No transaction that is left returns before the first one of the path, so this finds each conflict with real time.
	for depth = last - 1; depth >= 0; depth-- {
		if other := s.path[depth].txn; other == t || s.c.returned(other) < s.c.txns[t].Call {
			return depth, true
		}
	}
	for _, w := range s.path {
		for _, g := range s.guesses[w.from:w.to] {
			if g.second == t && s.position[g.first] >= waiting {
				return s.position[g.first] - waiting, true
			}
		}
	}
	return 0, false
}

// waitOf returns a transaction that must be performed before another one.
func (s *serializer) waitOf(t int32) (w wait, mustWait bool) {
	c, txn := s.c, &s.c.txns[t]
	s.steps -= 1 + int(txn.end-txn.first)
	for l := s.lastLesson[t]; l != none; l = s.lessons[l].earlier {
		w := s.lessons[l].wait
		s.steps -= 1 + int(w.to-w.from)
		if s.position[w.txn] >= waiting && !slices.ContainsFunc(s.guesses[w.from:w.to], s.isVoid) {
			return w, true
		}
	}
	for at := txn.first; at < txn.end; at++ {
		if s.isExternalRead(txn, at) {
			if writer := s.writerOf(s.versionOf(at)); writer != none && s.position[writer] >= waiting {
				return wait{txn: writer}, true
			}
		}
	}
	for at := txn.first; at < txn.end; at++ {
		if c.micro(at).f == opRead {
			continue
		}
		version := s.current[c.key[at]]
		for read := s.firstReader[version]; read != none; read = s.nextReader[read] {
			s.steps--
			if reader := c.of[read]; reader != t && s.position[reader] >= waiting {
				w := wait{txn: reader}
				if writer := s.writerOf(version); writer != none && c.returned(writer) >= txn.Call {
					w.guess = guess{writer, t}
				}
				return w, true
			}
		}
	}
	return wait{}, false
}

// isVoid reports whether a guess has not been made, or has been reversed. A transaction on the path is guessed to
// precede those that have not been touched.
func (s *serializer) isVoid(g guess) bool {
	first, second := s.position[g.first], s.position[g.second]
	if first < waiting || second < waiting {
		return second < first
	}
	return first == untouched || first < second && second != untouched // The end of the path is performed first.
}

// perform adds a transaction to the order, and reports whether its reads have the current versions. This check and the
// one of real time in conflictOfLast are all that the proof rests on.
func (s *serializer) perform(t int32) bool {
	c, txn := s.c, &s.c.txns[t]
	for at := txn.first; at < txn.end; at++ {
		current := &s.current[c.key[at]]
		if s.isExternalRead(txn, at) && *current != s.versionOf(at) {
			return false
		}
		if c.micro(at).f != opRead {
			s.replaced[c.source[at]] = *current
			*current = c.source[at]
		}
	}
	s.position[t] = int32(len(s.performed))
	s.performed = append(s.performed, performance{t, s.next})
	return true
}

// learn reverses the last guess of waits that contradict each other, for as long as their other guesses hold. It
// reports whether there was one.
func (s *serializer) learn(conflict []wait) bool {
	from := len(s.guesses)
	add := func(g guess) {
		s.steps -= len(s.guesses) - from
		if g.first != g.second && !slices.Contains(s.guesses[from:], g) {
			s.guesses = append(memory.Grow(s.guesses, 1), g)
		}
	}
	for _, w := range conflict {
		add(w.guess)
		for _, g := range s.guesses[w.from:w.to] {
			add(g)
		}
	}
	guesses := s.guesses[from:]
	if len(guesses) == 0 || !s.rest.take(bytesPerLesson+bytesPerGuess*int64(len(guesses))) {
		return false
	}
	last := slices.MaxFunc(guesses, func(a, b guess) int { return int(s.position[a.first] - s.position[b.first]) })
	guesses[slices.Index(guesses, last)] = guesses[len(guesses)-1]
	s.guesses = s.guesses[:len(s.guesses)-1]
	learned := lesson{wait{txn: last.second, from: int32(from), to: int32(len(s.guesses))}, s.lastLesson[last.first]}
	s.lastLesson[last.first] = int32(len(s.lessons))
	s.lessons = append(memory.Grow(s.lessons, 1), learned)
	s.undo(s.position[last.first])
	return true
}

// These sizes include the room for growth.
const (
	bytesPerLesson = 48
	bytesPerGuess  = 16
)

// undo empties the path, and removes the transactions from a position on from the order.
func (s *serializer) undo(position int32) {
	for _, w := range s.path {
		s.position[w.txn] = untouched
	}
	s.path = s.path[:0]
	for c := s.c; int32(len(s.performed)) > position; {
		last := s.performed[len(s.performed)-1]
		s.performed = s.performed[:len(s.performed)-1]
		s.position[last.txn] = untouched
		s.next = last.next
		for at := c.txns[last.txn].end - 1; at >= c.txns[last.txn].first; at-- {
			if c.micro(at).f != opRead {
				s.current[c.key[at]] = s.replaced[c.source[at]]
			}
		}
	}
}
