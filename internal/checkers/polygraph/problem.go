package polygraph

import (
	"cmp"
	"slices"
)

const none = int32(-1)

// problem is a history as a graph. A transaction has one node, or under snapshot isolation one for its start, where it
// reads, and one for its commit, where it writes. The node end follows all transactions that took effect, so those
// behind it did not. Further nodes are points in real time.
type problem struct {
	graph
	*History
	width     int32 // nodes of a transaction
	end       int32
	accesses  int
	registers []register // by key
	times     []int64    // by node: when it probably took effect
	rank      []int32    // by node: its position in the first order

	// Buffers, because a long history has a violation for every few transactions:
	violated []violation // of the last replay
	choice   choice      // of the last violation
	premise  Premise     // of that choice
	draft    proof       // of the last attempt to satisfy a choice

	assumed    int64             // the number of the last consequence or guess
	guesses    map[int64]*edge   // those in the graph, by number
	dependents map[*edge][]*edge // the consequences whose reasons need an edge that may be undone
	learned    []*choice
}

func newProblem(history *History, options Options) *problem {
	p := &problem{
		options: options, History: history, width: 1,
		guesses: make(map[int64]*edge), dependents: make(map[*edge][]*edge),
	}
	if options.MaxSteps > 0 {
		p.maxSteps = options.MaxSteps + options.StepsPerTxn*int64(len(history.Txns))
	}
	if options.Isolation == Snapshot {
		p.width = 2
	}
	p.end = p.width * int32(len(p.Txns))
	return p
}

func (p *problem) start(t int32) int32   { return p.width * t }
func (p *problem) commit(t int32) int32  { return p.width*t + p.width - 1 }
func (p *problem) optional(t int32) bool { return p.Txns[t].Return == Never }

func (p *problem) fact(from, to int32, premise Kind, detail int32) {
	p.facts = append(p.facts, fact{arc: arc{from, to}, premise: premise, detail: detail})
}

// build makes the graph of the precedences that need no choice. It reports whether the limits allow that.
func (p *problem) build() bool {
	for t := range p.Txns {
		p.accesses += len(p.Txns[t].Reads) + len(p.Txns[t].Writes)
	}
	facts := p.accesses/2 + len(p.Known) + int(p.width+3)*len(p.Txns)
	p.bytes = bytesPerNode*int64(int(p.end)+len(p.Txns)) + bytesPerFact*int64(facts) + bytesPerAccess*int64(p.accesses)
	if !p.spend(16 * facts) {
		return false
	}
	p.facts = make([]fact, 0, facts)
	p.times = make([]int64, p.end+1, int(p.end)+1+len(p.Txns)) // real time adds at most one node for each transaction
	p.registers = registersOf(p.History)
	p.violated = make([]violation, 0, len(p.Txns)/2)
	p.times[p.end] = Never - 1
	for t := range int32(len(p.Txns)) {
		txn := &p.Txns[t]
		p.times[p.start(t)] = Never
		if !p.optional(t) {
			p.times[p.start(t)] = txn.Call
			p.fact(p.commit(t), p.end, internal, 0)
		}
		p.times[p.commit(t)] = txn.Return
		if p.width > 1 {
			p.fact(p.start(t), p.commit(t), internal, 0)
		}
	}
	for t := range int32(len(p.Txns)) {
		if !p.optional(t) {
			p.readFacts(t)
		}
	}
	for _, k := range p.Known {
		p.fact(p.commit(k.First), p.start(k.Second), Known, k.Key)
	}
	p.orderFacts()
	p.link(len(p.times))
	return true
}

// readFacts adds the edges of the reads that leave no choice.
func (p *problem) readFacts(t int32) {
	for i, read := range p.Txns[t].Reads {
		r := &p.registers[read.Key]
		sources, writers := r.writersOf(read), r.writers
		switch {
		case read.Not:
		case !read.Nil && len(sources) == 1 && sources[0] != t:
			p.fact(p.commit(sources[0]), p.start(t), ReadsFrom, int32(i))
		case read.Nil && len(sources) == 0 && len(writers) == 1 && writers[0] != t && p.options.Isolation != Committed:
			p.fact(p.start(t), p.commit(writers[0]), NotBetween, int32(i))
		}
	}
}

