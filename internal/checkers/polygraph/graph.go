package polygraph

import (
	"container/heap"
	"slices"
)

// arc says that one node precedes another.
type arc struct{ from, to int32 }

// fact is an arc that the history forces. It has no pointers, because a long history has millions of them.
type fact struct {
	arc
	premise Kind  // internal if it only connects the nodes of the encoding
	detail  int32 // the position of the read in its transaction, or the key of a known precedence
}

// edge is an arc that the search has added. It is a consequence of facts and other edges, or a guess.
type edge struct {
	arc
	number int64  // from 1, in the order in which they were added
	level  int64  // the number of the last guess that it depends on; 0: none
	reason *proof // of a consequence
}

// hop is a part of a path.
type hop struct {
	fact       // if it is no edge
	edge *edge // nil: it is a fact
}

// graph is an acyclic graph with a topological order, which changes as little as possible when an edge is added.
type graph struct {
	facts     []fact
	byEnd     []int32   // the positions of the facts, sorted by the nodes at which they end
	firstFact []int32   // by node: where its facts begin in byEnd; one more at the end
	edgesInto [][]*edge // by node
	order     []int32
	position  []int32 // by node

	// The last search:
	reached []int32
	next    []int32 // by node: the successor from which it was reached; none: it was not
	hops    []hop   // of its path

	options       Options
	steps, polled int64
	bytes         int64
	maxSteps      int64 // 0: no limit
	stopped       bool
}

// spend counts steps and reports whether the search may continue.
func (g *graph) spend(steps int) bool {
	const pollEvery = 1 << 16
	g.steps += int64(steps)
	o := &g.options
	if g.maxSteps > 0 && g.steps > g.maxSteps || o.MaxMemory > 0 && g.bytes > o.MaxMemory {
		g.stopped = true
	}
	if g.steps-g.polled >= pollEvery && o.Stopped != nil && !g.stopped {
		g.polled = g.steps
		g.stopped = o.Stopped()
	}
	return !g.stopped
}

// link makes the graph of the facts.
func (g *graph) link(nodes int) {
	g.edgesInto = make([][]*edge, nodes)
	g.next = slices.Repeat([]int32{none}, nodes)
	g.order = make([]int32, nodes)
	g.position = make([]int32, nodes)
	g.firstFact = make([]int32, nodes+1)
	for _, f := range g.facts {
		g.firstFact[f.to]++
	}
	for v := range nodes {
		g.firstFact[v+1] += g.firstFact[v]
	}
	g.byEnd = make([]int32, len(g.facts))
	for i, f := range slices.Backward(g.facts) {
		g.firstFact[f.to]--
		g.byEnd[g.firstFact[f.to]] = int32(i)
	}
}

// factsInto returns the positions of the facts that end at a node.
func (g *graph) factsInto(v int32) []int32 { return g.byEnd[g.firstFact[v]:g.firstFact[v+1]] }

// sortByTime computes the topological order that follows the times of the nodes as far as the facts allow. It builds
// the order from its end, so a write moves before its first read. If there is no such order, it returns a cycle.
func (g *graph) sortByTime(times []int64) (cycle []hop) {
	successors := make([]int32, len(times)) // that have no position yet
	for _, f := range g.facts {
		successors[f.from]++
	}
	ready := &latestFirst{times: times}
	for v, n := range successors {
		if n == 0 {
			ready.nodes = append(ready.nodes, int32(v))
		}
	}
	heap.Init(ready)
	for at := len(times) - 1; at >= 0; at-- {
		if ready.Len() == 0 {
			return g.cycleAmong(successors)
		}
		v := heap.Pop(ready).(int32)
		g.order[at], g.position[v] = v, int32(at)
		for _, i := range g.factsInto(v) {
			from := g.facts[i].from
			successors[from]--
			if successors[from] == 0 {
				heap.Push(ready, from)
			}
		}
	}
	return nil
}

// cycleAmong returns a cycle among the nodes that still have successors. Its first fact is none of a process or of real
// time, so that consecutive facts of these kinds stay together.
func (g *graph) cycleAmong(successors []int32) []hop {
	next := make([]fact, len(successors))
	visited := make([]bool, len(successors))
	var v int32
	for to, n := range successors {
		if n > 0 {
			v = int32(to)
			for _, i := range g.factsInto(v) {
				next[g.facts[i].from] = g.facts[i]
			}
		}
	}
	for ; !visited[v]; v = next[v].to {
		visited[v] = true
	}
	for next[v].premise <= InRealTime {
		v = next[v].to
	}
	first := next[v]
	g.leads(first.to, first.from) // all these nodes still have position 0, so the search is not restricted
	return append([]hop{{fact: first}}, g.path(first.to, first.from)...)
}

