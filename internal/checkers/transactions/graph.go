package transactions

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/memory"
)

// kind is a set of kinds of edges. An edge has one kind, or none if it starts at an auxiliary node: a
// path between two transactions over auxiliary nodes has the kind of its first edge.
type kind uint8

const (
	ww kind = 1 << iota // To replaced the value that From wrote
	wr                  // To read the value that From wrote
	rw                  // To replaced the value that From read
	process
	realtime
	onward kind = 0
)

func (k kind) String() string {
	switch k {
	case ww:
		return "ww"
	case wr:
		return "wr"
	case rw:
		return "rw"
	case process:
		return "process"
	case realtime:
		return "realtime"
	}
	return "onward"
}

// edge leads from a node to one that must come after it.
type edge struct {
	from, to int32
	key      int32 // none: no key
	why      int32 // index of the proof in check.reasons; none: the values prove it
	kind     kind
}

const (
	edgeSize     = 20
	bytesPerEdge = edgeSize + 16 // also in the sorted form, and with its reason
)

// graph is a list of edges. Its nodes are the transactions, by position, followed by auxiliary ones,
// which keep the number of edges linear.
type graph struct {
	// isOnlyCounted is true if the graph is known to have no cycle, so that it needs no edges but only their number.
	isOnlyCounted bool
	counted       int

	edges   []edge
	nodes   int32
	reasons []reason
	place   []int32 // for fan, by transaction: its position among the sinks, from 1
	updates []int32 // It has the reads that findUpdates has found, by transaction.
	seeker  *seeker
}

// connect adds an edge, unless it leads from a node to itself.
func (c *check) connect(e edge) {
	if e.from == e.to {
		return
	}
	c.counted++
	if c.isOnlyCounted || !c.step(1) || !c.take(bytesPerEdge) {
		return
	}
	if len(c.edges) < cap(c.edges) || c.take(edgeSize*int64(len(c.edges))) { // growing leaves a copy behind
		c.edges = append(c.edges, e)
	}
}

// auxiliary adds a node.
func (c *check) auxiliary() int32 {
	c.nodes++
	return c.nodes - 1
}

// source is the start of a fan with the kind of its edges; sink is the end.
type source struct {
	txn  int32
	kind kind
}

type sink struct {
	txn int32
	why int32
}

// fan connects each source with each sink except itself, by a number of edges that is linear in both. A
// source that is no sink leads to an auxiliary node that leads to all sinks. A source that is a sink
// leads to two chains of nodes: one leads to the sinks before it, one to those after it. Sinks must be
// of different transactions.
func (c *check) fan(sources []source, sinks []sink, key int32) {
	if len(sources) == 0 || len(sinks) == 0 {
		return
	}
	if len(sources)*len(sinks) <= len(sources)+len(sinks) {
		for _, from := range sources {
			for _, to := range sinks {
				c.connect(edge{from: from.txn, to: to.txn, kind: from.kind, key: key, why: to.why})
			}
		}
		return
	}
	if c.place == nil {
		c.place = memory.Make[int32](len(c.txns))
	}
	for i, to := range sinks {
		c.place[to.txn] = int32(i) + 1
	}
	if slices.ContainsFunc(sources, func(from source) bool { return c.place[from.txn] > 0 }) {
		c.chains(sources, sinks, key)
	} else {
		hub := c.auxiliary()
		for _, from := range sources {
			c.connect(edge{from: from.txn, to: hub, kind: from.kind, key: key, why: none})
		}
		for _, to := range sinks {
			c.connect(edge{from: hub, to: to.txn, key: key, why: to.why})
		}
	}
	for _, to := range sinks {
		c.place[to.txn] = 0
	}
}

// chains is fan for sources of which some are sinks.
func (c *check) chains(sources []source, sinks []sink, key int32) {
	first := c.nodes // of the chain that leads to the sinks from an index on
	for i, to := range sinks {
		from := c.auxiliary()
		c.connect(edge{from: from, to: to.txn, key: key, why: to.why})
		if i+1 < len(sinks) {
			c.connect(edge{from: from, to: from + 1, key: key, why: none})
		}
	}
	before := none // the first node of the chain that leads to the sinks up to an index; added on demand
	for _, from := range sources {
		i := c.place[from.txn] - 1
		if i < 0 {
			c.connect(edge{from: from.txn, to: first, kind: from.kind, key: key, why: none})
			continue
		}
		if before == none {
			before = c.nodes
			for j, to := range sinks {
				node := c.auxiliary()
				c.connect(edge{from: node, to: to.txn, key: key, why: to.why})
				if j > 0 {
					c.connect(edge{from: node, to: node - 1, key: key, why: none})
				}
			}
		}
		if i > 0 {
			c.connect(edge{from: from.txn, to: before + i - 1, kind: from.kind, key: key, why: none})
		}
		if int(i)+1 < len(sinks) {
			c.connect(edge{from: from.txn, to: first + i + 1, kind: from.kind, key: key, why: none})
		}
	}
}

// csr is a graph in compressed sparse rows: the edges of node v are start[v] to start[v+1]-1.
type csr struct {
	start []int32
	to    []int32
	kind  []kind
	edge  []int32 // position in the list of edges
	txn   []int32 // by node: the transaction; none for an auxiliary node
}

// compress returns the graph of the edges whose ends both have a number. place maps a node to its new
// number, or to none.
func compress(edges []edge, place func(int32) int32, txn []int32) *csr {
	g := &csr{start: memory.Make[int32](len(txn) + 1), txn: txn}
	n := int32(0)
	for i := range edges {
		if from := place(edges[i].from); from != none && place(edges[i].to) != none {
			g.start[from+1]++
			n++
		}
	}
	for v := range txn {
		g.start[v+1] += g.start[v]
	}
	g.to, g.kind, g.edge = memory.Make[int32](int(n)), memory.Make[kind](int(n)), memory.Make[int32](int(n))
	next := append(memory.Make[int32](len(txn))[:0], g.start[:len(txn)]...)
	for i := range edges {
		from, to := place(edges[i].from), place(edges[i].to)
		if from == none || to == none {
			continue
		}
		at := next[from]
		next[from]++
		g.to[at], g.kind[at], g.edge[at] = to, edges[i].kind, int32(i)
	}
	return g
}