// orderFacts adds the order of each process, or that of real time. A chain of nodes stands for time, so that the number
// of edges is linear.
func (p *problem) orderFacts() {
	calls := make([]int32, len(p.Txns))
	for t := range calls {
		calls[t] = int32(t)
	}
	slices.SortStableFunc(calls, func(a, b int32) int { return cmp.Compare(p.Txns[a].Call, p.Txns[b].Call) })
	switch p.options.Order {
	case AnyOrder:
	case ProcessOrder:
		last := make(map[int]int32)
		for _, t := range calls {
			if before, is := last[p.Txns[t].Process]; is && p.Txns[before].Return < p.Txns[t].Call {
				p.fact(p.commit(before), p.start(t), InProcess, 0)
			}
			if !p.optional(t) {
				last[p.Txns[t].Process] = t
			}
		}
	case RealTime:
		now := none
		returns := slices.Clone(calls)
		slices.SortFunc(returns, func(a, b int32) int { return cmp.Compare(p.Txns[a].Return, p.Txns[b].Return) })
		for _, t := range calls {
			for before := now; len(returns) > 0 && p.Txns[returns[0]].Return < p.Txns[t].Call; returns = returns[1:] {
				if now == before {
					now = int32(len(p.times))
					p.times = append(p.times, p.Txns[t].Call)
					if before != none {
						p.fact(before, now, InRealTime, 0)
					}
				}
				p.fact(p.commit(returns[0]), now, InRealTime, 0)
			}
			if now != none {
				p.fact(now, p.start(t), InRealTime, 0)
			}
		}
	}
}

// sort computes the first order. It returns a refutation if the facts have a cycle.
func (p *problem) sort() (refutation *proof) {
	if cycle := p.sortByTime(p.times); cycle != nil {
		refutation = new(proof)
		p.cite(cycle, refutation)
	}
	p.rank = slices.Clone(p.position)
	return refutation
}

// violation is a place where the order is not legal.
type violation struct {
	txn     int32
	read    int32   // the position of its read with a wrong result; none: it overlaps other
	other   int32   // a writer whose value hides what it read; none: no writer of that value precedes it
	learned *choice // instead of the above
}

// replay runs the transactions in the current order and returns what is wrong with it, which is valid until the next
// replay.
func (p *problem) replay() []violation {
	violated := p.violated[:0]
	for _, c := range p.learned {
		p.steps += 4
		if !slices.ContainsFunc(c.alternatives, p.satisfies) {
			violated = append(violated, violation{learned: c})
		}
	}
	learned := len(violated)
	mayOverlap := p.width > 1
	for key := range p.registers {
		r := &p.registers[key]
		r.replayed = r.replayed[:0]
	}
	for _, v := range p.order[:p.position[p.end]] {
		if v > p.end {
			continue
		}
		t := v / p.width
		if v == p.start(t) {
			for i, read := range p.Txns[t].Reads {
				if other, wrong := p.culprit(read, p.registers[read.Key].replayed); wrong {
					violated = append(violated, violation{txn: t, read: int32(i), other: other})
				}
			}
		}
		if v != p.commit(t) {
			continue
		}
		for _, w := range p.Txns[t].Writes {
			r := &p.registers[w.Key]
			before := r.replayed
			if n := len(before); mayOverlap && n > 0 && !p.holds(arc{p.commit(before[n-1].txn), p.start(t)}) {
				violated = append(violated, violation{txn: t, read: none, other: before[n-1].txn})
			}
			r.replayed = append(r.replayed, versionOf(w, t))
		}
	}
	p.violated = violated
	if len(violated) == learned {
		return nil
	}
	return violated
}

