package maelstrom

import (
	"cmp"
	"math"
)

// Topologies returns the names of Maelstrom's topologies for the workload broadcast. The first is the default.
func Topologies() []string {
	return []string{"grid", "line", "total", "tree", "tree2", "tree3", "tree4"}
}

// treeWidths has the number of children of a node. A line is a tree with one.
var treeWidths = map[string]int{"line": 1, "tree": 2, "tree2": 2, "tree3": 3, "tree4": 4}

// neighboursIn returns the neighbours of each node in a topology. A grid is square, but its last row may be shorter.
func neighboursIn(topology string, nodes []string) map[string][]string {
	width := int(math.Ceil(math.Sqrt(float64(len(nodes)))))
	areJoined := func(i, j int) bool {
		switch cmp.Or(topology, "grid") {
		case "grid":
			return j == i+1 && j%width != 0 || j == i+width
		case "total":
			return true
		}
		return i == (j-1)/treeWidths[topology]
	}
	neighbours := make(map[string][]string, len(nodes))
	for i, node := range nodes {
		neighbours[node] = []string{} // not null, for a single node
		for j, other := range nodes {
			if i != j && areJoined(min(i, j), max(i, j)) {
				neighbours[node] = append(neighbours[node], other)
			}
		}
	}
	return neighbours
}
