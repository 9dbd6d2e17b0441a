package polygraph

import (
	"container/heap"
	"slices"
)

// arc says that one node precedes another.
type arc struct{ from, to int32 }

// edge is an arc of the graph. It is a fact of the history, a consequence of other edges, or a guess.
type edge struct {
	arc
	premise Kind   // of a fact; none if the fact only connects the nodes of the encoding
	detail  int32  // of a fact: the position of the read in its transaction, or the key of a known precedence
	number  int64  // of a consequence or a guess: from 1, in the order in which they were added
	level   int64  // the number of the last guess that it depends on; 0: none
	reason  *proof // of a consequence
}

// graph is an acyclic graph with a topological order, which changes as little as possible when an edge is added.
type graph struct {
	into     [][]*edge // by node
	order    []int32
	position []int32 // by node

	// The last search:
	reached []int32
	by      []*edge // by node: the edge over which it was reached; nil: it was not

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
func (g *graph) link(nodes int, facts []edge) {
	g.into = make([][]*edge, nodes)
	g.by = make([]*edge, nodes)
	g.order = make([]int32, nodes)
	g.position = make([]int32, nodes)
	degree := make([]int32, nodes)
	for i := range facts {
		degree[facts[i].to]++
	}
	all := make([]*edge, len(facts))
	for v, n := range degree {
		g.into[v], all = all[:0:n], all[n:]
	}
	for i := range facts {
		g.into[facts[i].to] = append(g.into[facts[i].to], &facts[i])
	}
}

// sortByTime computes the topological order that follows the times of the nodes as far as the edges allow. It builds
// the order from its end, so a write moves before its first read. If there is no such order, it returns a cycle.
func (g *graph) sortByTime(times []int64) (cycle []*edge) {
	successors := make([]int32, len(times)) // that have no position yet
	for _, edges := range g.into {
		for _, e := range edges {
			successors[e.from]++
		}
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
		for _, e := range g.into[v] {
			successors[e.from]--
			if successors[e.from] == 0 {
				heap.Push(ready, e.from)
			}
		}
	}
	return nil
}

// cycleAmong returns a cycle among the nodes that still have successors. Its first edge is none of a process or of real
// time, so that consecutive edges of these kinds stay together.
func (g *graph) cycleAmong(successors []int32) []*edge {
	next := make([]*edge, len(successors))
	visited := make([]bool, len(successors))
	var v int32
	for to, n := range successors {
		if n > 0 {
			v = int32(to)
			for _, e := range g.into[to] {
				next[e.from] = e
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
	return append([]*edge{first}, g.path(first.to, first.from)...)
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

// origin marks the node at which a search began.
var origin = new(edge)

// leads reports whether there is a path. It searches backwards and breadth first, and only between the positions of the
// two nodes. If there is no path, g.reached has all nodes there that lead to the second one.
func (g *graph) leads(from, to int32) bool {
	for _, v := range g.reached {
		g.by[v] = nil
	}
	g.reached = append(g.reached[:0], to)
	g.by[to] = origin
	for i := 0; i < len(g.reached) && g.by[from] == nil; i++ {
		edges := g.into[g.reached[i]]
		g.steps += int64(1 + len(edges))
		for _, e := range edges {
			if g.position[e.from] >= g.position[from] && g.by[e.from] == nil {
				g.reached = append(g.reached, e.from)
				g.by[e.from] = e
			}
		}
	}
	return g.by[from] != nil
}

// path returns the path that leads has just found.
func (g *graph) path(from, to int32) (path []*edge) {
	for ; from != to; from = g.by[from].to {
		path = append(path, g.by[from])
	}
	return path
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
			if v := g.order[at]; g.by[v] == nil {
				g.order[free], g.position[v] = v, free
				free--
			}
		}
		for i, v := range g.reached {
			g.order[first+int32(i)], g.position[v] = v, first+int32(i)
		}
		g.steps += int64(last-first)/2 + 4*int64(len(g.reached))
	}
	g.into[e.to] = append(g.into[e.to], e)
}

// remove removes an edge. The order stays, so the search returns to the same choices unless a conflict forbids them.
func (g *graph) remove(e *edge) {
	at := slices.Index(g.into[e.to], e)
	g.into[e.to] = slices.Delete(g.into[e.to], at, at+1)
}
