package transactions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/checkers/polygraph"
)

// The models between read committed and snapshot isolation say which transactions a transaction sees: those whose
// writes it read, and under causal consistency all that these saw. A read must return the last write among them, in one
// order of all commits (Cerone, Bernardi and Gotsman, CONCUR 2015). So if T sees W, and read a key of W from S, then W
// precedes S, and the model holds if these precedences have no cycle (Biswas and Enea, OOPSLA 2019).
//
// To list all that each transaction sees would take quadratic time. This file keeps one order instead, looks only for
// the writers that this order puts between a read and its source, and sorts again until there are none.

// checkVisibility decides the models of this file if the options ask for them. It also tries to refute them briefly if
// snapshot isolation is violated, so that the result says how much of it is left.
func (c *check) checkVisibility() {
	model := c.options.Model
	if model == MonotonicAtomicView {
		c.proveMonotonicViews()
	}
	for _, m := range [...]Model{ReadAtomic, CausalCerone, Causal, ParallelSnapshotIsolation} {
		isAsked := model.Implies(m) && !model.Implies(SnapshotIsolation) && !c.violated(model)
		mayBeViolated := m != ParallelSnapshotIsolation && c.excluded(strength{snapshotCycle, models[m].forbids.order})
		if !isAsked && !mayBeViolated || c.violated(m) || c.over() || !c.hasSearchMemory() {
			continue
		}
		steps := firstStepsPerTxn * int64(len(c.txns))
		if isAsked {
			steps = maxSearchSteps + searchStepsPerTxn*int64(len(c.txns))
		}
		v := c.newVisibility(m, steps)
		switch outcome := v.decide(); {
		case outcome == polygraph.Legal && len(c.found.Unchecked) == 0:
			c.proven = append(c.proven, m)
		case outcome == polygraph.Illegal && isAsked && m == ReadAtomic:
			c.report(FracturedRead, m, v.explain)
		case outcome == polygraph.Illegal && isAsked:
			c.report(CausalityViolation, m, v.explain)
		case outcome == polygraph.Illegal:
			c.ruleOut(models[m].forbids)
		case outcome == polygraph.Undecided && isAsked:
			c.gaveUp = true
		}
	}
}

// proveMonotonicViews looks for an order in which no transaction misses a write of another one from which it has read
// before. It reports no anomaly if there is none, because Elle, whose names the models have, accepts such a history.
func (c *check) proveMonotonicViews() {
	if c.violated(MonotonicAtomicView) || len(c.found.Unchecked) > 0 || c.over() || !c.hasSearchMemory() {
		return
	}
	v := c.newVisibility(MonotonicAtomicView, maxSearchSteps+searchStepsPerTxn*int64(len(c.txns)))
	if v.decide() == polygraph.Legal {
		c.proven = append(c.proven, MonotonicAtomicView)
	}
}

// visibility is the check of one model. The history has none of the anomalies that read committed forbids. Unless the
// model is [MonotonicAtomicView], the reads of a transaction agree with each other.
type visibility struct {
	c     *check
	model Model
	rest  budget // a copy, because the result of the cycle search stands if it ends
	steps int64  // that are left

	calls     []int32   // the transactions that took effect
	from      []int32   // by micro-operation: the transaction whose version it read; none: the first one; or notRead
	appenders [][]int32 // by list: the transaction of each element
	session   []int32   // by transaction: the previous one of its process, if the model has sessions; or none
	edges     []edge    // precedences; their why is a position in missed
	missed    []miss
	fatal     *miss // one that no order can explain

	position []int32   // by transaction, in the current order
	writers  [][]int32 // by key, in the current order
	// seesWriters lets a transaction see the earlier writers of the keys that it writes, which is what parallel snapshot
	// isolation adds to causal consistency.
	seesWriters bool

	reading []int32 // by key: its last read so far, unless that has a miss
	links   []link  // by transaction: how the last walk reached it
	walks   int32
	queue   []int32
}

// notRead marks a micro-operation that shows nothing of other transactions.
const notRead = none - 1

