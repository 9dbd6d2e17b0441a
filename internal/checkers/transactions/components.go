package transactions

import "github.com/capsize-raft/capsize/internal/base/memory"

// mode restricts how a cycle may use rw edges.
type mode uint8

const (
	plain       mode = iota // no restriction
	single                  // exactly one
	nonadjacent             // never two adjacent ones
)

// walk selects cycles: by the kinds of their edges and by their mode.
type walk struct {
	kinds kind
	mode  mode
}

// At a node, a walk is in one of two states. A plain walk is always in state 0. For single, state 1 means that the
// walk has used its rw edge; for nonadjacent, that the last edge was rw. A node with a state is a place with the
// number 2·node+state, so a walk in a mode is a path over places.

// take returns the state behind an edge, and whether the walk may use it.
func (w walk) take(state int32, k kind) (int32, bool) {
	if k == onward {
		return state, true
	}
	if k&w.kinds == 0 {
		return 0, false
	}
	switch {
	case w.mode == plain:
		return 0, true
	case k == rw:
		return 1, state == 0
	case w.mode == single:
		return state, true
	}
	return 0, true
}

// components returns the nodes of each strongly connected component in which the walk can have a cycle;
// for a nonadjacent walk, the numbers of the places. It is Tarjan's algorithm (Depth-First Search and
// Linear Graph Algorithms, 1972) with an explicit stack.
func (c *check) components(g *csr, w walk) [][]int32 {
	return c.componentsFrom(g, w, func(int32) bool { return true })
}

// componentsFrom returns the components that can be reached from the places for which isRoot is true.
func (c *check) componentsFrom(g *csr, w walk, isRoot func(place int32) bool) [][]int32 {
	var t tarjan
	if w.mode == nonadjacent {
		t.stateBits = 1
	}
	places := (len(g.start) - 1) << t.stateBits
	t.order = memory.Make[int32](places)
	t.low = memory.Make[int32](places)
	for place := range int32(places) {
		if t.order[place] == 0 && isRoot(place) && !c.explore(g, w, place, &t) {
			return nil
		}
	}
	return t.found
}

type tarjan struct {
	stateBits uint8 // A place is its node, followed by this many bits of its state.

	order []int32 // the order of the first visits, from 1; 0: not visited
	low   []int32 // the first place on the stack that is reachable from here
	count int32
	open  []int32 // places without a known component
	path  []visit
	found [][]int32
}

type visit struct{ place, next int32 }

// closed is the low of a place with a known component.
const closed = int32(1<<31 - 1)

func (t *tarjan) enter(g *csr, place int32) {
	t.count++
	t.order[place], t.low[place] = t.count, t.count
	t.open = append(t.open, place)
	t.path = append(t.path, visit{place, g.start[place>>t.stateBits]})
}

func (c *check) explore(g *csr, w walk, root int32, t *tarjan) bool {
	t.enter(g, root)
	for len(t.path) > 0 {
		at := &t.path[len(t.path)-1]
		place := at.place
		node := place >> t.stateBits
		if at.next < g.start[node+1] {
			e := at.next
			at.next++
			state, ok := w.take(place-node<<t.stateBits, g.kind[e])
			if !ok {
				continue
			}
			to := g.to[e]<<t.stateBits + state
			if t.order[to] == 0 {
				t.enter(g, to)
			} else {
				t.low[place] = min(t.low[place], t.low[to])
			}
			continue
		}
		if !c.step(1 + int(g.start[node+1]-g.start[node])) {
			return false
		}
		t.path = t.path[:len(t.path)-1]
		if len(t.path) > 0 {
			parent := t.path[len(t.path)-1].place
			t.low[parent] = min(t.low[parent], t.low[place])
		}
		if t.low[place] == t.order[place] {
			t.close(place)
		}
	}
	return true
}

// close removes the component of its first place from the stack. A single place is no cycle, since no
// edge leads from a node to itself.
func (t *tarjan) close(first int32) {
	from := len(t.open)
	for {
		from--
		t.low[t.open[from]] = closed
		if t.open[from] == first {
			break
		}
	}
	if len(t.open)-from > 1 {
		t.found = append(t.found, append([]int32(nil), t.open[from:]...))
	}
	t.open = t.open[:from]
}