// culprit reports whether a read is wrong after some versions of its key, and returns a writer that is in the way. That
// is the first one that probably followed the version that was read, because a read that moves before it has passed all
// later ones as well.
func (p *problem) culprit(read Access, versions []version) (other int32, wrong bool) {
	n := len(versions)
	initial := read.accepts(version{isNil: true})
	if n == 0 || read.accepts(versions[n-1]) {
		return none, n == 0 && !initial
	}
	source := n - 1
	for source >= 0 && !read.accepts(versions[source]) {
		source--
	}
	p.steps += int64(n-source) / 4
	switch {
	case p.options.Isolation == Committed || source < 0 && !initial:
		return none, source < 0 && !initial
	case source < 0:
		return versions[0].txn, true
	}
	for _, v := range versions[source+1:] {
		other = v.txn
		if p.rank[p.commit(other)] > p.rank[p.commit(versions[source].txn)] {
			break
		}
	}
	return other, true
}

// choiceOf returns the choice that a violation does not satisfy. It is valid until the next call.
func (p *problem) choiceOf(v violation) *choice {
	if v.learned != nil {
		return v.learned
	}
	c := &p.choice
	*c = choice{premise: &p.premise, alternatives: c.alternatives[:0]}
	if v.read == none {
		p.premise = Premise{Kind: NoOverlap, Txn: v.txn, Other: v.other}
		c.alternatives = append(c.alternatives,
			alternative{{p.commit(v.other), p.start(v.txn)}}, alternative{{p.commit(v.txn), p.start(v.other)}})
		if p.rank[p.commit(v.txn)] < p.rank[p.commit(v.other)] {
			slices.Reverse(c.alternatives)
		}
		return c
	}
	reader, read := p.start(v.txn), p.Txns[v.txn].Reads[v.read]
	p.premise = Premise{Kind: ReadsFrom, Txn: v.txn, Other: v.other, Read: read, Writers: p.sourcesOf(v)}
	for _, w := range c.premise.Writers {
		a := alternative{{p.commit(w), reader}}
		if v.other != none {
			a[1] = arc{p.commit(v.other), p.commit(w)}
		}
		c.alternatives = append(c.alternatives, a)
	}
	p.steps += 16 * int64(len(c.alternatives))
	slices.SortFunc(c.alternatives, func(a, b alternative) int { return cmp.Compare(p.backwards(a), p.backwards(b)) })
	if v.other != none {
		// A stale read is more likely than writes that took effect in another order than they completed.
		at := 0
		if len(c.alternatives) > 0 && p.backwards(c.alternatives[0]) == 0 {
			at = 1
		}
		c.premise.Kind = NotBetween
		c.alternatives = slices.Insert(c.alternatives, at, alternative{{reader, p.commit(v.other)}})
	}
	if p.optional(v.txn) {
		c.alternatives = append(c.alternatives, alternative{{p.end, reader}})
	}
	return c
}

// backwards measures how much an alternative disagrees with the first order.
func (p *problem) backwards(a alternative) int32 {
	return max(0, p.rank[a[0].from]-p.rank[a[0].to]) + max(0, p.rank[a[1].from]-p.rank[a[1].to])
}

// sourcesOf returns the transactions whose write may explain the read of a violation. If there are several, it leaves
// out those that real time or the order of a process excludes.
func (p *problem) sourcesOf(v violation) (sources []int32) {
	read := p.Txns[v.txn].Reads[v.read]
	r := &p.registers[read.Key]
	all := r.writers
	if !read.Not {
		all = r.writersOf(read)
	}
	p.steps += int64(len(all))
	if len(all) == 1 && all[0] != v.txn && !read.Not {
		return all // the usual case needs no copy
	}
	for _, w := range all {
		switch {
		case w == v.txn:
		case read.Not && slices.Contains(p.Txns[w].Writes, Access{Key: read.Key, Value: read.Value, Nil: read.Nil}):
		case len(all) > 1 && (p.precedes(v.txn, w) || v.other != none && p.precedes(w, v.other)):
		default:
			sources = append(sources, w)
		}
	}
	return sources
}

// precedes reports whether the order of the options puts one transaction before another.
func (p *problem) precedes(a, b int32) bool {
	first, second := &p.Txns[a], &p.Txns[b]
	return first.Return < second.Call &&
		(p.options.Order == RealTime || p.options.Order == ProcessOrder && first.Process == second.Process)
}