// miss is a read that did not return the write of a transaction that its reader sees.
type miss struct{ read, writer int32 }

// link says that a transaction is seen by another one, because of a read, or without one because of their process.
type link struct{ walk, by, read int32 }

func (c *check) newVisibility(m Model, steps int64) *visibility {
	v := &visibility{
		c: c, model: m, rest: c.budget, steps: steps, calls: c.byCall(),
		from: memory.Filled(len(c.of), notRead), appenders: make([][]int32, len(c.keys)),
		session: memory.Filled(len(c.txns), none), position: memory.Make[int32](len(c.txns)),
		writers: make([][]int32, len(c.keys)), reading: memory.Filled(len(c.keys), none),
		links: memory.Make[link](len(c.txns)), edges: memory.Make[edge](len(c.of) + 2*len(c.txns))[:0],
	}
	for k := range int32(len(c.keys)) {
		v.writers[k] = make([]int32, 0, len(c.keys[k].writes))
		if c.keys[k].excluded == "" {
			v.addKey(k)
		}
	}
	if models[m].forbids.order == byProcess {
		c.eachInProcess(v.calls, func(before, t int32) {
			v.session[t] = before
			v.edges = append(v.edges, edge{from: before, to: t, kind: process, key: none, why: none})
		})
	}
	return v
}

// addKey adds the sources of the reads of a key, and the order of its elements.
func (v *visibility) addKey(k int32) {
	c := v.c
	if order := &c.lists[k]; order.agreed > 0 {
		for _, value := range c.list(order.longest) {
			v.appenders[k] = append(v.appenders[k], c.writes[c.writer(k, value)].txn)
		}
		c.appendOrder(k, func(first, second int32) {
			if c.happened[second] {
				v.edges = append(v.edges, edge{from: first, to: second, kind: ww, key: k, why: none})
			}
		})
	}
	for _, at := range c.keys[k].reads {
		switch length := len(c.list(at)); {
		case length > 0:
			v.from[at] = v.appenders[k][length-1]
		case c.keys[k].list:
			v.from[at] = none
		case c.own[at] == none:
			v.from[at], _ = c.versionRead(at)
		}
		if v.from[at] >= 0 {
			v.edges = append(v.edges, edge{from: v.from[at], to: c.of[at], kind: wr, key: k, why: none})
		}
	}
}

// step counts work, and reports whether the check may continue.
func (v *visibility) step(n int) bool {
	v.steps -= int64(n)
	return v.rest.step(n) && v.steps >= 0
}

// decide adds precedences until their order explains all reads, or until they have a cycle. Parallel snapshot isolation
// is NP-complete, so it is only tried on the order that causal consistency has led to.
func (v *visibility) decide() polygraph.Outcome {
	for {
		if !v.sort() {
			return polygraph.Illegal
		}
		added := v.findMisses()
		switch {
		case v.fatal != nil:
			return polygraph.Illegal
		case !v.step(len(v.edges) + len(v.from)):
			return polygraph.Undecided
		case v.c.limit.Memory > 0 && int64(len(v.missed))*bytesPerEdge > v.c.searchMemory():
			return polygraph.Undecided
		case added > 0:
			continue
		}
		v.seesWriters = v.model == ParallelSnapshotIsolation
		if v.seesWriters && (v.findMisses() > 0 || !v.step(0)) {
			return polygraph.Undecided
		}
		return polygraph.Legal
	}
}

func (v *visibility) graph() *csr {
	txns := memory.Make[int32](len(v.c.txns))
	for t := range txns {
		txns[t] = int32(t)
	}
	return compress(v.edges, func(t int32) int32 { return t }, txns)
}

