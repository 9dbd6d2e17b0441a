package polygraph

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// CheckParts is like [Check], but decides the independent parts of a history separately, the smallest first. A part
// that is too hard then hides no violation in another one. Each part has Options.StepsPerTxn for its own transactions,
// and all share Options.MaxSteps.
//
// Transactions that share no written key are independent. That also holds in real time, for the reason that makes
// linearizability local (Herlihy and Wing, 1990): if a returned before b was called, and c before d, then a returned
// before d or c before b, so a cycle through several parts has a shortcut within one. The order of processes has no
// such shortcut. There, a violation in a part is one of the history, but only parts that share no process prove it
// legal.
func CheckParts(history *History, options Options) Result {
	groups := newGroups(len(history.Txns))
	groups.joinByKeys(history)
	parts := groups.list()
	if options.Order != ProcessOrder {
		return checkEach(history, parts, options)
	}
	groups.joinByProcesses(history)
	joined := groups.list()
	if len(joined) < len(parts) {
		// The largest part is not much easier than the one that it joins.
		if result := checkEach(history, parts[:len(parts)-1], options); result.Outcome == Illegal {
			return result
		}
	}
	return checkEach(history, joined, options)
}

// checkEach returns the result of the first illegal part, and Legal only if all are.
func checkEach(history *History, parts [][]int32, options Options) Result {
	if len(parts) > 0 && len(parts[0]) == len(history.Txns) {
		return Check(history, options)
	}
	known := make(map[int32][]Pair) // by First
	for _, pair := range history.Known {
		known[pair.First] = append(known[pair.First], pair)
	}
	constrains := func(t int32) bool { return len(history.Txns[t].Reads) > 0 || len(known[t]) > 0 }
	numbers := slices.Repeat([]int32{none}, history.Keys)
	outcome := Legal
	for _, txns := range parts {
		if !slices.ContainsFunc(txns, constrains) { // the order of the calls is legal
			continue
		}
		if options.Stopped != nil && options.Stopped() {
			return Result{}
		}
		part := partOf(history, txns, known, numbers)
		p := newProblem(&part.History, options)
		switch result := p.solve(); result.Outcome {
		case Illegal:
			return Result{Outcome: Illegal, Premises: lists.Map(result.Premises, part.inWhole)}
		case Undecided:
			outcome = Undecided
		}
		if options.MaxSteps > 0 {
			options.MaxSteps = max(1, min(options.MaxSteps, p.maxSteps-p.steps))
		}
	}
	return Result{Outcome: outcome}
}

// part is some transactions as a history of their own.
type part struct {
	History
	txns, keys []int32 // their numbers in the whole history
}

// partOf returns the part with some transactions, which are sorted. It borrows numbers, which has none for each key of
// the whole history.
func partOf(whole *History, txns []int32, known map[int32][]Pair, numbers []int32) *part {
	p := &part{txns: txns}
	number := func(key int32) int32 {
		if numbers[key] == none {
			numbers[key] = int32(len(p.keys))
			p.keys = append(p.keys, key)
		}
		return numbers[key]
	}
	count := 0
	for _, t := range txns {
		count += len(whole.Txns[t].Reads) + len(whole.Txns[t].Writes)
	}
	all := make([]Access, 0, count)
	renumbered := func(accesses []Access) []Access {
		first := len(all)
		for _, a := range accesses {
			a.Key = number(a.Key)
			all = append(all, a)
		}
		return slices.Clip(all[first:])
	}
	p.Txns = make([]Txn, len(txns))
	for i, t := range txns {
		txn := whole.Txns[t]
		txn.Reads = renumbered(txn.Reads)
		txn.Writes = renumbered(txn.Writes)
		p.Txns[i] = txn
		for _, pair := range known[t] {
			second, _ := slices.BinarySearch(txns, pair.Second)
			p.Known = append(p.Known, Pair{First: int32(i), Second: int32(second), Key: number(pair.Key)})
		}
	}
	p.Keys = len(p.keys)
	for _, key := range p.keys {
		numbers[key] = none
	}
	return p
}

// inWhole returns a premise of the part with the numbers of the whole history.
func (p *part) inWhole(premise Premise) Premise {
	premise.Txn = p.txns[premise.Txn]
	if premise.Other != none {
		premise.Other = p.txns[premise.Other]
	}
	premise.Writers = lists.Map(premise.Writers, func(t int32) int32 { return p.txns[t] })
	if premise.Kind == Known || premise.Kind == ReadsFrom || premise.Kind == NotBetween {
		premise.Read.Key = p.keys[premise.Read.Key]
	}
	return premise
}

// groups are disjoint sets of transactions. Each points to an earlier one of its set, and the first one to itself.
type groups []int32

func newGroups(txns int) groups {
	g := make(groups, txns)
	for t := range g {
		g[t] = int32(t)
	}
	return g
}

// first returns the first transaction in the set of another one.
func (g groups) first(t int32) int32 {
	for g[t] != t {
		g[t] = g[g[t]]
		t = g[t]
	}
	return t
}

func (g groups) join(a, b int32) {
	a, b = g.first(a), g.first(b)
	g[max(a, b)] = min(a, b)
}

func (g groups) joinByKeys(history *History) {
	writer := slices.Repeat([]int32{none}, history.Keys)
	for t := range int32(len(g)) {
		for _, w := range history.Txns[t].Writes {
			writer[w.Key] = t
		}
	}
	for t := range int32(len(g)) {
		for _, accesses := range [...][]Access{history.Txns[t].Reads, history.Txns[t].Writes} {
			for _, a := range accesses {
				if writer[a.Key] != none {
					g.join(t, writer[a.Key])
				}
			}
		}
	}
	for _, pair := range history.Known {
		g.join(pair.First, pair.Second)
	}
}

func (g groups) joinByProcesses(history *History) {
	last := make(map[int]int32)
	for t := range int32(len(g)) {
		process := history.Txns[t].Process
		if before, has := last[process]; has {
			g.join(before, t)
		}
		last[process] = t
	}
}

// list returns the sets, the smallest first.
func (g groups) list() (sets [][]int32) {
	sizes := make([]int32, len(g)) // by first transaction
	for t := range int32(len(g)) {
		sizes[g.first(t)]++
	}
	positions := make([]int32, len(g)) // in sets, by first transaction
	for t := range int32(len(g)) {
		first := g.first(t)
		if first == t {
			positions[t] = int32(len(sets))
			sets = append(sets, make([]int32, 0, sizes[t]))
		}
		sets[positions[first]] = append(sets[positions[first]], t)
	}
	slices.SortStableFunc(sets, func(a, b []int32) int { return len(a) - len(b) })
	return sets
}
