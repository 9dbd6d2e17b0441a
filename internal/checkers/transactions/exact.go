package transactions

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/checkers/polygraph"
)

// The dependency graph has only the edges that the reads force. If it has no forbidden cycle, the writes that no read
// orders may still have no order that works. This file searches for one.

// searched are the models that the search decides, each before those that it implies. A stronger model is easier to
// decide, because its order leaves fewer choices.
var searched = [...]Model{
	StrictSerializable, StrongSnapshotIsolation, StrongSessionSerializable, StrongSessionSnapshotIsolation,
	Serializable, SnapshotIsolation, Prefix, StrongReadCommitted, StrongSessionReadCommitted, ReadCommitted,
}

// The limits of the search for each model.
const (
	maxSearchSteps    = 300_000_000            // one or two seconds
	searchStepsPerTxn = 4000                   // in addition; the histories of most correct stores need a fraction of that
	firstStepsPerTxn  = searchStepsPerTxn / 10 // all that a model has for which nobody has asked
)

// The estimated sizes of the input of the search in bytes, with the copies of its parts.
const (
	searchBytesPerTxn   = 200
	searchBytesPerMicro = 48
)

// decide tries to prove or to refute the model of the options, unless a cycle has refuted it.
func (c *check) decide() {
	model := c.options.Model
	if c.violated(model) || c.over() {
		return
	}
	c.proveByCycles()
	if c.proved(model) {
		return
	}
	if !c.hasSearchMemory() {
		c.gaveUp = true
		return
	}
	history, positions := c.polygraph()
	complete := !slices.ContainsFunc(c.keys, func(k keyIndex) bool { return k.list && k.excluded != "" })
	var weakest Model // that is refuted
	var explain func() Anomaly
	for _, m := range searched {
		if c.violated(m) || c.proved(m) || !m.Implies(model) && !model.Implies(m) {
			continue
		}
		history, positions := history, positions
		if m == Prefix {
			history, positions = readsApart(history, positions)
		}
		switch result := polygraph.CheckParts(history, c.searchOptions(m)); {
		case result.Outcome == polygraph.Legal && complete:
			c.proven = append(c.proven, m)
		case result.Outcome == polygraph.Undecided:
			c.gaveUp = true
		case result.Outcome == polygraph.Illegal:
			c.ruleOut(models[m].forbids)
			if model.Implies(m) {
				weakest = m
				explain = func() Anomaly { return c.explainNoOrder(result, positions) }
			}
		}
		if c.proved(model) {
			break
		}
	}
	if !c.proved(model) {
		c.pollInterruption()
	}
	if weakest != 0 {
		c.report(NoOrder, weakest, explain)
	}
}

// proveByCycles notes the models for which a graph without forbidden cycles is a proof. Read committed does not depend
// on the order of a register's versions. In a list, reads order all elements that matter to a serial order.
func (c *check) proveByCycles() {
	if len(c.found.Unchecked) > 0 {
		return
	}
	onlyLists := !slices.ContainsFunc(c.keys, func(k keyIndex) bool { return k.register })
	for _, m := range searched {
		if shape := models[m].forbids.shape; !c.violated(m) && (shape == readCycle || shape == anyCycle && onlyLists) {
			c.proven = append(c.proven, m)
		}
	}
	// Read uncommitted forbids only cycles of writes. A read of a list that has an aborted element adds no edges to the
	// graph, so it could hide such a cycle.
	for k := range c.keys {
		if c.keys[k].list && !c.lists[k].whole {
			return
		}
	}
	for _, m := range [...]Model{ReadUncommitted, StrongSessionReadUncommitted, StrongReadUncommitted} {
		if !c.violated(m) {
			c.proven = append(c.proven, m)
		}
	}
}

// proved reports whether a proven model implies m.
func (c *check) proved(m Model) bool {
	if m == MonotonicAtomicView { // It forbids more than the anomalies that this package reports.
		return slices.Contains(c.proven, m) || c.proved(ReadAtomic)
	}
	return slices.ContainsFunc(c.proven, func(stronger Model) bool { return stronger.Implies(m) })
}

// searchOptions returns the options for a model. The search has a copy of the budget, because the result of the cycle
// search stands if it ends.
func (c *check) searchOptions(m Model) polygraph.Options {
	rest := c.budget
	forbids := models[m].forbids
	options := polygraph.Options{
		Isolation: map[uint8]polygraph.Isolation{
			readCycle: polygraph.Committed, forkCycle: polygraph.Serial,
			snapshotCycle: polygraph.Snapshot, anyCycle: polygraph.Serial,
		}[forbids.shape],
		Order: map[uint8]polygraph.Order{
			byDependency: polygraph.AnyOrder, byProcess: polygraph.ProcessOrder, byRealtime: polygraph.RealTime,
		}[forbids.order],
		MaxSteps:    maxSearchSteps,
		StepsPerTxn: searchStepsPerTxn,
		Stopped:     func() bool { return !rest.step(stepsPerCheck) },
	}
	if c.limit.Memory > 0 {
		options.MaxMemory = c.searchMemory()
	}
	return options
}

func (c *check) hasSearchMemory() bool { return c.limit.Memory <= 0 || c.searchMemory() > 0 }

// searchMemory returns the bytes that the limit leaves for the search itself.
func (c *check) searchMemory() int64 {
	return c.limit.Memory - c.used - searchBytesPerTxn*int64(len(c.txns)) - searchBytesPerMicro*int64(len(c.of))
}

