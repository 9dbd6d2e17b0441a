package transactions

import (
	"runtime"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/intkeys"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/memory"
)

// addOrders completes the graph with the order within processes and that of real time, and notes its size.
func (c *check) addOrders() {
	calls := c.byCall()
	c.processEdges(calls)
	c.realtimeEdges(calls)
	c.found.Edges = c.counted
	for t := range c.txns {
		if c.happened[t] {
			c.found.Txns++
		}
	}
}

// cycles looks for cycles in the dependency graph: first of the dependencies alone, then with the order
// within processes, then with the order of real time. A history without any cycle needs one topological
// sort. Otherwise all searches are restricted to the strongly connected components of the whole graph.
func (c *check) cycles() {
	c.search(writeCycle, every...)
	c.searchByUpdates()
	c.searchByVersions()
}

// searchByVersions searches again with the order of versions that follows from sessions or from real
// time, which can refute the models with these orders.
func (c *check) searchByVersions() {
	if c.violated(StrongSessionSnapshotIsolation) || c.over() {
		return
	}
	edges, nodes, reasons, used := len(c.edges), c.nodes, len(c.reasons), c.used
	var keys []bool
	// with replaces the edges of an order of versions, and reports whether there are any.
	with := func(order versionOrder, keep func([]succession) []succession) bool {
		c.edges, c.nodes, c.reasons, c.used = c.edges[:edges], nodes, c.reasons[:reasons], used
		c.eachKey(keys, order, func(k int32, found []succession) { c.follow(k, keep(found)) })
		return len(c.edges) > edges
	}
	if !with(c.allVersions, c.direct) {
		return
	}
	// Each edge of the following searches is a path in this graph, so their cycles lie within its components.
	components := c.cyclic(every[2])
	if len(components) == 0 {
		return
	}
	c.edges = c.edges[:edges]
	keys = c.restrictTo(components)
	edges = len(c.edges)
	for _, by := range [...]struct {
		order   versionOrder
		level   level
		assumed Model // the weakest one with this order of versions
	}{
		{c.processVersions, every[1], StrongSessionSnapshotIsolation},
		{c.realtimeVersions, every[2], StrongSnapshotIsolation},
	} {
		// A read of a replaced value is a better explanation than a cycle of writes, so the versions that writes
		// alone prove come first.
		for _, keep := range [...]func([]succession) []succession{c.byWrites, c.distinct} {
			if c.violated(by.assumed) || c.over() {
				return
			}
			with(by.order, keep)
			c.search(models[by.assumed].forbids.shape, by.level)
		}
	}
}

// restrictTo removes the edges that have an end outside of some components, and returns which keys the transactions of
// the components use.
func (c *check) restrictTo(components [][]int32) (keys []bool) {
	keys = make([]bool, len(c.keys))
	isInside := make([]bool, c.nodes)
	for _, nodes := range components {
		for _, v := range nodes {
			isInside[v] = true
			if c.txnOf(v) == none {
				continue
			}
			for _, k := range c.key[c.txns[v].first:c.txns[v].end] {
				keys[k] = true
			}
		}
	}
	c.edges = slices.DeleteFunc(c.edges, func(e edge) bool { return !isInside[e.from] || !isInside[e.to] })
	return keys
}

// byWrites keeps the distinct successions whose newer version was observed by its own writer.
func (c *check) byWrites(found []succession) []succession {
	return c.distinct(slices.DeleteFunc(found, func(s succession) bool { return s.to != s.in }))
}

// level is a set of orders that a cycle may use beside the dependencies.
type level struct {
	orders kind
	suffix Kind
	order  uint8 // of the models that forbid such cycles
}

var every = []level{
	{0, "", byDependency},
	{process, "-process", byProcess},
	{process | realtime, "-realtime", byRealtime},
}

// shapes are the kinds of cycles, the worst first.
var shapes = []struct {
	walk  walk
	kind  Kind
	shape uint8
}{
	{walk{ww, plain}, G0, writeCycle},
	{walk{ww | wr, plain}, G1c, readCycle},
	{walk{ww | wr | rw, nonadjacent}, GNonadjacent, snapshotCycle},
	{walk{ww | wr | rw, plain}, G2Item, anyCycle},
}

// processEdges adds the edges between the transactions of each process: from each completed one to the
// next ones, up to the next completed one.
func (c *check) processEdges(calls []int32) {
	c.eachInProcess(calls, func(before, t int32) {
		c.connect(edge{from: before, to: t, kind: process, key: none, why: none})
	})
}