// latestFirst is a heap of nodes.
type latestFirst struct {
	nodes []int32
	times []int64
}

func (h *latestFirst) Len() int      { return len(h.nodes) }
func (h *latestFirst) Swap(i, j int) { h.nodes[i], h.nodes[j] = h.nodes[j], h.nodes[i] }
func (h *latestFirst) Push(v any)    { h.nodes = append(h.nodes, v.(int32)) }

func (h *latestFirst) Less(i, j int) bool {
	a, b := h.nodes[i], h.nodes[j]
	return h.times[a] > h.times[b] || h.times[a] == h.times[b] && a > b
}

func (h *latestFirst) Pop() any {
	v := h.nodes[len(h.nodes)-1]
	h.nodes = h.nodes[:len(h.nodes)-1]
	return v
}

// holds reports whether the current order agrees with an arc.
func (g *graph) holds(a arc) bool { return g.position[a.from] <= g.position[a.to] }

// leads reports whether there is a path. It searches backwards and breadth first, and only between the positions of the
// two nodes. If there is no path, g.reached has all nodes there that lead to the second one.
func (g *graph) leads(from, to int32) bool {
	for _, v := range g.reached {
		g.next[v] = none
	}
	g.reached = append(g.reached[:0], to)
	g.next[to] = to
	earliest := g.position[from]
	for i := 0; i < len(g.reached) && g.next[from] == none; i++ {
		v := g.reached[i]
		facts := g.factsInto(v)
		g.steps += int64(1 + len(facts) + len(g.edgesInto[v]))
		for _, at := range facts {
			g.reach(g.facts[at].arc, earliest)
		}
		for _, e := range g.edgesInto[v] {
			g.reach(e.arc, earliest)
		}
	}
	return g.next[from] != none
}

// reach adds the start of an arc to the search, unless it is there already or precedes the earliest position.
func (g *graph) reach(a arc, earliest int32) {
	if g.position[a.from] >= earliest && g.next[a.from] == none {
		g.reached = append(g.reached, a.from)
		g.next[a.from] = a.to
	}
}

// path returns the path that leads has just found. It is valid until the next call.
func (g *graph) path(from, to int32) []hop {
	g.hops = g.hops[:0]
	for ; from != to; from = g.next[from] {
		g.hops = append(g.hops, g.hopOf(arc{from, g.next[from]}))
	}
	return g.hops
}

// hopOf returns the first fact that is an arc of the graph, or else the first such edge.
func (g *graph) hopOf(a arc) hop {
	for _, at := range g.factsInto(a.to) {
		if g.facts[at].arc == a {
			return hop{fact: g.facts[at]}
		}
	}
	edges := g.edgesInto[a.to]
	return hop{edge: edges[slices.IndexFunc(edges, func(e *edge) bool { return e.arc == a })]}
}

// add adds an edge that closes no cycle. If the order disagrees, the start of the edge and its ancestors move directly
// before its end, and all other nodes keep their order.
func (g *graph) add(e *edge) {
	if !g.holds(e.arc) {
		g.leads(e.to, e.from)
		first, last := g.position[e.to], g.position[e.from]
		slices.SortFunc(g.reached, func(a, b int32) int { return int(g.position[a] - g.position[b]) })
		free := last
		for at := last; at >= first; at-- {
			if v := g.order[at]; g.next[v] == none {
				g.order[free], g.position[v] = v, free
				free--
			}
		}
		for i, v := range g.reached {
			g.order[first+int32(i)], g.position[v] = v, first+int32(i)
		}
		g.steps += int64(last-first)/2 + 4*int64(len(g.reached))
	}
	g.edgesInto[e.to] = append(g.edgesInto[e.to], e)
}

// remove removes an edge. The order stays, so the search returns to the same choices unless a conflict forbids them.
func (g *graph) remove(e *edge) {
	at := slices.Index(g.edgesInto[e.to], e)
	g.edgesInto[e.to] = slices.Delete(g.edgesInto[e.to], at, at+1)
}