// sort finds an order that keeps the precedences and is close to that of the calls. It reports whether there is one.
func (v *visibility) sort() bool {
	const unvisited, onPath = none, none - 1
	g := v.graph()
	for t := range v.position {
		v.position[t] = unvisited
	}
	order := memory.Make[int32](len(v.calls))
	free := int32(len(order)) // a depth-first search fills the order from its end
	var path []visit
	for _, root := range slices.Backward(v.calls) {
		if v.position[root] == unvisited {
			v.position[root] = onPath
			path = append(path, visit{root, g.start[root]})
		}
		for len(path) > 0 {
			last := &path[len(path)-1]
			if last.next == g.start[last.place+1] {
				free--
				order[free] = last.place
				v.position[last.place] = free
				path = path[:len(path)-1]
				continue
			}
			to := g.to[last.next]
			last.next++
			switch v.position[to] {
			case onPath:
				return false
			case unvisited:
				v.position[to] = onPath
				path = append(path, visit{to, g.start[to]})
			}
		}
	}
	v.orderWriters(order)
	return true
}

func (v *visibility) orderWriters(order []int32) {
	for k := range v.writers {
		v.writers[k] = v.writers[k][:0]
	}
	for _, t := range order {
		for at := v.c.txns[t].first; at < v.c.txns[t].end; at++ {
			if k := v.c.key[at]; v.c.micro(at).f != opRead && v.c.own[at] == none {
				v.writers[k] = append(v.writers[k], t)
			}
		}
	}
}

// rank returns the position of a transaction among the writers of a key; -1 for none.
func (v *visibility) rank(k, t int32) int {
	if t == none {
		return -1
	}
	i, _ := slices.BinarySearchFunc(v.writers[k], v.position[t], func(w, position int32) int {
		return cmp.Compare(v.position[w], position)
	})
	return i
}

// findMisses finds the reads that the current order does not explain, and returns their number. For each it adds the
// precedence that would explain it.
func (v *visibility) findMisses() (found int) {
	for _, t := range v.calls {
		first, end := v.c.txns[t].first, v.c.txns[t].end
		if v.model == MonotonicAtomicView { // A read sees only what the earlier reads of its transaction have seen.
			for at := first + 1; at < end; at++ {
				found += v.findMissesOf(t, at, at+1, at)
			}
		} else {
			found += v.findMissesOf(t, first, end, end)
		}
		if v.fatal != nil || !v.step(1) {
			break
		}
	}
	return found
}

// findMissesOf is findMisses for the micro-operations of a transaction from first to before end. They see what those
// before seenEnd have seen.
func (v *visibility) findMissesOf(t, first, end, seenEnd int32) (found int) {
	earliest := v.position[t] // of the writers that have replaced what t read
	for at := first; at < end; at++ {
		if v.from[at] == notRead {
			continue
		}
		k := v.c.key[at]
		v.reading[k] = at
		if next := v.rank(k, v.from[at]) + 1; next < len(v.writers[k]) {
			earliest = min(earliest, v.position[v.writers[k][next]])
		}
	}
	for _, w := range v.seenBy(t, seenEnd, earliest) {
		found += v.addMisses(t, w)
	}
	for at := first; at < end; at++ {
		v.reading[v.c.key[at]] = none
	}
	return found
}

// addMisses adds the reads of a transaction that returned a version before that of a writer that it sees.
func (v *visibility) addMisses(t, writer int32) (found int) {
	c := v.c
	for at := c.txns[writer].first; at < c.txns[writer].end; at++ {
		k := c.key[at]
		read := v.reading[k]
		if c.micro(at).f == opRead || read == none || c.of[read] != t {
			continue
		}
		source := v.from[read]
		switch {
		case source != none && v.position[source] >= v.position[writer]:
			continue
		case source == none || c.keys[k].list: // the read itself shows that the write is missing
			v.fatal = &miss{read, writer}
		default:
			v.edges = append(v.edges, edge{from: writer, to: source, kind: ww, key: k, why: int32(len(v.missed))})
			v.missed = append(v.missed, miss{read, writer})
		}
		v.reading[k] = none
		found++
	}
	return found
}