// eachInProcess visits each transaction that follows a completed one in its process, with the last such one.
func (c *check) eachInProcess(calls []int32, visit func(before, t int32)) {
	var last intkeys.Map[int32]
	for _, t := range calls {
		p := c.txns[t].Process
		if before, any := last.Get(p); any && c.returned(before) < c.txns[t].Call {
			visit(before, t)
		}
		if c.txns[t].Type == OK {
			last.Set(p, t)
		}
	}
}

// byCall returns the transactions that took effect in the order of their calls.
func (c *check) byCall() []int32 {
	calls := memory.Make[int32](len(c.txns))[:0]
	for t := range c.txns {
		if c.happened[t] {
			calls = append(calls, int32(t))
		}
	}
	new(intkeys.Sorter[int32]).Sort(calls, func(t *int32) int64 { return c.txns[*t].Call })
	return calls
}

// byReturn returns the committed transactions in the order of their returns. The caller must not change them.
func (c *check) byReturn() []int32 {
	if c.committed != nil {
		return c.committed
	}
	c.committed = memory.Make[int32](len(c.txns))[:0]
	for t := range c.txns {
		if c.txns[t].Type == OK {
			c.committed = append(c.committed, int32(t))
		}
	}
	new(intkeys.Sorter[int32]).Sort(c.committed, func(t *int32) int64 { return c.txns[*t].Return })
	return c.committed
}

// realtimeEdges adds the order of real time with a linear number of edges: a chain of auxiliary nodes
// represents time, with a node between returns and calls. Each completed transaction leads to the next
// node, and the last node before a call leads to the called transaction.
func (c *check) realtimeEdges(calls []int32) {
	returns := c.byReturn()
	now, used := none, true // the last node, and whether a transaction was called after it was added
	for _, t := range calls {
		for len(returns) > 0 && c.returned(returns[0]) < c.txns[t].Call {
			if used {
				next := c.auxiliary()
				if now != none {
					c.connect(edge{from: now, to: next, key: none, why: none})
				}
				now, used = next, false
			}
			c.connect(edge{from: returns[0], to: now, kind: realtime, key: none, why: none})
			returns = returns[1:]
		}
		if now != none {
			c.connect(edge{from: now, to: t, key: none, why: none})
			used = true
		}
	}
}

// search reports the cycles of the graph on the given levels. They are forbidden by models that forbid at least the
// given shape. Of each component it reports the cycle with the fewest orders and the worst shape. A cycle with more
// orders and a worse shape may rule out further models; it is reported if one of them is that of the options.
func (c *check) search(least uint8, levels ...level) {
	components := c.cyclic(levels[len(levels)-1])
	if len(components) == 0 {
		return
	}
	// One graph for all components: no cycle connects two of them.
	place := memory.Filled(int(c.nodes), none)
	var inside []int32
	for _, nodes := range components {
		for _, v := range nodes {
			place[v] = int32(len(inside))
			inside = append(inside, c.txnOf(v))
		}
	}
	g := compress(c.edges, func(v int32) int32 { return place[v] }, inside)
	reported := make([]uint8, len(inside)) // the worst shape; 0: none
	for _, l := range levels {
		for _, s := range shapes {
			w := walk{s.walk.kinds | l.orders, s.walk.mode}
			for _, nodes := range c.components(g, w) {
				if w.mode == nonadjacent {
					nodes = placesToNodes(nodes)
				}
				rulesOut := strength{max(s.shape, least), l.order}
				before := uint8(0)
				for _, v := range nodes {
					if before == 0 || reported[v] > 0 && reported[v] < before {
						before = reported[v]
					}
				}
				if before > 0 && before <= s.shape {
					continue
				}
				for _, v := range nodes {
					reported[v] = s.shape
				}
				if before > 0 && (c.violated(c.options.Model) || !models[c.options.Model].forbids.forbids(rulesOut)) {
					c.ruleOut(strength{max(rulesOut.shape, readCycle), l.order}) // see certain
					continue
				}
				c.reportCycle(g, nodes, w, s.kind, l.suffix, rulesOut)
			}
		}
	}
}

// collectGarbage lets the next phase of a large check reuse the memory of the earlier ones, which would otherwise
// add to its peak.
func (c *check) collectGarbage() {
	const manyMicros = 1 << 19
	if len(c.of) > manyMicros {
		runtime.GC()
	}
}