// polygraph returns the transactions that may have taken effect, and the position of each. A list becomes a register
// that holds its last element, and whose writers have the order of the elements.
func (c *check) polygraph() (history *polygraph.History, positions []int32) {
	c.collectGarbage()
	history = &polygraph.History{Keys: len(c.keys), Txns: make([]polygraph.Txn, 0, len(c.txns))}
	positions = make([]int32, 0, len(c.txns))
	numbers := make([]int32, len(c.txns))
	room := make([]polygraph.Access, len(c.of)) // one allocation for the reads and writes of all transactions
	for t := range int32(len(c.txns)) {
		txn := &c.txns[t]
		if txn.Type == Fail {
			continue
		}
		numbers[t] = int32(len(positions))
		positions = append(positions, t)
		reads := c.countReads(txn)
		micros := txn.end - txn.first
		history.Txns = append(history.Txns, polygraph.Txn{
			Process: txn.Process, Call: txn.Call, Return: c.returned(t),
			Reads: room[:0:reads], Writes: room[reads:reads:micros],
		})
		room = room[micros:]
	}
	for k := range int32(len(c.keys)) {
		key := &c.keys[k]
		if key.list && key.excluded != "" {
			continue
		}
		for _, at := range key.reads {
			if read, external := c.access(at); external {
				txn := &history.Txns[numbers[c.of[at]]]
				txn.Reads = append(txn.Reads, read)
			}
		}
		for _, w := range key.writes {
			if wrote := &c.writes[w]; wrote.last && c.txns[wrote.txn].Type != Fail {
				txn := &history.Txns[numbers[wrote.txn]]
				txn.Writes = append(txn.Writes, polygraph.Access{Key: k, Value: c.value(w)})
			}
		}
		if key.list {
			c.appendOrder(k, func(first, second int32) {
				history.Known = append(history.Known, polygraph.Pair{First: numbers[first], Second: numbers[second], Key: k})
			})
		}
	}
	return history, positions
}

// readsApart makes two transactions of each: one with its reads, and a later one with its writes. A history satisfies
// [Prefix] if and only if the result is serializable (Biswas and Enea, OOPSLA 2019).
func readsApart(whole *polygraph.History, wholePositions []int32) (history *polygraph.History, positions []int32) {
	history = &polygraph.History{Keys: whole.Keys, Txns: make([]polygraph.Txn, 0, 2*len(whole.Txns))}
	for i, txn := range whole.Txns {
		if start := int32(2 * i); len(txn.Reads) > 0 && len(txn.Writes) > 0 {
			history.Known = append(history.Known, polygraph.Pair{First: start, Second: start + 1, Key: txn.Writes[0].Key})
		}
		reads := polygraph.Txn{Process: txn.Process, Call: txn.Call, Return: txn.Call, Reads: txn.Reads}
		txn.Reads = nil
		history.Txns = append(history.Txns, reads, txn)
		positions = append(positions, wholePositions[i], wholePositions[i])
	}
	for _, p := range whole.Known {
		history.Known = append(history.Known, polygraph.Pair{First: 2*p.First + 1, Second: 2*p.Second + 1, Key: p.Key})
	}
	return history, positions
}

func (c *check) countReads(txn *storedTxn) (n int32) {
	for at := txn.first; at < txn.end; at++ {
		if c.micro(at).f == opRead {
			n++
		}
	}
	return n
}

// access returns what a read found of the writes of other transactions, if it shows that.
func (c *check) access(at int32) (read polygraph.Access, external bool) {
	read = polygraph.Access{Key: c.key[at], Nil: true}
	if c.keys[read.Key].list {
		if list := c.list(at); len(list) > 0 {
			read.Value, read.Nil = list[len(list)-1], false
		}
		return read, true
	}
	if m := c.micro(at); !m.isNil {
		read.Value, read.Nil = m.value, false
	}
	return read, c.own[at] == none
}

// appendOrder calls precedes with the writers of adjacent elements of a list, and with the writer of its last element
// and each writer of an element that no read contains.
func (c *check) appendOrder(k int32, precedes func(first, second int32)) {
	order := &c.lists[k]
	if order.agreed == 0 {
		return
	}
	last := none
	for _, value := range c.list(order.longest)[:order.agreed] {
		t := c.writes[c.writer(k, value)].txn
		if last != none && last != t {
			precedes(last, t)
		}
		last = t
	}
	for _, w := range c.keys[k].writes {
		if wrote := &c.writes[w]; wrote.at == none && wrote.txn != last && c.txns[wrote.txn].Type != Fail {
			precedes(last, wrote.txn)
		}
	}
}

// maxCore is the number of transactions that an anomaly without a cycle lists.
const maxCore = 40

func (c *check) explainNoOrder(refutation polygraph.Result, positions []int32) Anomaly {
	name := func(t int32) string { return c.name(positions[t]) }
	clauses := refutation.Explain(polygraph.Words{
		Txn: name,
		Read: func(t int32, read polygraph.Access) string {
			at := c.txns[positions[t]].first
			for ; ; at++ {
				if found, external := c.access(at); external && found == read && c.micro(at).f == opRead {
					return name(t) + " " + c.read(at)
				}
			}
		},
		Known: func(p polygraph.Pair) string {
			if positions[p.First] == positions[p.Second] {
				return name(p.First) + " reads before it writes"
			}
			return fmt.Sprintf("the reads of %s show that %s appended before %s", c.keys[p.Key].name, name(p.First),
				name(p.Second))
		},
	})
	txns := slices.CompactFunc(refutation.Txns(), func(a, b int32) bool { return positions[a] == positions[b] })
	a := Anomaly{Text: fmt.Sprintf("%s: no order of %d transactions meets all of these conditions:\n  %s",
		NoOrder, len(txns), strings.Join(clauses, ";\n  "))}
	for _, t := range txns[:min(len(txns), maxCore)] {
		a.Txns = append(a.Txns, int(positions[t]))
	}
	return a
}