// seenBy returns the transactions that one sees through its micro-operations before end, from a position on. Each of
// them is seen through transactions with later positions only. The result is valid until the next call.
func (v *visibility) seenBy(t, end, earliest int32) []int32 {
	c := v.c
	v.walks++
	v.queue = append(v.queue[:0], t)
	reach := func(seen, by, read int32) bool {
		isLate := seen != none && v.position[seen] >= earliest
		if isLate && v.links[seen].walk != v.walks {
			v.links[seen] = link{v.walks, by, read}
			v.queue = append(v.queue, seen)
		}
		v.steps--
		return isLate
	}
	for i := 0; i < len(v.queue) && (i == 0 || v.model.Implies(CausalCerone)); i++ {
		by := v.queue[i]
		if by != t {
			end = c.txns[by].end
		}
		reach(v.session[by], by, none)
		for at := c.txns[by].first; at < end; at++ {
			switch k := c.key[at]; {
			case v.from[at] >= 0 && c.keys[k].list:
				for n := len(c.list(at)); n > 0 && reach(v.appenders[k][n-1], by, at); {
					n--
				}
			case v.from[at] >= 0:
				reach(v.from[at], by, at)
			case v.seesWriters && c.micro(at).f != opRead:
				if rank := v.rank(k, by); rank > 0 {
					reach(v.writers[k][rank-1], by, none)
				}
			}
		}
	}
	v.step(len(v.queue))
	return v.queue[1:]
}

// explain explains the fatal miss, or a shortest cycle of the precedences.
func (v *visibility) explain() Anomaly {
	c := v.c
	var e explanation
	if v.fatal != nil {
		v.explainMiss(&e, *v.fatal)
		return e.anomaly("a transaction misses a write of another one that it sees")
	}
	g, w := v.graph(), walk{ww | wr | process, plain}
	if components := c.components(g, w); len(components) > 0 { // else the time has ended
		for _, at := range c.shortest(g, components[0], w) {
			if p := v.edges[g.edge[at]]; p.why != none {
				v.explainMiss(&e, v.missed[p.why])
			} else {
				e.add(c.explainStep(step{from: p.from, to: p.to, kind: p.kind, key: p.key, why: none}), p.from, p.to)
			}
		}
	}
	return e.anomaly("no order of the writes lets each transaction read the last one that it sees")
}

// explainMiss says why the reader sees the writer, and what follows from that.
func (v *visibility) explainMiss(e *explanation, m miss) {
	c, reader := v.c, v.c.of[m.read]
	clear(v.position) // the last attempt to sort may have failed, and only the links are needed
	v.seenBy(reader, c.txns[reader].end, 0)
	for seen := m.writer; seen != reader; seen = v.links[seen].by {
		l := v.links[seen]
		if l.read == none {
			e.add(fmt.Sprintf("process %d ran %s before %s", c.txns[seen].Process, c.name(seen), c.name(l.by)), seen, l.by)
			continue
		}
		value := c.wrote(seen, c.key[l.read])
		e.add(fmt.Sprintf("%s %s, with the %d of %s", c.name(l.by), c.readOf(l.read, value), value, c.name(seen)), seen, l.by)
	}
	text := fmt.Sprintf("so %s sees %s, which wrote %d to %s, but %[1]s %[5]s", c.name(reader), c.name(m.writer),
		c.wrote(m.writer, c.key[m.read]), c.keyOf(m.read), c.read(m.read))
	if v.fatal == nil {
		text += fmt.Sprintf(", so %s must precede %s", c.name(m.writer), c.name(v.from[m.read]))
	}
	e.add(text, reader, m.writer)
}

// explanation collects clauses with their transactions.
type explanation struct {
	clauses []string
	txns    []int
}

func (e *explanation) add(clause string, txns ...int32) {
	e.clauses = append(e.clauses, clause)
	for _, t := range txns {
		if len(e.txns) < maxCore && !slices.Contains(e.txns, int(t)) {
			e.txns = append(e.txns, int(t))
		}
	}
}

func (e *explanation) anomaly(summary string) Anomaly {
	clauses := e.clauses
	if more := len(clauses) - maxCore; more > 0 {
		clauses = slices.Replace(clauses, maxCore-1, len(clauses)-1, fmt.Sprintf("%d more such steps follow", more))
	}
	return Anomaly{Txns: e.txns, Text: summary + ":\n  " + strings.Join(clauses, ";\n  ")}
}