// cyclic returns the components of the whole graph with cycles of any shape, on a level. It first removes nodes without
// predecessors for as long as there are some (Kahn, Topological Sorting of Large Networks, 1962), which is faster than
// the search for components and leaves nothing of a correct history.
func (c *check) cyclic(l level) [][]int32 {
	if !c.take(int64(c.nodes) * 16) {
		return nil
	}
	c.collectGarbage()
	g, predecessors := c.successors(l.orders | ww | wr | rw)
	var free []int32
	for v, n := range predecessors {
		if n == 0 && g.start[v] < g.start[v+1] {
			free = append(free, int32(v))
		}
	}
	left := len(g.to)
	for len(free) > 0 {
		v := free[len(free)-1]
		free = free[:len(free)-1]
		next := g.to[g.start[v]:g.start[v+1]]
		if !c.step(1 + len(next)) {
			return nil
		}
		left -= len(next)
		for _, to := range next {
			predecessors[to]--
			if predecessors[to] == 0 {
				free = append(free, to)
			}
		}
	}
	if left == 0 {
		return nil
	}
	g.kind = make([]kind, len(g.to)) // All edges are onward, so that any walk takes them.
	return c.componentsFrom(g, walk{}, func(v int32) bool { return predecessors[v] > 0 })
}

// successors returns the ends of the edges with some kinds, and the number of those that end at each node.
func (c *check) successors(kinds kind) (g *csr, predecessors []int32) {
	start := memory.Make[int32](int(c.nodes) + 1)
	predecessors = memory.Make[int32](int(c.nodes))
	for i := range c.edges {
		if e := &c.edges[i]; e.kind&^kinds == 0 {
			start[e.from]++
			predecessors[e.to]++
		}
	}
	for v := range c.nodes {
		start[v+1] += start[v]
	}
	to := memory.Make[int32](int(start[c.nodes]))
	for i := len(c.edges) - 1; i >= 0; i-- {
		if e := &c.edges[i]; e.kind&^kinds == 0 {
			start[e.from]--
			to[start[e.from]] = e.to
		}
	}
	return &csr{start: start, to: to}, predecessors
}

// txnOf returns the transaction of a node; none for an auxiliary one.
func (c *check) txnOf(v int32) int32 {
	if int(v) < len(c.txns) {
		return v
	}
	return none
}

// placesToNodes returns the nodes of places.
func placesToNodes(places []int32) []int32 {
	nodes := lists.Map(places, func(p int32) int32 { return p / 2 })
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// reportCycle reports a shortest cycle of a component. For a nonadjacent walk, it is a G-single if there
// is one with a single rw edge.
func (c *check) reportCycle(g *csr, nodes []int32, w walk, k, suffix Kind, rulesOut strength) {
	var cycle []int32
	if k == GNonadjacent {
		if cycle = c.shortest(g, nodes, walk{w.kinds, single}); cycle != nil {
			k = GSingle
		}
	}
	if cycle == nil {
		cycle = c.shortest(g, nodes, w)
	}
	if cycle == nil {
		return // the time ended before a cycle of the component was found
	}
	steps := c.stepsOf(g, cycle)
	if rulesOut.shape == writeCycle && !c.certain(steps) {
		rulesOut.shape = readCycle
	}
	switch withoutOrder := rulesOut.order == byDependency; {
	case withoutOrder && k == GSingle:
		rulesOut.shape = singleCycle
	case withoutOrder && k == GNonadjacent && isFork(steps):
		rulesOut.shape = forkCycle
	}
	c.report(k+suffix, rulesOut.weakest(), func() Anomaly { return c.explainCycle(k+suffix, steps) })
}

// isFork reports whether each rw edge of a cycle follows a wr edge. Its reader then saw one commit and not another, so
// that the cycle is one of commits.
func isFork(steps []step) bool {
	previous := steps[len(steps)-1]
	for _, s := range steps {
		if s.kind == rw && previous.kind != wr {
			return false
		}
		previous = s
	}
	return true
}

// certain reports whether a cycle of writes rests only on committed transactions and on the order of
// elements. If a transaction is indeterminate, the read of its write may be an aborted read; and the
// order of a register's versions is inferred from reads. Both are only proofs if no uncommitted value is
// read.
func (c *check) certain(steps []step) bool {
	return !slices.ContainsFunc(steps, func(s step) bool {
		return c.txns[s.from].Type != OK || s.key != none && !c.keys[s.key].list
	})
}
